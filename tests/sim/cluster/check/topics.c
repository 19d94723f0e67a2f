/* What the checks know of topics and their partitions: settings, who may lead, what is given up. */
#include <stdio.h>

#include "base/mem.h"
#include "tests/sim/cluster/check/state.h"

enum { DEFAULT_DELETE_RETENTION_MS = 86400000 };

struct check_partition *check_partition_find(struct sim_checks *checks, struct uuid topic_id,
                                             int32_t index)
{
    for (int i = 0; i < checks->partition_count; i++) {
        struct check_partition *p = checks->partitions[i];
        if (p->index == index && uuid_eq(p->topic_id, topic_id)) {
            return p;
        }
    }
    size_t size = ((size_t)checks->partition_count + 1) * sizeof(struct check_partition *);
    checks->partitions = mem_realloc(checks->partitions, size);
    struct check_partition *p = MEM_NEW(struct check_partition);
    p->topic_id = topic_id;
    p->index = index;
    p->retention_ms = -1;
    p->retention_bytes = -1;
    list_init(&p->watched_link);
    checks->partitions[checks->partition_count++] = p;
    return p;
}

/* ---- settings ---- */

struct slice check_topic_setting(const struct sim_checks *checks,
                                 const struct metadata_topic *topic, const char *name)
{
    return metadata_config_get(checks->image, METADATA_CONFIG_TOPIC, topic->name, slice_str(name));
}

int64_t check_topic_number(const struct sim_checks *checks, const struct metadata_topic *topic,
                           const char *name, int64_t otherwise)
{
    char text[32];
    int64_t number;
    struct slice value = check_topic_setting(checks, topic, name);
    if (slice_is_null(value)) {
        value = metadata_config_get(checks->image, METADATA_CONFIG_BROKER, slice_str(""),
                                    slice_str(name));
    }
    snprintf(text, sizeof text, "%.*s", SLICE_ARG(value));
    return sim_parse_number(text, &number) ? number : otherwise;
}

static bool is_set(const struct sim_checks *checks, const struct metadata_topic *topic,
                   const char *name)
{
    return slice_eq_str(check_topic_setting(checks, topic, name), "true");
}

static void learn_tiering(const struct sim_checks *checks, const struct metadata_topic *topic,
                          struct check_tiering *t)
{
    t->is_on = is_set(checks, topic, "remote.storage.enable");
    t->copies = t->is_on && !is_set(checks, topic, "remote.log.copy.disable");
    t->discards = !t->is_on && is_set(checks, topic, "remote.log.delete.on.disable");
    t->may_discard |= t->discards;
}

static bool may_journal(const struct sim_checks *checks, const struct metadata_topic *topic)
{
    const struct sim_scenario *s = checks->world->scenario;
    int64_t messages = sim_scenario_number(s, "log.flush.interval.messages",
                                           sim_scenario_defaults(s) < 0 ? INT64_MAX : 1);
    return !checks->world->flushed &&
           (check_topic_number(checks, topic, "flush.ms", -1) >= 0 ||
            check_topic_number(checks, topic, "flush.messages", -1) > 0 ||
            sim_scenario_number(s, "log.flush.interval.ms", -1) >= 0 || messages < INT64_MAX);
}

/* By a setting, or because a clock jumps by more than the default. */
static bool rolls_by_time(const struct sim_scenario *s)
{
    enum { DEFAULT_ROLL_MS = 7 * 24 * 3600 * 1000 };
    for (const struct sim_order *order = s->orders; order < s->orders + s->order_count; order++) {
        int64_t ms;
        if (order->argc == 4 && strcmp(order->argv[2], "jump") == 0 &&
            sim_parse_number(order->argv[3], &ms) && max_i64(ms, -ms) >= DEFAULT_ROLL_MS) {
            return true;
        }
    }
    return sim_scenario_number(s, "log.roll.ms", -1) > 0;
}

static bool has_order(const struct sim_scenario *s, const char *name)
{
    for (int i = 0; i < s->order_count; i++) {
        if (strcmp(s->orders[i].argv[0], name) == 0) {
            return true;
        }
    }
    return false;
}

/* The lowest limit in the files of the brokers that have led the partition; −1: none. */
static int64_t lowest_of_leaders(const struct sim_world *world, const struct check_partition *p,
                                 const char *name)
{
    int64_t lowest = -1;
    for (int i = 0; i < world->count; i++) {
        const struct settings *file = world->machines[i].settings;
        if (p->replicas[i].role_until_us[CHECK_LEADER] > 0 && settings_is_set(file, name)) {
            int64_t limit = settings_long(file, name);
            lowest = lowest < 0 || (limit >= 0 && limit < lowest) ? limit : lowest;
        }
    }
    return lowest;
}

