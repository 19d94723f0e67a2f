/* Checking a client's batch at the leader. */
#include "broker/replica/ingest/validate.h"

/* How many records of a refused batch get a sentence of their own. All are named by their index,
 * and clients say the batch's sentence of the others: it keeps the answer smaller than the batch.
 */
enum { SENTENCES_MAX = 100 };

/* The default of max.decompressed.message.bytes: the largest array of a JVM. */
enum { RECORD_BYTES_UNLIMITED = INT32_MAX - 8 };

static enum err fail(struct replica_refusal *why, enum err e, const char *message)
{
    why->message = message;
    return e;
}

static enum err check_form(const struct replica *r, struct slice records, struct wire_batch *batch,
                           const struct batch_facts *facts, struct replica_refusal *why)
{
    if (slice_is_null(records) || records.len == 0) {
        return fail(why, ERR_INVALID_RECORD, "a partition's records are empty");
    }
    if (facts->conversion != ERR_NONE) {
        return fail(why, facts->conversion, "the messages of format 0 or 1 cannot be converted");
    }
    enum err e = wire_batch_parse(records, batch);
    if (e != ERR_NONE) {
        return fail(why, e, "the bytes are not a record batch of magic 2");
    }
    if (batch->bytes.len != records.len) {
        return fail(why, ERR_INVALID_RECORD,
                    "a partition takes exactly one record batch in a request");
    }
    if (records.len > (size_t)r->config.max_message_bytes) {
        return fail(why, ERR_MESSAGE_TOO_LARGE,
                    "the record batch is larger than max.message.bytes");
    }
    if ((facts->has_crc ? facts->crc : wire_batch_check_crc(batch)) != ERR_NONE) {
        return fail(why, ERR_CORRUPT_MESSAGE, "the record batch's CRC is wrong");
    }
    return ERR_NONE;
}

static enum err check_header(const struct wire_batch *batch, struct replica_refusal *why)
{
    if (wire_batch_has(batch, WIRE_BATCH_CONTROL)) {
        return fail(why, ERR_INVALID_RECORD, "clients may not write control batches");
    }
    if (wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL) && batch->producer_id < 0) {
        return fail(why, ERR_INVALID_RECORD, "a transaction needs a producer id");
    }
    if (wire_batch_has(batch, WIRE_BATCH_DELETE_HORIZON)) {
        return fail(why, ERR_INVALID_RECORD, "only compaction sets a delete horizon");
    }
    if (wire_batch_has(batch, WIRE_BATCH_LOG_APPEND_TIME)) {
        return fail(why, ERR_INVALID_TIMESTAMP, "a producer cannot set LogAppendTime");
    }
    if (batch->record_count <= 0 || batch->last_offset_delta != batch->record_count - 1) {
        return fail(why, ERR_INVALID_RECORD,
                    "the batch's record count and last offset do not agree");
    }
    if (batch->producer_id >= 0 && (batch->base_sequence < 0 || batch->producer_epoch < 0)) {
        return fail(why, ERR_INVALID_RECORD, "a producer id needs an epoch and a sequence number");
    }
    return ERR_NONE;
}

/* ---- records ---- */

static const char no_key[] = "a compacted topic takes no record without key";

/* A record that does not say when it was made has -1, and may. */
static bool is_out_of_range(const struct replica_config *config, int64_t timestamp, int64_t now_ms)
{
    return timestamp != -1 &&
           (timestamp < now_ms - config->timestamp_before_max_ms ||
            (timestamp > now_ms && timestamp - now_ms > config->timestamp_after_max_ms));
}

/* ERR_NONE, or what is wrong with the record. */
static enum err fault_of(const struct replica_config *config, const struct wire_record *record,
                         int64_t now_ms)
{
    if (config->compact && slice_is_null(record->key)) {
        return ERR_INVALID_RECORD;
    }
    bool bad_time = !config->log_append_time && is_out_of_range(config, record->timestamp, now_ms);
    return bad_time ? ERR_INVALID_TIMESTAMP : ERR_NONE;
}

/* A look at the records of one batch. */
struct look {
    const struct replica *r;
    const struct wire_batch *batch;
    int64_t now_ms;
    struct batch_facts *facts;
    struct replica_refusal *why;
    int64_t newest; /* result: the largest timestamp */
};

