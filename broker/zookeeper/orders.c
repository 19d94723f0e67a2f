/* The last request of Kafka's controller about each partition. A replica gets its role from the
 * metadata log, but Kafka's controller can take it away or hold it back:
 *
 *     StopReplica                      no role, until a LeaderAndIsr names the partition
 *     a later epoch, another leader    no role, until the log has that epoch
 *     a later epoch, the same leader   the same, but only while the quorum is silent
 *     an earlier epoch                 no fetches, until a LeaderAndIsr has the log's epoch
 *
 * The last rule keeps a replica that a reassignment removes out of the ISR: Kafka's controller ends
 * its epoch and tells only the others, before it writes the new assignment. It holds for one
 * session, since release 2.1 can miss a quick restart and then tells the broker nothing.
 *
 * A broker that has had no quorum for a session ends its session at ZooKeeper, if others can serve
 * in its place:
 *
 *     another craft broker has the quorum   always, as the quorum itself would fence it
 *     none is known to have it              if Kafka's brokers could serve what stalls alone
 *
 * A log that is only slow is no reason: it is slow for all brokers at once. */
#include "base/mem.h"
#include "broker/link/successors.h"
#include "broker/replica/replicas.h"
#include "broker/zookeeper/private.h"
#include "raft/node/follow.h"

struct kept_order {
    struct broker_order order; /* its topic and its ISR point behind this struct */
    struct list node;          /* in z->pending, while the log is behind it */
};

/* A key is the index, and then the name. */
static struct slice key_of(struct slice topic, int32_t index, struct buf *out)
{
    buf_put_i32(out, index);
    buf_put_slice(out, topic);
    return buf_slice(out);
}

static struct slice own_key(const struct kept_order *kept)
{
    struct slice topic = kept->order.topic;
    return slice_of(topic.data - sizeof(int32_t), sizeof(int32_t) + topic.len);
}

static struct kept_order *find(const struct broker_zookeeper *z, struct slice topic, int32_t index)
{
    struct buf key = {0};
    struct kept_order *kept = map_get(&z->orders, key_of(topic, index, &key));
    buf_fini(&key);
    return kept;
}

static struct kept_order *keep(const struct broker_order *order)
{
    struct buf key = {0};
    size_t isr_bytes = order->isr.count * sizeof(int32_t);
    (void)key_of(order->topic, order->index, &key);
    struct kept_order *kept = mem_alloc(sizeof *kept + isr_bytes + key.len);
    int32_t *isr = (int32_t *)(kept + 1);
    uint8_t *behind = (uint8_t *)(isr + order->isr.count);
    for (size_t i = 0; i < order->isr.count; i++) {
        isr[i] = order->isr.items[i];
    }
    memcpy(behind, key.data, key.len);
    *kept = (struct kept_order){.order = *order};
    kept->order.isr.items = isr;
    kept->order.topic = slice_of(behind + sizeof(int32_t), order->topic.len);
    buf_fini(&key);
    return kept;
}

static void forget(struct broker_zookeeper *z, struct kept_order *kept)
{
    list_remove(&kept->node);
    mem_free(map_remove(&z->orders, own_key(kept)));
}

static struct kept_order *find_pending(const struct broker_zookeeper *z, struct slice topic,
                                       int32_t index)
{
    struct kept_order *kept = find(z, topic, index);
    return kept == NULL || list_empty(&kept->node) ? NULL : kept;
}

/* ---- roles ---- */

static const struct metadata_partition *in_image(const struct broker *broker,
                                                 const struct broker_order *order)
{
    const struct metadata_topic *topic = metadata_topic_by_name(broker->image, order->topic);
    return topic == NULL ? NULL : metadata_partition(topic, order->index);
}

static struct replica *replica_of(struct broker *broker, const struct broker_order *order)
{
    const struct metadata_topic *topic = metadata_topic_by_name(broker->image, order->topic);
    return topic == NULL ? NULL : broker_replica(broker, topic->id, order->index);
}

/* Without a controller nobody would take an order back, and a live log has all its decisions. */
static bool is_over(const struct broker_zookeeper *z, const struct kept_order *kept)
{
    const struct broker *broker = z->broker;
    const struct metadata_partition *p = in_image(broker, &kept->order);
    if (!metadata_follows_zookeeper(broker->image) ||
        (metadata_kafka_controller(broker->image) < 0 && !broker_has_lost_controller(broker))) {
        return true;
    }
    if (kept->order.stops) {
        return p == NULL || !metadata_ids_contain(metadata_replicas(p), broker->id);
    }
    return p != NULL && p->leader_epoch >= kept->order.leader_epoch;
}

/* A leader that stays one goes on, or clients would get errors whenever a follower is removed. */
static bool withholds(const struct broker_zookeeper *z, const struct kept_order *kept)
{
    const struct metadata_partition *p = in_image(z->broker, &kept->order);
    return kept->order.stops || p == NULL || p->leader != kept->order.leader ||
           broker_has_lost_controller(z->broker);
}

static int64_t session_ms(const struct broker *broker)
{
    return settings_int(broker->settings, "broker.session.timeout.ms");
}

static void review(struct broker_zookeeper *z, struct kept_order *kept)
{
    struct replica *r = replica_of(z->broker, &kept->order);
    bool has_ended = is_over(z, kept);
    if (r != NULL) {
        replica_withhold(r, z->is_behind || (!has_ended && withholds(z, kept)));
    }
    if (has_ended && kept->order.stops) {
        forget(z, kept);
    } else if (has_ended) {
        list_remove(&kept->node);
    }
}

