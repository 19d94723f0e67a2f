/* Batches of segments and snapshots; see dump.h. */
#include <stdio.h>
#include <stdlib.h>

#include "base/hint.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/logfiles/dump.h"
#include "cli/logfiles/segment.h"
#include "proto/kafka/legacy.h"
#include "store/fs/cause.h"

enum { WRAPPER_BYTES_MAX = 1 << 30 }; /* decompressed */

/* ---- batches ---- */

static const char *codec_name(const struct store_batch *head)
{
    int codec = head->attributes & WIRE_BATCH_CODEC_MASK;
    return codec > WIRE_COMPRESSION_ZSTD ? "unknown"
                                         : wire_compression_name((enum wire_compression)codec);
}

static json_t *batch_json(const struct store_batch *head, bool is_damaged)
{
    return json_pack(
        "{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:s, s:b, s:b, s:i, s:o, s:b}",
        "position", json_integer(head->position), "size", json_integer(head->size), "baseOffset",
        json_integer(head->base_offset), "lastOffset", json_integer(head->last_offset), "count",
        table_cell_known(head->record_count), "leaderEpoch", table_cell_known(head->leader_epoch),
        "maxTimestamp", table_cell_known(head->max_timestamp), "producerId",
        table_cell_known(head->producer_id), "producerEpoch",
        table_cell_known(head->producer_epoch), "baseSequence",
        table_cell_known(head->base_sequence), "compression", codec_name(head), "transactional",
        head->attributes & WIRE_BATCH_TRANSACTIONAL, "control",
        head->attributes & WIRE_BATCH_CONTROL, "magic", head->magic, "crc", json_integer(head->crc),
        "damaged", is_damaged);
}

/* Only its records say where a message of format 0 or 1 begins, and how many there are. */
static void dump_legacy(struct dump *dump, const struct segment *segment)
{
    struct store_batch head = segment->head;
    struct arena arena = {0};
    struct wire_batch batch;
    enum err e =
        wire_any_batch_parse(buf_slice(&segment->bytes), WRAPPER_BYTES_MAX, &arena, &batch);
    if (e == ERR_NONE) {
        head.base_offset = batch.base_offset;
        head.record_count = batch.record_count;
    }
    dump_item(dump, "batch", batch_json(&head, e == ERR_CORRUPT_MESSAGE));
    if (e != ERR_NONE) {
        dump_error(dump, (int64_t)segment->position, "the message at offset %" PRId64 ": %s",
                   head.last_offset, err_text(e));
    } else if (dump->with_records) {
        dump_records(dump, &batch, (int64_t)segment->position);
    }
    arena_fini(&arena);
}

static void dump_batch(struct dump *dump, const struct segment *segment)
{
    const struct store_batch *head = &segment->head;
    struct wire_batch batch;
    enum err e = wire_batch_parse(buf_slice(&segment->bytes), &batch);
    if (e != ERR_NONE) {
        dump_error(dump, (int64_t)segment->position, "the batch at offset %" PRId64 ": %s",
                   head->base_offset, err_text(e));
        return;
    }
    bool is_damaged = wire_batch_check_crc(&batch) != ERR_NONE;
    dump_item(dump, "batch", batch_json(head, is_damaged));
    if (is_damaged) {
        dump_error(dump, (int64_t)segment->position,
                   "the CRC of the batch with offsets %" PRId64 " to %" PRId64
                   " is wrong: its bytes are damaged",
                   head->base_offset, head->last_offset);
    } else if (dump->with_records) {
        dump_records(dump, &batch, (int64_t)segment->position);
    }
}

