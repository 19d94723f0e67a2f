/* The quota of partitions; see mutations.h. */
#include "controller/api/mutations.h"

#include "controller/api/rpc.h"
#include "controller/server_struct.h"
#include "proto/kafka/field.h"

/* Requests that make or remove partitions, and from which version on their clients know the error.
 * Older ones are done, and their clients wait afterwards. */
static const struct {
    int16_t api;
    int16_t strict_from;
} mutations[] = {
    {WIRE_API_CREATE_TOPICS, 6},
    {WIRE_API_DELETE_TOPICS, 5},
    {WIRE_API_CREATE_PARTITIONS, 3},
};

static bool is_mutation(const struct rpc *rpc, bool *strict)
{
    for (size_t i = 0; i < ARRAY_LEN(mutations); i++) {
        if (mutations[i].api == rpc->header.api_key) {
            *strict = rpc->header.api_version >= mutations[i].strict_from;
            return true;
        }
    }
    return false;
}

static int32_t take(struct rpc *rpc, const struct metadata_image *image, int64_t partitions,
                    bool is_done)
{
    struct daemon_mutation mutation = {.principal = metadata_principal_name(rpc->origin.principal),
                                       .client_id = rpc->header.client_id,
                                       .partitions = partitions,
                                       .is_done = is_done};
    return daemon_throttle_mutation_ms(&rpc->server->front.door.throttle, image, &mutation);
}

static void tell_delay(const struct rpc *rpc, void *response, int32_t delay_ms)
{
    wire_field_set(wire_response(rpc->header.api_key), response, "ThrottleTimeMs", delay_ms);
}

bool controller_mutation_refused(struct rpc *rpc, const struct metadata_image *image,
                                 void **response)
{
    bool strict;
    if (metadata_quota_count(image) == 0 || !is_mutation(rpc, &strict) || !strict) {
        return false;
    }
    int32_t delay_ms = take(rpc, image, 0, false);
    if (delay_ms > 0) {
        *response = controller_refuse(rpc, ERR_THROTTLING_QUOTA_EXCEEDED);
        tell_delay(rpc, *response, delay_ms);
    }
    return delay_ms > 0;
}

void controller_mutation_count(struct rpc *rpc, const struct metadata_image *image,
                               struct decision *decision)
{
    bool strict;
    int64_t partitions = 0;
    if (metadata_quota_count(image) == 0 || !is_mutation(rpc, &strict)) {
        return;
    }
    for (size_t i = 0; i < decision->count; i++) {
        const struct metadata_record *record = &decision->records[i];
        if (record->type == METADATA_RECORD_PARTITION) {
            partitions++;
        } else if (record->type == METADATA_RECORD_REMOVE_TOPIC) {
            const struct metadata_topic *topic =
                metadata_topic_by_id(image, record->remove_topic.topic_id);
            partitions += topic == NULL ? 0 : topic->partition_count;
        }
    }
    int32_t delay_ms = partitions > 0 ? take(rpc, image, partitions, !strict) : 0;
    if (delay_ms > 0 && decision->response != NULL) {
        tell_delay(rpc, decision->response, delay_ms);
    }
}
