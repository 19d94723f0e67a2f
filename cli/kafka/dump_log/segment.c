/* kafka-dump-log: segments and snapshots; see tool.h. */
#include <stdio.h>

#include "base/text.h"
#include "cli/kafka/dump_log/tool.h"
#include "cli/logfiles/segment.h"
#include "proto/kafka/legacy.h"
#include "store/fs/cause.h"

enum { FLUSH_BYTES = 1 << 20, RECORDS_BYTES_MAX = 1 << 30, LEAST_SIZE = 14 };

/* ---- records ---- */

static const char *time_type(int8_t magic, int16_t attributes)
{
    if (magic == 0) {
        return "NoTimestampType";
    }
    return (attributes & WIRE_BATCH_LOG_APPEND_TIME) != 0 ? "LogAppendTime" : "CreateTime";
}

static void put_header_keys(struct buf *out, const struct wire_record *record)
{
    struct reader r = reader_of(record->headers);
    buf_put_str(out, "[");
    for (int32_t i = 0; i < record->header_count; i++) {
        buf_put_str(out, i == 0 ? "" : ",");
        buf_put_slice(out, wire_record_header_next(&r).key);
    }
    buf_put_str(out, "]");
}

static int64_t size_of(struct slice bytes)
{
    return slice_is_null(bytes) ? -1 : (int64_t)bytes.len;
}

static void put_metadata(struct dump_log *dump, const struct wire_batch *batch,
                         const struct wire_record *record)
{
    int64_t delta = record->offset - batch->base_offset;
    int32_t sequence =
        batch->base_sequence < 0
            ? -1
            : (int32_t)(((uint32_t)batch->base_sequence + (uint32_t)delta) & INT32_MAX);
    buf_printf(&dump->out, " sequence: %" PRId32 " headerKeys: ", sequence);
    put_header_keys(&dump->out, record);
    if (wire_batch_has(batch, WIRE_BATCH_CONTROL) && !dump_log_put_control(&dump->out, record)) {
        buf_put_str(&dump->out, "\n");
        dump_log_fail(dump, "%s: the control record at offset %" PRId64 " cannot be read",
                      dump->path, record->offset);
    }
}

/* By the classes of key and value. */
static bool decode(const struct dump_log *dump, const struct wire_record *record,
                   struct dump_log_text *out)
{
    out->has_key = !slice_is_null(record->key);
    out->has_payload = !slice_is_null(record->value);
    if (out->has_key && !dump_log_put(dump->key_class, record->key, &out->key)) {
        buf_put_slice(&out->payload, buf_slice(&out->key));
        return false;
    }
    return !out->has_payload || dump_log_put(dump->value_class, record->value, &out->payload);
}

static void put_contents(struct dump_log *dump, const struct wire_record *record)
{
    struct dump_log_text text = {0};
    if (!(dump->decode != NULL ? dump->decode(record, &text) : decode(dump, record, &text))) {
        buf_put_str(&dump->out, "\n");
        dump_log_fail(dump, "%.*s", SLICE_ARG(buf_slice(&text.payload)));
    }
    const char *first = dump->skips_record_metadata ? "| " : " ";
    if (text.has_key) {
        buf_printf(&dump->out, "%skey: ", first);
        buf_put_slice(&dump->out, buf_slice(&text.key));
    }
    if (text.has_payload) {
        buf_printf(&dump->out, "%spayload: ", text.has_key ? " " : first);
        buf_put_slice(&dump->out, buf_slice(&text.payload));
    }
    buf_fini(&text.key);
    buf_fini(&text.payload);
}

static void note_gap(struct dump_log *dump, int64_t last, int64_t offset)
{
    if (dump->gaps.len == 0) {
        buf_printf(&dump->gaps, "Non-consecutive offsets in %s\n", dump_log_absolute(dump));
    }
    buf_printf(&dump->gaps, "  %" PRId64 " is followed by %" PRId64 "\n", last, offset);
}

/* A batch, or what was made of a message of format 0 or 1. */
struct shown {
    struct wire_batch batch;
    int8_t magic;
    const uint32_t *crcs; /* of the records of such a message */
};

