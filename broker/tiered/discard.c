/* Switching tiering off with remote.log.delete.on.disable deletes the records that no in-sync
 * replica has on its disk, and no others. Local logs begin at different offsets, so if the remote
 * part were dropped at once, each later election could raise the log start. Instead:
 *
 * 1. The leader raises the log start to the lowest local start in the ISR. A follower that reports
 *    this pointer knows the setting too, and so has stopped local retention.
 * 2. When all have, it does so again, now with final offsets.
 * 3. A replica that has seen two such pointers downloads what it lacks (recall.h). For those that
 *    restart, the leader repeats its commit in each task interval.
 * 4. As soon as all that could lead begin at the same offset, the remote part is dropped. */
#include "broker/replica/log/gap.h"
#include "broker/tiered/private.h"

enum { WAITS_BEFORE_WARNING = 2, WAITS_PER_WARNING = 10 }; /* task intervals */

struct isr_reports {
    int64_t lowest_start;
    int64_t oldest_version; /* of the followers' pointers */
};

static struct isr_reports reports_of(const struct replica *r)
{
    struct isr_reports isr = {min_i64(replica_local_start(r), r->remote->pointer.end_offset),
                              INT64_MAX};
    for (int i = 0; i < r->part.remotes_count; i++) {
        const struct partition_remote *follower = &r->part.remotes[i];
        if (partition_in_maximal_isr(&r->part, follower->id)) {
            isr.lowest_start = min_i64(isr.lowest_start, follower->log_start_offset);
            isr.oldest_version = min_i64(isr.oldest_version, follower->pointer_version);
        }
    }
    return isr;
}

/* One whose local start is unknown, or else highest. */
static int32_t shortest_replica(const struct replica *r, int64_t highest)
{
    for (int i = 0; i < r->part.remotes_count; i++) {
        const struct partition_remote *follower = &r->part.remotes[i];
        if (highest == (follower->pointer_version == 0 ? INT64_MAX : follower->log_start_offset)) {
            return follower->id;
        }
    }
    return r->broker->id;
}

static void note_wait(struct tiered_leader *leader)
{
    const struct replica *r = leader->replica;
    int64_t highest = replica_highest_local_start(r);
    leader->discard.rests = true;
    if (leader->discard.waits++ % WAITS_PER_WARNING == WAITS_BEFORE_WARNING) {
        log_warn(r->broker->log, "tiered", "switching off waits for a replica",
                 "partition=%s-%d broker=%d hint=\"it must download what the others have; "
                 "DeleteRecords up to offset %" PRId64 " ends the wait\"",
                 r->topic, r->index, shortest_replica(r, highest),
                 min_i64(highest, r->remote->pointer.end_offset));
    }
}

bool tiered_discard_is_late(const struct tiered_leader *leader)
{
    return leader->discard.waits > WAITS_BEFORE_WARNING;
}

bool tiered_discard_next(struct tiered_leader *leader, struct tiered_edit *out)
{
    const struct replica *r = leader->replica;
    const struct metadata_remote *pointer = replica_remote_part(r);
    if (!r->remote->config.discard || pointer == NULL) {
        memset(&leader->discard, 0, sizeof leader->discard);
        return false;
    }
    struct isr_reports isr = reports_of(r);
    /* An edit that had to wait might be out of date. */
    if (r->remote->committing || !list_empty(&leader->changes.queue) || isr.oldest_version == 0) {
        return false;
    }
    if (leader->discard.version == 0) {
        leader->discard.version = pointer->version + 1;
    }
    bool is_final = isr.oldest_version >= leader->discard.version;
    *out = (struct tiered_edit){.kind = TIERED_EDIT_RAISE_START,
                                .offset = max_i64(pointer->start_offset, isr.lowest_start)};
    if (is_final && replica_highest_local_start(r) <= out->offset) {
        out->kind = TIERED_EDIT_DROP_ALL;
        r->remote->committing = true; /* from now on no shorter replica joins the ISR (gap.h) */
    } else if (pointer->version >= leader->discard.version) {
        if (!is_final || leader->discard.rests) {
            return false;
        }
        note_wait(leader);
    }
    if (out->offset > pointer->start_offset) {
        log_info(r->broker->log, "tiered", "switched off: remote records deleted",
                 "partition=%s-%d from=%" PRId64 " to=%" PRId64, r->topic, r->index,
                 pointer->start_offset, out->offset);
    }
    return true;
}
