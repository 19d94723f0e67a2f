/* GetTelemetrySubscriptions and PushTelemetry (KIP-714). Without a subscription neither is in
 * ApiVersions, so that clients do not ask. */
#include "broker/api/api.h"
#include "broker/clients/telemetry.h"
#include "proto/kafka/compress.h"
#include "proto/kafka/messages.h"

/* Clients take what they know. */
static const int8_t codecs[] = {WIRE_COMPRESSION_ZSTD, WIRE_COMPRESSION_LZ4, WIRE_COMPRESSION_GZIP,
                                WIRE_COMPRESSION_SNAPPY};

void broker_api_get_telemetry_subscriptions(void *arg, struct net_request *req)
{
    const struct broker *broker = arg;
    const struct wire_get_telemetry_subscriptions_request *request = req->body;
    struct wire_get_telemetry_subscriptions_response response;
    wire_init(wire_response(WIRE_API_GET_TELEMETRY_SUBSCRIPTIONS), &response);
    if (broker->telemetry == NULL) {
        response.error_code = ERR_INVALID_REQUEST;
        net_reply(req, &response);
        return;
    }
    /* The standard metrics of all clients begin so. */
    struct slice wanted = slice_str("org.apache.kafka.");
    bool is_new = uuid_is_zero(request->client_instance_id);
    response.client_instance_id = is_new ? uuid_random() : request->client_instance_id;
    response.subscription_id = broker_telemetry_subscription(broker->telemetry);
    response.accepted_compression_types = (int8_t *)(uintptr_t)codecs;
    response.accepted_compression_types_count = ARRAY_LEN(codecs);
    response.push_interval_ms = broker_telemetry_interval_ms(broker->telemetry);
    response.telemetry_max_bytes = settings_int(broker->settings, "telemetry.max.bytes");
    response.requested_metrics = &wanted;
    response.requested_metrics_count = 1;
    net_reply(req, &response);
}

/* What may be decompressed: what would be allowed without. */
static enum err take(const struct broker *broker, const struct net_request *req)
{
    const struct wire_push_telemetry_request *request = req->body;
    size_t max = (size_t)settings_int(broker->settings, "telemetry.max.bytes");
    if (broker->telemetry == NULL || uuid_is_zero(request->client_instance_id)) {
        return ERR_INVALID_REQUEST;
    }
    if (request->subscription_id != broker_telemetry_subscription(broker->telemetry)) {
        return ERR_UNKNOWN_SUBSCRIPTION_ID;
    }
    if (request->metrics.len > max) {
        return ERR_TELEMETRY_TOO_LARGE;
    }
    struct telemetry_push push = {.instance = request->client_instance_id,
                                  .client_id = req->header.client_id,
                                  .metrics = request->metrics,
                                  .terminating = request->terminating};
    struct buf plain = {0};
    enum err e = ERR_NONE;
    if (request->compression_type != WIRE_COMPRESSION_NONE) {
        e = wire_decompress((enum wire_compression)request->compression_type, request->metrics, max,
                            &plain);
        push.metrics = buf_slice(&plain);
    }
    if (e == ERR_NONE) {
        e = broker_telemetry_take(broker->telemetry, &push);
    }
    buf_fini(&plain);
    return e == ERR_CORRUPT_MESSAGE     ? ERR_INVALID_RECORD
           : e == ERR_MESSAGE_TOO_LARGE ? ERR_TELEMETRY_TOO_LARGE
                                        : e;
}

void broker_api_push_telemetry(void *broker, struct net_request *req)
{
    struct wire_push_telemetry_response response;
    wire_init(wire_response(WIRE_API_PUSH_TELEMETRY), &response);
    response.error_code = err_wire(take(broker, req));
    net_reply(req, &response);
}