static void put_record(struct dump_log *dump, const struct shown *shown,
                       const struct wire_record *record, int32_t index)
{
    const struct wire_batch *batch = &shown->batch;
    if (!dump->skips_record_metadata) {
        buf_printf(&dump->out,
                   "| offset: %" PRId64 " %s: %" PRId64 " keySize: %" PRId64 " valueSize: %" PRId64,
                   record->offset, time_type(shown->magic, batch->attributes), record->timestamp,
                   size_of(record->key), size_of(record->value));
        if (shown->crcs != NULL) {
            buf_printf(&dump->out, " isValid: true crc: %" PRIu32, shown->crcs[index]);
        } else {
            put_metadata(dump, batch, record);
        }
    }
    if (dump->prints_records && !wire_batch_has(batch, WIRE_BATCH_CONTROL)) {
        put_contents(dump, record);
    }
    buf_put_str(&dump->out, "\n");
}

static void put_records(struct dump_log *dump, const struct shown *shown, int64_t *last_offset)
{
    struct arena arena = {0};
    struct wire_records it;
    bool got = true;
    enum err e = wire_records_open(&it, &shown->batch, RECORDS_BYTES_MAX, &arena);
    for (int32_t i = 0; e == ERR_NONE && got; i++) {
        struct wire_record record;
        e = wire_record_next(&it, &record, &got);
        if (e == ERR_NONE && got) {
            if (*last_offset >= 0 && record.offset != *last_offset + 1) {
                note_gap(dump, *last_offset, record.offset);
            }
            *last_offset = record.offset;
            put_record(dump, shown, &record, i);
        }
    }
    arena_fini(&arena);
    if (e != ERR_NONE) {
        dump_log_fail(dump, "%s: the records of the batch at offset %" PRId64 ": %s", dump->path,
                      shown->batch.base_offset, err_text(e));
    }
}

/* ---- batches ---- */

/* What is said of every format. */
static void put_place(struct dump_log *dump, const struct segment *segment, bool is_valid)
{
    const struct store_batch *head = &segment->head;
    int codec = head->attributes & WIRE_BATCH_CODEC_MASK;
    buf_printf(&dump->out,
               " position: %" PRIu64 " %s: %" PRId64 " size: %zu magic: %d compresscodec: %s "
               "crc: %" PRIu32 " isvalid: %s\n",
               segment->position, time_type(head->magic, head->attributes), head->max_timestamp,
               segment->size, head->magic,
               codec > WIRE_COMPRESSION_ZSTD ? "unknown"
                                             : wire_compression_name((enum wire_compression)codec),
               head->crc, is_valid ? "true" : "false");
}

static void put_batch(struct dump_log *dump, const struct wire_batch *batch)
{
    struct buf *out = &dump->out;
    bool has_horizon = wire_batch_has(batch, WIRE_BATCH_DELETE_HORIZON);
    buf_printf(out,
               "baseOffset: %" PRId64 " lastOffset: %" PRId64 " count: %" PRId32
               " baseSequence: %" PRId32 " lastSequence: %" PRId32 " producerId: %" PRId64
               " producerEpoch: %d partitionLeaderEpoch: %" PRId32
               " isTransactional: %s isControl: %s deleteHorizonMs: OptionalLong",
               batch->base_offset, wire_batch_last_offset(batch), batch->record_count,
               batch->base_sequence, wire_batch_last_sequence(batch), batch->producer_id,
               batch->producer_epoch, batch->leader_epoch,
               wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL) ? "true" : "false",
               wire_batch_has(batch, WIRE_BATCH_CONTROL) ? "true" : "false");
    if (has_horizon) {
        buf_printf(out, "[%" PRId64 "]", batch->base_timestamp);
    } else {
        buf_put_str(out, ".empty");
    }
}

static enum err dump_batch(struct dump_log *dump, const struct segment *segment,
                           int64_t *last_offset)
{
    struct shown shown = {.magic = WIRE_BATCH_MAGIC};
    TRY(wire_batch_parse(buf_slice(&segment->bytes), &shown.batch));
    put_batch(dump, &shown.batch);
    put_place(dump, segment, wire_batch_check_crc(&shown.batch) == ERR_NONE);
    if (dump->is_deep) {
        put_records(dump, &shown, last_offset);
    }
    return ERR_NONE;
}

