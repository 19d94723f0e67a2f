/* A value in Kafka's encoding becomes a record of ours.
 *
 * Replay accepts what Kafka's controllers may write: partitions in any order, an ACL under several
 * ids, a delegation token removed twice. ZooKeeper migration states have no effect. Unknown topic
 * settings are kept, described and written to snapshots. Batches that Kafka wrote have no cause. */
#include "metadata/kafka/private.h"

static enum err refuse(const struct wire_record_type *row, const struct kafka_head *head,
                       enum err e, struct buf *why)
{
    if (why != NULL) {
        buf_printf(why, "a %s of Apache Kafka (type %" PRIu32 ", version %" PRIu32 ") %s",
                   row == NULL ? "record" : row->name, head->type, head->version,
                   e == ERR_UNSUPPORTED ? "is not known to this version; upgrade it" : "is broken");
    }
    return e;
}

/* In snapshots of ours: a timestamp, and the cause behind it. It only informs. */
static void read_since(struct slice value, struct arena *arena, struct metadata_record *out)
{
    struct reader r = reader_of(metadata_kafka_tag(value, METADATA_KAFKA_SINCE_TAG));
    struct metadata_since *since = ARENA_NEW(arena, struct metadata_since);
    since->timestamp_ms = reader_i64(&r);
    if (!r.bad &&
        metadata_cause_decode(slice_of(r.p, reader_left(&r)), arena, &since->cause) == ERR_NONE) {
        out->register_broker.since = since;
    }
}

enum err metadata_kafka_decode(struct slice value, struct arena *arena, struct metadata_record *out,
                               struct buf *why)
{
    struct reader r = reader_of(value);
    struct kafka_head head = metadata_kafka_head(&r);
    const struct wire_record_type *row = metadata_kafka_type(&head);
    if (r.bad || row == NULL || head.version > (uint32_t)wire_version_max(row->value)) {
        return refuse(row, &head, r.bad ? ERR_CORRUPT : ERR_UNSUPPORTED, why);
    }
    void *message = arena_alloc(arena, wire_size(row->value));
    if (wire_decode(row->value, (int16_t)head.version, slice_of(r.p, reader_left(&r)), arena,
                    message) != ERR_NONE) {
        return refuse(row, &head, ERR_CORRUPT, why);
    }
    if (!metadata_kafka_read(row->type, message, arena, out)) {
        return refuse(row, &head, ERR_CORRUPT, why);
    }
    if (out->type == METADATA_RECORD_REGISTER_BROKER) {
        read_since(value, arena, out);
    }
    return ERR_NONE;
}
