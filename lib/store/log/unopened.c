/* Logs that are not open: their extent, and their deletion. */
#include "store/log/unopened.h"

#include <stdlib.h>

#include "proto/kafka/batch.h"
#include "store/segment/batch_header.h"
#include "store/dir/dir.h"
#include "store/fs/files_private.h"

enum { BASE_DIGITS = 20 };

static enum err find_end(const struct store_fs *fs, const char *path, uint64_t size,
                         struct store_extent *out)
{
    int fd;
    TRY(store_fs_open(fs, path, STORE_OPEN_READ, &fd));
    enum err e = ERR_NONE;
    struct store_batch batch;
    for (uint64_t at = 0; at < size; at += batch.size) {
        uint8_t head[WIRE_BATCH_HEADER];
        size_t got = 0;
        e = store_fs_pread(fs, fd, store_room(head, sizeof head), at, &got);
        if (e != ERR_NONE || store_batch_parse(slice_of(head, got), &batch) != ERR_NONE ||
            batch.size > size - at || batch.last_offset == INT64_MAX) {
            out->has_rest = true;
            break;
        }
        out->end_offset = batch.last_offset + 1;
        out->epoch = batch.leader_epoch;
    }
    store_fs_close(fs, fd);
    return e;
}

/* Segments come from the newest to the oldest. */
static enum err add_file(const struct store_fs *fs, const char *dir, const char *name,
                         struct store_extent *out)
{
    if (strspn(name, "0123456789") != BASE_DIGITS || strcmp(name + BASE_DIGITS, ".log") != 0) {
        return ERR_NONE;
    }
    int64_t base = strtoll(name, NULL, 10);
    char path[STORE_PATH_MAX];
    struct store_stat st;
    store_segment_path(path, dir, base, ".log");
    TRY(store_fs_stat(fs, path, &st));
    if (st.size == 0) {
        return ERR_NONE;
    }
    out->bytes += st.size;
    out->base_offset = base;
    return out->end_offset == 0 ? find_end(fs, path, st.size, out) : ERR_NONE;
}

enum err store_extent_read(const struct store_fs *fs, const char *dir, bool finds_end,
                           struct store_extent *out)
{
    struct store_names names;
    *out = (struct store_extent){.end_offset = finds_end ? 0 : INT64_MAX, .epoch = -1};
    enum err e = store_fs_names(fs, dir, &names);
    for (size_t i = names.count; e == ERR_NONE && i-- > 0;) {
        e = add_file(fs, dir, names.at[i], out);
    }
    store_names_fini(&names);
    if (e != ERR_NONE) {
        *out = (struct store_extent){.bytes = 1, .end_offset = INT64_MAX, .epoch = -1};
    }
    return e;
}

enum err store_dir_delete(const struct store_fs *fs, const char *dir, struct uuid unique,
                          char **path)
{
    const char *slash = strrchr(dir, '/');
    size_t root = slash == NULL ? 0 : (size_t)(slash - dir) + 1;
    struct store_dir_name name;
    store_dir_parse(dir + root, &name);
    struct store_dir_text text = store_dir_format_as(&name, STORE_DIR_DELETE, unique);
    struct buf to = {0};
    buf_put(&to, dir, root);
    buf_put(&to, text.text, strlen(text.text) + 1);
    enum err e = store_fs_rename(fs, dir, (const char *)to.data);
    *path = e == ERR_NONE ? (char *)to.data : NULL;
    if (e != ERR_NONE) {
        buf_fini(&to);
    }
    return e;
}
