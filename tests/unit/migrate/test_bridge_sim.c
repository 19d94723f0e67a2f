/* The bridge of a rolling migration among models of ZooKeeper, Kafka's controller, both kinds of
 * broker and the quorum, in random order with crashes, expired sessions and failovers.
 *
 * Replication is abstract: a replica has the first `held` acknowledged records of one partition.
 * After every event, each member of the true ISR must have all of them. Kafka's controller makes
 * one write at a time, in the order of its source (KafkaController, ReplicaStateMachine).
 *
 *     test_bridge_sim SEED          one seed, with its events
 *     test_bridge_sim --seeds N     tests/sim/plants.sh runs this with injected bugs */
#include "tests/unit/migrate/test_bridge_kafka.h"
#include "tests/unit/unit.h"

#include "base/mem.h"
#include "metadata/metadata.h"
#include "migrate/rolling/claim.h"

/* ---- the log ---- */

static const struct metadata_image *latest(const struct world *w)
{
    return w->images[w->last];
}

static enum metadata_stage stage(const struct world *w)
{
    return metadata_migration_stage(latest(w));
}

static bool log_has_the_truth(const struct world *w)
{
    return stage(w) == METADATA_STAGE_TAKEN_OVER || stage(w) == METADATA_STAGE_HANDING_BACK;
}

static struct state state_in(const struct metadata_image *image)
{
    const struct metadata_topic *topic = metadata_topic_by_name(image, slice_str("t"));
    if (topic == NULL) {
        return no_state;
    }
    const struct metadata_partition *p = metadata_partition(topic, 0);
    struct state s = {p->leader, p->leader_epoch, p->partition_epoch, 0, 0, 0};
    for (size_t i = 0; i < p->isr_count; i++) {
        s.isr |= BIT(metadata_isr(p).items[i]);
    }
    for (size_t i = 0; i < p->replica_count; i++) {
        s.replicas |= BIT(metadata_replicas(p).items[i]);
    }
    return s;
}

static unsigned unfenced(const struct world *w)
{
    unsigned set = 0;
    for (int id = 0; id < BROKERS; id++) {
        const struct metadata_broker *known = metadata_broker(latest(w), id);
        set |= known != NULL && !known->fenced ? BIT(id) : 0;
    }
    return set;
}

static void append(struct world *w, const struct metadata_record *records, size_t count)
{
    enum metadata_stage before = stage(w);
    int left_on_kafka = 0;
    CHECK(w, w->last + 1 < IMAGES_MAX);
    struct metadata_image *replayed = model_replay(latest(w), records, count);
    CHECK(w, replayed != NULL);
    w->images[++w->last] = replayed;
    for (int id = 0; id < BROKERS; id++) {
        left_on_kafka += metadata_broker_is_on_zookeeper(replayed, id);
    }
    if (before != stage(w)) {
        CHECK(w, stage(w) != METADATA_STAGE_TAKING_OVER || w->is_takeover_ordered ||
                     left_on_kafka == 0);
        w->is_takeover_ordered = false;
        w->totals->takeovers += stage(w) == METADATA_STAGE_TAKEN_OVER;
        w->totals->hand_backs += stage(w) == METADATA_STAGE_HANDED_BACK;
    }
}

static void append_one(struct world *w, struct metadata_record record)
{
    append(w, &record, 1);
}

static struct metadata_record change_of(struct world *w, int leader, unsigned isr)
{
    struct metadata_partition_change change =
        METADATA_PARTITION_CHANGE(metadata_topic_by_name(latest(w), slice_str("t"))->id, 0);
    int32_t *ids = ARENA_ARRAY(&w->zk.arena, BROKERS, int32_t);
    for (int id = 0; id < BROKERS; id++) {
        ids[change.isr.count] = id;
        change.isr.count += (isr & BIT(id)) != 0;
    }
    change.isr.items = ids;
    change.has_isr = true;
    change.leader = leader;
    return (struct metadata_record){.type = METADATA_RECORD_PARTITION_CHANGE,
                                    .partition_change = change};
}

static void note_block(struct world *w, int64_t start)
{
    for (size_t i = 0; i < w->block_count; i++) {
        CHECK(w, w->blocks[i] != start);
    }
    w->blocks[w->block_count++] = start;
}

/* ---- the driver of the bridge, as controller/rolling.c ---- */

