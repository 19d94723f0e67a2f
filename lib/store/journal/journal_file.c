/* See journal_file.h. */
#include "store/journal/journal_file.h"

#include <errno.h>

#include "base/crc32c.h"
#include "base/mem.h"
#include "store/dir/dir.h"
#include "store/journal/journal.h"
#include "store/dir/meta.h"

#define MAGIC "CRAFTJNL"

enum {
    MAGIC_BYTES = sizeof MAGIC - 1,
    HEADER_CRC_AT = 32,
    HEADER_COPY_AT = 512,
    COMMIT_CRC_AT = JOURNAL_COMMIT_HEADER - 4,
    FILE_BYTES_MIN = 64 << 10,
    HALF_BYTES_MAX = 1 << 30,
    DISK_SHARE = 16,
    FREE_SHARE_OF_GROWTH = 4,
};

/* ---- the format ---- */

static void header_encode(const struct journal_header *header, struct buf *out)
{
    size_t begin = out->len;
    buf_put_str(out, MAGIC);
    buf_put_u32(out, header->version);
    buf_put_u32(out, header->half_bytes);
    buf_put_u64(out, header->id.hi);
    buf_put_u64(out, header->id.lo);
    buf_put_u32(out, crc32c(0, out->data + begin, HEADER_CRC_AT));
}

static enum err header_decode(struct slice block, struct journal_header *out)
{
    struct reader reader = reader_of(block);
    struct slice magic = reader_bytes(&reader, MAGIC_BYTES);
    out->version = reader_u32(&reader);
    out->half_bytes = reader_u32(&reader);
    out->id.hi = reader_u64(&reader);
    out->id.lo = reader_u64(&reader);
    uint32_t crc = reader_u32(&reader);
    if (reader.bad || !slice_eq_str(magic, MAGIC) || crc != crc32c(0, block.data, HEADER_CRC_AT)) {
        return ERR_CORRUPT;
    }
    if (out->version < 1 || out->version > JOURNAL_VERSION) {
        return ERR_UNSUPPORTED;
    }
    bool is_sane = out->half_bytes > 0 && out->half_bytes <= HALF_BYTES_MAX &&
                   out->half_bytes % JOURNAL_BLOCK == 0;
    return is_sane ? ERR_NONE : ERR_CORRUPT;
}

enum err journal_header_decode(const uint8_t block[JOURNAL_BLOCK], struct journal_header *out)
{
    enum err e = header_decode(slice_of(block, HEADER_COPY_AT), out);
    return e == ERR_CORRUPT ? header_decode(slice_of(block + HEADER_COPY_AT, HEADER_COPY_AT), out)
                            : e;
}

void journal_commit_encode(const struct journal_header *header, const struct journal_commit *commit,
                           uint8_t out[JOURNAL_COMMIT_HEADER])
{
    store_u64(out, header->id.hi);
    store_u64(out + 8, header->id.lo);
    store_u64(out + 16, commit->generation);
    store_u32(out + 24, commit->position);
    store_u32(out + 28, commit->previous_bytes);
    store_u32(out + 32, commit->body_bytes);
    store_u32(out + 36, commit->body_crc);
    store_u32(out + COMMIT_CRC_AT, crc32c(0, out, COMMIT_CRC_AT));
}

bool journal_commit_decode(const struct journal_header *header, uint64_t file_offset,
                           const uint8_t bytes[JOURNAL_COMMIT_HEADER], struct journal_commit *out)
{
    struct uuid id = {.hi = load_u64(bytes), .lo = load_u64(bytes + 8)};
    *out = (struct journal_commit){.generation = load_u64(bytes + 16),
                                   .position = load_u32(bytes + 24),
                                   .previous_bytes = load_u32(bytes + 28),
                                   .body_bytes = load_u32(bytes + 32),
                                   .body_crc = load_u32(bytes + 36)};
    return uuid_eq(id, header->id) &&
           load_u32(bytes + COMMIT_CRC_AT) == crc32c(0, bytes, COMMIT_CRC_AT) &&
           out->generation > 0 && out->body_bytes <= JOURNAL_COMMIT_BYTES_MAX &&
           journal_file_offset(header, out->generation, out->position) == file_offset &&
           (uint64_t)out->position + journal_commit_bytes(out->body_bytes) <= header->half_bytes;
}

