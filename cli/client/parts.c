/* Lists of partitions; see parts.h. */
#include "cli/client/parts.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/text.h"
#include "cli/frame/args.h"
#include "base/grow.h"
#include "proto/kafka/field.h"

struct part *parts_add(struct parts *parts, struct arena *arena, struct slice topic,
                       int32_t partition)
{
    parts->items = GROW(arena, parts->items, parts->count);
    struct part *part = &parts->items[parts->count++];
    *part = (struct part){.topic = topic, .partition = partition, .message = SLICE_NULL};
    return part;
}

void parts_add_all(struct parts *parts, struct arena *arena, struct slice topic,
                   const int32_t *partitions, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        parts_add(parts, arena, topic, partitions[i]);
    }
    parts_sort(parts);
}

struct part *parts_find(struct parts *parts, struct slice topic, int32_t partition)
{
    for (int32_t i = 0; i < parts->count; i++) {
        int32_t at = (parts->next + i) % parts->count;
        struct part *part = &parts->items[at];
        if (part->partition == partition && slice_eq(part->topic, topic)) {
            parts->next = at + 1;
            return part;
        }
    }
    return NULL;
}

int parts_compare(const void *a, const void *b)
{
    const struct part *x = a;
    const struct part *y = b;
    int order = order_slices(a, b);
    return order != 0 ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

void parts_sort(struct parts *parts)
{
    if (parts->count > 0) {
        qsort(parts->items, (size_t)parts->count, sizeof *parts->items, parts_compare);
    }
}

const char *part_name(const struct part *part, struct arena *arena)
{
    return arena_printf(arena, "%.*s-%" PRId32, SLICE_ARG(part->topic), part->partition);
}

const struct part *parts_twice(const struct parts *parts)
{
    struct arena arena = {0};
    struct map seen = {0};
    struct part *found = NULL;
    for (int32_t i = 0; i < parts->count && found == NULL; i++) {
        struct part *part = &parts->items[i];
        found = map_put(&seen, slice_str(part_name(part, &arena)), part) != NULL ? part : NULL;
    }
    map_fini(&seen);
    arena_fini(&arena);
    return found;
}

struct slice *parts_topics(const struct parts *parts, struct arena *arena)
{
    struct slice *topics = ARENA_ARRAY(arena, (size_t)parts->count + 1, struct slice);
    for (int32_t i = 0; i < parts->count; i++) {
        topics[i] = parts->items[i].topic;
    }
    return topics;
}

void parts_put(const struct parts *parts, const char *separator, struct buf *out)
{
    struct slice topic = SLICE_NULL;
    for (int32_t i = 0; i < parts->count; i++) {
        const struct part *part = &parts->items[i];
        if (i > 0 && slice_eq(part->topic, topic)) {
            buf_printf(out, ",%" PRId32, part->partition);
        } else {
            buf_printf(out, "%s%.*s:%" PRId32, i == 0 ? "" : separator, SLICE_ARG(part->topic),
                       part->partition);
        }
        topic = part->topic;
    }
}

enum err parts_read(struct slice text, struct arena *arena, struct parts *out, struct parts *topics,
                    struct buf *why)
{
    struct slice rest = text;
    struct slice topic;
    struct slice numbers;
    (void)text_item(&rest, ':', &topic);
    if (slice_is_null(rest) && topic.len > 0) {
        parts_add(topics, arena, topic, -1);
        return ERR_NONE;
    }
    (void)text_item(&rest, ':', &numbers);
    if (!slice_is_null(rest) || topic.len == 0) {
        buf_printf(why, "Invalid topic arg '%.*s', expected topic name and partitions",
                   SLICE_ARG(text));
        return ERR_INVALID_REQUEST;
    }
    struct slice item;
    if (numbers.len > 1 && numbers.data[numbers.len - 1] == ',') {
        numbers.len--; /* so does Java's split() */
    }
    while (text_item(&numbers, ',', &item)) {
        int64_t number;
        if (!text_signed(item, &number) || number < 0 || number > INT32_MAX) {
            buf_printf(why, "Invalid partition '%.*s' specified in topic arg '%.*s''",
                       SLICE_ARG(item), SLICE_ARG(text));
            return ERR_INVALID_REQUEST;
        }
        parts_add(out, arena, topic, (int32_t)number);
    }
    return ERR_NONE;
}

/* ---- calls about partitions ---- */

void *parts_request(const struct parts *parts, int16_t api, const char *offset, struct arena *arena)
{
    const struct wire_message *m = wire_request(api);
    const struct wire_message *topic = wire_field_items(m, "topics");
    const struct wire_message *partition = wire_field_items(topic, "partitions");
    void *request = wire_new(m, arena);
    char *rows = wire_new_array(topic, arena, parts->count);
    for (int32_t i = 0; i < parts->count; i++) {
        char *row = rows + (size_t)i * wire_size(topic);
        void *item = wire_new(partition, arena);
        *(struct slice *)wire_field_at(topic, row, "name") = parts->items[i].topic;
        wire_field_set(partition, item, "partitionIndex", parts->items[i].partition);
        if (offset != NULL) {
            wire_field_set(partition, item, offset, parts->items[i].offset);
        }
        wire_field_set_list(topic, row, "partitions", item, 1);
    }
    wire_field_set_list(m, request, "topics", rows, parts->count);
    return request;
}

void parts_take(struct parts *parts, int16_t api, const void *answer, const char *offset)
{
    const struct wire_message *m = wire_response(api);
    const struct wire_message *topic = wire_field_items(m, "topics");
    const struct wire_message *partition = wire_field_items(topic, "partitions");
    int32_t topic_count;
    const char *row = wire_field_list(m, answer, "topics", &topic_count);
    for (; topic_count > 0; topic_count--, row += wire_size(topic)) {
        int32_t count;
        const char *item = wire_field_list(topic, row, "partitions", &count);
        for (; count > 0; count--, item += wire_size(partition)) {
            struct part *part =
                parts_find(parts, *(struct slice *)wire_field_at(topic, row, "name"),
                           *(int32_t *)wire_field_at(partition, item, "partitionIndex"));
            if (part != NULL) {
                part->error = (enum err) * (int16_t *)wire_field_at(partition, item, "errorCode");
            }
            if (part != NULL && offset != NULL && part->error == ERR_NONE) {
                part->offset = *(int64_t *)wire_field_at(partition, item, offset);
            }
        }
    }
}
