/* The key of a share partition. */
#include "base/buf.h"
#include "broker/share_state/shard.h"
#include "metadata/image/image.h"

struct slice share_key_text(struct share_key key, struct arena *arena)
{
    struct buf text = {0};
    buf_put_slice(&text, key.group);
    buf_printf(&text, ":%s:%" PRId32, uuid_text(key.topic_id).text, key.partition);
    struct slice copy = arena_dup(arena, buf_slice(&text));
    buf_fini(&text);
    return copy;
}

/* Cuts off what is behind the last colon; null if there is none. */
static struct slice take_last(struct slice *text)
{
    for (size_t at = text->len; at > 0; at--) {
        if (text->data[at - 1] == ':') {
            struct slice part = slice_of(text->data + at, text->len - at);
            text->len = at - 1;
            return part;
        }
    }
    return SLICE_NULL;
}

static bool parse_partition(struct slice text, int32_t *out)
{
    int64_t number = 0;
    for (size_t i = 0; i < text.len; i++) {
        number = number * 10 + (text.data[i] - '0');
        if (text.data[i] < '0' || text.data[i] > '9' || number > INT32_MAX) {
            return false;
        }
    }
    *out = (int32_t)number;
    return text.len > 0;
}

/* From the right, since a group id may have colons (KAFKA-20183). */
bool share_key_parse(struct slice text, struct share_key *out)
{
    struct slice partition = take_last(&text);
    struct slice topic_id = take_last(&text);
    out->group = text;
    return text.len > 0 && parse_partition(partition, &out->partition) &&
           uuid_parse(topic_id, &out->topic_id);
}

bool share_key_is_known(const struct metadata_image *image, struct share_key key)
{
    const struct metadata_topic *topic = metadata_topic_by_id(image, key.topic_id);
    return topic != NULL && key.partition >= 0 && key.partition < topic->partition_count;
}