uint8_t *journal_entry_encode(const struct journal_entry *entry, struct buf *out)
{
    buf_put_u16(out, (uint16_t)entry->name.len);
    buf_put_slice(out, entry->name);
    buf_put_i64(out, entry->segment_base);
    buf_put_u32(out, entry->position);
    buf_put_u32(out, entry->length);
    buf_put_u64(out, entry->topic_id.hi);
    buf_put_u64(out, entry->topic_id.lo);
    buf_put_u32(out, entry->preceding_crc);
    return buf_extend(out, entry->length);
}

static bool names_partition(struct slice name)
{
    char text[STORE_NAME_MAX + 1] = "";
    struct store_dir_name parsed;
    if (name.len > STORE_NAME_MAX || memchr(name.data, '/', name.len) != NULL) {
        return false;
    }
    memcpy(text, name.data, name.len);
    store_dir_parse(text, &parsed);
    return strlen(text) == name.len && parsed.kind == STORE_DIR_PARTITION;
}

bool journal_entry_decode(struct reader *reader, uint32_t version, struct journal_entry *out,
                          struct slice *bytes)
{
    *out = (struct journal_entry){.has_identity = version >= 2};
    out->name = reader_bytes(reader, reader_u16(reader));
    out->segment_base = reader_i64(reader);
    out->position = reader_u32(reader);
    out->length = reader_u32(reader);
    if (out->has_identity) {
        out->topic_id.hi = reader_u64(reader);
        out->topic_id.lo = reader_u64(reader);
        out->preceding_crc = reader_u32(reader);
    }
    *bytes = reader_bytes(reader, out->length);
    bool cancels = version >= 3 && out->segment_base == JOURNAL_CANCELLATION && out->length == 0;
    return !reader->bad && names_partition(out->name) && (out->segment_base >= 0 || cancels) &&
           (uint64_t)out->position + out->length <= INT32_MAX;
}

/* ---- the mark in meta.properties ---- */