static void make_calls(struct world *w, int slot)
{
    struct controller *c = &w->controllers[slot];
    struct migrate_calls *calls = &c->step.calls;
    if (c->called < calls->count) {
        struct state before = read_state(w);
        do {
            model_call(&w->zk, slot, calls, c->called++);
        } while (c->called < calls->count && !prng_chance(&w->prng, 1, 32));
        /* A leader stops counting its proposal in the next partition epoch. */
        bool is_late = state_in(w->images[c->image]).version != state_in(latest(w)).version;
        CHECK(w, !is_late || log_has_the_truth(w) || read_state(w).isr == before.isr);
        w->totals->elections +=
            !log_has_the_truth(w) && read_state(w).leader_epoch != before.leader_epoch;
        return;
    }
    if (c->bridge != NULL && migrate_bridge_apply(c->bridge, calls) && c->block >= 0) {
        note_block(w, c->block);
    }
    migrate_step_fini(&c->step);
}

/* True: the bridge is idle, and c->step is ready for a job. */
static bool drive(struct world *w, int slot)
{
    struct controller *c = &w->controllers[slot];
    if (c->step.calls.count > 0 || c->bridge == NULL) {
        make_calls(w, slot);
        return false;
    }
    migrate_step_fini(&c->step);
    c->image = slot == w->active ? w->last : c->image;
    c->step.image = w->images[c->image];
    c->step.next_offset = metadata_image_offset(c->step.image) + 1;
    c->called = 0;
    c->block = -1;
    migrate_bridge_step(c->bridge, &c->step);
    if (c->step.count > 0 && slot == w->active) {
        append(w, c->step.records, c->step.count);
    } else if (c->step.count > 0) {
        migrate_bridge_free(c->bridge);
        c->bridge = NULL;
    }
    return c->step.count == 0 && c->step.calls.count == 0 && c->step.obstacle == NULL;
}

static struct controller *idle_controller(struct world *w)
{
    for (int i = 0; i < JOB_STEPS; i++) {
        if (drive(w, w->active)) {
            return &w->controllers[w->active];
        }
        if (w->controllers[w->active].step.calls.op_count > 0) {
            break; /* a write is where others should get in between */
        }
    }
    return NULL;
}

static void new_bridge(struct world *w, int slot, int epoch)
{
    struct controller *c = &w->controllers[slot];
    migrate_bridge_free(c->bridge);
    migrate_step_fini(&c->step);
    model_drop_watches(&w->zk, slot);
    c->bridge = migrate_bridge_new(&(struct migrate_bridge_options){
        .node_id = QUORUM_ID, .epoch = epoch, .attempt = {7, (uint64_t)epoch}});
    c->image = w->last;
}

static void bridge_runs(struct world *w, struct broker *b)
{
    for (int i = 0; i <= b->id; i++) {
        (void)drive(w, w->active);
    }
}

static void old_bridge_runs(struct world *w, struct broker *b)
{
    if (w->seed % 2 == 0 || prng_chance(&w->prng, 1, 8)) { /* its write can come very late */
        (void)drive(w, (w->active + 1 + b->id) % MODEL_CONNECTIONS);
    }
}

static void watches_arrive(struct world *w, struct broker *b)
{
    struct controller *c = &w->controllers[w->active];
    struct migrate_calls none = {.items = NULL};
    (void)b;
    if (c->step.calls.count == 0 || c->called == 0) {
        model_take_fired(&w->zk, w->active, &none);
        (void)migrate_bridge_apply(c->bridge, &none);
    }
    migrate_calls_fini(&none);
}

/* The connection is lost; or the quorum fails over, and the old controller may connect again. */
static void bridge_fails(struct world *w, struct broker *b)
{
    struct controller *old = &w->controllers[w->active];
    if (old->step.calls.op_count < 2 && prng_chance(&w->prng, 63, 64)) {
        return; /* mostly during a fenced write */
    }
    if (b->id == 0) {
        migrate_bridge_free(old->bridge);
        old->bridge = NULL;
    } else if (b->id == 1) {
        new_bridge(w, w->active, w->epoch);
    }
    w->epoch += b->id > 0;
    w->active = (w->active + 1) % MODEL_CONNECTIONS;
    new_bridge(w, w->active, w->epoch);
}

/* ---- brokers ---- */

static bool leads(const struct broker *b)
{
    return b->is_up && b->view.leader == b->id;
}

