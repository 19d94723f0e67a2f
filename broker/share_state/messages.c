/* See messages.h. */
#include "broker/share_state/messages.h"

#include "broker/share_state/ranges.h"
#include "broker/share_state/shard.h"
#include "proto/kafka/field.h"

_Static_assert(WIRE_API_INITIALIZE_SHARE_GROUP_STATE + SHARE_CALL_SUMMARY ==
                   WIRE_API_READ_SHARE_GROUP_STATE_SUMMARY,
               "the calls are in the order of their APIs");

/* The numbers of a partition, which have the same size in a message and in an item. */
#define NUMBER(name, member) \
    { \
        name, offsetof(struct share_item, member) \
    }
static const struct {
    const char *name;
    size_t offset;
} numbers[] = {
    NUMBER("Partition", key.partition),
    NUMBER("StateEpoch", state.state_epoch),
    NUMBER("LeaderEpoch", state.leader_epoch),
    NUMBER("StartOffset", state.start_offset),
    NUMBER("DeliveryCompleteCount", state.complete_count),
    NUMBER("WantsStateBatches", state.wants_ranges),
};

static bool has(const struct wire_message *m, const char *name)
{
    return wire_field_has(m, name, wire_version_max(m));
}

static const char *topics_name(const struct wire_message *m)
{
    return has(m, "Topics") ? "Topics" : "Results";
}

static void *element(const struct wire_message *m, void *array, size_t index)
{
    return (uint8_t *)array + index * wire_size(m);
}

static void read_partition(const struct wire_message *m, const void *in, struct arena *arena,
                           struct share_item *out)
{
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        const char *name = numbers[i].name;
        if (has(m, name)) {
            memcpy((uint8_t *)out + numbers[i].offset, wire_field_at(m, in, name),
                   wire_field_size(m, name));
        }
    }
    if (has(m, "ErrorCode")) {
        out->error = (enum err)(*(const int16_t *)wire_field_at(m, in, "ErrorCode"));
    }
    if (has(m, "StateBatches")) {
        int32_t count;
        const struct wire_state_batch *batches = wire_field_list(m, in, "StateBatches", &count);
        out->state.ranges = share_ranges_from_wire(batches, (size_t)count, arena);
        out->state.ranges_count = (size_t)count;
    }
}

static void write_partition(const struct wire_message *m, const struct share_item *item,
                            struct arena *arena, void *out)
{
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        const char *name = numbers[i].name;
        if (has(m, name)) {
            memcpy(wire_field_at(m, out, name), (const uint8_t *)item + numbers[i].offset,
                   wire_field_size(m, name));
        }
    }
    if (item->error != ERR_NONE) {
        wire_field_set(m, out, "ErrorCode", err_wire(item->error));
        *(struct slice *)wire_field_at(m, out, "ErrorMessage") = slice_str(err_text(item->error));
    }
    if (has(m, "StateBatches")) {
        const struct share_state *state = &item->state;
        wire_field_set_list(m, out, "StateBatches",
                            share_ranges_to_wire(state->ranges, state->ranges_count, arena),
                            (int32_t)state->ranges_count);
    }
}

struct share_item *share_items_of(const struct wire_message *m, const void *message,
                                  struct arena *arena, size_t *count)
{
    const struct wire_message *of_topic = wire_field_items(m, topics_name(m));
    const struct wire_message *of_partition = wire_field_items(of_topic, "Partitions");
    struct share_item item = {.state = SHARE_STATE_NONE};
    if (has(m, "GroupId")) {
        item.key.group = *(const struct slice *)wire_field_at(m, message, "GroupId");
    }
    int32_t topics_count;
    int32_t partitions_count;
    void *topics = wire_field_list(m, message, topics_name(m), &topics_count);
    size_t total = 0;
    for (size_t t = 0; t < (size_t)topics_count; t++) {
        wire_field_list(of_topic, element(of_topic, topics, t), "Partitions", &partitions_count);
        total += (size_t)partitions_count;
    }
    struct share_item *items = ARENA_ARRAY(arena, total, struct share_item);
    *count = 0;
    for (size_t t = 0; t < (size_t)topics_count; t++) {
        const void *topic = element(of_topic, topics, t);
        void *partitions = wire_field_list(of_topic, topic, "Partitions", &partitions_count);
        item.key.topic_id = *(const struct uuid *)wire_field_at(of_topic, topic, "TopicId");
        for (size_t p = 0; p < (size_t)partitions_count; p++) {
            items[*count] = item;
            read_partition(of_partition, element(of_partition, partitions, p), arena,
                           &items[(*count)++]);
        }
    }
    return items;
}

void *share_message_of(const struct wire_message *m, const struct share_item *items, size_t count,
                       struct arena *arena)
{
    const struct wire_message *of_topic = wire_field_items(m, topics_name(m));
    const struct wire_message *of_partition = wire_field_items(of_topic, "Partitions");
    void *message = wire_new(m, arena);
    void *topics = wire_new_array(of_topic, arena, (int32_t)count);
    void *partitions = wire_new_array(of_partition, arena, (int32_t)count);
    size_t topics_count = 0;
    for (size_t first = 0, end = 0; first < count; first = end) {
        struct uuid id = items[first].key.topic_id;
        for (; end < count && uuid_eq(items[end].key.topic_id, id); end++) {
            write_partition(of_partition, &items[end], arena,
                            element(of_partition, partitions, end));
        }
        void *topic = element(of_topic, topics, topics_count++);
        *(struct uuid *)wire_field_at(of_topic, topic, "TopicId") = id;
        wire_field_set_list(of_topic, topic, "Partitions", element(of_partition, partitions, first),
                            (int32_t)(end - first));
    }
    wire_field_set_list(m, message, topics_name(m), topics, (int32_t)topics_count);
    if (has(m, "GroupId") && count > 0) {
        *(struct slice *)wire_field_at(m, message, "GroupId") = items[0].key.group;
    }
    return message;
}
