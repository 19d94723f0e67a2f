/* See seal.h.
 *
 * A seal is written when a closed segment is synced or first seen, and for the active .txnindex at
 * a clean stop or a recovery from a resume point. A log that Kafka or an older release has opened
 * is sealed as it is found: a gap behind a segment whose indexes match it is taken for compaction,
 * and first segments that are gone with their indexes for retention. */
#include "store/segment/seal.h"

#include <stdio.h>
#include <stdlib.h>

#define NAME_FORMAT "sealed-%" PRId64 "-%" PRIu32 "-%" PRIu32 "-%08" PRIx32

enum { NAME_BYTES = 96 };

static void format_name(char out[NAME_BYTES], int64_t base, const struct seal *seal)
{
    int len =
        snprintf(out, NAME_BYTES, NAME_FORMAT, base, seal->size, seal->txns.count, seal->txns.crc);
    if (seal->end > 0) {
        snprintf(out + len, (size_t)(NAME_BYTES - len), "-%" PRId64, seal->end);
    }
}

/* The number behind the next dash, or 0. */
static int64_t next_field(const char **rest, int radix)
{
    const char *dash = strchr(*rest, '-');
    *rest = dash == NULL ? "" : dash + 1;
    return strtoll(*rest, NULL, radix);
}

bool seal_parse(const char *name, int64_t *base, struct seal *out)
{
    char canonical[NAME_BYTES];
    *out = (struct seal){.exists = true};
    const char *rest = name;
    *base = next_field(&rest, 10);
    out->size = (uint32_t)next_field(&rest, 10);
    out->txns.count = (uint32_t)next_field(&rest, 10);
    out->txns.crc = (uint32_t)next_field(&rest, 16);
    out->end = next_field(&rest, 10);
    format_name(canonical, *base, out);
    return *base >= 0 && strcmp(name, canonical) == 0;
}

void seal_path(char out[STORE_PATH_MAX], const char *dir, int64_t base, const struct seal *seal)
{
    char name[NAME_BYTES];
    format_name(name, base, seal);
    store_path(out, dir, name);
}

static enum err write_seal(struct store_log *log, struct segment *seg, struct seal seal)
{
    char old[STORE_PATH_MAX];
    char path[STORE_PATH_MAX];
    if (log->contiguous || (seal.size == 0 && seal.txns.count == 0)) {
        return seal_remove(log, seg);
    }
    if (seal.size > 0 && !log->has_witness) {
        store_path(path, log->dir, SEAL_WITNESS);
        TRY(store_fs_create(log->fs, path));
        log->has_witness = true;
    }
    seal.end = seal.size > 0 ? seg[1].base : 0;
    seal_path(old, log->dir, seg->base, &seg->seal);
    seal_path(path, log->dir, seg->base, &seal);
    if (!seg->seal.exists) {
        TRY(store_fs_create(log->fs, path));
    } else if (strcmp(old, path) != 0) {
        TRY(store_fs_rename_away(log->fs, old, path));
    }
    seg->seal = seal;
    seg->seal.exists = true;
    return ERR_NONE;
}

/* A segment that is known to have lost its end stays shorter than its seal. */
static uint32_t whole_size(const struct segment *seg)
{
    if (seg->damage_count == 0) {
        return seg->size;
    }
    const struct store_damage *last = &seg->damage[seg->damage_count - 1];
    bool lacks_end = last->position == seg->size && last->from < last->to;
    return (uint32_t)max_size(seg->seal.size, seg->size + lacks_end);
}

void seal_update(struct store_log *log, struct segment *seg)
{
    struct seal seal = {.size = whole_size(seg), .txns = seg->seal.txns};
    /* With fewer entries it is still to be rebuilt, also after another crash. */
    if (seg->txn_index_synced && !seg->txns.is_lost && seg->txns.count >= seal.txns.count) {
        seal.txns = txn_index_sum(&seg->txns);
    }
    (void)!write_seal(log, seg, seal);
}

void seals_update(struct store_log *log, int64_t from)
{
    uint32_t end = log_segment_floor(log, log->recovery_point);
    for (uint32_t i = log_segment_floor(log, from - 1); i < end; i++) {
        seal_update(log, &log->segments[i]);
    }
}

void seals_close(struct store_log *log)
{
    for (uint32_t i = 0; i < log->segment_count; i++) {
        struct segment *seg = &log->segments[i];
        if (!seg->txns.is_lost) {
            uint32_t size = seg == log_active(log) ? 0 : whole_size(seg);
            (void)!write_seal(log, seg,
                              (struct seal){.size = size, .txns = txn_index_sum(&seg->txns)});
        }
    }
}

enum err seal_remove(struct store_log *log, struct segment *seg)
{
    char path[STORE_PATH_MAX];
    if (seg->seal.exists) {
        seal_path(path, log->dir, seg->base, &seg->seal);
        enum err e = store_fs_unlink(log->fs, path);
        TRY(e == ERR_NOT_FOUND ? ERR_NONE : e);
    }
    seg->seal = (struct seal){0};
    return ERR_NONE;
}

/* Only the copy of a move is truncated on the main loop. If a power cut leaves that shorter than a
 * seal, the move starts over. */
enum err seal_remove_durably(struct store_log *log, struct segment *seg)
{
    struct seal seal = seg->seal;
    TRY(seal_remove(log, seg));
    bool syncs = seal.size > 0 && store_fs_may_wait(log->fs);
    enum err e = syncs ? store_fs_sync_dir(log->fs, log->dir) : ERR_NONE;
    if (e != ERR_NONE) {
        seg->seal = seal; /* so that a retry syncs */
    }
    return e;
}

enum err seal_reopen_active(struct store_log *log)
{
    struct segment *seg = log_active(log);
    struct seal seal = {.txns = seg->seal.txns};
    if (seg->seal.size > 0) {
        TRY(seal_remove_durably(log, seg));
        seg->seal = seal;
        (void)!write_seal(log, seg, seal);
    }
    return ERR_NONE;
}

enum err seal_active_txns(struct store_log *log, struct txn_sum txns)
{
    TRY(seal_reopen_active(log));
    (void)!write_seal(log, log_active(log), (struct seal){.txns = txns});
    return ERR_NONE;
}