/* As broker_zookeeper_may_fetch(). */
static bool may_fetch(const struct world *w, const struct broker *f)
{
    const struct metadata_image *image = w->images[f->image];
    return !metadata_follows_zookeeper(image) || metadata_kafka_controller(image) < 0 ||
           f->told_epoch >= f->view.leader_epoch || w->has_old_brokers;
}

static bool follows(const struct world *w, const struct broker *f, const struct broker *leader)
{
    return f->is_up && f->view.leader_epoch == leader->view.leader_epoch &&
           f->view.leader == leader->id &&
           (f->view.replicas & leader->view.replicas & BIT(f->id)) != 0 &&
           (f == leader || is_kafka(f) || may_fetch(w, f));
}

static void session_ends(struct world *w, struct broker *b)
{
    model_remove(&w->zk, model_broker_path(&w->zk, b->id));
    w->bounced |= BIT(b->id);
    if (number_in(w, "/controller", "brokerid", NOBODY) == b->id) {
        model_remove(&w->zk, "/controller");
    }
}

static void stops(struct world *w, struct broker *b)
{
    *b = (struct broker){.id = b->id, .held = b->held, .view = no_state, .told_epoch = -1};
    session_ends(w, b);
}

static void registers(struct world *w, struct broker *b)
{
    /* Behind the guard, Apache Kafka keeps a hand back from starting. */
    bool waits = is_kafka(b) && log_has_the_truth(w) && prng_chance(&w->prng, 49, 50);
    if (b->is_up && !waits && !is_registered(w, b->id)) {
        model_register(&w->zk, b->id, b->process);
    }
}

/* As `craft migrate revert`, which fences the proposals of the process before. */
static void starts_kafka(struct world *w, struct broker *b)
{
    const struct model_znode *claim = model_get(&w->zk, MIGRATE_CLAIM_PATH);
    if (b->id < w->replaced && !b->goes_back && prng_chance(&w->prng, 9, 10)) {
        return;
    }
    if (!b->is_up && claim != NULL) {
        model_put(&w->zk, MIGRATE_CLAIM_PATH, "%s", (const char *)claim->data.data);
    }
    b->is_up = true;
}

static void starts_craft(struct world *w, struct broker *b)
{
    struct controller *c =
        b->is_up || b->goes_back || b->id >= w->replaced ? NULL : idle_controller(w);
    if (c != NULL && stage(w) != METADATA_STAGE_TAKEN_OVER) {
        migrate_bridge_check_start(c->bridge, &c->step, b->id);
    }
    if (c != NULL && c->step.obstacle == NULL) {
        b->process = (struct uuid){1000, w->last};
        append_one(w,
                   (struct metadata_record){.type = METADATA_RECORD_REGISTER_BROKER,
                                            .register_broker = {.broker_id = b->id,
                                                                .incarnation_id = b->process,
                                                                .broker_epoch = c->step.next_offset,
                                                                .fenced = true}});
        b->is_up = true;
        b->image = w->last;
    }
}

static void receives(struct world *w, struct broker *b)
{
    struct order order = b->mail[0];
    (void)w;
    if (b->mail_count == 0) {
        return;
    }
    memmove(b->mail, b->mail + 1, (size_t)--b->mail_count * sizeof order);
    if (order.state.controller_epoch < b->controller_epoch) {
        return;
    }
    b->controller_epoch = order.state.controller_epoch;
    if (is_craft(b)) {
        b->told_epoch = order.kind == LEADER_AND_ISR ? order.state.leader_epoch : -1;
    } else if (order.kind == DELETE_REPLICA) {
        b->view = no_state;
        b->held = 0;
    } else if (order.kind == STOP_REPLICA) {
        b->view.leader = b->view.leader == b->id ? b->id : NOBODY; /* it only ends the fetches */
    } else if (order.state.leader_epoch > b->view.leader_epoch) {
        b->view = order.state;
    }
}

static void learns(struct world *w, struct broker *b)
{
    if (is_craft(b)) {
        b->image = prng_chance(&w->prng, 1, 2) ? w->last : min_size(b->image + 1, w->last);
        struct state s = state_in(w->images[b->image]);
        if (s.version > b->view.version) {
            b->view = s;
            b->proposal = 0;
        }
    }
}

/* A new process of craft opens its listeners when it is unfenced. */
static bool serves(struct world *w, struct broker *b)
{
    b->listens |= is_kafka(b) || (is_craft(b) && b->view.version >= 0 &&
                                  !metadata_broker(w->images[b->image], b->id)->fenced);
    return b->listens && leads(b);
}

