/* What several commands do with topics; see topics.h. */
#include "cli/client/admin/topics.h"

#include "base/grow.h"
#include "base/text.h"
#include "cli/client/admin/configs.h"

enum { CREATE_VERSION = 7, DELETE_VERSION = 5, GROW_VERSION = 3 };

/* ---- descriptions ---- */

#define TOPIC struct wire_describe_topic_partitions_response_topics

static void add_page(struct cli *cli, const TOPIC *page, struct map *topics)
{
    TOPIC *topic = map_get(topics, page->name);
    if (topic == NULL) {
        topic = ARENA_NEW(&cli->arena, TOPIC);
        *topic = (TOPIC){.name = page->name, .topic_id = page->topic_id};
        map_put(topics, topic->name, topic);
    }
    topic->error_code = page->error_code;
    for (int32_t i = 0; i < page->partitions_count; i++) {
        topic->partitions = GROW(&cli->arena, topic->partitions, topic->partitions_count);
        topic->partitions[topic->partitions_count++] = page->partitions[i];
    }
}

enum err topics_read_pages(struct cli *cli, const struct slice *names, int32_t count,
                           struct map *out)
{
    struct wire_describe_topic_partitions_request request;
    struct wire_describe_topic_partitions_request_cursor cursor = {0};
    wire_init(&wire_msg_describe_topic_partitions_request, &request);
    WIRE_ALLOC(request.topics, describe_topic_partitions_request_topics, &cli->arena, count);
    for (int32_t i = 0; i < count; i++) {
        request.topics[i].name = names[i];
    }
    for (request.cursor = NULL; count > 0; request.cursor = &cursor) {
        const void *response;
        TRY(client_call(cli, CLIENT_CALL(CLIENT_ANY, DESCRIBE_TOPIC_PARTITIONS, 0, &request),
                        &response));
        const struct wire_describe_topic_partitions_response *page = response;
        for (int32_t i = 0; i < page->topics_count; i++) {
            add_page(cli, &page->topics[i], out);
        }
        if (page->next_cursor == NULL) {
            break;
        }
        if (slice_eq(cursor.topic_name, page->next_cursor->topic_name) &&
            cursor.partition_index >= page->next_cursor->partition_index) {
            return ERR_MALFORMED; /* it would never end */
        }
        cursor.topic_name = page->next_cursor->topic_name;
        cursor.partition_index = page->next_cursor->partition_index;
    }
    return ERR_NONE;
}

/* ---- changes ---- */

enum err topics_create(struct cli *cli, struct wire_create_topics_request *request,
                       const struct wire_create_topics_response_topics **out)
{
    struct client_call call = {ASK_ACTIVE, WIRE_API_CREATE_TOPICS, CREATE_VERSION, request, 0};
    request->timeout_ms = client_request_timeout_ms(cli);
    const void *answer;
    enum err e = ask_try(cli, arena_str(&cli->arena, request->topics->name), &call, &answer);
    const struct wire_create_topics_response *response = answer;
    *out = response == NULL || response->topics_count != 1 ? NULL : response->topics;
    for (int32_t i = 0; e == ERR_NONE && i < request->topics->configs_count; i++) {
        configs_warn_of_no_effect(cli, METADATA_CONFIG_TOPIC, request->topics->configs[i].name);
    }
    return e == ERR_NONE && *out == NULL ? ERR_MALFORMED : e;
}

enum err topics_delete(struct cli *cli, struct slice name)
{
    struct wire_delete_topics_request request;
    wire_init(&wire_msg_delete_topics_request, &request);
    request.topic_names = &name;
    request.topic_names_count = 1;
    request.timeout_ms = client_request_timeout_ms(cli);
    struct client_call call = {ASK_ACTIVE, WIRE_API_DELETE_TOPICS, DELETE_VERSION, &request, 0};
    const void *answer;
    return ask_try(cli, arena_str(&cli->arena, name), &call, &answer);
}

void topics_grow(struct cli *cli, struct slice name, int32_t count, const struct parts *brokers)
{
    struct wire_create_partitions_request_topics topic = {
        .name = name, .count = count, .assignments_count = brokers == NULL ? -1 : brokers->count};
    topic.assignments = wire_new_array(&wire_msg_create_partitions_request_topics_assignments,
                                       &cli->arena, brokers == NULL ? 0 : brokers->count);
    for (int32_t i = 0; i < topic.assignments_count; i++) {
        topic.assignments[i].broker_ids = (int32_t *)brokers->items[i].replicas;
        topic.assignments[i].broker_ids_count = brokers->items[i].replica_count;
    }
    struct wire_create_partitions_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = client_request_timeout_ms(cli)};
    (void)ask_cluster(cli, arena_str(&cli->arena, name),
                      CLIENT_CALL(ASK_ACTIVE, CREATE_PARTITIONS, GROW_VERSION, &request));
}

/* ---- assignments ---- */

/* "1:2:3": the brokers of one partition. */
static bool read_brokers(struct slice text, struct arena *arena, struct part *out)
{
    int32_t *ids = ARENA_ARRAY(arena, text.len / 2 + 1, int32_t);
    struct slice item;
    while (text_item(&text, ':', &item)) {
        int64_t id;
        if (!text_signed(item, &id) || id < 0 || id > INT32_MAX) {
            return false;
        }
        ids[out->replica_count++] = (int32_t)id;
    }
    out->replicas = ids;
    return true;
}

enum err topics_read_assignment(struct slice text, struct arena *arena, struct parts *out,
                                struct buf *why)
{
    struct slice item;
    while (text_item(&text, ',', &item)) {
        if (!read_brokers(item, arena, parts_add(out, arena, SLICE_NULL, out->count))) {
            buf_printf(why,
                       "\"%.*s\" is not a list of brokers; two partitions on three brokers are "
                       "1:2:3,2:3:1",
                       SLICE_ARG(item));
            return ERR_INVALID_REQUEST;
        }
    }
    return ERR_NONE;
}

void topics_put_assignment(struct wire_create_topics_request_topics *topic,
                           const struct parts *brokers, struct arena *arena)
{
    WIRE_ALLOC(topic->assignments, create_topics_request_topics_assignments, arena, brokers->count);
    for (int32_t i = 0; i < brokers->count; i++) {
        topic->assignments[i].partition_index = i;
        topic->assignments[i].broker_ids = (int32_t *)brokers->items[i].replicas;
        topic->assignments[i].broker_ids_count = brokers->items[i].replica_count;
    }
}
