/* Verifies the objects of a partition, and deletes those that nothing refers to: old manifests,
 * segments that were dropped or replaced, failed attempts, and late uploads of earlier leaders.
 *
 *     verify one pointer, which lists the unused keys → after damage, hand over to repair.c →
 *     note the garbage → delete what an earlier sweep has noted, if that note is due */
#include "base/grow.h"
#include "base/mem.h"
#include "broker/clock.h"
#include "broker/tiered/private.h"
#include "remote/upkeep/notes.h"

enum {
    GARBAGE_MAX = 250000, /* a note of 2 MB; the rest is noted when these are deleted */
    DEFAULT_LISTINGS_MAX = 10,
    /* A sweep costs requests in proportion to the segments. It comes early when at least one in so
     * many was dropped. */
    EARLY_SHARE = 8
};

struct garbage {
    struct metadata_object_id id;
    enum remote_kind kind;
    uint32_t bytes;
};

struct tiered_sweep {
    struct tiered_leader *leader;
    struct arena arena;
    struct remote_verify *verify;
    struct remote_notes *notes;
    struct objects_op *op;

    /* As of its start. */
    bool is_regular; /* it notes new garbage; else each note that is due would cause another */
    int64_t dropped_segments;
    int64_t dropped_bytes;

    struct garbage *garbage; /* not deleted yet */
    size_t count;
    bool has_used_note;    /* which is deleted last */
    int64_t kept_segments; /* of the garbage: not due yet */
    int64_t kept_bytes;
    int64_t foreign_keys;
};

/* ---- turns ---- */

static bool has_capacity(const struct broker_tiered *tiered)
{
    int most =
        settings_int(tiered->broker->settings, "remote.log.manager.expiration.thread.pool.size");
    return tiered->listing < (most < 0 ? DEFAULT_LISTINGS_MAX : most);
}

/* A leader stays in the queue until it has its turn, so that none overtakes it. */
static void wake_next(struct broker_tiered *tiered)
{
    if (!list_empty(&tiered->sweeps) && has_capacity(tiered)) {
        tiered_leader_wake(LIST_ENTRY(tiered->sweeps.next, struct tiered_leader, sweep.in_queue));
    }
}

static bool take_turn(struct tiered_leader *leader)
{
    struct broker_tiered *tiered = leader->tiered;
    if (list_empty(&leader->sweep.in_queue)) {
        list_add_tail(&tiered->sweeps, &leader->sweep.in_queue);
    }
    if (tiered->sweeps.next != &leader->sweep.in_queue || !has_capacity(tiered)) {
        return false;
    }
    list_remove(&leader->sweep.in_queue);
    tiered->listing++;
    leader->sweep.listing = true;
    wake_next(tiered);
    return true;
}

static void end_turn(struct tiered_leader *leader)
{
    leader->tiered->listing -= leader->sweep.listing;
    leader->sweep.listing = false;
    wake_next(leader->tiered);
}

void tiered_sweep_stop(struct tiered_leader *leader)
{
    struct tiered_sweep *sweep = leader->sweep.running;
    list_remove(&leader->sweep.in_queue);
    end_turn(leader);
    if (sweep != NULL) {
        leader->sweep.running = NULL;
        objects_cancel(sweep->op);
        remote_verify_free(sweep->verify);
        remote_notes_free(sweep->notes);
        arena_fini(&sweep->arena);
        mem_free(sweep);
    }
}

static void end_sweep(struct tiered_sweep *sweep, enum err e)
{
    struct tiered_leader *leader = sweep->leader;
    const struct broker *broker = leader->tiered->broker;
    if (e != ERR_NONE) {
        leader->sweep.due_ms = 0;
    } else if (sweep->is_regular) {
        leader->sweep.dropped_segments -= sweep->dropped_segments;
        leader->sweep.dropped_bytes -= sweep->dropped_bytes;
        int64_t interval_ms = settings_long(broker->settings, "craft.remote.sweep.interval.ms");
        leader->sweep.due_ms = net_now_ms(broker->loop) + min_i64(interval_ms, INT64_MAX / 2);
    }
    leader->replica->traffic->counts.remote_delete_errors += e != ERR_NONE && e != ERR_BUSY;
    tiered_sweep_stop(leader);
    tiered_task_ended(leader, &leader->sweep.task, "unused objects not deleted", e);
}

