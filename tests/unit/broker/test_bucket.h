/* A bucket in memory whose downloads a test holds up or fails, and a partition's objects in it. */
#ifndef TESTS_UNIT_BROKER_TEST_BUCKET_H
#define TESTS_UNIT_BROKER_TEST_BUCKET_H

#include <check.h>

#include "base/mem.h"
#include "broker/broker.h"
#include "objects/backend.h"
#include "remote/remote.h"
#include "tests/lib/wait.h"

enum { BUCKET_SEGMENTS_MAX = 64, BUCKET_ATTEMPTS_MAX = 256, BUCKET_TURNS_MAX = 30000 };

struct bucket_object {
    struct remote_key key;
    struct buf bytes;
};

struct bucket {
    struct objects_backend backend;
    struct map objects;
    struct objects_attempt *attempts[BUCKET_ATTEMPTS_MAX];
    size_t attempt_count;
    bool stalled;
    enum err error; /* of every attempt */
    int gets;

    struct remote_partition partition;
    struct remote_segment segments[BUCKET_SEGMENTS_MAX];
    size_t segment_count;
    uint64_t last_id;
};

static void bucket_start(void *state, struct objects_attempt *attempt)
{
    struct bucket *b = state;
    ck_assert_uint_lt(b->attempt_count, BUCKET_ATTEMPTS_MAX);
    b->attempts[b->attempt_count++] = attempt;
    b->gets += attempt->request.verb == OBJECTS_GET;
}

static bool bucket_cancel(void *state, struct objects_attempt *attempt)
{
    struct bucket *b = state;
    for (size_t i = 0; i < b->attempt_count; i++) {
        if (b->attempts[i] == attempt) {
            b->attempts[i] = b->attempts[--b->attempt_count];
        }
    }
    return true;
}

static void bucket_respond(struct bucket *b, struct objects_attempt *attempt)
{
    const struct bucket_object *object = map_get(&b->objects, slice_str(attempt->request.key));
    struct objects_range range = attempt->request.range;
    if (b->error != ERR_NONE || object == NULL) {
        objects_fail(&attempt->outcome, b->error != ERR_NONE ? b->error : ERR_NOT_FOUND, "refused");
    } else if (range.position < object->bytes.len) {
        size_t rest = object->bytes.len - range.position;
        buf_put(&attempt->outcome.body, object->bytes.data + range.position,
                range.length == 0 ? rest : min_size(range.length, rest));
    }
    objects_attempt_done(attempt);
}

/* One iteration of the loop, in which the bucket responds unless it stalls. */
static inline void bucket_turn(struct bucket *b, struct net_loop *loop)
{
    while (!b->stalled && b->attempt_count > 0) {
        bucket_respond(b, b->attempts[--b->attempt_count]);
    }
    net_loop_step(loop, 1);
}

#define BUCKET_UNTIL(b, loop, condition) WAIT_STEPPING(loop, condition, bucket_turn(b, loop))

static inline const struct objects_backend *bucket_backend(struct bucket *b)
{
    b->backend = (struct objects_backend){b, "memory", bucket_start, bucket_cancel, NULL};
    return &b->backend;
}

static inline struct objects *bucket_open(struct bucket *b, const struct broker *broker)
{
    struct objects *store = NULL;
    struct buf why = {0};
    struct objects_options options = {
        .loop = broker->loop, .settings = broker->settings, .backend = bucket_backend(b)};
    ck_assert_int_eq(objects_open(&options, &store, &why), ERR_NONE);
    ck_assert_ptr_nonnull(store);
    return store;
}

static inline void bucket_fini(struct bucket *b)
{
    size_t at = 0;
    for (struct bucket_object *object; (object = map_next(&b->objects, &at)) != NULL;) {
        buf_fini(&object->bytes);
        mem_free(object);
    }
    map_fini(&b->objects);
}

/* ---- objects ---- */

static inline struct metadata_object_id bucket_new_id(struct bucket *b)
{
    return (struct metadata_object_id){1, 0, ++b->last_id};
}

static inline void bucket_put(struct bucket *b, enum remote_kind kind, struct metadata_object_id id,
                              struct buf *take_bytes)
{
    struct bucket_object *object = MEM_NEW(struct bucket_object);
    object->key = remote_key(&(struct remote_object){b->partition, kind, id});
    object->bytes = *take_bytes;
    *take_bytes = (struct buf){0};
    map_put(&b->objects, slice_str(object->key.text), object);
}

static inline struct buf *bucket_bytes(struct bucket *b, enum remote_kind kind,
                                       struct metadata_object_id id)
{
    struct remote_key key = remote_key(&(struct remote_object){b->partition, kind, id});
    return &((struct bucket_object *)map_get(&b->objects, slice_str(key.text)))->bytes;
}

/* Appends a batch of one record. */
static inline void bucket_batch(struct buf *out, int64_t offset, int64_t timestamp, size_t bytes)
{
    struct wire_builder builder;
    uint8_t *value = mem_zalloc(bytes, 1);
    wire_builder_init(&builder,
                      &(struct wire_builder_options){WIRE_BUILDER_DEFAULTS, .base_offset = offset},
                      out);
    wire_builder_add(&builder, &(struct wire_record){.timestamp = timestamp,
                                                     .key = SLICE_NULL,
                                                     .value = slice_of(value, bytes)});
    (void)wire_builder_finish(&builder);
    mem_free(value);
}

/* The next segment. `state` may be NULL. */
static inline void bucket_segment(struct bucket *b, struct buf *take_batches, int64_t end_offset,
                                  const struct remote_state *state)
{
    struct remote_segment *segment = &b->segments[b->segment_count];
    *segment =
        (struct remote_segment){.id = bucket_new_id(b),
                                .base_offset = b->segment_count == 0 ? 0 : segment[-1].end_offset,
                                .end_offset = end_offset};
    b->segment_count++;
    ck_assert_int_eq(remote_segment_seal(
                         take_batches, state != NULL ? state : &(struct remote_state){0}, segment),
                     ERR_NONE);
    bucket_put(b, REMOTE_SEGMENT, segment->id, take_batches);
}

/* A manifest of all segments, of which the first `paged` are in a page. */
static inline struct metadata_object_id bucket_manifest(struct bucket *b, size_t paged)
{
    struct buf bytes = {0};
    struct remote_manifest page = {bucket_new_id(b), NULL, 0, b->segments, paged};
    struct remote_page summary = remote_manifest_summary(&page);
    remote_manifest_encode(&page, &bytes);
    bucket_put(b, REMOTE_PAGE, page.id, &bytes);
    struct remote_manifest manifest = {bucket_new_id(b), &summary, paged > 0, b->segments + paged,
                                       b->segment_count - paged};
    remote_manifest_encode(&manifest, &bytes);
    bucket_put(b, REMOTE_MANIFEST, manifest.id, &bytes);
    return manifest.id;
}

#endif