/* A leader waits only for replicas. Kafka's own hazard is left out: it stops waiting for a removed
 * replica one write before that leaves the ISR. */
static void acknowledges(struct world *w, struct broker *b)
{
    unsigned replicas = b->view.replicas | set_in(w, TOPIC, "partitions");
    unsigned members = (b->view.isr | b->proposal) & replicas;
    bool is_replicated = serves(w, b);
    for (int id = 0; id < BROKERS; id++) {
        is_replicated &= (members & BIT(id)) == 0 || follows(w, &w->brokers[id], b);
    }
    if (!is_replicated) {
        return;
    }
    CHECK(w, b->held == w->acked);
    w->acked++;
    w->totals->acks++;
    for (int id = 0; id < BROKERS; id++) {
        w->brokers[id].held = (members & BIT(id)) != 0 ? w->acked : w->brokers[id].held;
    }
}

/* After a conflict, Kafka takes the znode for its own write if the data are the same. */
static void kafka_writes_isr(struct world *w, struct broker *b, unsigned isr)
{
    struct state wanted = b->view;
    wanted.isr = isr;
    if (read_state(w).version == wanted.version) {
        write_state(w, wanted);
        if (isr < b->view.isr && prng_chance(&w->prng, 1, 2)) {
            return; /* the response is lost */
        }
    }
    struct state now = read_state(w);
    wanted.version = now.version;
    now.replicas = wanted.replicas;
    b->view = memcmp(&now, &wanted, sizeof now) == 0 ? now : b->view;
}

static void changes_isr(struct world *w, struct broker *b)
{
    struct broker *f = &w->brokers[(b->id + 1 + (int)prng_below(&w->prng, BROKERS - 1)) % BROKERS];
    bool joins = (b->view.isr & BIT(f->id)) == 0;
    if (!serves(w, b) || b->proposal != 0 ||
        (joins ? !follows(w, f, b) : prng_chance(&w->prng, 2, 3))) {
        return;
    }
    f->held = joins ? (int)max_i64(b->held, f->held) : f->held;
    if (is_kafka(b)) {
        kafka_writes_isr(w, b, b->view.isr ^ BIT(f->id));
    } else {
        b->proposal = b->view.isr ^ BIT(f->id);
    }
}

/* A proposal that is refused, and sometimes any, is withdrawn by a new partition epoch. */
static void proposal_arrives(struct world *w, struct broker *b)
{
    struct controller *c = b->proposal == 0 ? NULL : idle_controller(w);
    if (c == NULL || state_in(latest(w)).version != b->view.version) {
        return;
    }
    bool withdraws = (b->proposal & ~unfenced(w)) != 0 || prng_chance(&w->prng, 1, 4);
    struct metadata_record change =
        change_of(w, METADATA_LEADER_UNCHANGED, withdraws ? b->view.isr : b->proposal);
    if (withdraws || stage(w) == METADATA_STAGE_TAKEN_OVER) {
        append_one(w, change);
    } else {
        CHECK(w, migrate_bridge_write(c->bridge, &c->step, &change, 1) == ERR_NONE);
        w->totals->isr_writes++;
    }
}

static void allocates_ids(struct world *w, struct broker *b)
{
    struct controller *c = is_craft(b) ? idle_controller(w) : NULL;
    int64_t start = metadata_next_producer_id(latest(w));
    struct metadata_record record = {.type = METADATA_RECORD_PRODUCER_IDS,
                                     .producer_ids = {-1, -1, start + ID_BLOCK}};
    if (is_kafka(b) && is_registered(w, b->id)) {
        start = number_in(w, BLOCK, "block_end", -1) + 1;
        model_put(&w->zk, BLOCK, "{'version':1,'block_end':'%" PRId64 "'}", start + ID_BLOCK - 1);
        note_block(w, start);
    } else if (c != NULL && stage(w) == METADATA_STAGE_TAKEN_OVER) {
        append_one(w, record);
        note_block(w, start);
    } else if (c != NULL) {
        CHECK(w, migrate_bridge_write(c->bridge, &c->step, &record, 1) == ERR_NONE);
        c->block = start;
    }
}

/* ---- the quorum after the takeover, and the operator ---- */

