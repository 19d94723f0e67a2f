/* Writes and reads the backups of committed offsets. */
#include "remote/offsets.h"

#include "proto/kafka/compress.h"
#include "remote/frame.h"

#define MAGIC "CRGO"

/* Some twenty million offsets: more than one coordinator can hold for a partition. */
enum { LIST_BYTES_MAX = 1 << 30 };

static void put_text(struct buf *list, struct slice text)
{
    ASSERT(text.len <= UINT16_MAX);
    buf_put_u16(list, (uint16_t)text.len);
    buf_put_slice(list, text);
}

void remote_offsets_add(struct buf *list, const struct remote_group_offset *entry)
{
    put_text(list, entry->group);
    buf_put_u64(list, entry->topic_id.hi);
    buf_put_u64(list, entry->topic_id.lo);
    buf_put_i32(list, entry->partition);
    buf_put_i64(list, entry->offset);
    put_text(list, entry->metadata);
}

bool remote_offsets_next(struct reader *list, struct remote_group_offset *out)
{
    if (reader_left(list) == 0) {
        return false;
    }
    out->group = reader_bytes(list, reader_u16(list));
    out->topic_id.hi = reader_u64(list);
    out->topic_id.lo = reader_u64(list);
    out->partition = reader_i32(list);
    out->offset = reader_i64(list);
    out->metadata = reader_bytes(list, reader_u16(list));
    return !list->bad;
}

void remote_offsets_encode(struct slice list, struct buf *out)
{
    size_t begin = remote_frame_begin(out, MAGIC);
    wire_compress(WIRE_COMPRESSION_ZSTD, 1, list, out);
    remote_frame_end(out, begin);
}

enum err remote_offsets_decode(struct slice bytes, struct buf *list)
{
    struct reader body;
    TRY(remote_frame_open(bytes, MAGIC, &body));
    if (wire_decompress(WIRE_COMPRESSION_ZSTD, reader_bytes(&body, reader_left(&body)),
                        LIST_BYTES_MAX, list) != ERR_NONE) {
        return ERR_CORRUPT;
    }
    struct reader entries = reader_of(buf_slice(list));
    struct remote_group_offset entry;
    while (remote_offsets_next(&entries, &entry)) {
    }
    return remote_frame_close(&entries);
}

bool remote_offsets_is_older(struct metadata_object_id a, struct metadata_object_id b)
{
    if (a.generation != b.generation) {
        return a.generation < b.generation;
    }
    return a.leader_epoch != b.leader_epoch ? a.leader_epoch < b.leader_epoch : a.random < b.random;
}
