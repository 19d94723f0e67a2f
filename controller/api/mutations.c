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

void controller_decide_within_quota(struct rpc *rpc, const struct decide_input *in,
                                    struct decision *out)
{
    bool strict;
    if (metadata_quota_count(in->image) == 0 || !is_mutation(rpc, &strict)) {
        rpc->api->decide(rpc, in, out);
        return;
    }
    struct daemon_throttle *throttle = &rpc->server->front.door.throttle;
    struct daemon_mutation mutation = {.principal = metadata_principal_name(rpc->origin.principal),
                                       .client_id = rpc->header.client_id};
    int64_t left = daemon_throttle_mutations_left(throttle, in->image, &mutation);
    struct decide_input limited = *in;
    limited.mutations_left = strict ? &left : NULL;
    rpc->api->decide(rpc, &limited, out);
    mutation.partitions = out->mutations;
    int64_t delay_ms = daemon_throttle_mutation_ms(throttle, in->image, &mutation);
    if (strict ? out->is_throttled : out->mutations > 0) {
        /* One more, so that the debt is paid when the client retries. */
        struct daemon_delay delay = {(int32_t)min_i64(delay_ms + strict, INT32_MAX),
                                     METADATA_QUOTA_MUTATION};
        wire_field_set(wire_response(rpc->header.api_key), out->response, "ThrottleTimeMs",
                       delay.ms);
        struct metadata_cause client = controller_rpc_cause(rpc);
        daemon_door_note_throttled(&rpc->server->front.door, &client, delay);
    }
}
