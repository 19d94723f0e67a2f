/* Looking at batches by themselves; see inspect.h. */
#include "broker/replica/ingest/inspect.h"

/* The CRC was right, so that sending it again would not help: no error that is tried again. */
static enum err decompress(const struct wire_batch *batch, size_t bytes_max, struct buf *plain,
                           const char **problem)
{
    struct slice packed = wire_batch_payload(batch);
    enum wire_compression codec = wire_batch_compression(batch);
    if (codec == WIRE_COMPRESSION_LZ4 && wire_lz4_is_linked(packed)) {
        *problem = "blocks of LZ4 must not need one another";
        return ERR_INVALID_RECORD;
    }
    enum err e = wire_decompress(codec, packed, bytes_max, plain);
    if (e == ERR_MESSAGE_TOO_LARGE) {
        *problem = "the record batch is too large when it is decompressed";
        return e;
    }
    *problem = "the batch cannot be decompressed";
    return e == ERR_NONE ? e : ERR_INVALID_RECORD;
}

enum err broker_unfold(const struct wire_batch *batch, struct buf *plain, const char **problem)
{
    return decompress(batch, BROKER_UNFOLDED_BYTES_MAX, plain, problem);
}

/* A failure is charged too: the new buffer has grown with what came before the fault. */
static enum err decompress_charged(const struct wire_batch *batch, size_t *bytes_left,
                                   struct buf *plain, const char **problem)
{
    size_t allowed = min_size(*bytes_left, BROKER_UNFOLDED_BYTES_MAX);
    enum err e = allowed == 0 ? ERR_MESSAGE_TOO_LARGE : decompress(batch, allowed, plain, problem);
    if (e != ERR_MESSAGE_TOO_LARGE) {
        *bytes_left -= e == ERR_NONE ? plain->len : min_size(plain->cap, allowed);
        return e;
    }
    *bytes_left -= allowed;
    if (allowed < BROKER_UNFOLDED_BYTES_MAX) {
        *problem = "the request is too large when it is decompressed: send fewer batches at once";
    }
    return e;
}

/* `plain` holds well-formed records. */
static int32_t largest_record_bytes(struct slice plain)
{
    int32_t largest = 0;
    for (struct reader r = reader_of(plain); !r.bad && reader_left(&r) > 0;) {
        int32_t bytes = reader_varint(&r);
        (void)reader_bytes(&r, (size_t)bytes);
        largest = bytes > largest ? bytes : largest;
    }
    return largest;
}

void broker_inspect_records(const struct wire_batch *batch, struct batch_facts *out)
{
    struct buf unfolded = {0};
    struct slice plain = wire_batch_payload(batch);
    out->is_open = true;
    out->form = ERR_NONE;
    if (wire_batch_compression(batch) != WIRE_COMPRESSION_NONE) {
        out->form = out->bytes_left == NULL
                        ? broker_unfold(batch, &unfolded, &out->problem)
                        : decompress_charged(batch, out->bytes_left, &unfolded, &out->problem);
        plain = buf_slice(&unfolded);
    }
    if (out->form == ERR_NONE && wire_records_scan(batch, plain, &out->scan) != ERR_NONE) {
        out->form = ERR_INVALID_RECORD;
        out->problem = "the batch's records are not well formed";
    }
    if (out->form == ERR_NONE && unfolded.len > 0) {
        out->largest_record_bytes = largest_record_bytes(plain);
    }
    buf_fini(&unfolded);
}

void broker_inspect(struct slice records, bool opens, size_t *bytes_left, struct batch_facts *out)
{
    struct wire_batch batch;
    *out = (struct batch_facts){.records = records};
    out->bytes_left = bytes_left;
    if (slice_is_null(records) || wire_batch_parse(records, &batch) != ERR_NONE ||
        batch.bytes.len != records.len) {
        return;
    }
    out->has_crc = true;
    out->crc = wire_batch_check_crc(&batch);
    if (out->crc == ERR_NONE &&
        (opens || wire_batch_compression(&batch) == WIRE_COMPRESSION_NONE)) {
        broker_inspect_records(&batch, out);
    }
}
