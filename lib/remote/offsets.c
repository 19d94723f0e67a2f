/* Writes and reads the backups of committed offsets. */
#include "remote/offsets.h"

#include "proto/kafka/compress.h"
#include "remote/frame.h"

#define MAGIC "CRGO"

/* Some twenty million offsets: more than one coordinator can hold for a partition. */
enum { LIST_BYTES_MAX = 1 << 30 };

static const uint64_t HAS_TIME = UINT64_C(1) << 62;

static void put_text(struct buf *list, struct slice text)
{
    ASSERT(text.len <= UINT16_MAX);
    buf_put_u16(list, (uint16_t)text.len);
    buf_put_slice(list, text);
}

static void put_id(struct buf *list, struct uuid id)
{
    buf_put_u64(list, id.hi);
    buf_put_u64(list, id.lo);
}

static struct uuid read_id(struct reader *from)
{
    uint64_t hi = reader_u64(from);
    return (struct uuid){hi, reader_u64(from)};
}

static void put_entry(struct buf *list, const struct remote_group_offset *entry)
{
    put_text(list, entry->group);
    put_id(list, entry->is_share ? UUID_ZERO : entry->topic_id);
    buf_put_i32(list, entry->partition);
    buf_put_i64(list, entry->offset);
    if (entry->is_share) {
        buf_put_u16(list, sizeof entry->topic_id);
        put_id(list, entry->topic_id);
    } else {
        put_text(list, entry->metadata);
    }
}

void remote_offsets_add(struct buf *list, const struct remote_group_offset *entry)
{
    put_entry(list, entry);
    if (entry->finished.len > 0) {
        put_entry(list,
                  &(struct remote_group_offset){.partition = -1, .metadata = entry->finished});
    }
}

static bool read_entry(struct reader *list, struct remote_group_offset *out)
{
    if (reader_left(list) == 0) {
        return false;
    }
    out->group = reader_bytes(list, reader_u16(list));
    out->topic_id = read_id(list);
    out->partition = reader_i32(list);
    out->offset = reader_i64(list);
    out->metadata = reader_bytes(list, reader_u16(list));
    return !list->bad;
}

bool remote_offsets_next(struct reader *list, struct remote_group_offset *out)
{
    if (!read_entry(list, out)) {
        return false;
    }
    struct reader ahead = *list;
    struct remote_group_offset next;
    out->finished = SLICE_NULL;
    out->is_share = uuid_is_zero(out->topic_id) && out->metadata.len == sizeof out->topic_id;
    if (out->is_share) {
        struct reader id = reader_of(out->metadata);
        out->topic_id = read_id(&id);
        out->metadata = slice_str("");
    }
    if (out->is_share && read_entry(&ahead, &next) && next.partition == -1 &&
        uuid_is_zero(next.topic_id)) {
        out->finished = next.metadata;
        *list = ahead;
    }
    return true;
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

struct metadata_object_id remote_offsets_id(int32_t generation, int32_t leader_epoch,
                                            int64_t taken_ms)
{
    return (struct metadata_object_id){generation, leader_epoch,
                                       HAS_TIME | (uint64_t)max_i64(taken_ms, 0)};
}

int64_t remote_offsets_taken_ms(struct metadata_object_id id)
{
    return id.random == 0 || id.random >= HAS_TIME ? (int64_t)(id.random % HAS_TIME) : -1;
}

bool remote_offsets_is_older(struct metadata_object_id a, struct metadata_object_id b)
{
    if (a.generation != b.generation) {
        return a.generation < b.generation;
    }
    return a.leader_epoch != b.leader_epoch ? a.leader_epoch < b.leader_epoch : a.random < b.random;
}