static void dump_end(struct dump *dump, const struct segment *segment, enum segment_found found)
{
    int64_t position = (int64_t)segment->position;
    switch (found) {
    case SEGMENT_BATCH:
    case SEGMENT_END:
    case SEGMENT_AHEAD:
        break;
    case SEGMENT_CUT:
        if (dump->may_lack_end) {
            break;
        }
        dump_error(dump, position,
                   "the file ends inside of a batch, after %" PRIu64 " of %zu bytes",
                   segment->end - segment->position, segment->size);
        break;
    case SEGMENT_BAD:
        dump_error(dump, position, "this is not a record batch");
        break;
    case SEGMENT_UNREADABLE:
        dump_error(dump, position, "cannot be read: %s", store_cause(segment->error));
        break;
    }
}

static enum segment_found walk(struct dump *dump, struct segment *segment)
{
    enum segment_found found = SEGMENT_BATCH;
    int64_t last_offset = -1;
    while (!dump->is_unread && (found = segment_next(segment)) == SEGMENT_BATCH) {
        const struct store_batch *head = &segment->head;
        if (head->base_offset <= last_offset) {
            dump_error(dump, (int64_t)segment->position,
                       "offset %" PRId64 " follows offset %" PRId64, head->base_offset,
                       last_offset);
        }
        last_offset = head->last_offset;
        if (head->magic < WIRE_BATCH_MAGIC) {
            dump_legacy(dump, segment);
        } else {
            dump_batch(dump, segment);
        }
    }
    dump_end(dump, segment, found);
    return found;
}

static void dump_segment(struct dump *dump, bool skips_damage)
{
    struct segment segment;
    enum err e = segment_open(&segment, dump->fs, dump->path);
    if (e == ERR_NONE) {
        enum segment_found found = walk(dump, &segment);
        while (skips_damage && (found == SEGMENT_CUT || found == SEGMENT_BAD) &&
               segment_seek_intact(&segment)) {
            found = walk(dump, &segment);
        }
    } else {
        struct store_error why;
        (void)store_fail_errno(&why, e, "open", dump->path);
        dump_error(dump, 0, "%s", why.text);
    }
    segment_close(&segment);
}

/* ---- segments beside a journal ---- */

struct last_segment {
    const char *name;
    bool is_last;
};

static void note_later(void *arg, const char *name)
{
    struct last_segment *last = arg;
    last->is_last &= !text_ends(slice_str(name), ".log") || strcmp(name, last->name) <= 0;
}

/* The log directory of a segment, if that has a journal; else NULL. Sets `may_lack_end`. */
static const char *find_journal(struct dump *dump, struct arena *arena)
{
    char *path = dump->is_metadata ? NULL : realpath(dump->path, NULL);
    char *slash = path == NULL ? NULL : strrchr(path, '/');
    const char *root = NULL;
    if (slash != NULL && slash > path) {
        struct last_segment last = {slash + 1, true};
        struct store_meta meta;
        *slash = '\0';
        root = arena_printf(arena, "%.*s", (int)(strrchr(path, '/') - path), path);
        bool is_marked =
            store_meta_read(dump->fs, root, &meta, NULL) == ERR_NONE && meta.has_journal;
        store_meta_fini(&meta);
        root = is_marked ? root : NULL;
        dump->may_lack_end = is_marked &&
                             store_fs_list(dump->fs, path, note_later, &last) == ERR_NONE &&
                             last.is_last;
    }
    mem_free(path);
    return root;
}

/* A power cut may have taken bytes of a closed segment too. */
void dump_batches(struct dump *dump)
{
    struct arena arena = {0};
    const char *root = find_journal(dump, &arena);
    int64_t errors_before = dump->error_count;
    dump_segment(dump, false);
    if (root != NULL && (dump->may_lack_end || dump->error_count > errors_before)) {
        dump_flush(dump);
        cli_say(dump->cli,
                "%s may lack records that are only in the journal. A clean stop of the broker "
                "writes them; after a crash, run: %s",
                dump->path, hint_text(&arena, HINT("log replay", .names = {slice_str(root)})));
    }
    dump->may_lack_end = false;
    arena_fini(&arena);
}

void dump_set_aside(struct dump *dump)
{
    dump_segment(dump, true);
}
