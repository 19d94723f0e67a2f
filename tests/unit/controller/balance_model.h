/* A model of a cluster for the balancer: real images and decisions, brokers that copy and report.
 */
#ifndef TESTS_UNIT_CONTROLLER_BALANCE_MODEL_H
#define TESTS_UNIT_CONTROLLER_BALANCE_MODEL_H

#include "tests/unit/controller/world.h"

#include "controller/balance/balance.h"
#include "controller/decide/reassign.h"
#include "metadata/moves.h"

#define GB INT64_C(1000000000)

enum {
    BROKERS_MAX = 12,
    PARTITIONS_MAX = 64,
    ROUND_MS = 1000,
    INTERVAL = 5,
    DEAD = 30,
    SEEDS = 12
};

struct model {
    struct world w;
    struct balance balance;
    struct balance_status status;
    struct prng prng;
    int64_t now_ms;
    int64_t active_since_ms;
    struct uuid topic;
    int32_t partition_count;
    int64_t bytes[PARTITIONS_MAX];
    int64_t disk_bytes[BROKERS_MAX + 1];
    int64_t foreign_bytes[BROKERS_MAX + 1];
    int32_t racks;
    int32_t silent;   /* the broker that sends no report */
    int32_t starting; /* the fenced one that sends heartbeats */
    int32_t lagging;  /* the one whose replicas never catch up */
    bool is_stalled;  /* no replica catches up */
    bool interrupt;
    int32_t moves_max;
    int begun;
    int copied;
    int cancelled;
    int moved[PARTITIONS_MAX];
    char reason[200]; /* of the last move or cancellation */
};

/* ---- the cluster ---- */

static inline const struct metadata_partition *partition(const struct model *m, int32_t index)
{
    return partition_of(m->w.image, m->topic, index);
}

static inline const char *replicas(struct model *m, int32_t index)
{
    return metadata_ids_text(metadata_replicas(partition(m, index)), &m->w.arena);
}

static inline bool serves(const struct model *m, int32_t id)
{
    return metadata_broker_is_active(metadata_broker(m->w.image, id));
}

static inline int32_t count_on(const struct model *m, int32_t id)
{
    return (int32_t)metadata_partition_set_count(m->w.image, METADATA_SET_BROKER(id));
}

static inline int32_t count_moving(const struct model *m)
{
    return (int32_t)metadata_partition_set_count(m->w.image, METADATA_SET_REASSIGNING);
}

static inline int64_t used_bytes(const struct model *m, int32_t id)
{
    int64_t bytes = m->foreign_bytes[id];
    for (int32_t i = 0; i < m->partition_count; i++) {
        const struct metadata_partition *p = partition(m, i);
        bool has = metadata_ids_contain(metadata_replicas(p), id) &&
                   !metadata_ids_contain(metadata_adding_replicas(p), id);
        bytes += has ? m->bytes[i] : 0;
    }
    return bytes;
}

static inline int64_t percent(const struct model *m, int32_t id)
{
    return used_bytes(m, id) * 100 / m->disk_bytes[id];
}

static inline void set(struct model *m, const char *name, const char *value)
{
    decision_add(world_begin(&m->w), METADATA_RECORD_CONFIG)->config =
        (struct metadata_config_record){METADATA_CONFIG_BROKER, slice_str(""), slice_str(name),
                                        slice_str(value)};
    world_apply(&m->w);
}

static inline void add_broker(struct model *m, int32_t id)
{
    char rack[] = {(char)('a' + (m->racks == 0 ? 0 : id % m->racks)), '\0'};
    world_broker(&m->w, id, m->racks == 0 ? NULL : rack);
    m->disk_bytes[id] = 1000 * GB;
}

static inline void init(struct model *m, int32_t brokers, int32_t racks, uint64_t seed)
{
    *m = (struct model){.racks = racks, .moves_max = 5};
    prng_init(&m->prng, seed);
    world_init(&m->w, seed);
    m->w.wall_ms = 1;
    world_set(&m->w, "craft.balancer.interval.ms=5000");
    world_set(&m->w, "craft.balancer.dead.broker.ms=30000");
    set(m, "craft.balancer.enable", "true");
    for (int32_t id = 1; id <= brokers; id++) {
        add_broker(m, id);
    }
}

static inline void fini(struct model *m)
{
    balance_fini(&m->balance);
    world_fini(&m->w);
}

/* "1,2;2,3": partitions of a gigabyte. */
static inline void assign(struct model *m, const char *lists)
{
    m->topic = world_topic(&m->w, "t", lists);
    m->partition_count = metadata_topic_by_id(m->w.image, m->topic)->partition_count;
    for (int32_t i = 0; i < m->partition_count; i++) {
        m->bytes[i] = GB;
    }
}

