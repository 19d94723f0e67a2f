/* Invariants of the remote parts of partitions. Most hold also where records may be lost. */
#include <stdio.h>

#include "broker/partition/producer.h"
#include "tests/sim/cluster/bucket.h"
#include "tests/sim/cluster/check/state.h"

static void bad(const struct sim_checks *checks, const struct check_partition *p,
                const char *invariant, int64_t offset)
{
    const struct metadata_topic *topic = metadata_topic_by_id(checks->image, p->topic_id);
    const struct metadata_remote *remote = &p->pointer.remote;
    sim_fail(checks->world, invariant,
             "%.*s-%d at offset %" PRId64 ", pointer %" PRId64 " from %" PRId64 " to %" PRId64,
             SLICE_ARG(topic->name), p->index, offset, remote->version, remote->start_offset,
             remote->end_offset);
}

int64_t check_remote_end(const struct check_partition *p)
{
    return metadata_remote_has_records(&p->pointer.remote) ? p->pointer.remote.end_offset : 0;
}

bool sim_check_fits_remote(const struct check_partition *p, const struct wire_batch *batch)
{
    struct store_batch stored;
    return store_batch_parse(batch->bytes, &stored) == ERR_NONE &&
           check_log_matches(&p->copied, &stored, p->compacted);
}

/* ---- segments ---- */

/* Are all its batches intact, and do they go with its footer? */
static bool is_intact(const struct sim_object *object, const struct remote_segment *segment)
{
    struct arena arena = {0};
    struct remote_footer footer;
    const uint8_t *bytes = object->bytes.data;
    bool intact = object->bytes.len == (size_t)segment->bytes + segment->footer_bytes &&
                  remote_footer_decode(slice_of(bytes + segment->bytes, segment->footer_bytes),
                                       segment, &arena, &footer) == ERR_NONE;
    for (size_t i = 0; intact && i < footer.block_count; i++) {
        const struct remote_block *block = &footer.blocks[i];
        intact = remote_block_is_intact(block, slice_of(bytes + block->position, block->size));
    }
    arena_fini(&arena);
    return intact;
}

/* The checks may not have seen what a leader with a damaged log has committed (X-DAMAGE). They
 * compare it with the copy when a sound replica has it. */
static bool is_committed(const struct sim_checks *checks, const struct check_partition *p,
                         const struct store_batch *batch)
{
    if (p->standing != CHECK_KEPT) {
        return true;
    }
    const struct metadata_topic *topic = metadata_topic_by_id(checks->image, p->topic_id);
    bool may_be_unseen = topic != NULL && sim_is_log_damaged(p->last_leader, topic->name, p->index);
    return (batch->last_offset < p->log.end || may_be_unseen) &&
           check_log_matches(&p->log, batch, p->compacted);
}

static void check_batches(struct sim_checks *checks, struct check_partition *p,
                          const struct remote_segment *segment, struct slice bytes)
{
    int64_t next = segment->base_offset;
    while (bytes.len > 0) {
        struct store_batch batch;
        struct wire_batch whole;
        if (store_batch_parse(bytes, &batch) != ERR_NONE ||
            wire_batch_parse(slice_of(bytes.data, batch.size), &whole) != ERR_NONE ||
            wire_batch_check_crc(&whole) != ERR_NONE) {
            bad(checks, p, "RemoteIsTheLog: a copied batch is damaged", next);
            return;
        }
        if (!is_committed(checks, p, &batch) || (batch.base_offset > next && !p->compacted) ||
            !check_log_matches(&p->copied, &batch, p->compacted)) {
            bad(checks, p, "RemoteIsTheLog: other records are copied than are committed", next);
        }
        if (batch.base_offset >= p->copied.end) {
            struct check_batch copied = check_batch_of(&batch);
            copied.seen_us = sim_now_us(checks->world);
            if (copied.max_timestamp < 0 &&
                check_read_sent_us(&whole, &copied.sent_us) != ERR_NONE) {
                bad(checks, p, "RemoteIsTheLog: a copied batch is of no client", next);
            }
            check_log_add(&p->copied, &copied);
        }
        next = batch.last_offset + 1;
        bytes = slice_of(bytes.data + batch.size, bytes.len - batch.size);
    }
    if (next != segment->end_offset && !p->compacted) {
        bad(checks, p, "RemoteIsTheLog: a segment lacks its last records", next);
    }
}

