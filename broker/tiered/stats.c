/* Sums up the leaders of tiered partitions; see stats.h. */
#include "broker/tiered/stats.h"

#include "broker/replica/replicas.h"
#include "broker/tiered/private.h"
#include "broker/tiered/recall.h"

/* A new leader does not know how long its predecessor has waited. */
static int64_t lag_ms(const struct tiered_leader *leader)
{
    const struct replica *r = leader->replica;
    struct replica_limits held = r->remote->config.copy_lag;
    if ((held.ms != 0 && held.bytes != 0) ||
        r->part.high_watermark <=
            max_i64(tiered_pointer(leader)->end_offset, replica_local_start(r))) {
        return 0;
    }
    return max_i64(0, net_wall_ms(r->broker->loop) -
                          max_i64(leader->copy.copied_up_to_ms, leader->since_ms));
}

void tiered_stats_add(struct tiered_stats *sum, const struct replica *r)
{
    const struct tiered_leader *leader = r->remote == NULL ? NULL : r->remote->leader;
    if (leader == NULL) {
        return;
    }
    const struct metadata_remote *pointer = tiered_pointer(leader);
    sum->partitions++;
    sum->remote_bytes += pointer->bytes;
    sum->remote_segments += pointer->segments;
    sum->delete_lag_bytes += leader->sweep.dropped_bytes + leader->sweep.noted_bytes;
    sum->delete_lag_segments += leader->sweep.dropped_segments + leader->sweep.noted_segments;
    sum->sweep_failing_partitions += leader->sweep.task.failing;
    sum->foreign_keys += leader->sweep.foreign_keys;
    if (r->remote->config.copies && replica_is_online(r)) {
        sum->failing_partitions += leader->copy.task.failing;
        sum->copy_lag_bytes += leader->copy.lag_bytes;
        sum->copy_lag_segments += store_log_segments_behind(r->log, pointer->end_offset);
        sum->copy_lag_ms = max_i64(sum->copy_lag_ms, lag_ms(leader));
    }
}

struct tiered_stats tiered_stats_of_broker(const struct broker *broker)
{
    struct tiered_stats sum = {0};
    if (broker->tiered != NULL) {
        LIST_EACH(node, &broker->tiered->leaders)
        {
            tiered_stats_add(&sum, LIST_ENTRY(node, struct tiered_leader, in_leaders)->replica);
        }
    }
    return sum;
}

bool tiered_trusts_store(const struct broker *broker)
{
    return broker->tiered != NULL && metadata_archive(broker->image) != NULL &&
           tiered_claim_error(broker->tiered) == ERR_NONE;
}

int32_t tiered_stalled_switch_offs(const struct broker *broker)
{
    int32_t count = 0;
    size_t at = 0;
    for (const struct replica *r; (r = broker_replicas_next(broker, &at)) != NULL;) {
        count += tiered_recall_stalls(r);
    }
    return count;
}

int64_t tiered_copy_throttle_ms(const struct broker *broker)
{
    struct broker_throttle *throttle = broker->tiered == NULL ? NULL : &broker->tiered->throttle;
    if (throttle == NULL || list_empty(&broker->tiered->copies) ||
        !broker_throttle_exceeded(throttle, net_now_ms(broker->loop))) {
        return 0;
    }
    return token_bucket_wait_ms(&throttle->bucket, 0);
}
