/* Writes and parses the keys of claims and backups. */
#include "remote/archive_keys.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct remote_key remote_archive_prefix(struct uuid archive, enum remote_archive_kind kind)
{
    return remote_key_append((struct remote_key){""}, "%s/%s/", uuid_text(archive).text,
                             kind == REMOTE_CLAIM ? "owners" : "backups");
}

struct remote_key remote_archive_key(const struct remote_archive_object *object)
{
    struct remote_key key = remote_archive_prefix(object->archive, object->kind);
    if (object->kind == REMOTE_CLAIM) {
        return remote_key_append(key, "%" PRId32 "-%016" PRIx64 ".claim", object->generation,
                                 object->random);
    }
    return remote_key_append(key, "%" PRId32 "-%" PRId64 "-%016" PRIx64 ".backup",
                             object->generation, object->offset, object->random);
}

bool remote_archive_key_parse(const char *text, struct remote_archive_object *out)
{
    const char *at = strrchr(text, '/');
    if (at == NULL || at - text <= UUID_TEXT_LEN ||
        !uuid_parse(slice_of(text, UUID_TEXT_LEN), &out->archive)) {
        return false;
    }
    at++;
    out->kind = strstr(at, ".claim") != NULL ? REMOTE_CLAIM : REMOTE_BACKUP;
    /* The highest number is left out, so that there is always a next generation. */
    int64_t generation = remote_key_take_number(&at, '-', INT32_MAX - 1);
    out->offset = out->kind == REMOTE_CLAIM ? 0 : remote_key_take_number(&at, '-', INT64_MAX);
    if (generation <= 0 || out->offset < 0) {
        return false;
    }
    out->generation = (int32_t)generation;
    out->random = strtoull(at, NULL, 16);
    return strcmp(remote_archive_key(out).text, text) == 0;
}

int remote_archive_object_cmp(const struct remote_archive_object *a,
                              const struct remote_archive_object *b)
{
    if (a->generation != b->generation) {
        return a->generation < b->generation ? -1 : 1;
    }
    if (a->offset != b->offset) {
        return a->offset < b->offset ? -1 : 1;
    }
    return (a->random > b->random) - (a->random < b->random);
}

struct remote_key remote_broker_probe_key(struct uuid archive, int32_t broker_id)
{
    return remote_key_append(remote_topics_prefix(archive), "broker-%" PRId32 ".probe", broker_id);
}

struct remote_key remote_controller_probe_key(struct uuid archive)
{
    return remote_key_append(remote_archive_prefix(archive, REMOTE_BACKUP), "controller.probe");
}

bool remote_key_is_probe(const char *text)
{
    struct uuid archive;
    if (strlen(text) <= UUID_TEXT_LEN || !uuid_parse(slice_of(text, UUID_TEXT_LEN), &archive)) {
        return false;
    }
    const char *dash = strrchr(text, '-');
    int32_t broker_id = dash == NULL ? 0 : (int32_t)strtol(dash + 1, NULL, 10);
    return strcmp(text, remote_broker_probe_key(archive, broker_id).text) == 0 ||
           strcmp(text, remote_controller_probe_key(archive).text) == 0;
}
