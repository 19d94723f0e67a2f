/* Offset checkpoints of a whole log directory: see checkpoint.h.
 *
 * The files are replaced atomically, periodically and at a clean stop. Log starts begin with a CRC
 * of the other lines, as an entry "__craft_crc32c" that Kafka ignores. When a partition leaves a
 * directory, the files drop it before a log of the same name is created there. */
#include "store/dir/checkpoint.h"

#include <errno.h>

#include "base/crc32c.h"
#include "base/text.h"
#include "store/dir/text.h"

/* A partition with a valid name that cannot exist. */
#define CRC_TOPIC "__craft_crc32c"
enum { CRC_PARTITION = 999999999 };

/* 2,000,000 partitions with names of ordinary length fit well; a broken file does not take all. */
enum { CHECKPOINT_FILE_MAX = 1 << 30 };

static bool read_entry(struct slice line, struct slice *topic, int64_t numbers[2])
{
    struct slice rest;
    return text_word(&line, topic) && text_number(&line, &numbers[0]) &&
           text_number(&line, &numbers[1]) && !text_word(&line, &rest) && numbers[0] >= 0 &&
           numbers[0] <= INT32_MAX;
}

static enum err read_header(struct text_lines *lines, int64_t *count, const char *path,
                            struct store_error *why)
{
    struct slice line;
    int64_t version = -1;
    if (!text_line(lines, &line) || !text_number(&line, &version) || version != 0) {
        return store_fail(why, ERR_CORRUPT,
                          "%s: line 1 should be the version 0; remove the file to start without it",
                          path);
    }
    if (!text_line(lines, &line) || !text_number(&line, count) || *count < 0) {
        return store_fail(why, ERR_CORRUPT,
                          "%s: line 2 should be the number of entries; remove the file to start "
                          "without it",
                          path);
    }
    return ERR_NONE;
}

/* Whatever their line ends are. */
static uint32_t crc_of(struct text_lines lines)
{
    uint32_t crc = 0;
    struct slice line;
    while (text_line(&lines, &line)) {
        crc = crc32c(crc32c(crc, line.data, line.len), "\n", 1);
    }
    return crc;
}

static enum err read_all(struct slice content, const char *path, store_checkpoint_fn *each,
                         void *arg, struct store_error *why)
{
    struct text_lines lines = text_lines(content);
    struct slice line;
    int64_t count = 0;
    int64_t seen = 0;
    TRY(read_header(&lines, &count, path, why));
    while (text_line(&lines, &line)) {
        struct slice topic;
        int64_t numbers[2];
        if (!read_entry(line, &topic, numbers)) {
            return store_fail(why, ERR_CORRUPT,
                              "%s: line %" PRId64 " should be \"topic partition offset\"; remove "
                              "the file to start without it",
                              path, seen + 3);
        }
        if (numbers[0] != CRC_PARTITION || !slice_eq(topic, slice_str(CRC_TOPIC))) {
            each(arg, topic, (int32_t)numbers[0], numbers[1]);
        } else if (numbers[1] != crc_of(lines)) {
            return store_fail(why, ERR_CORRUPT, "%s: the entries do not match their CRC", path);
        }
        seen++;
    }
    if (seen != count) {
        return store_fail(why, ERR_CORRUPT,
                          "%s: has %" PRId64 " entries and says %" PRId64
                          "; remove the file to start without it",
                          path, seen, count);
    }
    return ERR_NONE;
}

enum err store_checkpoint_read(const struct store_fs *fs, const char *path,
                               store_checkpoint_fn *each, void *arg, struct store_error *why)
{
    struct buf content = {0};
    errno = 0;
    enum err e = store_fs_read_file(fs, path, CHECKPOINT_FILE_MAX, &content);
    if (e == ERR_NONE && content.len > 0) {
        e = read_all(buf_slice(&content), path, each, arg, why);
    } else if (e == ERR_NOT_FOUND) {
        e = ERR_NONE;
    } else if (e != ERR_NONE) {
        (void)store_fail_errno(why, e, "read", path);
    }
    buf_fini(&content);
    return e;
}

bool store_checkpoint_lacks_crc(const struct store_fs *fs, const char *path)
{
    struct buf content = {0};
    bool lacks = store_fs_read_file(fs, path, CHECKPOINT_FILE_MAX, &content) == ERR_NONE &&
                 content.len > 0 && !text_has(buf_slice(&content), CRC_TOPIC);
    buf_fini(&content);
    return lacks;
}

static void put_number(struct buf *out, int64_t number)
{
    buf_put_u8(out, ' ');
    uint8_t *end = text_write_i64(buf_room(out, TEXT_I64_BYTES_MAX), number);
    out->len = (size_t)(end - out->data);
}

void store_checkpoint_add(struct store_checkpoint *c, struct slice topic, int32_t partition,
                          int64_t offset)
{
    buf_put_slice(&c->lines, topic);
    put_number(&c->lines, partition);
    put_number(&c->lines, offset);
    buf_put_u8(&c->lines, '\n');
    c->count++;
}

enum err store_checkpoint_write(const struct store_fs *fs, const char *path,
                                const struct store_checkpoint *c, struct store_error *why)
{
    struct buf content = {0};
    buf_printf(&content, "0\n%" PRIu32 "\n", c->count + c->has_crc);
    if (c->has_crc) {
        buf_printf(&content, CRC_TOPIC " %d %" PRIu32 "\n", CRC_PARTITION,
                   crc_of(text_lines(buf_slice(&c->lines))));
    }
    buf_put_slice(&content, buf_slice(&c->lines));
    errno = 0;
    enum err e = store_fs_write_file(fs, path, buf_slice(&content), true);
    buf_fini(&content);
    return e == ERR_NONE ? e : store_fail_errno(why, e, "write", path);
}

void store_checkpoint_fini(struct store_checkpoint *c)
{
    buf_fini(&c->lines);
    c->count = 0;
}