static void check_segment(struct sim_checks *checks, struct check_partition *p,
                          const struct check_listing *listing, const struct remote_segment *segment)
{
    struct sim_object *object =
        check_find_object(checks, &listing->partition, REMOTE_SEGMENT, segment->id);
    if (object == NULL || (!object->verified && !is_intact(object, segment))) {
        bad(checks, p, "PointerIsWhole: a segment is missing or damaged", segment->base_offset);
    } else if (!object->verified) {
        object->verified = true;
        sim_tally(checks->world->report, "remote segments", 1);
        sim_tally(checks->world->report, "remote segments merged",
                  !p->compacted && segment->end_offset <= p->copied.end);
        check_batches(checks, p, segment, slice_of(object->bytes.data, segment->bytes));
    }
}

/* That segments stay is checked when objects are deleted. */
static void check_segments(struct sim_checks *checks, struct check_partition *p,
                           const struct check_listing *listing, bool may_replace)
{
    const struct metadata_remote *remote = &p->pointer.remote;
    int64_t covered = remote->start_offset;
    for (size_t i = 0; i < listing->count; i++) {
        const struct remote_segment *segment = &listing->segments[i];
        if (p->compacted || may_replace || p->tiering.loses_objects ||
            segment->end_offset > p->copied.end) {
            check_segment(checks, p, listing, segment);
        }
        covered = segment->base_offset <= covered ? max_i64(covered, segment->end_offset) : covered;
    }
    if (covered != remote->end_offset) {
        bad(checks, p, "PointerIsWhole: its segments do not cover its offsets", covered);
    }
}

void check_remote_scan(const struct sim_checks *checks, const struct check_partition *p,
                       void (*each)(void *arg, const struct wire_batch *batch), void *arg)
{
    struct check_listing listing;
    bool is_listed = check_list_segments(checks, &p->pointer, &listing);
    for (size_t i = 0; is_listed && i < listing.count; i++) {
        const struct sim_object *object =
            check_find_object(checks, &listing.partition, REMOTE_SEGMENT, listing.segments[i].id);
        struct wire_batches it =
            wire_batches_of(slice_of(object->bytes.data, listing.segments[i].bytes));
        struct wire_batch batch;
        bool got;
        while (wire_batch_next(&it, &batch, &got) == ERR_NONE && got) {
            each(arg, &batch);
        }
    }
    arena_fini(&listing.arena);
}

/* ---- pointers ---- */

static bool is_fenced(const struct metadata_image *before, const struct check_partition *p,
                      const struct metadata_remote *old)
{
    struct metadata_object_id id = p->pointer.remote.manifest;
    const struct metadata_topic *topic = metadata_topic_by_id(before, p->topic_id);
    return id.generation != 0 && !metadata_object_id_eq(id, old->manifest) &&
           id.leader_epoch < metadata_partition(topic, p->index)->leader_epoch;
}

/* Of the running members of the ISR. */
static int64_t highest_local_start(const struct sim_checks *checks, const struct check_partition *p)
{
    int64_t highest = 0;
    for (int i = 0; i < checks->world->count; i++) {
        const struct sim_machine *m = &checks->world->machines[i];
        struct broker_server_partition view;
        if (m->broker != NULL &&
            metadata_ids_contain(metadata_isr(check_state_of(checks, p)), m->node_id) &&
            broker_server_partition_find(m->broker, p->topic_id, p->index, &view) &&
            view.log != NULL) {
            highest = max_i64(highest, store_log_start_offset(view.log));
        }
    }
    return highest;
}

