/* Answers that have to be looked at: what their handlers found is the client's only in part. */
#include "security/acl/pass.h"
#include "proto/kafka/wire.h"

static bool may(struct acl_guard *guard, const struct acl_request *r, int8_t operation,
                struct slice topic)
{
    struct acl_question question = {operation, METADATA_RESOURCE_TOPIC, topic};
    return acl_guard_may(guard, r, &question, false);
}

/* Who may create a topic may still not know its settings (KIP-525). */
static void finish_create_topics(struct acl_guard *guard, const struct acl_request *r,
                                 struct wire_create_topics_response *response)
{
    size_t bytes = (size_t)response->topics_count * sizeof *response->topics;
    struct wire_create_topics_response_topics *topics = arena_alloc(r->arena, bytes);
    if (response->topics_count > 0) {
        memcpy(topics, response->topics, bytes);
    }
    response->topics = topics;
    for (int32_t i = 0; i < response->topics_count; i++) {
        if (topics[i].error_code == ERR_NONE &&
            !may(guard, r, METADATA_OPERATION_DESCRIBE_CONFIGS, topics[i].name)) {
            topics[i].topic_config_error_code = ERR_TOPIC_AUTHORIZATION_FAILED;
            topics[i].num_partitions = -1;
            topics[i].replication_factor = -1;
            topics[i].configs_count = 0;
        }
    }
}

#define MEMBER struct wire_consumer_group_describe_response_groups_members

static bool may_know_member(struct acl_guard *guard, const struct acl_request *r,
                            const MEMBER *member)
{
    for (int32_t i = 0; i < member->assignment.topic_partitions_count; i++) {
        if (!may(guard, r, METADATA_OPERATION_DESCRIBE,
                 member->assignment.topic_partitions[i].topic_name)) {
            return false;
        }
    }
    for (int32_t i = 0; i < member->target_assignment.topic_partitions_count; i++) {
        if (!may(guard, r, METADATA_OPERATION_DESCRIBE,
                 member->target_assignment.topic_partitions[i].topic_name)) {
            return false;
        }
    }
    return true;
}

static bool may_know_members(struct acl_guard *guard, const struct acl_request *r,
                             const struct wire_consumer_group_describe_response_groups *group)
{
    for (int32_t i = 0; i < group->members_count; i++) {
        if (!may_know_member(guard, r, &group->members[i])) {
            return false;
        }
    }
    return true;
}

static void finish_group_describe(struct acl_guard *guard, const struct acl_request *r,
                                  struct wire_consumer_group_describe_response *response)
{
    size_t bytes = (size_t)response->groups_count * sizeof *response->groups;
    struct wire_consumer_group_describe_response_groups *groups = arena_alloc(r->arena, bytes);
    if (response->groups_count > 0) {
        memcpy(groups, response->groups, bytes);
    }
    response->groups = groups;
    for (int32_t i = 0; i < response->groups_count; i++) {
        if (groups[i].error_code == ERR_NONE && !may_know_members(guard, r, &groups[i])) {
            struct slice id = groups[i].group_id;
            wire_init(&wire_msg_consumer_group_describe_response_groups, &groups[i]);
            groups[i].group_id = id;
            groups[i].error_code = ERR_TOPIC_AUTHORIZATION_FAILED;
            groups[i].error_message = slice_str(
                "The group has described topic(s) that the client is not authorized to describe.");
        }
    }
}

void acl_finish(struct acl_guard *guard, const struct acl_request *r, void *response)
{
    if (r->api == WIRE_API_CREATE_TOPICS) {
        finish_create_topics(guard, r, response);
    } else {
        ASSERT(r->api == WIRE_API_CONSUMER_GROUP_DESCRIBE);
        finish_group_describe(guard, r, response);
    }
}
