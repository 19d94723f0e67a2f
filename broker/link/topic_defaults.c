/* See topic_defaults.h. */
#include "broker/link/topic_defaults.h"

#include "proto/kafka/wire.h"
#include "raft/node/follow.h"

struct metadata_size broker_expected_size(const struct broker *broker)
{
    const struct node_voter *voters = NULL;
    int count = broker->node == NULL ? 0 : node_voters(node_source(broker->node), &voters);
    bool is_voter = false;
    for (int i = 0; i < count; i++) {
        is_voter |= voters[i].id == broker->id;
    }
    return metadata_expected_size(broker->settings, (size_t)count, is_voter);
}

static void compare(const struct broker *broker, struct slice topic, const char *setting,
                    int32_t applied)
{
    int64_t own = settings_int_or(broker->settings, setting, applied);
    if (applied > 0 && own != applied) {
        log_warn(broker->log, "forward", "the controller applied another default; set it there too",
                 "topic=%.*s setting=%s controller=%" PRId32 " broker=%" PRId64, SLICE_ARG(topic),
                 setting, applied, own);
    }
}

void broker_topic_defaults_compare(const struct broker *broker, struct net_request *req,
                                   int16_t version, struct slice body)
{
    const struct wire_create_topics_request *request = req->body;
    struct wire_create_topics_response response;
    if (request->topics_count <= 0 || request->topics[0].assignments_count > 0 ||
        wire_decode(wire_response(WIRE_API_CREATE_TOPICS), version, body, &req->arena, &response) !=
            ERR_NONE) {
        return;
    }
    const struct wire_create_topics_request_topics *asked = &request->topics[0];
    for (int32_t i = 0; i < response.topics_count; i++) {
        const struct wire_create_topics_response_topics *made = &response.topics[i];
        if (made->error_code != ERR_NONE || slice_cmp(made->name, asked->name) != 0) {
            continue;
        }
        if (asked->num_partitions == -1) {
            compare(broker, made->name, "num.partitions", made->num_partitions);
        }
        if (asked->replication_factor == -1) {
            compare(broker, made->name, "default.replication.factor", made->replication_factor);
        }
    }
}