/* The controller places them. Returns the error. */
static inline int create(struct model *m, const char *name, int32_t count, int32_t factor)
{
    struct wire_create_topics_request_topics topic = {
        .name = slice_str(name), .num_partitions = count, .replication_factor = (int16_t)factor};
    struct decision *out = world_begin(&m->w);
    struct decide_input in = world_input(&m->w);
    decide_create_topics(
        &in, &(struct wire_create_topics_request){.topics = &topic, .topics_count = 1}, out);
    world_apply(&m->w);
    const struct wire_create_topics_response *response = out->response;
    m->topic = response->topics[0].topic_id;
    m->partition_count = count;
    return response->topics[0].error_code;
}

static inline void reassign(struct model *m, int32_t index, const char *target)
{
    int32_t ids[METADATA_REPLICAS_MAX];
    struct wire_alter_partition_reassignments_request_topics_partitions one = {
        .partition_index = index,
        .replicas = ids,
        .replicas_count = (int32_t)world_ids(target, ids)};
    struct wire_alter_partition_reassignments_request_topics topic = {
        .name = slice_str("t"), .partitions = &one, .partitions_count = 1};
    struct decision *out = world_begin(&m->w);
    struct decide_input in = world_input(&m->w);
    decide_alter_reassignments(
        &in,
        &(struct wire_alter_partition_reassignments_request){
            .topics = &topic, .topics_count = 1, .allow_replication_factor_change = true},
        out);
    ck_assert_uint_gt(world_apply(&m->w), 0);
}

static inline void unregister(struct model *m, int32_t id)
{
    struct decision *out = world_begin(&m->w);
    struct decide_input in = world_input(&m->w);
    decide_unregister_broker(&in, &(struct wire_unregister_broker_request){.broker_id = id}, out);
    world_apply(&m->w);
}

static inline void fail_over(struct model *m)
{
    balance_fini(&m->balance);
    m->active_since_ms = m->now_ms;
}

/* ---- rounds ---- */

static inline void report(struct model *m, int32_t id)
{
    struct wire_broker_heartbeat_request_log_sizes sizes[PARTITIONS_MAX];
    struct wire_broker_heartbeat_request_disks disk = {.directory_id = world_dir(id),
                                                       .total_bytes = m->disk_bytes[id],
                                                       .free_bytes =
                                                           m->disk_bytes[id] - used_bytes(m, id)};
    struct wire_broker_heartbeat_request request = {.broker_id = id,
                                                    .broker_epoch =
                                                        metadata_broker(m->w.image, id)->epoch,
                                                    .disks = &disk,
                                                    .disks_count = 1,
                                                    .log_sizes = sizes};
    for (int32_t i = m->partition_count - 1; i >= 0; i--) {
        const struct metadata_partition *p = partition(m, i);
        if (metadata_ids_contain(metadata_replicas(p), id) &&
            !metadata_ids_contain(metadata_adding_replicas(p), id)) {
            sizes[request.log_sizes_count++] = (struct wire_broker_heartbeat_request_log_sizes){
                .topic_id = m->topic, .partition_index = i, .bytes = m->bytes[i]};
        }
    }
    balance_reports_note(&m->balance.reports, &request, m->now_ms);
}

static inline bool can_follow(const struct model *m, const struct metadata_partition *p, int32_t id)
{
    return serves(m, id) && (id != m->lagging || metadata_ids_contain(metadata_isr(p), id)) &&
           metadata_broker_dir_online(metadata_broker(m->w.image, id),
                                      metadata_directory_of(m->w.image, p, id));
}

/* Replicas on brokers that serve catch up, after some rounds. */
static inline void replicate(struct model *m)
{
    for (int32_t i = 0; i < m->partition_count && !m->is_stalled; i++) {
        const struct metadata_partition *p = partition(m, i);
        struct metadata_replica_list isr = {0};
        for (size_t k = 0; k < p->replica_count; k++) {
            if (can_follow(m, p, metadata_replicas(p).items[k])) {
                isr.items[isr.count++] = metadata_replicas(p).items[k];
            }
        }
        if (p->leader >= 0 && isr.count > p->isr_count && prng_chance(&m->prng, 2, 3)) {
            const char *text = metadata_ids_text(metadata_list_ids(&isr), &m->w.arena);
            int error = world_alter_isr(&m->w, m->topic, i, text);
            ck_assert(error == ERR_NONE || error == ERR_NEW_LEADER_ELECTED);
        }
    }
}

