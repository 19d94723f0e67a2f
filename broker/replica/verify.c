/* The invariants of a replica; see verify.h. */
#include "broker/replica/verify.h"

#include "broker/replica/log/overlap.h"
#include "broker/replica/log/remote.h"
#include "broker/replica/replicas_private.h"

/* log start ≤ local start ≤ end of what counts ≤ end of the log */
static void verify_offsets(const struct replica *r)
{
    int64_t end = store_log_end_offset(r->log);
    ASSERT(replica_log_start(r) <= replica_local_start(r));
    ASSERT(replica_log_start(r) == replica_local_start(r) || replica_remote_part(r) != NULL);
    ASSERT(replica_local_start(r) == store_log_start_offset(r->log));
    ASSERT(replica_local_start(r) <= r->part.log_end_offset);
    ASSERT(r->part.log_end_offset <= end);
    ASSERT(r->part.written_end_offset <= end);
    ASSERT(r->compaction.done_to <= end);
    ASSERT(store_log_durable_offset(r->log) <= end);
    /* A restart would trust these for other records at the same offsets. A broker that is stopping
     * appends nothing more, and writes them when it closes its logs. Offsets below the checkpointed
     * log start are deleted: a log ends there while it awaits the batch that holds its start. */
    if (!r->broker->replicas->stopped) {
        int64_t limit = max_i64(end, r->hosted.written.log_start);
        ASSERT(r->hosted.written.recovery_point <= limit);
        ASSERT(r->hosted.written.high_watermark <= limit);
    }
}

static void verify_acks(const struct replica *r, const struct list *acks)
{
    int64_t before = 0;
    LIST_EACH(node, acks)
    {
        const struct replica_ack *ack = LIST_ENTRY(node, struct replica_ack, node);
        ASSERT(r->part.role == PARTITION_ROLE_LEADER);
        ASSERT(ack->only_here == (acks == &r->waiting.writes));
        ASSERT(ack->required_offset >= before);
        before = ack->required_offset;
    }
}

static void verify_role(const struct replica *r)
{
    bool leads = r->part.role == PARTITION_ROLE_LEADER;
    verify_acks(r, &r->waiting.acks);
    verify_acks(r, &r->waiting.writes);
    ASSERT(leads || list_empty(&r->waiting.starts));
    ASSERT(leads || outbox_item_is_idle(&r->isr_item));
    ASSERT(r->fetcher_state == NULL || r->part.role == PARTITION_ROLE_FOLLOWER);
    ASSERT(!r->part.suspended || r->part.role == PARTITION_ROLE_OFFLINE);
    if (r->remote != NULL) {
        ASSERT(leads || r->remote->leader == NULL);
        ASSERT(!r->remote->committing || r->remote->leader != NULL);
    }
}

void replica_verify(const struct replica *r)
{
    partition_verify(&r->part);
    verify_role(r);
    replica_overlap_verify(r);
    ASSERT(r->job == NULL || !list_empty(&r->queue));
    ASSERT(r->change.claim == NULL || replica_op_is_queued(&r->change.op));
    ASSERT((r->move == NULL) == (r->future == NULL));
    ASSERT(r->dir == r->hosted.dir);
    ASSERT(r->log == NULL || r->dir != NULL);
    ASSERT(r->log == NULL || !r->no_room);
    if (r->log != NULL && r->dir->online && !store_log_is_offline(r->log)) {
        ASSERT(r->hosted.state != HOSTED_UNOPENED);
        verify_offsets(r);
    }
}
