/* Refuses the partitions of a request about offsets that do not exist; see offset_topics.h. */
#include "broker/api/offset_topics.h"

#include "broker/api/api.h"
#include "proto/kafka/echo.h"
#include "proto/kafka/field.h"

struct refused_topic {
    void *entry;     /* of the response, with the refused partitions */
    int32_t kept_at; /* the topic's place among those that the shard sees; -1: none */
};

/* Returns an entry of the response with the name or id of the request's topic. */
static void *entry_for(struct net_request *req, const struct wire_message *form, const void *topic)
{
    const struct wire_message *out = wire_field_items(wire_response(req->header.api_key), "Topics");
    void *entry = wire_new(out, &req->arena);
    const char *key = wire_field_has(out, "Name", req->header.api_version) ? "Name" : "TopicId";
    memcpy(wire_field_at(out, entry, key), wire_field_at(form, topic, key),
           wire_field_size(out, key));
    return entry;
}

/* Returns whether the topic keeps a partition. It then becomes the shard's topic `kept_at`. */
static bool check_topic(struct offset_topics *topics, const struct broker *broker, void *topic,
                        int32_t kept_at)
{
    struct net_request *req = topics->token.req;
    const struct wire_message *form = wire_field_items(wire_request(req->header.api_key), "Topics");
    const struct wire_message *part = wire_field_items(form, "Partitions");
    const struct wire_message *out = wire_field_items(wire_response(req->header.api_key), "Topics");
    const struct wire_message *out_part = wire_field_items(out, "Partitions");
    struct slice *name = wire_field_at(form, topic, "Name");
    bool by_id = !wire_field_has(form, "Name", req->header.api_version);
    const struct metadata_topic *known =
        by_id ? metadata_topic_by_id(broker->image,
                                     *(struct uuid *)wire_field_at(form, topic, "TopicId"))
              : metadata_topic_by_name(broker->image, *name);
    enum err e = by_id && known == NULL ? ERR_UNKNOWN_TOPIC_ID : ERR_UNKNOWN_TOPIC_OR_PARTITION;
    int32_t count;
    int32_t kept = 0;
    char *parts = wire_field_list(form, topic, "Partitions", &count);
    char *refused = NULL;
    for (int32_t i = 0; i < count; i++) {
        const char *one = parts + (size_t)i * wire_size(part);
        int32_t index = *(int32_t *)wire_field_at(part, one, "PartitionIndex");
        if (known != NULL && index >= 0 && index < known->partition_count) {
            memmove(parts + (size_t)kept++ * wire_size(part), one, wire_size(part));
            continue;
        }
        refused = refused != NULL ? refused : wire_new_array(out_part, &req->arena, count - i);
        void *refusal = refused + (size_t)(i - kept) * wire_size(out_part);
        wire_field_set(out_part, refusal, "PartitionIndex", index);
        wire_field_set(out_part, refusal, "ErrorCode", err_wire(e));
    }
    wire_field_set_list(form, topic, "Partitions", parts, kept);
    if (refused != NULL) {
        void *entry = entry_for(req, form, topic);
        wire_field_set_list(out, entry, "Partitions", refused, count - kept);
        topics->refused[topics->refused_count++] =
            (struct refused_topic){entry, kept > 0 ? kept_at : -1};
    }
    if (by_id && known != NULL) {
        *name = arena_dup(&req->arena, known->name); /* the request may outlive the image */
    }
    return kept > 0;
}

/* The shard responds with the topics in their order, unless it refuses the request as a whole. */
static void reply(struct group_token *token, const void *body)
{
    const struct offset_topics *topics = container_of(token, struct offset_topics, token);
    struct net_request *req = token->req;
    const struct wire_message *whole = wire_response(req->header.api_key);
    const struct wire_message *form = wire_field_items(whole, "Topics");
    if (wire_field_has(whole, "ErrorCode", req->header.api_version) &&
        *(int16_t *)wire_field_at(whole, body, "ErrorCode") != ERR_NONE) {
        net_reply(req, body);
        return;
    }
    int32_t count;
    size_t size = wire_size(form);
    const void *of_shard = wire_field_list(whole, body, "Topics", &count);
    char *entries = wire_new_array(form, &req->arena, count + topics->refused_count);
    if (count > 0) {
        memcpy(entries, of_shard, (size_t)count * size);
    }
    for (int32_t i = 0; i < topics->refused_count; i++) {
        const struct refused_topic *refused = &topics->refused[i];
        if (refused->kept_at < 0) {
            memcpy(entries + (size_t)count++ * size, refused->entry, size);
            continue;
        }
        ASSERT(refused->kept_at < count);
        struct wire_echo_asked more = {0};
        more.items = wire_field_list(form, refused->entry, "Partitions", &more.count);
        wire_echo_append(form, entries + (size_t)refused->kept_at * size, "Partitions", &req->arena,
                         &more);
    }
    void *response = memcpy(wire_new(whole, &req->arena), body, wire_size(whole));
    wire_field_set_list(whole, response, "Topics", entries, count);
    net_reply(req, response);
}

void offset_topics_check(struct offset_topics *topics, const struct broker *broker,
                         struct net_request *req)
{
    const struct wire_message *whole = wire_request(req->header.api_key);
    size_t size = wire_field_size(whole, "Topics");
    int32_t count;
    int32_t kept = 0;
    char *items = wire_field_list(whole, req->body, "Topics", &count);
    topics->token.req = req;
    topics->refused = ARENA_ARRAY(&req->arena, (size_t)count, struct refused_topic);
    for (int32_t i = 0; i < count; i++) {
        if (check_topic(topics, broker, items + (size_t)i * size, kept)) {
            memmove(items + (size_t)kept++ * size, items + (size_t)i * size, size);
        }
    }
    wire_field_set_list(whole, req->body, "Topics", items, kept);
    topics->token.reply = topics->refused_count > 0 ? reply : NULL;
}
