/* See shortened.h. */
#include "store/segment/shortened.h"

#include "store/log/log_private.h"

bool segment_was_shortened(const struct store_fs *fs, const char *dir, struct segment_tail tail)
{
    char path[STORE_PATH_MAX];
    uint8_t entry[INDEX_OFFSET_ENTRY] = {0};
    uint64_t size = 0;
    size_t got = 0;
    int fd = -1;
    store_segment_path(path, dir, tail.base, SEGMENT_INDEX);
    if (tail.next_offset >= tail.limit ||
        store_fs_open(fs, path, STORE_OPEN_READ, &fd) != ERR_NONE) {
        return false;
    }
    bool is_read =
        store_fs_size(fs, fd, &size) == ERR_NONE && size > 0 && size % sizeof entry == 0 &&
        store_fs_pread(fs, fd, store_room(entry, sizeof entry), size - sizeof entry, &got) ==
            ERR_NONE;
    store_fs_close(fs, fd);
    int64_t delta = load_u32(entry);
    uint32_t position = load_u32(entry + 4);
    return is_read && position > 0 && position >= tail.size &&
           delta >= tail.next_offset - tail.base && delta < tail.limit - tail.base;
}