/* ---- deleting ---- */

static void on_deleted(void *arg, struct objects_result *result);

static void count_kept(const struct tiered_sweep *sweep)
{
    struct tiered_leader *leader = sweep->leader;
    bool has_noted = sweep->is_regular;
    leader->sweep.noted_segments = sweep->kept_segments - (has_noted ? 0 : sweep->dropped_segments);
    leader->sweep.noted_bytes = sweep->kept_bytes - (has_noted ? 0 : sweep->dropped_bytes);
}

static void delete_some(struct tiered_sweep *sweep)
{
    struct replica *r = sweep->leader->replica;
    bool may_delete = !replica_is_held(r) &&
                      remote_notes_still_apply(sweep->notes, metadata_archive(r->broker->image),
                                               r->remote->pointer.repairs);
    struct arena arena = {0};
    const char *keys[OBJECTS_KEYS_MAX];
    size_t count = 0;
    while (sweep->count > 0 && count < ARRAY_LEN(keys)) {
        const struct garbage *item = &sweep->garbage[--sweep->count];
        if (may_delete && remote_notes_is_due(sweep->notes, item->id.random)) {
            struct remote_object object = {tiered_partition(r), item->kind, item->id};
            keys[count++] = arena_str(&arena, slice_str(remote_key(&object).text));
            r->traffic->counts.remote_deletes += item->kind == REMOTE_SEGMENT;
        } else if (item->kind == REMOTE_SEGMENT) {
            sweep->kept_segments++;
            sweep->kept_bytes += item->bytes;
        }
    }
    bool is_spent = count == 0 && may_delete && sweep->has_used_note;
    sweep->has_used_note = count > 0;
    if (is_spent) {
        keys[count++] = remote_notes_due_key(sweep->notes);
    }
    if (count > 0) {
        sweep->op = objects_delete(r->broker->objects, keys, count, on_deleted, sweep);
    } else {
        count_kept(sweep);
        end_sweep(sweep, ERR_NONE);
    }
    arena_fini(&arena);
}

static void on_deleted(void *arg, struct objects_result *result)
{
    struct tiered_sweep *sweep = arg;
    sweep->op = NULL;
    if (result->error == ERR_NONE) {
        delete_some(sweep);
    } else {
        end_sweep(sweep, result->error);
    }
}

/* ---- noting ---- */

static void on_noted(void *arg, enum err e, const char *why)
{
    (void)why;
    struct tiered_sweep *sweep = arg;
    if (e == ERR_NONE) {
        sweep->leader->sweep.due_offset = remote_notes_next_offset(sweep->notes);
        delete_some(sweep);
    } else {
        end_sweep(sweep, e);
    }
}

static void note_garbage(struct tiered_sweep *sweep)
{
    struct broker_tiered *tiered = sweep->leader->tiered;
    struct remote_partition partition = tiered_partition(sweep->leader->replica);
    struct remote_ids ids = {ARENA_ARRAY(&sweep->arena, sweep->count, uint64_t), sweep->count};
    for (size_t i = 0; i < ids.count; i++) {
        ids.items[i] = sweep->garbage[i].id.random;
    }
    sweep->notes = remote_notes_start(
        &(struct remote_notes_options){.store = tiered->broker->objects,
                                       .prefix = remote_partition_notes_prefix(&partition),
                                       .archive = *metadata_archive(tiered->broker->image),
                                       .repairs = sweep->leader->sweep.repairs,
                                       .garbage = ids,
                                       .image_offset = metadata_image_offset(tiered->broker->image),
                                       .only_reads = !sweep->is_regular,
                                       .random = prng_next(&tiered->random),
                                       .done = on_noted,
                                       .arg = sweep});
}

/* ---- verifying ---- */

