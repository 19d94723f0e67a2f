/* Writes and parses the keys of objects. */
#include "remote/keys.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const SUFFIXES[] = {[REMOTE_SEGMENT] = ".segment",
                                       [REMOTE_PAGE] = ".page",
                                       [REMOTE_MANIFEST] = ".manifest",
                                       [REMOTE_OFFSETS] = ".offsets"};

#define TOPICS "/topics/"

struct remote_key remote_topics_prefix(struct uuid archive)
{
    struct remote_key key;
    snprintf(key.text, sizeof key.text, "%s" TOPICS, uuid_text(archive).text);
    return key;
}

struct remote_key remote_topic_prefix(struct uuid archive, struct uuid topic_id)
{
    struct remote_key key = remote_topics_prefix(archive);
    size_t len = strlen(key.text);
    snprintf(key.text + len, sizeof key.text - len, "%s/", uuid_text(topic_id).text);
    return key;
}

struct remote_key remote_partition_prefix(const struct remote_partition *partition)
{
    struct remote_key key = remote_topic_prefix(partition->archive, partition->topic_id);
    size_t len = strlen(key.text);
    snprintf(key.text + len, sizeof key.text - len, "%" PRId32 "/", partition->index);
    return key;
}

struct remote_key remote_key(const struct remote_object *object)
{
    struct remote_key key = remote_partition_prefix(&object->partition);
    size_t len = strlen(key.text);
    snprintf(key.text + len, sizeof key.text - len, "%" PRId32 "-%" PRId32 "-%016" PRIx64 "%s",
             object->id.generation, object->id.leader_epoch, object->id.random,
             SUFFIXES[object->kind]);
    return key;
}

/* Steps over a number and the character behind it. */
static bool take_number(const char **at, char separator, int32_t *out)
{
    char *end;
    long long value = strtoll(*at, &end, 10);
    if (*end != separator || value < 0 || value > INT32_MAX) {
        return false;
    }
    *out = (int32_t)value;
    *at = end + 1;
    return true;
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
    if (!take_number(&at, '/', &out->partition.index) ||
        !take_number(&at, '-', &out->id.generation) ||
        !take_number(&at, '-', &out->id.leader_epoch) || out->id.generation == 0) {
        return false;
    }
    out->id.random = strtoull(at, NULL, 16);
    for (size_t kind = 0; kind < ARRAY_LEN(SUFFIXES); kind++) {
        out->kind = (enum remote_kind)kind;
        if (strcmp(remote_key(out).text, text) == 0) {
            return true;
        }
    }
    return false;
}
