/* Invariants of delayed and held deletions. */
#include "tests/sim/cluster/bucket.h"
#include "tests/sim/cluster/check/state.h"

void sim_check_note_clone(struct sim_checks *checks)
{
    checks->has_clone = true;
}

void sim_check_note_lost_objects(struct sim_checks *checks, struct uuid topic_id)
{
    check_partition_find(checks, topic_id, 0)->tiering.loses_objects = true;
}

void check_holds(struct sim_checks *checks, const struct check_partition *p,
                 const struct metadata_remote *old)
{
    const struct metadata_archive *archive = metadata_archive(checks->image);
    struct remote_partition partition = {archive->id, p->topic_id, p->index};
    struct sim_object *manifest =
        check_find_object(checks, &partition, REMOTE_MANIFEST, old->manifest);
    if (manifest != NULL) {
        manifest->used_until_us = sim_now_us(checks->world);
    }
    if ((archive->hold != METADATA_HOLD_NONE && !checks->has_clone) ||
        (metadata_is_damaged(p->pointer.remote.damage) && !p->tiering.loses_objects)) {
        sim_fail(checks->world, "HoldHasACause: deletions are held in a sound archive", "%s",
                 remote_partition_prefix(&partition).text);
    }
    sim_tally(checks->world->report, "remote repairs", p->pointer.remote.repairs - old->repairs);
}

/* By the leader's own image. Followers also restart behind the remote part, and compaction and a
 * full disk have rules of their own. */
void check_held_copies(struct sim_checks *checks, const struct sim_machine *m,
                       struct check_partition *p, const struct broker_server_partition *view)
{
    const struct metadata_image *image = broker_server_image(m->broker);
    const struct metadata_remote *pointer = metadata_remote(image, p->topic_id, p->index);
    struct check_held before = p->replicas[m->index].held;
    struct check_held now = {0};
    if (pointer != NULL && view->state->role == PARTITION_ROLE_LEADER && !p->compacted &&
        !m->is_full &&
        (metadata_is_damaged(pointer->damage) ||
         metadata_archive(image)->hold != METADATA_HOLD_NONE)) {
        now = (struct check_held){pointer->version, view->state->state.leader_epoch,
                                  store_log_start_offset(view->log)};
        if (now.version == before.version && now.leader_epoch == before.leader_epoch &&
            now.start > max_i64(before.start, pointer->start_offset)) {
            sim_fail(checks->world, "HeldCopiesStay: a local copy is deleted during a hold",
                     "%s-%d on %s", view->topic, view->index, m->name);
        }
    }
    p->replicas[m->index].held = now;
}

bool check_needs_repair(const struct sim_checks *checks, const struct check_partition *p)
{
    struct check_listing list;
    if (!p->tiering.loses_objects || !metadata_remote_has_records(&p->pointer.remote)) {
        return false;
    }
    bool is_whole =
        check_list_segments(checks, &p->pointer, &list) &&
        !metadata_is_damaged(p->pointer.remote.damage) &&
        check_find_object(checks, &list.partition, REMOTE_MANIFEST, list.manifest.id)->exists;
    for (size_t i = 0; is_whole && i < list.count; i++) {
        const struct sim_object *object =
            check_find_object(checks, &list.partition, REMOTE_SEGMENT, list.segments[i].id);
        is_whole = object != NULL && object->exists;
    }
    arena_fini(&list.arena);
    return !is_whole;
}
