/* See empty_batches.h. */
#include "store/cleaning/empty_batches.h"

#include <stdlib.h>

#include "store/cleaning/cleaning_private.h"
#include "store/segment/disk_reader.h"
#include "store/segment/seal.h"

void store_cleaning_drop_epoch_starts(struct store_cleaning *c)
{
    c->drops_epoch_starts = true;
}

/* Returns whether the segment is intact and has empty batches. `kept`, or NULL, gets the others. */
static bool scan(struct disk_reader *reader, struct buf *kept)
{
    bool has_empty = false;
    struct store_batch batch;
    for (uint32_t at = 0, size = reader->size; at < size; at += batch.size) {
        if (disk_reader_batch(reader, at, &batch) != NULL) {
            return false;
        }
        if (batch.record_count == 0 && batch.producer_id < 0) {
            has_empty = true;
        } else if (kept != NULL) {
            buf_put_slice(kept, disk_reader_view(reader, at, batch.size));
        }
    }
    return has_empty;
}

/* The seal and the indexes go first, because beside them a shorter file would count as damaged. */
static enum err replace(const struct store_fs *fs, const char *dir, int64_t base,
                        const struct seal *seal, struct slice content)
{
    char paths[3][STORE_PATH_MAX];
    seal_path(paths[0], dir, base, seal);
    store_segment_path(paths[1], dir, base, SEGMENT_INDEX);
    store_segment_path(paths[2], dir, base, SEGMENT_TIMEINDEX);
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        enum err e = store_fs_unlink(fs, paths[i]);
        TRY(e == ERR_NOT_FOUND ? ERR_NONE : e);
    }
    TRY(store_fs_sync_dir(fs, dir));
    store_segment_path(paths[0], dir, base, SEGMENT_LOG);
    return store_fs_write_file(fs, paths[0], content, true);
}

static struct seal find_seal(const struct store_names *names, int64_t base)
{
    for (size_t i = 0; i < names->count; i++) {
        struct seal seal;
        int64_t sealed_base;
        if (seal_parse(names->at[i], &sealed_base, &seal) && sealed_base == base) {
            return seal;
        }
    }
    return (struct seal){0};
}

enum err store_dir_drop_empty_batches(const struct store_fs *fs, const char *dir, int64_t end)
{
    struct store_names names;
    int64_t next_base = -1; /* -1: this segment is the end of the log */
    enum err e = store_fs_names(fs, dir, &names);
    for (size_t i = names.count; e == ERR_NONE && i-- > 0;) {
        char path[STORE_PATH_MAX];
        char *suffix;
        int64_t base = strtoll(names.at[i], &suffix, 10);
        if (strcmp(suffix, SEGMENT_LOG) != 0) {
            continue;
        }
        struct disk_reader reader = {0};
        store_segment_path(path, dir, base, SEGMENT_LOG);
        e = disk_reader_open(&reader, fs, path, INT32_MAX);
        if (e == ERR_NONE && next_base >= 0 && next_base <= end && scan(&reader, NULL)) {
            struct seal seal = find_seal(&names, base);
            struct buf kept = {0};
            if (seal.size <= reader.size && scan(&reader, &kept)) {
                e = replace(fs, dir, base, &seal, buf_slice(&kept));
            }
            buf_fini(&kept);
        }
        next_base = next_base >= 0 || reader.size > 0 || end == INT64_MAX ? base : -1;
        disk_reader_close(&reader);
    }
    store_names_fini(&names);
    return e;
}
