/* The partition states that the quorum decides while it follows ZooKeeper; see bridge.h. They are
 * written there, and reach the log by being read back. */
#include "base/mem.h"
#include "migrate/rolling/private.h"

static bool is_up(const struct metadata_image *image, int32_t broker_id)
{
    const struct metadata_broker *broker = metadata_broker(image, broker_id);
    return broker != NULL && !broker->fenced;
}

/* ---- members of an ISR that are not assigned ---- */

struct partition_key {
    struct uuid topic_id;
    int64_t index; /* of this width, so that there is no padding */
};

struct unassigned {
    struct partition_key key;
    size_t assigned_count; /* the first of its replicas in the log */
};

void bridge_note_assigned(struct migrate_bridge *b, const struct metadata_partition_record *p,
                          size_t assigned_count)
{
    struct partition_key key = {p->topic_id, p->partition_id};
    mem_free(map_remove(&b->unassigned, MAP_KEY(key)));
    if (assigned_count < p->replicas.count) {
        struct unassigned *u = MEM_NEW(struct unassigned);
        *u = (struct unassigned){key, assigned_count};
        (void)map_put(&b->unassigned, MAP_KEY(u->key), u);
    }
}

static struct metadata_ids assignment_of(const struct migrate_bridge *b, struct partition_key key,
                                         const struct metadata_partition *p)
{
    const struct unassigned *u = map_get(&b->unassigned, MAP_KEY(key));
    struct metadata_ids replicas = metadata_replicas(p);
    replicas.count = u == NULL ? replicas.count : u->assigned_count;
    return replicas;
}

/* ---- elections in the place of Kafka's controller ---- */

static struct metadata_ids those_up(struct migrate_step *step, struct metadata_ids ids)
{
    int32_t *up = ARENA_ARRAY(&step->arena, ids.count, int32_t);
    size_t count = 0;
    for (size_t i = 0; i < ids.count; i++) {
        up[count] = ids.items[i];
        count += is_up(step->image, ids.items[i]);
    }
    return (struct metadata_ids){up, count};
}

static bool allows_unclean(const struct migrate_bridge *b, const struct metadata_image *image,
                           struct slice topic)
{
    struct settings_view view = {b->options.settings, image, b->options.node_id, 0};
    return view.settings != NULL &&
           settings_topic_bool(&view, topic, "unclean.leader.election.enable");
}

/* By Kafka's rules, except that an ISR stays whole if none of its members is up. */
static void elect(const struct migrate_bridge *b, struct migrate_step *step,
                  const struct metadata_topic *of, int32_t index)
{
    struct slice topic = of->name;
    const struct metadata_partition *p = metadata_partition(of, index);
    struct metadata_partition_record state = metadata_partition_unpack(p);
    struct metadata_ids up =
        those_up(step, assignment_of(b, (struct partition_key){of->id, index}, p));
    struct metadata_ids isr = reading_common_ids(up, state.isr, &step->arena);
    if (isr.count == 0 && up.count > 0 && allows_unclean(b, step->image, topic)) {
        isr = (struct metadata_ids){up.items, 1};
    }
    if (!metadata_ids_contain(isr, state.leader)) {
        state.leader = isr.count == 0 ? METADATA_NO_LEADER : isr.items[0];
    }
    state.isr = isr.count == 0 ? state.isr : isr;
    if ((state.leader != p->leader || state.isr.count != p->isr_count) &&
        !migrate_bridge_is_broken(b, topic) && !bridge_is_being_deleted(b, topic)) {
        state.leader_epoch++;
        state.partition_id = index;
        bridge_write_state(b, step, topic, &state);
    }
}

/* A partition can be in several of the sets below, and must be written once. */
static int64_t set_of(const struct metadata_image *image, const struct metadata_partition *p)
{
    struct metadata_ids isr = metadata_isr(p);
    for (size_t i = 0; i < isr.count; i++) {
        if (!is_up(image, isr.items[i])) {
            return METADATA_SET_BROKER(isr.items[i]);
        }
    }
    return METADATA_SET_NO_LEADER;
}

static void elect_in(const struct migrate_bridge *b, struct migrate_step *step, int64_t set)
{
    struct metadata_partition_iter it = metadata_partition_set(step->image, set);
    for (const struct metadata_partition *p; step->calls.op_count < BRIDGE_STEP_PARTITIONS &&
                                             (p = metadata_partition_set_next(&it)) != NULL;) {
        if (set_of(step->image, p) == set) {
            elect(b, step, it.topic, it.index);
        }
    }
}

void bridge_elect(const struct migrate_bridge *b, struct migrate_step *step)
{
    struct metadata_iter it = metadata_brokers(step->image);
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        if (broker->fenced) {
            elect_in(b, step, METADATA_SET_BROKER(broker->id));
        }
    }
    elect_in(b, step, METADATA_SET_NO_LEADER);
}

/* ---- removing the members that are not assigned ---- */

/* Not under a leader of Apache Kafka: it would not learn the znode's new version, and its ISR would
 * freeze. A leader that is not assigned itself must be deposed first. */
static void remove_unassigned(struct migrate_bridge *b, struct migrate_step *step,
                              const struct metadata_topic *topic, const struct unassigned *u)
{
    int32_t index = (int32_t)u->key.index;
    const struct metadata_partition *p = metadata_partition(topic, index);
    const struct migrate_znode *znode = reading_state_znode(&b->mirror.tree, topic->name, index);
    struct metadata_ids assigned = assignment_of(b, u->key, p);
    bool is_led = is_up(step->image, p->leader);
    if (znode == NULL) {
        return;
    }
    if (is_led && metadata_broker_is_on_zookeeper(step->image, p->leader)) {
        bridge_note_text(&b->problems, slice_str(BRIDGE_UNASSIGNED), znode->path,
                         slice_str("a member of its ISR is not assigned, and lacks records. Do not "
                                   "assign it again; make a broker of craft the leader, or use "
                                   "`craft migrate replace --force`"));
        return;
    }
    if (is_led && !metadata_ids_contain(assigned, p->leader)) {
        if (bridge_stands_in(b)) {
            elect(b, step, topic, index);
        }
        return;
    }
    struct metadata_partition_change change = METADATA_PARTITION_CHANGE(topic->id, index);
    change.isr = reading_common_ids(metadata_isr(p), assigned, &step->arena);
    if (change.isr.count > 0) {
        step_add(step, (struct metadata_record){.type = METADATA_RECORD_PARTITION_CHANGE,
                                                .partition_change = change});
    } else {
        bridge_note_text(
            &b->problems, slice_str(BRIDGE_UNASSIGNED), znode->path,
            slice_str("no member of its ISR is assigned, so none is elected. Assign one "
                      "again if it has the records, or else write another replica "
                      "into \"isr\""));
    }
}

void bridge_remove_unassigned(struct migrate_bridge *b, struct migrate_step *step)
{
    size_t at = 0;
    mem_free(map_remove(&b->problems, slice_str(BRIDGE_UNASSIGNED)));
    for (struct unassigned *u;
         step->count < BRIDGE_STEP_PARTITIONS && (u = map_next(&b->unassigned, &at)) != NULL;) {
        const struct metadata_topic *topic = metadata_topic_by_id(step->image, u->key.topic_id);
        if (topic == NULL) {
            mem_free(map_remove(&b->unassigned, MAP_KEY(u->key)));
        } else if (!migrate_bridge_is_broken(b, topic->name)) {
            remove_unassigned(b, step, topic, u);
        }
    }
    bridge_write_isrs(b, step, step->records, step->count);
    step->count = 0;
}
