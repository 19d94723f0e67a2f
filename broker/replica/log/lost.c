/* See lost.h. */
#include "broker/replica/log/lost.h"

#include "broker/replica/log/remote.h"
#include "broker/replica/replicas_private.h"

void replica_lost_opened(struct replica *r, const struct checkpoint_entry *known)
{
    const struct metadata_partition *p = replica_in_image(r);
    bool is_sole = p != NULL && metadata_replicas(p).count == 1;
    int64_t committed = max_i64(known->high_watermark, is_sole ? known->recovery_point : 0);
    int64_t end = max_i64(r->part.log_end_offset, replica_pointer_end(r));
    r->lost.end = committed > end ? committed : 0;
    if (is_sole && r->lost.end > 0) {
        r->lost.is_proven = true;
        log_error(r->broker->log, "replica", "the only replica has lost committed records",
                  "partition=%s-%d offset=%" PRId64 " end_offset=%" PRId64, r->topic, r->index, end,
                  r->lost.end);
    }
}

/* A replica that returns late can bring the records back. Their epoch tells them from new ones. */
static bool has_them_again(const struct replica *r)
{
    int64_t last = r->lost.end - 1;
    return last >= replica_local_start(r) && last < r->part.log_end_offset &&
           store_log_epoch_at(r->log, last) < r->lost.leader_epoch;
}

void replica_lost_in_sync(struct replica *r)
{
    const struct partition *p = &r->part;
    if (!r->lost.is_proven && p->state.leader == p->local_id && p->log_end_offset < r->lost.end) {
        r->lost.leader_epoch = p->state.leader_epoch;
        r->lost.is_proven = true;
        log_error(r->broker->log, "replica", "the new leader has lost committed records",
                  "partition=%s-%d offset=%" PRId64 " end_offset=%" PRId64, r->topic, r->index,
                  r->part.log_end_offset, r->lost.end);
    } else if (!r->lost.is_proven || (r->log != NULL && has_them_again(r))) {
        r->lost.is_proven = false;
        r->lost.end = 0;
    }
}