static void check_offsets(struct sim_checks *checks, struct check_partition *p,
                          const struct metadata_remote *old)
{
    const struct metadata_remote *remote = &p->pointer.remote;
    bool had_records = metadata_remote_has_records(old);
    bool is_dropped = had_records && !metadata_remote_has_records(remote) &&
                      (!p->tiering.is_on || p->tiering.may_discard);
    if (is_dropped) {
        sim_tally(checks->world->report,
                  p->tiering.may_discard ? "remote parts discarded" : "remote parts recalled", 1);
    }
    if (had_records && p->tiering.may_discard) { /* X-DELETED */
        int64_t highest = highest_local_start(checks, p);
        sim_check_may_delete(checks->world, p,
                             is_dropped ? old->end_offset
                                        : min_i64(remote->start_offset, old->end_offset));
        if (is_dropped && p->standing == CHECK_KEPT && highest > remote->start_offset) {
            bad(checks, p, "DiscardIsFinal: an election could raise the log start", highest);
        }
    }
    if (had_records && (remote->start_offset < old->start_offset ||
                        (remote->end_offset < old->end_offset && !is_dropped))) {
        bad(checks, p, "MonotonicPointer", old->end_offset);
    }
    check_remote_start(checks, p, old);
    p->tiering.may_discard = p->tiering.discards;
    if (!metadata_remote_has_records(remote)) {
        p->copied = (struct check_log){.at = p->copied.at, .cap = p->copied.cap};
    }
    if (remote->cleaned_offset > old->cleaned_offset && old->version > 0) {
        sim_tally(checks->world->report, "remote compactions", 1);
    }
}

void check_pointer(struct sim_checks *checks, const struct metadata_image *before,
                   const struct metadata_pointer *pointer)
{
    struct check_partition *p =
        check_partition_find(checks, pointer->key.topic_id, pointer->key.index);
    struct metadata_remote old = p->pointer.remote;
    struct check_listing listing;
    p->pointer = *pointer;
    p->tiering.ever_copied_to = max_i64(p->tiering.ever_copied_to, check_remote_end(p));
    if (check_state_of(checks, p) == NULL) {
        return; /* its topic was deleted in the same batch */
    }
    if (is_fenced(before, p, &old)) {
        bad(checks, p, "PointerIsOfTheLeader: a former leader has changed it", old.end_offset);
    }
    check_offsets(checks, p, &old);
    check_holds(checks, p, &old);
    if (check_list_segments(checks, pointer, &listing)) {
        check_segments(checks, p, &listing, pointer->remote.end_offset == old.end_offset);
    } else {
        bad(checks, p, "PointerIsWhole: a manifest or page is missing or damaged", old.end_offset);
    }
    if (p->model != NULL && p->standing == CHECK_KEPT && !checks->world->failed &&
        check_remote_end(p) == old.end_offset) {
        check_model_remote_cleaned(checks, p);
    }
    if (listing.manifest.page_count > 0) {
        sim_tally(checks->world->report, "remote pointers with pages", 1);
    }
    if (old.version == 0 && p->index == 0) {
        check_add_foreign_objects(checks, &listing.partition);
    }
    arena_fini(&listing.arena);
}

void check_topic_forgotten(struct sim_checks *checks, struct uuid topic_id)
{
    struct sim_world *world = checks->world;
    int64_t grace_ms =
        sim_scenario_number(world->scenario, "craft.remote.deleted.topic.grace.ms", INT64_MAX);
    sim_tally(world->report, "remote topics purged", 1);
    const struct check_partition *p = check_partition_find(checks, topic_id, 0);
    struct sim_readings since =
        sim_readings_since(world, sim_clocks_of(world, SIM_CONTROLLER), p->deleted_us);
    if (since.latest_ms - p->deleted_wall_ms < grace_ms) {
        sim_fail(world, "GraceIsKept: a deleted topic is forgotten early", "%s",
                 uuid_text(topic_id).text);
    }
}

/* ---- replicas ---- */

static bool has_open_transaction(const struct producers *producers, int64_t below)
{
    size_t at = 0;
    for (const struct producer *p; (p = producers_next(producers, &at)) != NULL;) {
        if (p->txn != NULL && p->txn->first_offset < below) {
            return true;
        }
    }
    return false;
}

