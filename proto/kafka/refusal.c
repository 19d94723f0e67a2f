/* Where each API's response has its errors; see refusal.h. */
#include "proto/kafka/refusal.h"

#include "proto/kafka/field.h"
#include "base/text.h"

const struct wire_api_mirror wire_echos[] = {
    {WIRE_API_PRODUCE,
     NULL,
     {{"TopicData", "Responses", "Name TopicId"},
      {"PartitionData", "PartitionResponses", "Index BaseOffset=-1"}}},
    {WIRE_API_FETCH,
     NULL,
     {{"Topics", "Responses", "Topic TopicId"},
      {"Partitions", "Partitions", "Partition>PartitionIndex HighWatermark=-1"}}},
    {WIRE_API_LIST_OFFSETS,
     NULL,
     {{"Topics", "Topics", "Name"}, {"Partitions", "Partitions", "PartitionIndex"}}},
    {WIRE_API_METADATA, NULL, {{"Topics", "Topics", "Name TopicId"}}},
    {WIRE_API_OFFSET_COMMIT,
     NULL,
     {{"Topics", "Topics", "Name TopicId"}, {"Partitions", "Partitions", "PartitionIndex"}}},
    {WIRE_API_OFFSET_FETCH,
     NULL,
     {{"Topics", "Topics", "Name"},
      {"PartitionIndexes", "Partitions", ">PartitionIndex CommittedOffset=-1"}}},
    {WIRE_API_OFFSET_FETCH, NULL, {{"Groups", "Groups", "GroupId"}}},
    {WIRE_API_OFFSET_FETCH,
     "Groups",
     {{"Topics", "Topics", "Name TopicId"},
      {"PartitionIndexes", "Partitions", ">PartitionIndex CommittedOffset=-1"}}},
    {WIRE_API_FIND_COORDINATOR,
     NULL,
     {{"CoordinatorKeys", "Coordinators", ">Key NodeId=-1 Port=-1"}}},
    {WIRE_API_DESCRIBE_GROUPS, NULL, {{"Groups", "Groups", ">GroupId"}}},
    {WIRE_API_CREATE_TOPICS, NULL, {{"Topics", "Topics", "Name"}}},
    {WIRE_API_DELETE_TOPICS, NULL, {{"TopicNames", "Responses", ">Name"}}},
    {WIRE_API_DELETE_TOPICS, NULL, {{"Topics", "Responses", "Name TopicId"}}},
    {WIRE_API_DELETE_RECORDS,
     NULL,
     {{"Topics", "Topics", "Name"},
      {"Partitions", "Partitions", "PartitionIndex LowWatermark=-1"}}},
    {WIRE_API_OFFSET_FOR_LEADER_EPOCH,
     NULL,
     {{"Topics", "Topics", "Topic"}, {"Partitions", "Partitions", "Partition"}}},
    {WIRE_API_ADD_PARTITIONS_TO_TXN,
     NULL,
     {{"V3AndBelowTopics", "ResultsByTopicV3AndBelow", "Name"},
      {"Partitions", "ResultsByPartition", ">PartitionIndex"}}},
    {WIRE_API_WRITE_TXN_MARKERS,
     NULL,
     {{"Markers", "Markers", "ProducerId"},
      {"Topics", "Topics", "Name"},
      {"PartitionIndexes", "Partitions", ">PartitionIndex"}}},
    {WIRE_API_TXN_OFFSET_COMMIT,
     NULL,
     {{"Topics", "Topics", "Name TopicId"}, {"Partitions", "Partitions", "PartitionIndex"}}},
    {WIRE_API_CREATE_ACLS, NULL, {{"Creations", "Results", ""}}},
    {WIRE_API_DELETE_ACLS, NULL, {{"Filters", "FilterResults", ""}}},
    {WIRE_API_DESCRIBE_CONFIGS, NULL, {{"Resources", "Results", "ResourceType ResourceName"}}},
    {WIRE_API_ALTER_CONFIGS, NULL, {{"Resources", "Responses", "ResourceType ResourceName"}}},
    {WIRE_API_ALTER_REPLICA_LOG_DIRS,
     "Dirs",
     {{"Topics", "Results", "Name>TopicName"}, {"Partitions", "Partitions", ">PartitionIndex"}}},
    {WIRE_API_CREATE_PARTITIONS, NULL, {{"Topics", "Results", "Name"}}},
    {WIRE_API_DELETE_GROUPS, NULL, {{"GroupsNames", "Results", ">GroupId"}}},
    {WIRE_API_ELECT_LEADERS,
     NULL,
     {{"TopicPartitions", "ReplicaElectionResults", "Topic"},
      {"Partitions", "PartitionResult", ">PartitionId"}}},
    {WIRE_API_INCREMENTAL_ALTER_CONFIGS,
     NULL,
     {{"Resources", "Responses", "ResourceType ResourceName"}}},
    {WIRE_API_OFFSET_DELETE,
     NULL,
     {{"Topics", "Topics", "Name"}, {"Partitions", "Partitions", "PartitionIndex"}}},
    {WIRE_API_ALTER_CLIENT_QUOTAS,
     NULL,
     {{"Entries", "Entries", ""}, {"Entity", "Entity", "EntityType EntityName"}}},
    {WIRE_API_ALTER_USER_SCRAM_CREDENTIALS, NULL, {{"Upsertions", "Results", "Name>User"}}},
    {WIRE_API_ALTER_USER_SCRAM_CREDENTIALS, NULL, {{"Deletions", "Results", "Name>User"}}},
    {WIRE_API_DESCRIBE_PRODUCERS,
     NULL,
     {{"Topics", "Topics", "Name"}, {"PartitionIndexes", "Partitions", ">PartitionIndex"}}},
    {WIRE_API_DESCRIBE_TRANSACTIONS,
     NULL,
     {{"TransactionalIds", "TransactionStates", ">TransactionalId"}}},
    {WIRE_API_CONSUMER_GROUP_DESCRIBE, NULL, {{"GroupIds", "Groups", ">GroupId"}}},
    {WIRE_API_DESCRIBE_TOPIC_PARTITIONS, NULL, {{"Topics", "Topics", "Name"}}},
    {WIRE_API_SHARE_GROUP_DESCRIBE, NULL, {{"GroupIds", "Groups", ">GroupId"}}},
    {WIRE_API_DESCRIBE_SHARE_GROUP_OFFSETS, NULL, {{"Groups", "Groups", "GroupId"}}},
    {WIRE_API_DESCRIBE_SHARE_GROUP_OFFSETS,
     "Groups",
     {{"Topics", "Topics", "TopicName"},
      {"Partitions", "Partitions", ">PartitionIndex StartOffset=-1"}}},
    {WIRE_API_ALTER_SHARE_GROUP_OFFSETS,
     NULL,
     {{"Topics", "Responses", "TopicName"}, {"Partitions", "Partitions", "PartitionIndex"}}},
    {WIRE_API_DELETE_SHARE_GROUP_OFFSETS, NULL, {{"Topics", "Responses", "TopicName"}}},
    {WIRE_API_INITIALIZE_SHARE_GROUP_STATE,
     NULL,
     {{"Topics", "Results", "TopicId"}, {"Partitions", "Partitions", "Partition"}}},
    {WIRE_API_READ_SHARE_GROUP_STATE,
     NULL,
     {{"Topics", "Results", "TopicId"}, {"Partitions", "Partitions", "Partition"}}},
    {WIRE_API_WRITE_SHARE_GROUP_STATE,
     NULL,
     {{"Topics", "Results", "TopicId"}, {"Partitions", "Partitions", "Partition"}}},
    {WIRE_API_DELETE_SHARE_GROUP_STATE,
     NULL,
     {{"Topics", "Results", "TopicId"}, {"Partitions", "Partitions", "Partition"}}},
    {WIRE_API_READ_SHARE_GROUP_STATE_SUMMARY,
     NULL,
     {{"Topics", "Results", "TopicId"}, {"Partitions", "Partitions", "Partition"}}},
    {WIRE_API_STREAMS_GROUP_DESCRIBE, NULL, {{"GroupIds", "Groups", ">GroupId"}}},
};
const size_t wire_echos_count = ARRAY_LEN(wire_echos);