static void on_unused(void *arg, const struct objects_entry *listed)
{
    struct tiered_sweep *sweep = arg;
    const struct replica *r = sweep->leader->replica;
    struct remote_partition partition = tiered_partition(r);
    struct metadata_object_id own = {metadata_archive(r->broker->image)->generation,
                                     sweep->leader->epoch, 0};
    struct remote_object object;
    enum remote_verdict verdict = remote_judge_unused(&partition, own, listed->key, &object);
    if (verdict == REMOTE_FOREIGN && sweep->foreign_keys++ == 0 &&
        sweep->leader->sweep.foreign_keys == 0) {
        log_warn(r->broker->log, "tiered", "foreign object in the archive is left alone",
                 "partition=%s-%d key=\"%s\"", r->topic, r->index, listed->key);
    }
    if (verdict != REMOTE_GARBAGE || tiered_changes_hold(sweep->leader, object.id)) {
        return;
    }
    if (sweep->count < GARBAGE_MAX) {
        sweep->garbage = GROW(&sweep->arena, sweep->garbage, sweep->count);
        sweep->garbage[sweep->count++] =
            (struct garbage){object.id, object.kind, (uint32_t)listed->size};
    }
}

static void on_verified(void *arg, enum err e, const char *why)
{
    (void)why;
    struct tiered_sweep *sweep = arg;
    struct tiered_leader *leader = sweep->leader;
    if (e != ERR_NONE) {
        end_sweep(sweep, e);
        return;
    }
    const struct remote_report *report = remote_verify_report(sweep->verify);
    leader->sweep.foreign_keys = sweep->foreign_keys;
    leader->replica->remote->found = report->damage;
    if (metadata_is_damaged(report->damage) || metadata_is_damaged(report->pointer.damage)) {
        tiered_repair_start(leader, sweep->verify);
    } else {
        remote_verify_free(sweep->verify);
    }
    sweep->verify = NULL;
    if (leader->repair.running != NULL || replica_is_held(leader->replica)) {
        end_sweep(sweep, ERR_NONE);
    } else {
        note_garbage(sweep);
    }
}

/* ---- what is due ---- */

static bool is_regular_due(const struct tiered_leader *leader)
{
    int64_t dropped = leader->sweep.dropped_segments;
    return net_now_ms(leader->tiered->broker->loop) >= leader->sweep.due_ms ||
           (dropped > 0 && dropped * EARLY_SHARE >= tiered_pointer(leader)->segments);
}

/* Readers fail again and again at damage that is known. */
static bool is_due(const struct tiered_leader *leader)
{
    const struct broker *broker = leader->tiered->broker;
    if (broker->objects == NULL || tiered_pointer(leader)->version == 0 ||
        leader->sweep.task.rests || leader->repair.running != NULL) {
        return false;
    }
    return is_regular_due(leader) ||
           metadata_archive_may_delete(metadata_archive(broker->image), leader->sweep.due_offset) ||
           !metadata_damage_eq(tiered_damage(leader), leader->sweep.damage) ||
           tiered_pointer(leader)->repairs != leader->sweep.repairs ||
           (leader->sweep.suspect.generation != 0 && !metadata_is_damaged(leader->sweep.damage));
}

static void start(struct tiered_leader *leader)
{
    const struct broker *broker = leader->tiered->broker;
    struct tiered_sweep *sweep = MEM_NEW(struct tiered_sweep);
    struct remote_verify_options options = {.store = broker->objects,
                                            .partition = tiered_partition(leader->replica),
                                            .pointer = *tiered_pointer(leader),
                                            .now_ms = broker_clock_latest_ms(broker),
                                            .suspect = leader->sweep.suspect,
                                            .unused = on_unused,
                                            .done = on_verified,
                                            .arg = sweep};
    options.pointer.damage = tiered_damage(leader);
    *sweep = (struct tiered_sweep){.leader = leader,
                                   .verify = remote_verify_start(&options),
                                   .is_regular = is_regular_due(leader),
                                   .dropped_segments = leader->sweep.dropped_segments,
                                   .dropped_bytes = leader->sweep.dropped_bytes};
    leader->sweep.running = sweep;
    leader->sweep.due_offset = INT64_MAX;
    leader->sweep.damage = options.pointer.damage;
    leader->sweep.repairs = options.pointer.repairs;
    leader->sweep.suspect = (struct metadata_object_id){0};
}

void tiered_sweep_check(struct tiered_leader *leader)
{
    if (leader->sweep.running == NULL && (!list_empty(&leader->sweep.in_queue) || is_due(leader)) &&
        take_turn(leader)) {
        start(leader);
    }
}
