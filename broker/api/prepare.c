/* What is done about a request before anything is decided: a Produce's batches are looked at, and
 * written anew for topics that want another codec. Message sets of formats 0 and 1 are converted
 * first. Sockets may live on loops of their own, and this is done there. */
#include "broker/api/api.h"
#include "broker/api/produce_parts.h"
#include "broker/replica/ingest/validate.h"
#include "proto/kafka/legacy.h"
#include "proto/kafka/wire.h"

/* What the conversions of one request may still decompress, and keep until the append. */
struct conversion_limits {
    size_t plain_bytes;
    size_t kept_bytes;
};

/* Replaces a message set by its batch, so that nothing after this knows the old formats. */
static enum err convert(struct net_request *req, struct conversion_limits *left,
                        struct slice *records)
{
    struct buf batch = {0};
    enum err e = wire_legacy_convert_set(*records, &left->plain_bytes, &batch);
    if (e == ERR_NONE && batch.len > left->kept_bytes) {
        e = ERR_MESSAGE_TOO_LARGE;
    }
    if (e == ERR_NONE) {
        left->kept_bytes -= batch.len;
        *records = arena_dup(&req->scratch, buf_slice(&batch));
    }
    buf_fini(&batch);
    return e;
}

static void recompress(struct net_request *req, struct broker_codec wish, size_t *room,
                       struct batch_facts *facts)
{
    struct buf bytes = {0};
    if (broker_recompress_ahead(facts, wish, room, &bytes)) {
        facts->recompressed = arena_dup(&req->scratch, buf_slice(&bytes));
    }
    buf_fini(&bytes);
}

void broker_prepare(void *arg, struct net_request *req)
{
    const struct broker *broker = arg;
    const struct wire_produce_request *request = req->body;
    if (req->header.api_key != WIRE_API_PRODUCE) {
        return;
    }
    struct batch_facts *facts =
        ARENA_ARRAY(&req->arena, produce_parts_count(request), struct batch_facts);
    req->prepared = facts;
    /* Batches may unfold a thousandfold, and nobody has asked yet who sends them. Those beyond this
     * are left to the loop that decides, which holds one at a time. */
    size_t room = min_size(net_input_of(req->raw, req->header.api_version).memory_max,
                           BROKER_UNFOLDED_BYTES_MAX);
    struct conversion_limits left = {BROKER_UNFOLDED_BYTES_MAX, room};
    bool is_old = req->header.api_version < PRODUCE_VERSION_BATCHES;
    for (int32_t t = 0; t < request->topic_data_count; t++) {
        const struct wire_produce_request_topic_data *topic = &request->topic_data[t];
        struct broker_codec wish = broker_codecs_get(broker->codecs, topic->topic_id, topic->name);
        for (int32_t p = 0; p < topic->partition_data_count; p++, facts++) {
            struct slice *records = &topic->partition_data[p].records;
            enum err e =
                is_old && wire_is_legacy(*records) ? convert(req, &left, records) : ERR_NONE;
            broker_inspect(*records, broker->checks_compressed, facts);
            facts->conversion = e;
            if (wish.codec != BROKER_CODEC_OF_PRODUCER) {
                recompress(req, wish, &room, facts);
            }
        }
    }
}