/* G-FOLLOWER: the settings of a broker that has never led do not count. */
static void learn_limits(const struct sim_checks *checks, const struct metadata_topic *topic,
                         struct check_partition *p)
{
    const struct sim_world *world = checks->world;
    bool deletes = !slice_eq_str(check_topic_setting(checks, topic, "cleanup.policy"), "compact");
    int64_t ms = deletes ? lowest_of_leaders(world, p, "log.retention.ms") : -1;
    int64_t bytes = deletes ? lowest_of_leaders(world, p, "log.retention.bytes") : -1;
    int64_t delete_ms = lowest_of_leaders(world, p, "log.cleaner.delete.retention.ms");
    p->retention_ms = check_topic_number(checks, topic, "retention.ms", ms);
    p->retention_bytes = check_topic_number(checks, topic, "retention.bytes", bytes);
    p->delete_retention_ms =
        check_topic_number(checks, topic, "delete.retention.ms",
                           delete_ms < 0 ? DEFAULT_DELETE_RETENTION_MS : delete_ms);
}

void check_topic_learn(struct sim_checks *checks, const struct metadata_topic *topic)
{
    struct sim_world *world = checks->world;
    bool compacts = slice_eq_str(check_topic_setting(checks, topic, "cleanup.policy"), "compact");
    /* Those of coordinators are too small to be compacted unless their segments roll by time, or
     * for a repair (partition.c). */
    bool rolls = rolls_by_time(world->scenario);
    bool has_default_limit = sim_scenario_number(world->scenario, "log.retention.ms", -1) >= 0 ||
                             sim_scenario_number(world->scenario, "log.retention.bytes", -1) >= 0;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        struct check_partition *p = check_partition_find(checks, topic->id, i);
        learn_limits(checks, topic, p);
        p->flushes = (p->flushes || !p->has_settings) &&
                     check_topic_number(checks, topic, "flush.messages", -1) == 1;
        p->has_settings = true;
        p->may_journal |= !p->flushes && may_journal(checks, topic);
        p->compacts |= compacts;
        p->compacted |= p->compacts && (rolls || !sim_is_internal(topic));
        if (compacts && !sim_is_internal(topic) && p->model == NULL) {
            p->model = check_model_new(world);
        }
        if (slice_eq_str(topic->name, "__share_group_state") && p->share_state == NULL) {
            p->share_state = check_share_state_new(world);
        }
        learn_tiering(checks, topic, &p->tiering);
        p->has_allowed_unclean |= slice_eq_str(
            check_topic_setting(checks, topic, "unclean.leader.election.enable"), "true");
        p->peers_keep =
            p->was_altered || (has_order(world->scenario, "down") && !p->has_allowed_unclean);
        list_remove(&p->watched_link);
        if (has_default_limit || p->retention_ms >= 0 || p->retention_bytes >= 0 || p->compacts ||
            p->may_journal || p->share_state != NULL || p->tiering.is_on ||
            p->pointer.remote.version > 0 || p->peers_keep || has_order(world->scenario, "files")) {
            list_add_tail(&checks->watched, &p->watched_link);
        }
    }
}

/* ---- clocks ---- */

static void note_role(int64_t *until_us, bool has_role, int64_t now_us)
{
    *until_us = has_role ? INT64_MAX : min_i64(*until_us, now_us);
}

void check_note_roles(const struct sim_checks *checks, struct check_partition *p)
{
    const struct sim_world *world = checks->world;
    const struct metadata_partition *state = check_state_of(checks, p);
    for (int i = 0; state != NULL && i < world->count; i++) {
        const struct sim_machine *m = &world->machines[i];
        struct broker_server_partition view;
        int64_t *until_us = p->replicas[i].role_until_us;
        bool is_open = m->broker != NULL &&
                       broker_server_partition_find(m->broker, p->topic_id, p->index, &view);
        bool is_assigned = metadata_ids_contain(metadata_replicas(state), m->node_id);
        bool leads = (is_assigned && state->leader == m->node_id) ||
                     (is_open && view.state->role == PARTITION_ROLE_LEADER);
        bool is_new_leader = leads && until_us[CHECK_LEADER] == 0;
        note_role(&until_us[CHECK_REPLICA], is_assigned || is_open, sim_now_us(world));
        note_role(&until_us[CHECK_LEADER], leads, sim_now_us(world));
        if (is_new_leader) {
            learn_limits(checks, metadata_topic_by_id(checks->image, p->topic_id), p);
        }
    }
}

uint32_t check_clocks(const struct check_partition *p, enum check_role role, int64_t since_us)
{
    uint32_t clocks = 0;
    for (int i = 0; i < SIM_MACHINES_MAX; i++) {
        int64_t until_us = p->replicas[i].role_until_us[role];
        clocks |= until_us > 0 && until_us >= since_us ? 1U << i : 0;
    }
    return clocks;
}

uint32_t sim_check_note_writer(const struct sim_world *world, struct check_partition *p)
{
    uint32_t clock = 0;
    for (const struct sim_machine *m = world->machines; m < world->machines + world->count; m++) {
        clock |= m->host == sim_host_current() ? sim_clock_of(m) : 0;
    }
    p->writer_clocks |= clock;
    return clock;
}