/* False: nothing changes. */
static bool elect(struct world *w, struct state *s, unsigned alive)
{
    struct state before = *s;
    int candidate = (int)prng_below(&w->prng, BROKERS);
    bool has_leader = s->leader != NOBODY && (alive & BIT(s->leader)) != 0;
    s->isr = (s->isr & alive) == 0 ? s->isr : s->isr & alive;
    s->leader = has_leader ? s->leader : NOBODY;
    if ((s->isr & alive & BIT(candidate)) != 0 && (!has_leader || prng_chance(&w->prng, 1, 8))) {
        s->leader = candidate;
    }
    return s->leader != before.leader || s->isr != before.isr;
}

static void quorum_controls(struct world *w, struct broker *b)
{
    struct state s = state_in(latest(w));
    const struct metadata_broker *known = metadata_broker(latest(w), b->id);
    if (stage(w) != METADATA_STAGE_TAKEN_OVER) {
        return;
    }
    if (known != NULL && known->fenced == is_craft(b)) {
        append_one(w, (struct metadata_record){
                          .type = METADATA_RECORD_BROKER_REGISTRATION_CHANGE,
                          .broker_registration_change = {b->id, known->epoch,
                                                         .fenced = known->fenced ? -1 : 1}});
    } else if (elect(w, &s, unfenced(w))) {
        append_one(w, change_of(w, s.leader, s.isr));
    }
}

/* Whoever is in charge deletes a second topic, and creates it again. ZooKeeper has no topic ids. */
static void topic_is_replaced(struct world *w, struct broker *b)
{
    static const int32_t replica[] = {0};
    const struct metadata_topic *old = metadata_topic_by_name(latest(w), slice_str("side"));
    if (stage(w) == METADATA_STAGE_TAKEN_OVER) {
        w->side_id = (struct uuid){2000, w->last};
        const struct metadata_record records[] = {
            {.type = METADATA_RECORD_REMOVE_TOPIC,
             .remove_topic = {old == NULL ? UUID_ZERO : old->id}},
            {.type = METADATA_RECORD_TOPIC, .topic = {slice_str("side"), w->side_id}},
            {.type = METADATA_RECORD_PARTITION,
             .partition = {.topic_id = w->side_id, .replicas = {replica, 1}, .isr = {replica, 1}}}};
        append(w, records + (old == NULL), ARRAY_LEN(records) - (old == NULL));
    } else if (b->context.epoch == controller_epoch(w)) {
        w->side_id = UUID_ZERO;
        model_remove(&w->zk, "/brokers/topics/side");
        model_put(&w->zk, "/brokers/topics/side", "{'version':1,'partitions':{'0':[0]}}");
        model_put(&w->zk, "/brokers/topics/side/partitions/0/state",
                  "{'version':1,'leader':0,'leader_epoch':0,'isr':[0]}");
    }
}

/* A leader of Apache Kafka has lost its session, still runs, and has no successor yet. */
static void takeover_overtakes_an_election(struct world *w, struct broker *b)
{
    if (w->seed % 2 == 0 && stage(w) == METADATA_STAGE_FOLLOWING && is_kafka(b) && leads(b) &&
        w->replaced >= BROKERS - 1 && metadata_kafka_controller(latest(w)) >= 0) {
        session_ends(w, b);
        w->is_takeover_ordered = true;
        append_one(w, metadata_stage_record(METADATA_STAGE_TAKING_OVER));
    }
}

static void operator_orders(struct world *w, struct broker *b)
{
    struct controller *c = idle_controller(w);
    bool hands_back = stage(w) == METADATA_STAGE_TAKEN_OVER;
    if (stage(w) == METADATA_STAGE_HANDING_BACK) {
        const struct metadata_record records[] = {migrate_skip_producer_ids(latest(w)),
                                                  metadata_stage_record(METADATA_STAGE_TAKEN_OVER)};
        append(w, records, ARRAY_LEN(records));
    } else if (c != NULL) {
        (hands_back ? migrate_bridge_check_hand_back : migrate_bridge_check_take_over)(c->bridge,
                                                                                       &c->step);
        if (c->step.obstacle == NULL) {
            w->is_takeover_ordered = !hands_back;
            if (hands_back) { /* as `revert` does */
                b = &w->brokers[BROKERS - 1];
                stops(w, b);
                b->goes_back = true;
            }
            append_one(w, metadata_stage_record(hands_back ? METADATA_STAGE_HANDING_BACK
                                                           : METADATA_STAGE_TAKING_OVER));
        }
    }
}

/* ---- runs ---- */

#define EVENT(name, weight) \
    { \
#name, name, weight \
    }