static enum err dump_message(struct dump_log *dump, const struct segment *segment,
                             int64_t *last_offset)
{
    struct slice bytes = buf_slice(&segment->bytes);
    buf_printf(&dump->out, "offset: %" PRId64, segment->head.last_offset);
    put_place(dump, segment, wire_legacy_check_crc(bytes) == ERR_NONE);
    if (!dump->is_deep) {
        return ERR_NONE;
    }
    struct arena arena = {0};
    struct buf crcs = {0};
    struct shown shown = {.magic = segment->head.magic};
    enum err e = wire_any_batch_parse(bytes, RECORDS_BYTES_MAX, &arena, &shown.batch);
    if (e == ERR_NONE) {
        e = wire_legacy_record_crcs(bytes, RECORDS_BYTES_MAX, &crcs);
    }
    if (e == ERR_NONE) {
        shown.crcs = (const void *)crcs.data;
        put_records(dump, &shown, last_offset);
    }
    buf_fini(&crcs);
    arena_fini(&arena);
    return e;
}

static void dump_one(struct dump_log *dump, const struct segment *segment, int64_t *last_offset)
{
    enum err e = segment->head.magic < WIRE_BATCH_MAGIC ? dump_message(dump, segment, last_offset)
                                                        : dump_batch(dump, segment, last_offset);
    if (e != ERR_NONE) {
        dump_log_fail(dump, "%s: the batch at byte %" PRIu64 ": %s", dump->path, segment->position,
                      err_text(e));
    }
    if (dump->out.len >= FLUSH_BYTES && !cli_put(&dump->out)) {
        cli_end(dump->cli, CLI_FAILED);
    }
}

/* What stands behind the last whole batch. */
static void dump_tail(struct dump_log *dump, const struct segment *segment,
                      enum segment_found found)
{
    const char *slash = strrchr(dump->path, '/');
    uint64_t left = segment->end - segment->position;
    bool has_size = left > WIRE_BATCH_CRC_AT; /* else Kafka does not look at it */
    if (found == SEGMENT_UNREADABLE) {
        dump_log_fail(dump, "%s: %s", dump->path, store_cause(segment->error));
    }
    if (found == SEGMENT_AHEAD && segment->size > 0) {
        return; /* the mark of a log that is in use: nothing is wrong with it */
    }
    if ((found == SEGMENT_BAD || found == SEGMENT_AHEAD) && has_size) {
        size_t size = segment->size;
        dump_log_fail(
            dump, "Found record size %zu smaller than minimum record overhead (%d) in file %s.",
            size < WIRE_BATCH_PREFIX ? size : size - WIRE_BATCH_PREFIX, LEAST_SIZE, dump->path);
    }
    if (left > 0 && dump->bytes_max == INT32_MAX) {
        buf_printf(&dump->out, "Found %" PRIu64 " invalid bytes at the end of %s\n", left,
                   slash == NULL ? dump->path : slash + 1);
    }
}

/* ---- files ---- */

static void put_title(struct dump_log *dump)
{
    const char *slash = strrchr(dump->path, '/');
    const char *name = slash == NULL ? dump->path : slash + 1;
    if (strcmp(name, "bootstrap.checkpoint") == 0) {
        buf_put_str(&dump->out, "KRaft bootstrap snapshot\n");
        return;
    }
    if (strcmp(strrchr(name, '.'), ".log") == 0) {
        buf_printf(&dump->out, "Log starting offset: %" PRId64 "\n", dump_log_base_offset(dump));
        return;
    }
    struct slice rest = slice_of(name, strlen(name) - strlen(".checkpoint"));
    struct slice digits;
    struct slice epoch_digits;
    int64_t offset;
    int64_t epoch;
    if (!text_item(&rest, '-', &digits) || !text_signed(digits, &offset) ||
        !text_item(&rest, '-', &epoch_digits) || !text_signed(epoch_digits, &epoch)) {
        dump_log_fail(dump, "%s: the name of a snapshot is OFFSET-EPOCH.checkpoint", dump->path);
    }
    buf_printf(&dump->out, "Snapshot end offset: %" PRId64 ", epoch: %" PRId64 "\n", offset, epoch);
}

void dump_log_segment(struct dump_log *dump)
{
    struct segment segment;
    int64_t last_offset = -1;
    enum segment_found found;
    put_title(dump);
    enum err e = segment_open(&segment, dump->fs, dump->path);
    if (e != ERR_NONE) {
        struct store_error why;
        (void)store_fail_errno(&why, e, "open", dump->path);
        dump_log_fail(dump, "%s", why.text);
    }
    segment.end = segment.end < (uint64_t)dump->bytes_max ? segment.end : (uint64_t)dump->bytes_max;
    while ((found = segment_next(&segment)) == SEGMENT_BATCH) {
        dump_one(dump, &segment, &last_offset);
    }
    dump_tail(dump, &segment, found);
    segment_close(&segment);
}
