/* The frame around footers, pages and manifests. */
#include "remote/frame.h"

#include <string.h>

#include "base/crc32c.h"

enum { VERSION = 1, HEAD_BYTES = 8, TAIL_BYTES = 8 };

size_t remote_frame_begin(struct buf *out, const char magic[4])
{
    size_t begin = out->len;
    buf_put(out, magic, 4);
    buf_put_u32(out, VERSION);
    return begin;
}

void remote_frame_end(struct buf *out, size_t begin)
{
    buf_put_u32(out, (uint32_t)(out->len - begin + TAIL_BYTES));
    buf_put_u32(out, crc32c(0, out->data + begin, out->len - begin));
}

enum err remote_frame_open(struct slice bytes, const char magic[4], struct reader *body)
{
    if (bytes.len < HEAD_BYTES + TAIL_BYTES || memcmp(bytes.data, magic, 4) != 0) {
        return ERR_CORRUPT;
    }
    const uint8_t *tail = bytes.data + bytes.len - TAIL_BYTES;
    if (load_u32(tail) != bytes.len || load_u32(tail + 4) != crc32c(0, bytes.data, bytes.len - 4)) {
        return ERR_CORRUPT;
    }
    *body = reader_of(slice_of(bytes.data + HEAD_BYTES, bytes.len - HEAD_BYTES - TAIL_BYTES));
    return load_u32(bytes.data + 4) == VERSION ? ERR_NONE : ERR_UNSUPPORTED;
}

size_t remote_frame_count(struct reader *body, size_t item_bytes)
{
    size_t count = reader_u32(body);
    if (count > reader_left(body) / item_bytes) {
        body->bad = true;
        return 0;
    }
    return count;
}

enum err remote_frame_close(const struct reader *body)
{
    return body->bad || reader_left(body) != 0 ? ERR_CORRUPT : ERR_NONE;
}