struct sim_interval sim_check_idle_since(const struct check_partition *p, int64_t since_us)
{
    return (struct sim_interval){p->writer_clocks, check_clocks(p, CHECK_REPLICA, since_us),
                                 since_us, INT64_MAX};
}

uint32_t sim_check_topic_clocks(struct sim_checks *checks, const char *name, int64_t since_us)
{
    const struct metadata_topic *topic = metadata_topic_by_name(checks->image, slice_str(name));
    uint32_t clocks = 0;
    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        clocks |= check_clocks(check_partition_find(checks, topic->id, i), CHECK_REPLICA, since_us);
    }
    return clocks;
}

/* ---- who may lead ---- */

const struct metadata_partition *check_state_of(const struct sim_checks *checks,
                                                const struct check_partition *p)
{
    const struct metadata_topic *topic = metadata_topic_by_id(checks->image, p->topic_id);
    return topic == NULL || p->index >= topic->partition_count
               ? NULL
               : metadata_partition(topic, p->index);
}

size_t check_candidate_count(const struct metadata_partition *state)
{
    return (size_t)state->isr_count + state->elr_count;
}

int32_t check_candidate(const struct metadata_partition *state, size_t i)
{
    struct metadata_ids isr = metadata_isr(state);
    return i < isr.count ? isr.items[i] : metadata_elr(state).items[i - isr.count];
}

bool check_is_candidate(const struct metadata_partition *state, int32_t id)
{
    return metadata_ids_contain(metadata_isr(state), id) ||
           metadata_ids_contain(metadata_elr(state), id);
}

/* X-ALL-LOSSY tolerates lossy candidates, but the controller must drop one as soon as it can know:
 * when the broker registers again. Of damage it cannot know. */
static bool may_lack(const struct sim_checks *checks, const struct check_partition *p,
                     const struct sim_machine *m)
{
    const struct metadata_broker *broker = metadata_broker(checks->image, m->node_id);
    bool registered = broker != NULL && broker->epoch == broker_server_epoch(m->broker);
    return m->unsound || p->replicas[m->index].altered || (check_is_lossy(p, m) && !registered);
}

const struct sim_machine *check_who_lacks(const struct sim_checks *checks,
                                          const struct check_partition *p, int64_t to)
{
    const struct metadata_partition *state = check_state_of(checks, p);
    /* X-UNCLEAN, X-ALL-LOSSY: once the cluster has recovered, the losses are over. */
    bool has_recovered = p->standing == CHECK_LOST && checks->world->phase != SIM_PHASE_RECOVER;
    if (state == NULL || (p->standing != CHECK_KEPT && !has_recovered)) {
        return NULL;
    }
    for (size_t i = 0; i < check_candidate_count(state); i++) {
        struct broker_server_partition view;
        const struct sim_machine *m = sim_machine_of_node(checks->world, check_candidate(state, i));
        if (m->broker != NULL && !may_lack(checks, p, m) &&
            broker_server_partition_find(m->broker, p->topic_id, p->index, &view) &&
            view.log != NULL && store_log_end_offset(view.log) < to) {
            return m;
        }
    }
    return NULL;
}

bool sim_check_can_serve(const struct sim_machine *m, const struct check_partition *p,
                         int64_t offset)
{
    struct broker_server_partition view;
    return m != NULL && m->broker != NULL &&
           broker_server_partition_find(m->broker, p->topic_id, p->index, &view) &&
           view.log != NULL && store_log_start_offset(view.log) <= offset &&
           offset <= view.state->high_watermark;
}

/* ---- what is given up ---- */

void check_give_up(struct sim_checks *checks, struct check_partition *p,
                   enum check_standing standing, const char *label)
{
    struct sim_world *world = checks->world;
    const struct metadata_topic *topic = metadata_topic_by_id(checks->image, p->topic_id);
    p->loses_until_us = INT64_MAX;
    if (p->standing >= standing) {
        return;
    }
    char name[SIM_TALLY_NAME_MAX];
    p->standing = standing;
    snprintf(name, sizeof name, "partitions given up by %s", label);
    sim_tally(world->report, name, 1);
    sim_net_trace(world->net, "given up by %s: %.*s-%d", label, SLICE_ARG(topic->name), p->index);
    if (!world->scenario->may_lose) {
        sim_fail(world, "Scenario: records may be lost, and no line says may-lose", "%s: %.*s-%d",
                 label, SLICE_ARG(topic->name), p->index);
    }
    sim_tally(world->report, "partitions given up of coordinators", sim_is_internal(topic));
}

enum check_standing sim_check_standing(struct sim_checks *checks, struct uuid topic_id,
                                       int32_t index)
{
    return check_partition_find(checks, topic_id, index)->standing;
}

bool sim_check_is_lost(const struct check_partition *p)
{
    return p->standing != CHECK_KEPT;
}

int64_t sim_check_loses_until_us(const struct check_partition *p)
{
    return p->standing == CHECK_ABANDONED ? INT64_MAX : p->loses_until_us;
}

bool sim_check_is_deleted(const struct check_partition *p)
{
    return p->is_deleted;
}
