/* When a disk makes the broker give way. Kafka's controller knows nothing of disks, but elects
 * other leaders when the session ends. */
#include "broker/replica/logdir/watchdog.h"
#include "broker/replica/replica.h"
#include "broker/zookeeper/private.h"

enum { FULL_INTERVAL_MS = 60000 }; /* the next leader may be full too, and give way in turn */

static bool has_other_in_sync(const struct broker *broker, const struct metadata_partition *p)
{
    struct metadata_ids isr = metadata_isr(p);
    for (size_t i = 0; i < isr.count; i++) {
        const struct metadata_broker *other = metadata_broker(broker->image, isr.items[i]);
        if (other != NULL && other->id != broker->id && !other->fenced) {
            return true;
        }
    }
    return false;
}

/* Whether a partition would take writes without this broker. */
static bool blocks_writes(struct broker *broker, bool is_hung)
{
    struct metadata_partition_iter it =
        metadata_partition_set(broker->image, METADATA_SET_BROKER(broker->id));
    for (const struct metadata_partition *p; (p = metadata_partition_set_next(&it)) != NULL;) {
        const struct replica *r = broker_replica(broker, it.topic->id, it.index);
        bool refuses = p->leader == broker->id && r != NULL && replica_lacks_space(r);
        if ((is_hung || refuses) && has_other_in_sync(broker, p)) {
            return true;
        }
    }
    return false;
}

/* A full broker returns as soon as others lead, since it frees space only by following them. */
const char *broker_zookeeper_disk_trouble(struct broker_zookeeper *z)
{
    struct broker *broker = z->broker;
    int64_t now_ms = net_now_ms(broker->loop);
    if (!metadata_follows_zookeeper(broker->image)) {
        return NULL;
    }
    if (disk_watchdog_worst(broker).is_hung && (z->gives_way || blocks_writes(broker, true))) {
        return "a disk hangs";
    }
    if (broker_dirs_any_full(broker) && (z->gives_way || now_ms >= z->stays_until_ms) &&
        blocks_writes(broker, false)) {
        z->stays_until_ms = now_ms + FULL_INTERVAL_MS;
        return "a disk is full";
    }
    return NULL;
}