const struct wire_echo *wire_echo_of(int16_t api, const char *inside, const char *list)
{
    for (size_t i = 0; i < wire_echos_count; i++) {
        const struct wire_api_mirror *mirror = &wire_echos[i];
        if (mirror->api == api && text_is_same(mirror->inside, inside) &&
            strcmp(mirror->levels[0].asked, list) == 0) {
            return mirror->levels;
        }
    }
    return NULL;
}

/* The answers for one list of the request, or of an item of it. */
static void refuse_list(const struct wire_echo *levels, const struct wire_message *owner,
                        const void *in, const struct wire_echo_saying *saying,
                        const struct wire_echo_asked *response)
{
    struct wire_echo_asked asked = {.request = owner, .response = response->response};
    asked.items = wire_field_list(owner, in, levels->asked, &asked.count);
    if (asked.count > 0) {
        asked.items = wire_echo_items(levels, &asked, saying);
        wire_echo_append(response->response, (void *)(uintptr_t)response->items, levels->answered,
                         saying->arena, &asked);
    }
}

/* The lists of all items are joined first, because each append copies the response's list. */
static void refuse_inner_lists(const struct wire_api_mirror *mirror, const void *body,
                               const struct wire_echo_saying *saying,
                               const struct wire_echo_asked *response)
{
    const struct wire_message *request = wire_request(mirror->api);
    const struct wire_message *item = wire_field_items(request, mirror->inside);
    const char *list = mirror->levels->asked;
    size_t size = wire_field_size(item, list);
    struct buf all = {0};
    int32_t count;
    const char *at = wire_field_list(request, body, mirror->inside, &count);
    for (int32_t i = 0; i < count; i++, at += wire_size(item)) {
        int32_t inner_count;
        const void *inner = wire_field_list(item, at, list, &inner_count);
        if (inner_count > 0) {
            buf_put(&all, inner, (size_t)inner_count * size);
        }
    }
    void *joined = wire_new(item, saying->arena);
    wire_field_set_list(item, joined, list, all.data, (int32_t)(all.len / size));
    refuse_list(mirror->levels, item, joined, saying, response);
    buf_fini(&all);
}

