/* Judges unused keys, and writes and reads notes; see garbage.h. */
#include "remote/garbage.h"

#include <inttypes.h>
#include <stdlib.h>

#include "remote/frame.h"

#define MAGIC "CRGN"

enum remote_verdict remote_judge_unused(const struct remote_partition *partition,
                                        struct metadata_object_id leader, const char *key,
                                        struct remote_object *object)
{
    if (!remote_key_parse(key, object) || !uuid_eq(object->partition.archive, partition->archive) ||
        !uuid_eq(object->partition.topic_id, partition->topic_id) ||
        object->partition.index != partition->index) {
        return REMOTE_FOREIGN;
    }
    return metadata_is_later_writer(object->id, leader) ? REMOTE_OF_SUCCESSOR : REMOTE_GARBAGE;
}

/* ---- the keys of notes ---- */

struct remote_key remote_notes_prefix(struct uuid archive)
{
    return remote_key_append((struct remote_key){""}, "%s/garbage/", uuid_text(archive).text);
}

struct remote_key remote_purge_notes_prefix(struct uuid archive)
{
    return remote_key_append(remote_notes_prefix(archive), "topics/");
}

struct remote_key remote_topic_notes_prefix(struct uuid archive, struct uuid topic_id)
{
    return remote_key_append(remote_notes_prefix(archive), "%s/", uuid_text(topic_id).text);
}

struct remote_key remote_partition_notes_prefix(const struct remote_partition *partition)
{
    return remote_key_append(remote_topic_notes_prefix(partition->archive, partition->topic_id),
                             "%" PRId32 "/", partition->index);
}

struct remote_key remote_note_key(struct remote_key prefix, const struct remote_note *note)
{
    return remote_key_append(prefix, "%" PRId32 "-%" PRId64 "-%" PRId64 "-%08" PRIx32 ".note",
                             note->generation, note->history, note->offset, note->random);
}

bool remote_note_key_parse(const char *key, struct remote_note *out)
{
    const char *name = strrchr(key, '/');
    if (name == NULL) {
        return false;
    }
    const char *at = ++name;
    int64_t numbers[3];
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        numbers[i] = remote_key_take_number(&at, '-', INT64_MAX);
        if (numbers[i] < 0) {
            return false;
        }
    }
    *out = (struct remote_note){(int32_t)numbers[0], numbers[1], numbers[2],
                                (uint32_t)strtoul(at, NULL, 16)};
    return strcmp(remote_note_key((struct remote_key){""}, out).text, name) == 0;
}

/* ---- their contents ---- */

static int compare_ids(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left;
    uint64_t b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

void remote_note_encode(struct remote_ids ids, struct buf *out)
{
    qsort(ids.items, ids.count, sizeof *ids.items, compare_ids);
    size_t begin = remote_frame_begin(out, MAGIC);
    buf_put_u32(out, (uint32_t)ids.count);
    for (size_t i = 0; i < ids.count; i++) {
        buf_put_u64(out, ids.items[i]);
    }
    remote_frame_end(out, begin);
}

enum err remote_note_decode(struct slice bytes, struct arena *arena, struct remote_ids *out)
{
    struct reader in;
    TRY(remote_frame_open(bytes, MAGIC, &in));
    out->count = remote_frame_count(&in, sizeof *out->items);
    out->items = ARENA_ARRAY(arena, out->count, uint64_t);
    for (size_t i = 0; i < out->count; i++) {
        out->items[i] = reader_u64(&in);
    }
    return remote_frame_close(&in);
}

bool remote_note_has(struct remote_ids decoded, uint64_t id)
{
    return decoded.count > 0 &&
           bsearch(&id, decoded.items, decoded.count, sizeof id, compare_ids) != NULL;
}
