/* Deletes the objects of a partition that nothing refers to: old manifests, segments that were
 * dropped or replaced, failed attempts, and late uploads of earlier leaders.
 *
 *     LOADING   the manifest and pages of one pointer say what is in use; any error ends the sweep
 *     LISTING   the other keys are garbage, as far as remote/garbage.h says so
 *     WAITING   for a backup of the metadata in which that pointer, or a later one, is current
 *     DELETING */
#include "base/mem.h"
#include "broker/tiered/private.h"
#include "objects/objects.h"

enum {
    GARBAGE_MAX = 100000, /* 2 MB; the next sweep follows at once */
    DEFAULT_LISTINGS_MAX = 10,
    /* A sweep costs requests in proportion to the segments. It comes early when at least one in so
     * many was dropped. */
    EARLY_SHARE = 8
};

enum stage { STAGE_LOADING, STAGE_LISTING, STAGE_WAITING, STAGE_DELETING };

struct garbage {
    struct metadata_object_id id;
    enum remote_kind kind;
};

struct tiered_sweep {
    struct tiered_leader *leader;
    enum stage stage;
    struct tiered_wait wait;
    struct objects_op *op;
    struct remote_sweep judge;

    /* As of its start. */
    struct metadata_remote pointer;
    int64_t image_offset;
    int64_t dropped_segments;
    int64_t dropped_bytes;

    bool has_manifest;
    struct buf pages;   /* struct metadata_object_id: not loaded yet */
    struct buf garbage; /* not deleted yet */
    size_t deleting;    /* of its last entries */
    int64_t in_use;     /* segments that were listed */
    int64_t foreign_keys;
    bool is_partial;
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
        list_remove(&sweep->wait.node);
        remote_sweep_fini(&sweep->judge);
        buf_fini(&sweep->pages);
        buf_fini(&sweep->garbage);
        mem_free(sweep);
    }
}

static void end_sweep(struct tiered_sweep *sweep, enum err e)
{
    struct tiered_leader *leader = sweep->leader;
    const struct broker *broker = leader->tiered->broker;
    if (e == ERR_NONE && !sweep->is_partial) {
        leader->sweep.dropped_segments -= sweep->dropped_segments;
        leader->sweep.dropped_bytes -= sweep->dropped_bytes;
        int64_t interval_ms = settings_long(broker->settings, "craft.remote.sweep.interval.ms");
        leader->sweep.due_ms = net_now_ms(broker->loop) + min_i64(interval_ms, INT64_MAX / 2);
    }
    leader->replica->traffic->counts.remote_delete_errors += e != ERR_NONE;
    tiered_sweep_stop(leader);
    tiered_task_ended(leader, &leader->sweep.task, "unused objects not deleted", e);
}

/* ---- what is in use ---- */

static enum err load(struct tiered_sweep *sweep)
{
    const struct remote_manifest *list = NULL;
    struct metadata_object_id id;
    if (!sweep->has_manifest && sweep->pointer.manifest.generation != 0) {
        TRY(tiered_leader_manifest(sweep->leader, REMOTE_MANIFEST, sweep->pointer.manifest,
                                   &sweep->wait, &list));
        sweep->has_manifest = true;
        remote_sweep_spare_listed(&sweep->judge, list);
        for (size_t i = 0; i < list->page_count; i++) {
            buf_put(&sweep->pages, &list->pages[i].id, sizeof id);
        }
    }
    for (; sweep->pages.len > 0; sweep->pages.len -= sizeof id) {
        memcpy(&id, sweep->pages.data + sweep->pages.len - sizeof id, sizeof id);
        TRY(tiered_leader_manifest(sweep->leader, REMOTE_PAGE, id, &sweep->wait, &list));
        remote_sweep_spare_listed(&sweep->judge, list);
    }
    return ERR_NONE;
}

/* ---- listing ---- */

static void judge_key(struct tiered_sweep *sweep, const char *key)
{
    const struct replica *r = sweep->leader->replica;
    struct remote_object object;
    enum remote_verdict verdict = remote_sweep_judge(&sweep->judge, key, &object);
    if (verdict == REMOTE_FOREIGN && sweep->foreign_keys++ == 0 &&
        sweep->leader->sweep.foreign_keys == 0) {
        log_warn(r->broker->log, "tiered", "foreign object in the archive is left alone",
                 "partition=%s-%d key=\"%s\"", r->topic, r->index, key);
    }
    sweep->in_use += verdict == REMOTE_IN_USE && object.kind == REMOTE_SEGMENT;
    if (verdict != REMOTE_GARBAGE || tiered_changes_hold(sweep->leader, object.id)) {
        return;
    }
    if (sweep->garbage.len == GARBAGE_MAX * sizeof(struct garbage)) {
        sweep->is_partial = true;
    } else {
        buf_put(&sweep->garbage, &(struct garbage){object.id, object.kind}, sizeof(struct garbage));
    }
}