/* The value beside the range shows at once when a producer sends seconds or microseconds. */
static const char *describe_time(const struct look *look, int64_t timestamp)
{
    const struct replica_config *config = &look->r->config;
    int64_t after_ms = min_i64(config->timestamp_after_max_ms, INT64_MAX - look->now_ms);
    return arena_printf(look->why->arena,
                        "timestamp %" PRId64 " is out of the range [%" PRId64 ", %" PRId64
                        "] that message.timestamp.before.max.ms and "
                        "message.timestamp.after.max.ms allow",
                        timestamp, look->now_ms - config->timestamp_before_max_ms,
                        look->now_ms + after_ms);
}

static const char *describe_fault(const struct look *look, enum err fault,
                                  const struct wire_record *record)
{
    return fault == ERR_INVALID_TIMESTAMP ? describe_time(look, record->timestamp) : no_key;
}

/* Names the records that the topic does not take (KIP-467). ERR_NONE: there are none. The error of
 * the batch is that of its first bad timestamp, if it has one. */
static enum err find_faults(const struct look *look, struct slice plain)
{
    struct replica_refusal *why = look->why;
    size_t count = (size_t)look->batch->record_count;
    struct wire_records records = wire_records_of(look->batch, plain);
    struct wire_record record;
    enum err result = ERR_NONE;
    why->records = ARENA_ARRAY(why->arena, count, struct replica_bad_record);
    for (size_t i = 0; i < count; i++) {
        bool got;
        TRY(wire_record_next(&records, &record, &got));
        enum err fault = fault_of(&look->r->config, &record, look->now_ms);
        if (fault == ERR_NONE) {
            continue;
        }
        bool told = why->records_count >= SENTENCES_MAX;
        why->records[why->records_count++] = (struct replica_bad_record){
            .index = (int32_t)i, .why = told ? NULL : describe_fault(look, fault, &record)};
        if (fault != result && result != ERR_INVALID_TIMESTAMP) {
            result = fail(why, fault, describe_fault(look, fault, &record));
        }
    }
    return result;
}

/* Few batches get here, so these are decompressed once more. */
static enum err name_faults(const struct look *look)
{
    if (wire_batch_compression(look->batch) == WIRE_COMPRESSION_NONE) {
        return find_faults(look, wire_batch_payload(look->batch));
    }
    struct buf plain = {0};
    const char *problem;
    enum err e = broker_unfold(look->batch, &plain, &problem);
    if (e == ERR_NONE) {
        e = find_faults(look, buf_slice(&plain));
    }
    buf_fini(&plain);
    return e;
}

static enum err judge_records(struct look *look)
{
    const struct replica_config *config = &look->r->config;
    struct batch_facts *facts = look->facts;
    if (!facts->is_open) {
        broker_inspect_records(look->batch, facts);
    }
    if (facts->form != ERR_NONE) {
        return fail(look->why, facts->form, facts->problem);
    }
    look->newest = facts->scan.newest;
    bool bad_key = config->compact && facts->scan.without_key > 0;
    bool bad_time =
        !config->log_append_time && (is_out_of_range(config, facts->scan.oldest, look->now_ms) ||
                                     is_out_of_range(config, facts->scan.newest, look->now_ms));
    return bad_key || bad_time ? name_faults(look) : ERR_NONE;
}

/* Must a compressed batch be opened? Its header can be trusted with the timestamps but for one that
 * no producer would make who counted them: some send -1. One that is yet to be recompressed is
 * opened so that it counts against its request's limit. */
static bool must_open(const struct look *look)
{
    const struct replica *r = look->r;
    const struct wire_batch *batch = look->batch;
    return r->config.check_compressed || r->config.compact ||
           (broker_needs_recompression(r, batch) && broker_recompressed(r, look->facts).len == 0) ||
           (!r->config.log_append_time && batch->max_timestamp < batch->base_timestamp);
}

static enum err look_at_records(struct look *look)
{
    const struct replica_config *config = &look->r->config;
    const struct wire_batch *batch = look->batch;
    if (wire_batch_compression(batch) == WIRE_COMPRESSION_NONE || must_open(look)) {
        return judge_records(look);
    }
    int64_t timestamp = is_out_of_range(config, batch->base_timestamp, look->now_ms)
                            ? batch->base_timestamp
                            : batch->max_timestamp;
    if (!config->log_append_time && is_out_of_range(config, timestamp, look->now_ms)) {
        return fail(look->why, ERR_INVALID_TIMESTAMP, describe_time(look, timestamp));
    }
    return ERR_NONE;
}