/* G-READ: as a leader it would skip the records between the tiers. */
static void check_no_gap(struct sim_checks *checks, const struct sim_machine *m,
                         const struct check_partition *p, int64_t local_start)
{
    const struct metadata_partition *state = check_state_of(checks, p);
    int64_t end = check_remote_end(p);
    if (end > 0 && local_start > end && p->standing == CHECK_KEPT && state != NULL &&
        check_is_candidate(state, m->node_id)) {
        bad(checks, p, "NoGap: the log of a possible leader begins above the remote part",
            local_start);
    }
}

void check_lineage(struct sim_checks *checks, const struct sim_machine *m,
                   const struct check_partition *p, const struct broker_server_partition *view)
{
    check_no_gap(checks, m, p, store_log_start_offset(view->log));
    const struct metadata_partition *state = check_state_of(checks, p);
    int64_t end = check_remote_end(p);
    if (end == 0 || state == NULL ||
        sim_is_log_damaged(m, slice_str(view->topic), view->index) /* X-DAMAGE */ ||
        view->state->role != PARTITION_ROLE_LEADER ||
        view->state->state.leader_epoch != state->leader_epoch) {
        return;
    }
    const struct check_batch *last = check_log_find(&p->copied, end - 1);
    if (view->state->log_end_offset < end) {
        bad(checks, p, "OneLineage: a leader's log ends below the remote part", end);
    } else if (last != NULL && !p->compacted && store_log_start_offset(view->log) < end &&
               store_log_epoch_at(view->log, end - 1) != last->epoch) {
        bad(checks, p, "OneLineage: a leader's log contradicts the remote part", end);
    } else if (has_open_transaction(view->producers, end)) {
        bad(checks, p, "OneLineage: a leader takes a copied transaction for open", end);
    }
}

/* ---- the end ---- */

/* G-TIER-COPY holds for what is left after a loss too: the leader's last stable offset. */
static int64_t stable_end(const struct sim_checks *checks, const struct check_partition *p)
{
    struct broker_server_partition view;
    const struct sim_machine *m =
        sim_machine_of_node(checks->world, check_state_of(checks, p)->leader);
    bool found = broker_server_partition_find(m->broker, p->topic_id, p->index, &view);
    ASSERT(found);
    return min_i64(view.state->high_watermark, producers_first_unstable(view.producers));
}

void sim_check_note_remote_goals(struct sim_checks *checks)
{
    for (int i = 0; i < checks->partition_count; i++) {
        struct check_partition *p = checks->partitions[i];
        p->tiering.goal =
            p->standing == CHECK_LOST && p->tiering.copies ? stable_end(checks, p) : p->log.end;
    }
    if (metadata_archive(checks->image) != NULL) {
        check_note_orphans(checks);
    }
}

/* What the settings ask for and is not done, or NULL. */
static const char *remote_work(const struct sim_checks *checks, const struct check_partition *p)
{
    const struct metadata_remote *remote = &p->pointer.remote;
    if (p->standing == CHECK_ABANDONED) {
        return NULL; /* X-OPERATOR */
    }
    if (check_needs_repair(checks, p)) {
        return "is not repaired";
    }
    if (p->tiering.copies && max_i64(remote->end_offset, p->deleted_to) < p->tiering.goal) {
        return "is not copied";
    }
    return !p->tiering.is_on && metadata_remote_has_records(remote) ? "still has a remote part"
                                                                    : NULL;
}

const char *sim_check_remote_goals(struct sim_checks *checks)
{
    for (int i = 0; i < checks->partition_count; i++) {
        const struct check_partition *p = checks->partitions[i];
        if (remote_work(checks, p) != NULL) {
            snprintf(checks->lack, sizeof checks->lack, "%.*s-%d %s",
                     SLICE_ARG(metadata_topic_by_id(checks->image, p->topic_id)->name), p->index,
                     remote_work(checks, p));
            return checks->lack;
        }
    }
    const char *orphan = check_find_orphan(checks);
    if (orphan != NULL) {
        snprintf(checks->lack, sizeof checks->lack, "the orphan %s stays", orphan);
    }
    return orphan == NULL ? NULL : checks->lack;
}