static const struct event {
    const char *name;
    void (*happen)(struct world *w, struct broker *b);
    uint64_t weight; /* each seed multiplies it by 1, 2, 4 or 8 */
} events[] = {
    EVENT(bridge_runs, 60),
    EVENT(watches_arrive, 20),
    EVENT(old_bridge_runs, 16),
    EVENT(bridge_fails, 16),
    EVENT(stops, 1),
    EVENT(session_ends, 1),
    EVENT(registers, 20),
    EVENT(starts_kafka, 10),
    EVENT(starts_craft, 20),
    EVENT(learns, 100),
    EVENT(receives, 100),
    EVENT(acknowledges, 80),
    EVENT(changes_isr, 80),
    EVENT(proposal_arrives, 60),
    EVENT(allocates_ids, 2),
    EVENT(kafka_controls, 100),
    EVENT(kafka_moves_leader, 8),
    EVENT(kafka_reassigns, 16),
    EVENT(quorum_controls, 20),
    EVENT(topic_is_replaced, 1),
    EVENT(takeover_overtakes_an_election, 2),
    EVENT(operator_orders, 3),
};

/* Only old brokers leave an unassigned member in the ISR. It may lack records while nobody would
 * elect it. With this set, the brokers are old and there is no such excuse. */
static bool is_strict;

static void check(struct world *w)
{
    struct state truth = log_has_the_truth(w) ? state_in(latest(w)) : read_state(w);
    unsigned unassigned = log_has_the_truth(w) ? 0 : truth.isr & ~set_in(w, TOPIC, "partitions");
    CHECK(w, unassigned == 0 || (w->has_old_brokers && !is_strict));
    truth.isr &= ~unassigned;
    for (int id = 0; id < BROKERS; id++) {
        CHECK(w, (truth.isr & BIT(id)) == 0 || w->brokers[id].held == w->acked);
    }
    int claim_epoch = (int)number_in(w, MIGRATE_CLAIM_PATH, "\"epoch", 0);
    CHECK(w, truth.leader_epoch >= w->leader_epoch);
    CHECK(w, claim_epoch >= w->claim_epoch);
    w->leader_epoch = truth.leader_epoch;
    w->claim_epoch = claim_epoch;
    CHECK(w, !log_has_the_truth(w) || number_in(w, "/controller", "brokerid", 0) == QUORUM_ID);
    CHECK(w, uuid_is_zero(w->side_id) || metadata_topic_by_id(latest(w), w->side_id) != NULL);
}

/* Left alone, the bridge comes to rest with the log equal to ZooKeeper. */
static void check_convergence(struct world *w)
{
    int steps = 0;
    for (int id = 0; id < BROKERS && log_has_the_truth(w); id++) {
        session_ends(w, &w->brokers[id]);
    }
    migrate_bridge_sync(w->controllers[w->active].bridge);
    while (idle_controller(w) == NULL) {
        CHECK(w, ++steps < 1000);
    }
    struct state copy = state_in(latest(w));
    struct state s = read_state(w);
    CHECK(w, log_has_the_truth(w) || (copy.leader == s.leader &&
                                      copy.leader_epoch == s.leader_epoch && copy.isr == s.isr));
    unsigned assigned = set_in(w, TOPIC, "partitions");
    bool is_led_by_kafka = s.leader != NOBODY && is_kafka(&w->brokers[s.leader]);
    CHECK(w, log_has_the_truth(w) || is_led_by_kafka || (s.isr & assigned) == 0 ||
                 (s.isr & ~assigned) == 0);
    bool may_elect = !log_has_the_truth(w) && model_get(&w->zk, "/controller") == NULL;
    for (int id = 0; id < BROKERS; id++) {
        may_elect &= !is_kafka(&w->brokers[id]) || !is_registered(w, id);
    }
    CHECK(w, !may_elect || (s.isr & assigned & registered(w)) == 0 ||
                 (s.leader != NOBODY && (s.isr & ~registered(w)) == 0));
    check(w);
}

