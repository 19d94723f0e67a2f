/* See journal_target.h. */
#include "store/journal/journal_target.h"

#include <stdlib.h>

#include "base/crc32c.h"
#include "base/mem.h"
#include "store/log/log_private.h"
#include "store/dir/meta.h"

static void note_name(void *arg, const char *name)
{
    enum { DIGITS = 20 };
    struct journal_target *target = arg;
    if (strspn(name, "0123456789") != DIGITS || strcmp(name + DIGITS, SEGMENT_LOG) != 0) {
        return;
    }
    int64_t base = strtoll(name, NULL, 10);
    target->exists |= base == target->base;
    target->has_earlier |= base < target->base;
    if (base > target->base) {
        target->next_base = min_i64(target->next_base, base);
    }
}

enum err journal_target_survey(struct journal_target *target, const struct store_fs *fs)
{
    target->next_base = INT64_MAX;
    TRY(store_fs_list(fs, target->dir, note_name, target));
    enum err e = store_partition_meta_read(fs, target->dir, &target->topic_id, NULL);
    if (e != ERR_NONE) { /* the bytes decide, and opening the log reports the file */
        target->topic_id = UUID_ZERO;
    }
    return e == ERR_BUSY ? e : ERR_NONE;
}

static bool batch_at(struct slice bytes, size_t at, struct store_batch *out)
{
    return at < bytes.len &&
           store_batch_parse(slice_of(bytes.data + at, bytes.len - at), out) == ERR_NONE;
}

static int64_t last_offset_of(struct slice bytes)
{
    int64_t last = -1;
    struct store_batch batch;
    for (size_t at = 0; batch_at(bytes, at, &batch); at += batch.size) {
        last = batch.last_offset;
    }
    return last;
}

/* Unless an earlier entry has them, they were synced before the entry was made. */
static bool has_preceding_bytes(const struct journal_target *target,
                                const struct journal_entry *entry)
{
    uint8_t bytes[JOURNAL_PRECEDING_BYTES];
    uint32_t len = journal_preceding_bytes(entry);
    return entry->position <= target->checked_end ||
           (store_file_pread(target->file, store_room(bytes, len), entry->position - len) ==
                ERR_NONE &&
            (!entry->has_identity || crc32c(0, bytes, len) == entry->preceding_crc));
}

/* A crash leaves our batches whole, torn or absent, but no other intact batch in their place. */
static bool has_other_batch(struct store_file *file, uint32_t position, struct slice bytes,
                            struct slice found)
{
    struct store_batch ours;
    struct store_batch theirs;
    for (size_t at = 0; batch_at(bytes, at, &ours); at += ours.size) {
        if (batch_at(found, at, &theirs) &&
            (theirs.crc != ours.crc || theirs.base_offset > ours.base_offset)) {
            theirs.file = file;
            theirs.position = position + (uint32_t)at;
            if (batch_verify(&theirs, false) == ERR_NONE) {
                return true;
            }
        }
    }
    return false;
}

/* The file is pinned. What cannot be read of the entry's range is as good as torn. */
static const char *compare(const struct journal_target *target, const struct journal_entry *entry,
                           struct slice bytes)
{
    struct store_file *file = target->file;
    const char *mismatch = NULL;
    uint8_t *memory = mem_alloc(bytes.len);
    size_t got = 0;
    (void)!store_fs_pread(store_file_fs(file), store_file_fd(file), store_room(memory, bytes.len),
                          entry->position, &got);
    struct slice found = slice_of(memory, got);
    if (got < bytes.len || memcmp(memory, bytes.data, got) != 0) {
        if (!has_preceding_bytes(target, entry)) {
            mismatch = "lacks the bytes that preceded them";
        } else if (has_other_batch(file, entry->position, bytes, found)) {
            mismatch = "has other records in their place";
        }
    }
    mem_free(memory);
    return mismatch;
}

enum err journal_target_check(struct journal_target *target, const struct journal_entry *entry,
                              struct slice bytes, const char **mismatch)
{
    *mismatch = NULL;
    if (entry->has_identity && !uuid_is_zero(target->topic_id) &&
        !uuid_eq(target->topic_id, entry->topic_id)) {
        *mismatch = "belongs to another topic";
    } else if (last_offset_of(bytes) >= target->next_base) {
        *mismatch = "is followed by a segment that overlaps them";
    } else if (target->exists) {
        TRY(store_file_pin(target->file, STORE_OPEN_WRITE));
        *mismatch = compare(target, entry, bytes);
        store_file_unpin(target->file);
    } else if (target->has_earlier || target->next_base == INT64_MAX) {
        *mismatch = "is missing"; /* retention deletes the oldest first, and never the last */
    }
    if (*mismatch == NULL) {
        target->checked_end = entry->position + (uint32_t)bytes.len;
    }
    return ERR_NONE;
}
