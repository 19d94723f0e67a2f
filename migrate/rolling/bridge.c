/* The order of the steps: read, claim, then what the stage needs; see bridge.h. */
#include "base/mem.h"
#include "base/text.h"
#include "migrate/rolling/private.h"

enum { CONFLICTS_MAX = 20, PROBLEMS_MAX = 20 };

static void on_changed(void *arg, struct slice path)
{
    struct migrate_bridge *b = arg;
    struct slice rest = text_behind(path, "/brokers/topics/");
    rest = slice_is_null(rest) ? text_behind(path, "/config/topics/") : rest;
    rest = slice_is_null(rest) ? text_behind(path, "/admin/delete_topics/") : rest;
    b->must_review = true;
    if (slice_is_null(rest)) {
        b->changed_parts |= bridge_parts_at(path);
    } else if (!b->all_changed) {
        bridge_mark_topic(b, bridge_first_name(rest));
    }
}

struct migrate_bridge *migrate_bridge_new(const struct migrate_bridge_options *options)
{
    struct migrate_bridge *b = MEM_NEW(struct migrate_bridge);
    b->options = *options;
    b->all_changed = true;
    mirror_init(&b->mirror, migrate_root_shape, on_changed, b);
    mirror_init(&b->notifications, migrate_notifications_shape, on_changed, b);
    b->mirror.tree.protocol_version = options->protocol_version;
    return b;
}

void migrate_bridge_free(struct migrate_bridge *b)
{
    if (b == NULL) {
        return;
    }
    mirror_fini(&b->mirror);
    mirror_fini(&b->notifications);
    bridge_clear(&b->changed_topics);
    bridge_clear(&b->unassigned);
    bridge_clear(&b->broken_topics);
    bridge_clear(&b->problems);
    bridge_clear(&b->unlisted);
    bridge_clear(&b->ignored);
    mem_free(b);
}

/* No watch says that an ACL was repaired, or that a change was repeated with the quorum. */
static void poll_unwatched(struct migrate_bridge *b)
{
    mirror_retry_denied(&b->mirror);
    mirror_retry_denied(&b->notifications);
    b->must_review |= b->ignored.count + b->problems.count > 0;
}

void migrate_bridge_sync(struct migrate_bridge *b)
{
    poll_unwatched(b);
    b->wants_sync = true;
}

struct listing {
    struct migrate_bridge *bridge;
    struct migrate_step *step;
};

/* Topics and brokers that cannot be listed would look deleted. */
static void on_unlisted(void *arg, struct slice path)
{
    const struct listing *l = arg;
    l->bridge->unlisted_parts |= bridge_parts_at(path);
    bridge_note_text(&l->bridge->unlisted, path, path, slice_str(DOC_DENIED));
    if (bridge_parts_at(path) == 0) {
        STEP_REFUSE(l->step, "%.*s/: " DOC_DENIED, SLICE_ARG(path));
    }
}

static bool is_listed(struct migrate_bridge *b, struct migrate_step *step)
{
    b->unlisted_parts = 0;
    bridge_clear(&b->unlisted);
    mirror_each_unlisted(&b->mirror, on_unlisted, &(struct listing){b, step});
    return step->obstacle == NULL;
}

void migrate_bridge_step(struct migrate_bridge *b, struct migrate_step *step)
{
    static void (*const stages[])(struct migrate_bridge *, struct migrate_step *) = {
        [METADATA_STAGE_FOLLOWING] = bridge_follow,
        [METADATA_STAGE_TAKING_OVER] = bridge_take_over,
        [METADATA_STAGE_TAKEN_OVER] = bridge_watch,
        [METADATA_STAGE_HANDING_BACK] = bridge_hand_back,
        [METADATA_STAGE_HANDED_BACK] = bridge_follow,
    };
    ASSERT(metadata_is_rolling(step->image));
    if (slice_is_null(metadata_migration_attempt(step->image))) {
        step_add(step, metadata_attempt_record(
                           arena_dup(&step->arena, slice_str(uuid_text(b->options.attempt).text))));
        return;
    }
    if (b->conflicts >= CONFLICTS_MAX) {
        b->conflicts = 0;
        step->obstacle = "writes to ZooKeeper keep meeting conflicts";
        return;
    }
    if (b->wants_sync) {
        b->wants_sync = false;
        migrate_calls_add(&step->calls, MIGRATE_CALL_SYNC, slice_str(""));
    }
    mirror_read(&b->mirror, &step->calls);
    if (step->calls.count == 0 && is_listed(b, step) && bridge_claim(b, step) &&
        bridge_knows_znodes(b, step)) {
        stages[metadata_migration_stage(step->image)](b, step);
    }
}

bool migrate_bridge_apply(struct migrate_bridge *b, const struct migrate_calls *calls)
{
    bool has_conflict = false;
    mirror_apply(&b->mirror, calls);
    mirror_apply(&b->notifications, calls);
    if (calls->count == 0 && calls->fired.len == 0) {
        poll_unwatched(b);
    }
    if (calls->op_count == 0) {
        return true;
    }
    for (size_t i = 0; i < calls->count; i++) {
        has_conflict |= calls->items[i].has_failed;
    }
    if (b->on_success != NULL) {
        *b->on_success = !has_conflict;
    }
    b->on_success = NULL;
    b->conflicts = has_conflict ? b->conflicts + 1 : 0;
    b->wants_sync = true;
    return !has_conflict;
}

struct metadata_texts migrate_bridge_problems(const struct migrate_bridge *b,
                                              const struct metadata_image *image,
                                              struct arena *arena)
{
    const struct map *const notes[] = {&b->broken_topics, &b->problems, &b->unlisted, &b->ignored};
    struct slice *texts = ARENA_ARRAY(arena, PROBLEMS_MAX, struct slice);
    size_t count = 0;
    if (!metadata_follows_zookeeper(image)) {
        const struct migrate_znode *kafka = bridge_running_kafka(b);
        if (kafka != NULL && kafka->data.len > 0) { /* else it is not read yet */
            texts[count++] = slice_str(
                arena_printf(arena,
                             "broker %.*s runs Apache Kafka after the takeover, and cannot "
                             "serve: run `craft migrate replace` or `revert` there",
                             SLICE_ARG(kafka->name)));
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(notes); i++) {
        size_t at = 0;
        for (const char *text; count < PROBLEMS_MAX && (text = map_next(notes[i], &at)) != NULL;) {
            texts[count++] = arena_dup(arena, slice_str(text));
        }
    }
    return (struct metadata_texts){texts, count};
}