static void run_events(struct world *w, bool traces)
{
    uint64_t bounds[ARRAY_LEN(events)];
    uint64_t sum = 0;
    for (size_t i = 0; i < ARRAY_LEN(events); i++) {
        bounds[i] = sum += events[i].weight << prng_below(&w->prng, 4);
    }
    for (int n = 0; n < EVENTS; n++) {
        size_t i = 0;
        for (uint64_t drawn = prng_below(&w->prng, sum); drawn >= bounds[i]; i++) {
        }
        struct broker *b = &w->brokers[prng_below(&w->prng, BROKERS)];
        bool is_calm = w->replaced == BROKERS - 1 && n < EVENTS / 2; /* for many reassignments */
        if (is_calm && (events[i].happen == stops || events[i].happen == session_ends)) {
            continue;
        }
        events[i].happen(w, b);
        if (traces) {
            struct state s = state_in(latest(w));
            printf("%-17s %d | %s, acked %d, kinds %d%d%d, log: leader %d epoch %d isr %o, znode: "
                   "%s\n",
                   events[i].name, b->id, metadata_stage_name(stage(w)), w->acked,
                   is_craft(&w->brokers[0]), is_craft(&w->brokers[1]), is_craft(&w->brokers[2]),
                   s.leader, s.leader_epoch, s.isr,
                   (const char *)model_get(&w->zk, STATE)->data.data);
        }
        check(w);
        if (n % SETTLE_INTERVAL == SETTLE_INTERVAL - 1 && !log_has_the_truth(w)) {
            check_convergence(w);
        }
    }
}

static void run_seed(uint64_t seed, bool traces, struct totals *totals)
{
    struct world *w = MEM_NEW(struct world);
    w->seed = seed;
    w->totals = totals;
    w->has_old_brokers = is_strict || seed % 5 < 2;
    w->images[0] = model_first_image();
    prng_init(&w->prng, seed);
    zookeeper_model_init(&w->zk);
    write_assignment(w, BIT(BROKERS) - 1, BIT(BROKERS) - 1);
    write_state(w, (struct state){.controller_epoch = 1, .isr = BIT(BROKERS) - 1});
    for (int id = 0; id < BROKERS; id++) {
        w->brokers[id] =
            (struct broker){.id = id, .is_up = true, .view = no_state, .told_epoch = -1};
        registers(w, &w->brokers[id]);
    }
    w->replaced = 1 + (int)(seed % BROKERS);
    for (int id = 0; id < min_i64(w->replaced, BROKERS - 1); id++) {
        stops(w, &w->brokers[id]);
    }
    new_bridge(w, 0, ++w->epoch);
    run_events(w, traces);
    check_convergence(w);
    for (int i = 0; i < MODEL_CONNECTIONS; i++) {
        migrate_step_fini(&w->controllers[i].step);
        migrate_bridge_free(w->controllers[i].bridge);
    }
    for (size_t i = 0; i <= w->last; i++) {
        metadata_image_unref(w->images[i]);
    }
    zookeeper_model_fini(&w->zk);
    mem_free(w);
}

START_TEST(seeds)
{
    struct totals totals = {0};
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        run_seed(seed, false, &totals);
    }
    ck_assert_int_gt(totals.acks, 20 * SEEDS);
    ck_assert_int_gt(totals.isr_writes, SEEDS);
    ck_assert_int_gt(totals.reassignments, SEEDS);
    ck_assert_int_gt(totals.elections, SEEDS / 2);
    ck_assert_int_gt(totals.takeovers, SEEDS);
    ck_assert_int_gt(totals.hand_backs, SEEDS / 2);
}
END_TEST

START_TEST(brokers_that_fetch_without_being_told_corrupt_the_isr_in_a_reassignment)
{
    struct totals totals = {0};
    is_strict = true;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        run_seed(seed, false, &totals);
    }
}
END_TEST

int main(int argc, char **argv)
{
    struct totals totals = {0};
    if (argc == 1) {
        TCase *tc = tcase_create("seeds");
        tcase_set_timeout(tc, 120);
        tcase_add_test(tc, seeds);
        tcase_add_exit_test(tc,
                            brokers_that_fetch_without_being_told_corrupt_the_isr_in_a_reassignment,
                            EXIT_FAILURE);
        return unit_run(suite_create("bridge_sim"), tc);
    }
    uint64_t last = strtoull(argv[argc - 1], NULL, 10);
    for (uint64_t seed = argc == 2 ? last : 1; seed <= last; seed++) {
        run_seed(seed, argc == 2, &totals);
    }
    printf("acks=%d isr_writes=%d takeovers=%d hand_backs=%d reassignments=%d elections=%d\n",
           totals.acks, totals.isr_writes, totals.takeovers, totals.hand_backs,
           totals.reassignments, totals.elections);
    return EXIT_SUCCESS;
}
