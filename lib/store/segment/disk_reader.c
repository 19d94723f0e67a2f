/* See disk_reader.h. */
#include "store/segment/disk_reader.h"

#include "base/mem.h"

enum {
    READ_AHEAD_BYTES = 512 << 10,
    /* A larger length gets memory only if it leads to another batch: it may be the damage. */
    PLAUSIBLE_BATCH_BYTES = 16 << 20
};

static size_t round_up(size_t bytes)
{
    return (bytes + DISK_BLOCK - 1) / DISK_BLOCK * DISK_BLOCK;
}

enum err disk_reader_open(struct disk_reader *reader, const struct store_fs *fs, const char *path,
                          uint32_t size)
{
    int fd = -1;
    uint64_t file_size = 0;
    TRY(store_fs_open(fs, path, STORE_OPEN_DIRECT, &fd));
    *reader = (struct disk_reader){.fs = fs, .fd = fd, .read_ahead = READ_AHEAD_BYTES};
    TRY(store_fs_size(fs, fd, &file_size));
    reader->size = (uint32_t)min_size(size, file_size);
    return ERR_NONE;
}

void disk_reader_add_deferred(struct disk_reader *reader, struct store_deferred deferred)
{
    if (deferred.block != NULL && reader->size >= deferred.position) {
        reader->deferred = deferred;
        reader->size = deferred.position + (uint32_t)deferred.bytes.len;
    }
}

void disk_reader_close(struct disk_reader *reader)
{
    if (reader->fs != NULL) {
        store_fs_close(reader->fs, reader->fd);
    }
    mem_free(reader->memory);
    *reader = (struct disk_reader){0};
}

/* Returns how many bytes there are before the first block that fails. */
static size_t read_by_block(struct disk_reader *reader, struct store_room into)
{
    size_t len = 0;
    for (size_t got = DISK_BLOCK; len < into.len && got == DISK_BLOCK; len += got) {
        if (store_fs_pread(reader->fs, reader->fd, store_room(into.data + len, DISK_BLOCK),
                           reader->window_at + len, &got) != ERR_NONE) {
            reader->is_blocked = true;
            reader->unreadable++;
            break;
        }
    }
    return len;
}

/* Continues the `got` bytes of the file; returns how many it has added. */
static size_t copy_deferred(const struct disk_reader *reader, struct store_room into, size_t got)
{
    const struct store_deferred *deferred = &reader->deferred;
    size_t from = reader->window_at + got;
    size_t end = deferred->position + deferred->bytes.len;
    if (reader->is_blocked || from < deferred->position || from >= end) {
        return 0;
    }
    size_t len = min_size(into.len - got, end - from);
    memcpy(into.data + got, deferred->bytes.data + (from - deferred->position), len);
    return len;
}

static void fill(struct disk_reader *reader, uint32_t position, uint32_t want)
{
    reader->window_at = position / DISK_BLOCK * DISK_BLOCK;
    size_t end = min_size(position + max_size(want, reader->read_ahead), reader->size);
    size_t len = round_up(end) - reader->window_at;
    if (len > reader->capacity) {
        mem_free(reader->memory);
        reader->memory = mem_alloc(len + DISK_BLOCK);
        reader->capacity = len;
    }
    size_t address = (uintptr_t)reader->memory;
    struct store_room into = store_room(reader->memory + (round_up(address) - address), len);
    size_t got = 0;
    reader->is_blocked = false;
    if (store_fs_pread(reader->fs, reader->fd, into, reader->window_at, &got) != ERR_NONE) {
        got = read_by_block(reader, into);
    }
    got += copy_deferred(reader, into, got);
    if (got < len && !reader->is_blocked) {
        reader->size = (uint32_t)min_size(reader->size, reader->window_at + got);
    }
    reader->window = slice_of(into.data, got);
    reader->bytes_read += got;
}

struct slice disk_reader_view(struct disk_reader *reader, uint32_t position, uint32_t want)
{
    if (position >= reader->size) {
        return SLICE_NULL;
    }
    want = (uint32_t)min_size(want, reader->size - position);
    size_t end = reader->window_at + reader->window.len;
    bool is_known = reader->is_blocked ? position < end + DISK_BLOCK : position + want <= end;
    if (position < reader->window_at || !is_known) {
        fill(reader, position, want);
    }
    size_t skip = min_size(position - reader->window_at, reader->window.len);
    return slice_of(reader->window.data + skip, min_size(want, reader->window.len - skip));
}

bool disk_reader_header(struct disk_reader *reader, uint32_t position, struct store_batch *batch)
{
    return store_batch_parse(disk_reader_view(reader, position, WIRE_BATCH_HEADER), batch) ==
           ERR_NONE;
}

const char *disk_reader_batch(struct disk_reader *reader, uint32_t position,
                              struct store_batch *batch)
{
    struct store_batch next;
    if (!disk_reader_header(reader, position, batch)) {
        batch->size = 0;
        if (position + WIRE_BATCH_HEADER > reader->size) {
            return "the file ends early";
        }
        bool is_read =
            disk_reader_view(reader, position, WIRE_BATCH_HEADER).len == WIRE_BATCH_HEADER;
        return is_read ? "not a batch" : "unreadable block";
    }
    if (batch->size > reader->size - position) {
        return "the file ends early";
    }
    uint32_t end = position + batch->size;
    if (batch->size > PLAUSIBLE_BATCH_BYTES && end < reader->size &&
        !disk_reader_header(reader, end, &next)) {
        return "not a batch";
    }
    struct slice bytes = disk_reader_view(reader, position, batch->size);
    if (bytes.len < batch->size) {
        return "unreadable block";
    }
    return store_batch_is_intact(batch, bytes.data) ? NULL : "wrong checksum";
}