void broker_zookeeper_review_orders(struct broker_zookeeper *z)
{
    LIST_EACH(node, &z->pending)
    {
        review(z, LIST_ENTRY(node, struct kept_order, node));
    }
}

bool broker_zookeeper_may_fetch(const struct broker_zookeeper *z, const struct replica *r,
                                int64_t since_ms)
{
    if (z == NULL || !metadata_follows_zookeeper(z->broker->image)) {
        return true;
    }
    const struct broker *broker = z->broker;
    const struct kept_order *kept = find(z, slice_str(r->topic), r->index);
    const struct metadata_broker *own = metadata_broker(broker->image, broker->id);
    bool is_told = metadata_kafka_controller(broker->image) < 0 ||
                   (kept != NULL && !kept->order.stops &&
                    kept->order.leader_epoch >= r->part.state.leader_epoch) ||
                   net_now_ms(broker->loop) >= since_ms + session_ms(broker);
    /* Kafka's leaders would take a broker that is down or leaving back, and then wait for it. */
    bool may_join = !broker->is_leaving_zookeeper && own != NULL && !own->fenced;
    return is_told && (may_join || partition_in_isr(&r->part, broker->id));
}

void broker_zookeeper_obey(struct broker_zookeeper *z, const struct broker_order *order)
{
    struct kept_order *earlier = find(z, order->topic, order->index);
    struct kept_order *kept = keep(order);
    if (earlier != NULL) {
        forget(z, earlier);
    }
    list_add_tail(&z->pending, &kept->node);
    (void)map_put(&z->orders, own_key(kept), kept);
    review(z, kept);
}

/* ---- without the quorum ---- */

static int64_t count_kafka(const struct broker *broker, struct metadata_ids ids)
{
    int64_t count = 0;
    for (size_t i = 0; i < ids.count; i++) {
        count += metadata_broker_is_on_zookeeper(broker->image, ids.items[i]);
    }
    return count;
}

/* The other brokers of craft are taken to be behind too. */
static bool kafka_suffices(const struct broker *broker, struct slice topic, struct metadata_ids ids)
{
    struct settings_view view = broker_settings_view(broker);
    return count_kafka(broker, ids) >= settings_topic_long(&view, topic, "min.insync.replicas");
}

/* Replicas outside the ISR count too: they can rejoin under a leader of Kafka, but never under one
 * that does not take its role. */
static bool kafka_can_resume(const struct broker *broker, const struct broker_order *order)
{
    const struct metadata_partition *p = in_image(broker, order);
    return kafka_suffices(broker, order->topic, order->isr) ||
           (p != NULL && count_kafka(broker, order->isr) > 0 &&
            kafka_suffices(broker, order->topic, metadata_replicas(p)));
}

/* How many more replicated partitions would take writes without this broker. Kafka's controller
 * sends nothing behind a deletion that waits for the log, so any partition may be stalled then. */
static int64_t gain_of_leaving(struct broker_zookeeper *z)
{
    const struct broker *broker = z->broker;
    int64_t gain = 0;
    LIST_EACH(node, &z->pending)
    {
        const struct broker_order *order = &LIST_ENTRY(node, struct kept_order, node)->order;
        gain += metadata_ids_contain(order->isr, broker->id) && kafka_can_resume(broker, order);
    }
    struct metadata_partition_iter it =
        metadata_partition_set(broker->image, METADATA_SET_BROKER(broker->id));
    for (const struct metadata_partition *p; (p = metadata_partition_set_next(&it)) != NULL;) {
        if (p->replica_count > 1 && metadata_ids_contain(metadata_isr(p), broker->id) &&
            find_pending(z, it.topic->name, it.index) == NULL) {
            gain += kafka_suffices(broker, it.topic->name, metadata_isr(p))
                        ? !list_empty(&z->deletions)
                        : -1;
        }
    }
    return gain;
}

static bool must_leave(struct broker_zookeeper *z)
{
    if (broker_is_cut_off_from_quorum(z->broker)) {
        return true;
    }
    return node_leader_silence_ms(node_source(z->broker->node)) > session_ms(z->broker) &&
           !(list_empty(&z->pending) && list_empty(&z->deletions)) && gain_of_leaving(z) > 0;
}

/* A log that shows the broker as fenced also has the elections that its leaving has caused. */
static bool may_return(const struct broker *broker)
{
    const struct metadata_broker *own = metadata_broker(broker->image, broker->id);
    return !broker_has_lost_controller(broker) && (own == NULL || own->fenced);
}

/* Kafka's controller sends nothing to a broker without a session, so all roles end with it. */
bool broker_zookeeper_is_behind(struct broker_zookeeper *z)
{
    bool is_behind = metadata_follows_zookeeper(z->broker->image) &&
                     (z->is_behind ? !may_return(z->broker) : must_leave(z));
    if (is_behind != z->is_behind) {
        size_t at = 0;
        z->is_behind = is_behind;
        for (struct replica *r; (r = broker_replicas_next(z->broker, &at)) != NULL;) {
            const struct kept_order *kept = find_pending(z, slice_str(r->topic), r->index);
            replica_withhold(r, is_behind || (kept != NULL && withholds(z, kept)));
        }
    }
    broker_zookeeper_review_orders(z);
    return is_behind;
}

void broker_zookeeper_drop_orders(struct broker_zookeeper *z)
{
    map_free_values(&z->orders);
}