enum err broker_validate_client_batch(const struct replica *r, struct replica_append *append,
                                      int64_t now_wall_ms, struct wire_batch *batch)
{
    struct slice records = append->batches;
    struct replica_refusal *why = &append->refusal;
    struct batch_facts facts = append->facts == NULL ? (struct batch_facts){0} : *append->facts;
    why->message = NULL;
    why->records_count = 0;
    TRY(check_form(r, records, batch, &facts, why));
    TRY(check_header(batch, why));
    struct look look = {r, batch, now_wall_ms, &facts, why, batch->max_timestamp};
    TRY(look_at_records(&look));
    if (!r->config.log_append_time && look.newest != batch->max_timestamp) {
        wire_batch_stamp_max_timestamp((uint8_t *)(uintptr_t)records.data, look.newest);
        return wire_batch_parse(records, batch);
    }
    return ERR_NONE;
}

enum err broker_validate_record_sizes(struct replica_append *append, const struct wire_batch *batch,
                                      int64_t record_bytes_max)
{
    if (record_bytes_max >= RECORD_BYTES_UNLIMITED) {
        return ERR_NONE;
    }
    struct replica_refusal *why = &append->refusal;
    struct batch_facts facts = append->facts == NULL ? (struct batch_facts){0} : *append->facts;
    if (!facts.is_open) {
        broker_inspect_records(batch, &facts);
    }
    if (facts.form != ERR_NONE) {
        return fail(why, facts.form, facts.problem);
    }
    if (facts.largest_record_bytes <= record_bytes_max) {
        return ERR_NONE;
    }
    return fail(why, ERR_INVALID_RECORD,
                arena_printf(why->arena,
                             "a record of %" PRId32
                             " bytes exceeds the configured maximum record size of %" PRId64
                             " (max.decompressed.message.bytes)",
                             facts.largest_record_bytes, record_bytes_max));
}

bool broker_needs_recompression(const struct replica *r, const struct wire_batch *batch)
{
    return r->config.compression >= 0 &&
           r->config.compression != (int)wire_batch_compression(batch);
}

static enum err copy_records(const struct wire_batch *batch, size_t *room,
                             struct wire_builder *builder, struct arena *arena)
{
    struct wire_records records;
    struct wire_record record;
    bool got = true;
    TRY(wire_records_open(&records, batch, *room, arena));
    *room -= reader_left(&records.r);
    for (;;) {
        TRY(wire_record_next(&records, &record, &got));
        if (!got) {
            return ERR_NONE;
        }
        wire_builder_add(builder, &record);
    }
}

static enum err recompress(const struct wire_batch *batch, int codec, size_t *room, struct buf *out)
{
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS,
                                           .compression = (enum wire_compression)codec};
    options.producer_id = batch->producer_id;
    options.producer_epoch = batch->producer_epoch;
    options.base_sequence = batch->base_sequence;
    options.attributes = (int16_t)(batch->attributes & ~WIRE_BATCH_CODEC_MASK);
    struct wire_builder builder;
    struct arena arena = {0};
    wire_builder_init(&builder, &options, out);
    enum err e = copy_records(batch, room, &builder, &arena);
    if (e == ERR_NONE) {
        wire_builder_finish(&builder);
    }
    arena_fini(&arena);
    return e;
}

enum err broker_recompress(const struct replica *r, struct wire_batch *batch, struct buf *out)
{
    size_t room = BROKER_UNFOLDED_BYTES_MAX;
    TRY(recompress(batch, r->config.compression, &room, out));
    TRY(wire_batch_parse(buf_slice(out), batch));
    return out->len > (size_t)r->config.max_message_bytes ? ERR_MESSAGE_TOO_LARGE : ERR_NONE;
}

bool broker_recompress_ahead(const struct batch_facts *facts, struct broker_codec wish,
                             size_t *room, struct buf *out)
{
    struct wire_batch batch;
    struct replica_refusal why;
    bool is_sound = facts->has_crc && facts->crc == ERR_NONE && facts->form == ERR_NONE &&
                    facts->records.len <= (size_t)wish.bytes_max &&
                    wire_batch_parse(facts->records, &batch) == ERR_NONE &&
                    check_header(&batch, &why) == ERR_NONE;
    if (!is_sound || wish.codec == (int)wire_batch_compression(&batch) || *room == 0) {
        return false;
    }
    if (recompress(&batch, wish.codec, room, out) != ERR_NONE) {
        *room = 0;
        return false;
    }
    return out->len <= (size_t)wish.bytes_max;
}

struct slice broker_recompressed(const struct replica *r, const struct batch_facts *facts)
{
    struct wire_batch batch;
    bool fits = facts != NULL && facts->recompressed.len > 0 &&
                facts->recompressed.len <= (size_t)r->config.max_message_bytes &&
                wire_batch_parse(facts->recompressed, &batch) == ERR_NONE &&
                !broker_needs_recompression(r, &batch);
    return fits ? facts->recompressed : SLICE_NULL;
}