enum err journal_file_is_marked(const struct store_fs *fs, const char *root, bool *marked,
                                struct store_error *why)
{
    struct store_meta meta;
    enum err e = store_meta_read(fs, root, &meta, why);
    *marked = e == ERR_NONE && meta.has_journal;
    store_meta_fini(&meta);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

static enum err set_mark(const struct store_fs *fs, const char *root, bool marked)
{
    struct store_meta meta;
    enum err e = store_meta_read(fs, root, &meta, NULL);
    if (e == ERR_NONE && meta.has_journal != marked) {
        meta.has_journal = marked;
        e = store_meta_write(fs, root, &meta, NULL);
    } else if (e == ERR_NONE) {
        e = store_fs_sync_dir(fs, root); /* an earlier attempt may have ended before that */
    }
    store_meta_fini(&meta);
    return e;
}

/* ---- removal ---- */

char *journal_file_path(const char *root)
{
    return store_path_new(root, STORE_JOURNAL_FILE);
}

/* A file of one block is an empty journal. On a full disk this frees the space for the rest. */
static enum err make_empty(const struct store_fs *fs, const char *path)
{
    int fd = -1;
    enum err e = store_fs_open(fs, path, STORE_OPEN_WRITE, &fd);
    if (e != ERR_NONE) {
        return e == ERR_NOT_FOUND ? ERR_NONE : e;
    }
    e = store_fs_truncate(fs, fd, JOURNAL_BLOCK);
    if (e == ERR_NONE) {
        e = store_fs_sync(fs, fd);
    }
    store_fs_close(fs, fd);
    return e;
}

static enum err remove_at(const struct store_fs *fs, const char *root, const char *path)
{
    TRY(make_empty(fs, path));
    TRY(set_mark(fs, root, false));
    enum err e = store_fs_unlink(fs, path);
    if (e != ERR_NONE) {
        return e == ERR_NOT_FOUND ? ERR_NONE : e;
    }
    return store_fs_sync_dir(fs, root);
}

enum err journal_file_remove(const struct store_fs *fs, const char *root)
{
    char *path = journal_file_path(root);
    enum err e = remove_at(fs, root, path);
    mem_free(path);
    return e;
}

/* ---- creation and growth ---- */

static enum err choose_size(const struct store_fs *fs, const char *root, struct journal_size size,
                            uint32_t *half_bytes)
{
    struct store_space space;
    TRY(store_fs_space(fs, root, &space));
    if (space.total_bytes == 0) { /* not known on ramfs and much of FUSE */
        space = (struct store_space){UINT64_MAX, UINT64_MAX};
    }
    uint64_t bytes = min_size(size.grown_bytes, space.free_bytes / FREE_SHARE_OF_GROWTH);
    bytes = min_size(max_size(bytes, size.bytes), space.total_bytes / DISK_SHARE);
    bytes = max_size(bytes, FILE_BYTES_MIN);
    *half_bytes =
        (uint32_t)min_size((bytes / JOURNAL_BLOCK - 1) / 2 * JOURNAL_BLOCK, HALF_BYTES_MAX);
    if (space.free_bytes < 2 * bytes) {
        errno = ENOSPC;
        return ERR_NO_SPACE;
    }
    return ERR_NONE;
}

enum err journal_file_write_header(const struct store_fs *fs, const struct journal_header *header,
                                   int fd)
{
    struct buf bytes = {0};
    header_encode(header, &bytes);
    size_t padding = HEADER_COPY_AT - bytes.len;
    memset(buf_extend(&bytes, padding), 0, padding);
    header_encode(header, &bytes);
    struct slice part = buf_slice(&bytes);
    enum err e = store_fs_pwrite_bulk(fs, fd, (struct store_bulk){&part, 1, STORE_RESERVE_NONE}, 0);
    buf_fini(&bytes);
    return e;
}

/* The journal works without it, so a failure is no error. */
void journal_file_extend(const struct store_fs *fs, const char *root, struct journal_size size,
                         struct journal_header *header, int fd)
{
    struct journal_header grown = *header;
    if (choose_size(fs, root, size, &grown.half_bytes) == ERR_NONE &&
        grown.half_bytes / 2 >= header->half_bytes &&
        store_fs_truncate(fs, fd, journal_file_bytes(&grown)) == ERR_NONE) {
        *header = grown;
    }
}

/* The mark comes last: a file without it is not replayed. */
static enum err fill_and_mark(const struct store_fs *fs, const char *root, int fd,
                              const struct journal_header *header)
{
    TRY(journal_file_write_header(fs, header, fd));
    TRY(store_fs_truncate(fs, fd, journal_file_bytes(header)));
    TRY(store_fs_sync(fs, fd));
    TRY(store_fs_sync_dir(fs, root));
    return set_mark(fs, root, true);
}

enum err journal_file_create(const struct store_fs *fs, const char *root, struct journal_size size,
                             struct journal_header *header, int *fd)
{
    header->id = uuid_random();
    header->version = JOURNAL_VERSION;
    TRY(choose_size(fs, root, size, &header->half_bytes));
    TRY(journal_file_remove(fs, root)); /* what a failed attempt has left */
    char *path = journal_file_path(root);
    enum err e = store_fs_open(fs, path, STORE_OPEN_WRITE | STORE_OPEN_CREATE, fd);
    mem_free(path);
    TRY(e);
    e = fill_and_mark(fs, root, *fd, header);
    if (e != ERR_NONE) {
        int saved = errno;
        store_fs_close(fs, *fd);
        *fd = -1;
        (void)!journal_file_remove(fs, root);
        errno = saved;
    }
    return e;
}