static inline int count_racks(const struct model *m, struct metadata_ids ids)
{
    unsigned racks = 0;
    for (size_t i = 0; i < ids.count; i++) {
        racks |= 1U << (m->racks == 0 ? ids.items[i] : ids.items[i] % m->racks);
    }
    return __builtin_popcount(racks);
}

static inline void take_step(struct model *m, const struct balance_step *step)
{
    struct decision *out = world_begin(&m->w);
    struct decide_input in = world_input(&m->w);
    decide_balance_step(&in, step, out);
    for (size_t i = 1; i < out->count; i++) {
        ck_assert_msg(out->joined[i], "a move and its mark are one batch");
    }
    if (world_apply(&m->w) == 0 || step->kind == BALANCE_FINISH) {
        return;
    }
    ck_assert_uint_le(out->reason.len, METADATA_CAUSE_TEXT_MAX);
    (void)snprintf(m->reason, sizeof m->reason, "%.*s", SLICE_ARG(out->reason));
    if (step->kind == BALANCE_CANCEL) {
        m->cancelled++;
        return;
    }
    m->begun++;
    m->moved[step->index]++;
    m->copied += partition(m, step->index)->adding_count;
    ck_assert_uint_eq(step->target.count, step->origin.count);
    ck_assert_int_ge(count_racks(m, step->target), count_racks(m, step->origin));
}

static inline bool is_interrupted(const void *arg)
{
    return ((const struct model *)arg)->interrupt;
}

static inline void run_round(struct model *m)
{
    struct arena arena = {0};
    m->now_ms += ROUND_MS;
    m->w.wall_ms = m->now_ms;
    replicate(m);
    for (int32_t id = 1; id <= BROKERS_MAX; id++) {
        if (serves(m, id) && id != m->silent) {
            report(m, id);
        }
    }
    struct balance_input in = {.image = metadata_image_ref(m->w.image),
                               .config = balance_config_of(m->w.settings, m->w.image, &arena),
                               .starting = {&m->starting, 1},
                               .active_since_ms = m->active_since_ms,
                               .now_ms = m->now_ms,
                               .wall_ms = m->now_ms,
                               .interrupt = {is_interrupted, m}};
    struct balance_outcome outcome;
    balance_round(&m->balance, &in, &arena, &outcome);
    for (size_t i = 0; i < outcome.step_count; i++) {
        take_step(m, &outcome.steps[i]);
    }
    m->status = outcome.status;
    ck_assert_int_le(m->status.running, m->moves_max);
    metadata_image_unref(in.image);
    arena_fini(&arena);
}

static inline void run(struct model *m, int rounds)
{
    for (int i = 0; i < rounds; i++) {
        run_round(m);
    }
}

static inline void expect(const struct model *m, enum balance_state state)
{
    ck_assert_msg(m->status.state == state, "%s (%s), not %s", balance_state_name(m->status.state),
                  m->status.detail, balance_state_name(state));
}

static inline void run_until(struct model *m, enum balance_state state)
{
    run_round(m);
    for (int i = 0; i < 500 && m->status.state != state; i++) {
        run_round(m);
    }
    expect(m, state);
}

/* It comes to that state, and nothing moves or is marked from then on. */
static inline void settle(struct model *m, enum balance_state state)
{
    run(m, 2 * INTERVAL);
    run_until(m, state);
    int begun = m->begun;
    run(m, 2 * INTERVAL);
    expect(m, state);
    ck_assert_int_eq(m->begun, begun);
    ck_assert_ptr_null(metadata_move_marks(m->w.image));
}

static inline void expect_no_move(struct model *m, enum balance_state state)
{
    run(m, 2 * DEAD);
    expect(m, state);
    ck_assert_int_eq(m->begun, 0);
}

static inline void expect_reason(const struct model *m, const char *text)
{
    ck_assert_msg(strstr(m->reason, text) != NULL, "\"%s\" does not say \"%s\"", m->reason, text);
}

/* Brokers 1 and 2 hold everything, 3 is new; its replicas do not catch up. */
static inline void init_stalled(struct model *m)
{
    init(m, 3, 0, 1);
    assign(m, "1,2;2,1;1,2;2,1;1,2;2,1");
    m->is_stalled = true;
}

static inline int32_t first_moving(const struct model *m)
{
    struct metadata_partition_iter it =
        metadata_partition_set(m->w.image, METADATA_SET_REASSIGNING);
    ck_assert_ptr_nonnull(metadata_partition_set_next(&it));
    return it.index;
}

#endif
