/* Starts the last copy of partitions that will be deleted; see tails.h. */
#include "broker/link/tails.h"

#include "broker/replica/log/remote.h"

void broker_tails_copy(struct broker *broker, const struct wire_broker_heartbeat_response *response,
                       struct buf *tails)
{
    buf_reset(tails);
    for (int32_t i = 0; i < response->wanted_tails_count; i++) {
        struct replica *r = broker_replica(broker, response->wanted_tails[i].topic_id,
                                           response->wanted_tails[i].partition_index);
        if (r == NULL || r->remote == NULL || r->remote->leader == NULL) {
            continue;
        }
        r->remote->wanted_end = max_i64(r->part.high_watermark, r->part.epoch_start_offset);
        struct wire_broker_heartbeat_request_tails tail = {r->topic_id, r->index,
                                                           r->remote->wanted_end};
        buf_put(tails, &tail, sizeof tail);
        replica_tell(r, BROKER_NEWS_REMOTE);
    }
}
