/* Reads the batches of a segment that may be damaged, from the disk and not from the page cache.
 * It has a descriptor of its own and may be used on any thread. */
#ifndef STORE_DISK_READER_H
#define STORE_DISK_READER_H

#include "store/segment/batch_header.h"
#include "store/fs/deferred.h"

enum { DISK_BLOCK = 4096 };

/* Zeroed: closed. */
struct disk_reader {
    const struct store_fs *fs;
    int fd;
    uint32_t size;       /* nothing behind it is returned */
    uint32_t read_ahead; /* bytes */
    uint8_t *memory;
    size_t capacity;
    struct slice window;
    uint32_t window_at;
    bool is_blocked;     /* the window ends at an unreadable block */
    uint32_t unreadable; /* such blocks so far */
    uint64_t bytes_read;
    struct store_deferred deferred; /* borrowed */
};

/* `size` becomes that of the file if this is shorter. */
enum err disk_reader_open(struct disk_reader *reader, const struct store_fs *fs, const char *path,
                          uint32_t size) MUST_USE;
void disk_reader_close(struct disk_reader *reader);

/* After opening: the segment ends with these bytes, unless the file lacks some before them. */
void disk_reader_add_deferred(struct disk_reader *reader, struct store_deferred deferred);

/* Borrows `want` bytes until the next call; fewer at the end, or before an unreadable block. */
struct slice disk_reader_view(struct disk_reader *reader, uint32_t position, uint32_t want);

/* Is there a batch header at `position`? */
bool disk_reader_header(struct disk_reader *reader, uint32_t position, struct store_batch *batch);

/* NULL if a whole batch with a good CRC is at `position`; otherwise what is wrong. `batch->size` is
 * 0 if there is not even a header. */
const char *disk_reader_batch(struct disk_reader *reader, uint32_t position,
                              struct store_batch *batch);

#endif
