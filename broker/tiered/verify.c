/* The invariants of a tiered partition's leader. */
#include "broker/tiered/private.h"

/* The pointer that the controller may accept at any moment. */
static void verify_sent(const struct tiered_leader *leader)
{
    const struct metadata_remote *now = tiered_pointer(leader);
    const struct metadata_remote *sent = &leader->changes.sent.pointer;
    const struct replica *r = leader->replica;
    ASSERT(leader->changes.sent.leader_epoch == leader->epoch);
    ASSERT(sent->version == now->version + 1);
    ASSERT(metadata_remote_flaw(sent) == NULL);
    ASSERT(r->remote->committing || metadata_archive(r->broker->image)->superseded);
    if (metadata_remote_has_records(now)) {
        ASSERT(sent->start_offset >= now->start_offset);
    }
    if (metadata_remote_has_records(sent)) {
        ASSERT(sent->end_offset >= now->end_offset);
        /* Only committed records are copied. */
        ASSERT(sent->end_offset <= max_i64(now->end_offset, r->part.high_watermark));
    }
}

void tiered_leader_verify(const struct tiered_leader *leader)
{
    const struct replica *r = leader->replica;
    ASSERT(r->remote->leader == leader);
    ASSERT(r->part.role == PARTITION_ROLE_LEADER);
    ASSERT(r->part.state.leader_epoch == leader->epoch);
    ASSERT(!list_empty(&leader->in_leaders));

    if (leader->changes.awaited) {
        verify_sent(leader);
    } else {
        ASSERT(leader->changes.sender == NULL);
        ASSERT(outbox_item_is_idle(&leader->changes.sent.item));
    }
    ASSERT(leader->changes.sender == NULL || !list_empty(&leader->changes.queue));
    ASSERT(list_empty(&leader->changes.queue) || !list_empty(&leader->changes.open));

    ASSERT(leader->compact.running == NULL || leader->merge.running == NULL);
    ASSERT(leader->sweep.running == NULL || list_empty(&leader->sweep.in_queue));
    ASSERT(leader->sweep.running == NULL || leader->repair.running == NULL);
    ASSERT(leader->sweep.running != NULL || !leader->sweep.listing);
    ASSERT(leader->tiered->listing >= (int)leader->sweep.listing);
    if (metadata_archive(r->broker->image)->superseded) {
        ASSERT(leader->copy.running == NULL);
        ASSERT(leader->compact.running == NULL);
        ASSERT(leader->merge.running == NULL);
        ASSERT(leader->sweep.running == NULL);
    }
}
