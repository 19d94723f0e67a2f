/* Writes and parses the keys of objects. */
#include "remote/keys.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const SUFFIXES[] = {[REMOTE_SEGMENT] = ".segment",
                                       [REMOTE_PAGE] = ".page",
                                       [REMOTE_MANIFEST] = ".manifest",
                                       [REMOTE_OFFSETS] = ".offsets"};

#define TOPICS "/topics/"

struct remote_key remote_key_append(struct remote_key key, const char *format, ...)
{
    size_t len = strlen(key.text);
    va_list args;
    va_start(args, format);
    int added = vsnprintf(key.text + len, sizeof key.text - len, format, args);
    va_end(args);
    ASSERT(added >= 0);
    return key;
}

int64_t remote_key_take_number(const char **at, char separator, int64_t max)
{
    char *end;
    long long value = strtoll(*at, &end, 10);
    if (*end != separator || value > max) {
        return -1;
    }
    *at = end + 1;
    return value;
}

struct remote_key remote_topics_prefix(struct uuid archive)
{
    return remote_key_append((struct remote_key){""}, "%s" TOPICS, uuid_text(archive).text);
}

struct remote_key remote_topic_prefix(struct uuid archive, struct uuid topic_id)
{
    return remote_key_append(remote_topics_prefix(archive), "%s/", uuid_text(topic_id).text);
}

struct remote_key remote_partition_prefix(const struct remote_partition *partition)
{
    return remote_key_append(remote_topic_prefix(partition->archive, partition->topic_id),
                             "%" PRId32 "/", partition->index);
}

struct remote_key remote_key(const struct remote_object *object)
{
    return remote_key_append(remote_partition_prefix(&object->partition),
                             "%" PRId32 "-%" PRId32 "-%016" PRIx64 "%s", object->id.generation,
                             object->id.leader_epoch, object->id.random, SUFFIXES[object->kind]);
}

bool remote_key_parse(const char *text, struct remote_object *out)
{
    const size_t topic_at = UUID_TEXT_LEN + strlen(TOPICS);
    if (strlen(text) <= topic_at + UUID_TEXT_LEN ||
        !uuid_parse(slice_of(text, UUID_TEXT_LEN), &out->partition.archive) ||
        !uuid_parse(slice_of(text + topic_at, UUID_TEXT_LEN), &out->partition.topic_id)) {
        return false;
    }
    const char *at = text + topic_at + UUID_TEXT_LEN + 1;
    int64_t index = remote_key_take_number(&at, '/', INT32_MAX);
    int64_t generation = remote_key_take_number(&at, '-', INT32_MAX);
    int64_t epoch = remote_key_take_number(&at, '-', INT32_MAX);
    if (index < 0 || generation <= 0 || epoch < 0) {
        return false;
    }
    out->partition.index = (int32_t)index;
    out->id =
        (struct metadata_object_id){(int32_t)generation, (int32_t)epoch, strtoull(at, NULL, 16)};
    for (size_t kind = 0; kind < ARRAY_LEN(SUFFIXES); kind++) {
        out->kind = (enum remote_kind)kind;
        if (strcmp(remote_key(out).text, text) == 0) {
            return true;
        }
    }
    return false;
}