/* False: that version of the request has no list whose items could say so. */
static bool refuse_items(int16_t api, const void *body, const struct wire_echo_saying *saying,
                         void *response)
{
    const struct wire_message *request = wire_request(api);
    struct wire_echo_asked into = {.response = wire_response(api), .items = response};
    bool has_lists = false;
    for (size_t i = 0; i < wire_echos_count; i++) {
        const struct wire_api_mirror *mirror = &wire_echos[i];
        const char *list = mirror->inside != NULL ? mirror->inside : mirror->levels[0].asked;
        bool answered_at_top =
            wire_field_has(into.response, mirror->levels[0].answered, saying->version);
        if (mirror->api != api || !answered_at_top ||
            !wire_field_has(request, list, saying->version)) {
            continue;
        }
        has_lists = true;
        if (mirror->inside == NULL) {
            refuse_list(mirror->levels, request, body, saying, &into);
            continue;
        }
        refuse_inner_lists(mirror, body, saying, &into);
    }
    return has_lists;
}

void *wire_refusal(int16_t api, const void *body, const struct wire_echo_saying *saying,
                   bool per_item)
{
    const struct wire_message *m = wire_response(api);
    void *response = wire_new(m, saying->arena);
    bool has_top = wire_field_has(m, "ErrorCode", saying->version);
    bool has_items =
        (per_item || !has_top) && body != NULL && refuse_items(api, body, saying, response);
    if (has_items || !has_top) {
        return response;
    }
    wire_field_set(m, response, "ErrorCode", err_wire(saying->error));
    if (wire_field_has(m, "ErrorMessage", saying->version)) {
        *(struct slice *)wire_field_at(m, response, "ErrorMessage") = saying->message;
    }
    return response;
}
