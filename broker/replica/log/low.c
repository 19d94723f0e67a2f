/* Waiting for the low watermark of a partition (broker/replica/log/trim.h). */
#include "broker/replica/log/trim.h"
#include "broker/replica/replicas.h"

int64_t replica_low_watermark(const struct replica *r)
{
    struct partition_eligibility alive = replica_eligibility(r);
    return partition_low_watermark(&r->part, &alive);
}

void replica_wait_low(struct replica *r, struct replica_low *low, int64_t required_offset)
{
    ASSERT(replica_low_watermark(r) < required_offset);
    low->required_offset = required_offset;
    list_add_tail(&r->starts_waiting, &low->node);
}

/* What is told may end the waits of others, so the search begins anew each time. */
static struct replica_low *next_done(const struct replica *r, int64_t low_watermark)
{
    LIST_EACH(node, &r->starts_waiting)
    {
        struct replica_low *low = LIST_ENTRY(node, struct replica_low, node);
        if (low->required_offset <= low_watermark) {
            return low;
        }
    }
    return NULL;
}

void replica_check_low(struct replica *r)
{
    if (list_empty(&r->starts_waiting)) {
        return;
    }
    int64_t low_watermark = replica_low_watermark(r);
    for (struct replica_low *low = next_done(r, low_watermark); low != NULL;
         low = next_done(r, low_watermark)) {
        list_remove(&low->node);
        low->done(low, ERR_NONE, low_watermark);
    }
}

void broker_replicas_check_low(struct broker *broker)
{
    size_t at = 0;
    for (struct replica *r = broker_replicas_next(broker, &at); r != NULL;
         r = broker_replicas_next(broker, &at)) {
        replica_check_low(r);
    }
}

void replica_fail_lows(struct replica *r, enum err e)
{
    while (!list_empty(&r->starts_waiting)) {
        struct replica_low *low = LIST_ENTRY(r->starts_waiting.next, struct replica_low, node);
        list_remove(&low->node);
        low->done(low, e, -1);
    }
}