static void end_listing(struct tiered_sweep *sweep)
{
    struct tiered_leader *leader = sweep->leader;
    const struct replica *r = leader->replica;
    if (sweep->in_use < sweep->pointer.segments) {
        log_error(r->broker->log, "tiered", "remote segments are missing",
                  "partition=%s-%d missing=%" PRId64 " of=%" PRId64, r->topic, r->index,
                  sweep->pointer.segments - sweep->in_use, sweep->pointer.segments);
    }
    leader->sweep.foreign_keys = sweep->foreign_keys;
    remote_sweep_fini(&sweep->judge);
    sweep->stage = STAGE_WAITING;
    end_turn(leader);
    tiered_leader_wake(leader);
}

static void list_page(struct tiered_sweep *sweep, const char *page);

static void on_listed(void *arg, struct objects_result *result)
{
    struct tiered_sweep *sweep = arg;
    sweep->op = NULL;
    if (result->error != ERR_NONE) {
        end_sweep(sweep, result->error);
        return;
    }
    for (size_t i = 0; i < result->count; i++) {
        judge_key(sweep, result->entries[i].key);
    }
    if (result->next_page != NULL) {
        list_page(sweep, result->next_page);
    } else {
        end_listing(sweep);
    }
}

static void list_page(struct tiered_sweep *sweep, const char *page)
{
    struct remote_key prefix = remote_partition_prefix(&sweep->judge.partition);
    struct objects_listing listing = {.prefix = prefix.text, .page = page};
    sweep->stage = STAGE_LISTING;
    sweep->op = objects_list(sweep->leader->tiered->broker->objects, &listing, on_listed, sweep);
}

/* ---- deleting ---- */

static void on_deleted(void *arg, struct objects_result *result)
{
    struct tiered_sweep *sweep = arg;
    sweep->op = NULL;
    if (result->error != ERR_NONE) {
        end_sweep(sweep, result->error);
        return;
    }
    sweep->garbage.len -= sweep->deleting * sizeof(struct garbage);
    sweep->stage = STAGE_WAITING;
    tiered_leader_wake(sweep->leader);
}

static void delete_some(struct tiered_sweep *sweep)
{
    struct replica *r = sweep->leader->replica;
    const struct garbage *items = (const void *)sweep->garbage.data;
    size_t count = sweep->garbage.len / sizeof *items;
    struct arena arena = {0};
    sweep->deleting = min_size(count, OBJECTS_KEYS_MAX);
    const char **keys = ARENA_ARRAY(&arena, sweep->deleting, const char *);
    for (size_t i = 0; i < sweep->deleting; i++) {
        const struct garbage *item = &items[count - 1 - i];
        struct remote_object object = {sweep->judge.partition, item->kind, item->id};
        keys[i] = arena_printf(&arena, "%s", remote_key(&object).text);
        r->traffic->counts.remote_deletes += item->kind == REMOTE_SEGMENT;
    }
    sweep->stage = STAGE_DELETING;
    sweep->op = objects_delete(r->broker->objects, keys, sweep->deleting, on_deleted, sweep);
    arena_fini(&arena);
}

/* ---- what is due ---- */

static void on_downloaded(struct tiered_wait *wait)
{
    tiered_leader_wake(container_of(wait, struct tiered_sweep, wait)->leader);
}

static bool is_due(const struct tiered_leader *leader)
{
    const struct broker *broker = leader->tiered->broker;
    const struct metadata_remote *pointer = tiered_pointer(leader);
    int64_t dropped = leader->sweep.dropped_segments;
    if (broker->objects == NULL || pointer->version == 0 || leader->sweep.task.rests) {
        return false;
    }
    return net_now_ms(broker->loop) >= leader->sweep.due_ms ||
           (dropped > 0 && dropped * EARLY_SHARE >= pointer->segments);
}

static void start(struct tiered_leader *leader, int32_t generation)
{
    struct tiered_sweep *sweep = MEM_NEW(struct tiered_sweep);
    *sweep = (struct tiered_sweep){.leader = leader,
                                   .wait.ready = on_downloaded,
                                   .judge = {.partition = tiered_partition(leader->replica),
                                             .generation = generation,
                                             .leader_epoch = leader->epoch},
                                   .pointer = *tiered_pointer(leader),
                                   .image_offset = leader->changes.seen_offset,
                                   .dropped_segments = leader->sweep.dropped_segments,
                                   .dropped_bytes = leader->sweep.dropped_bytes};
    list_init(&sweep->wait.node);
    leader->sweep.running = sweep;
}

void tiered_sweep_check(struct tiered_leader *leader)
{
    const struct metadata_archive *archive = metadata_archive(leader->tiered->broker->image);
    bool wants_turn = !list_empty(&leader->sweep.in_queue) || is_due(leader);
    if (leader->sweep.running == NULL && wants_turn && take_turn(leader)) {
        start(leader, archive->generation);
    }
    struct tiered_sweep *sweep = leader->sweep.running;
    if (sweep == NULL) {
        return;
    }
    if (sweep->stage == STAGE_LOADING) {
        enum err e = load(sweep);
        if (e == ERR_NONE) {
            list_page(sweep, NULL);
        } else if (e != ERR_WOULD_BLOCK) {
            end_sweep(sweep, e);
        }
    } else if (sweep->stage == STAGE_WAITING && sweep->garbage.len == 0) {
        end_sweep(sweep, ERR_NONE);
    } else if (sweep->stage == STAGE_WAITING && archive->backup_offset >= sweep->image_offset) {
        delete_some(sweep);
    }
}
