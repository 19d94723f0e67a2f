/* Searches all interleavings of the machines of a cutover and of its rollback, against a model of
 * ZooKeeper, the controllers, systemd and the two brokers.
 *
 * Any machine may stall for any time between reading ZooKeeper and acting. Each search allows a
 * number of faults (the table `events`). In every state the invariants of settle() must hold, and
 * one command on each machine must lead to a cluster that serves. */
#include "tests/unit/unit.h"

#include <stdio.h>

#include "base/map.h"
#include "migrate/protocol/member.h"

enum { MACHINES_MAX = 3, TIMEOUT_MS = 60000, RECOVERY_ROUNDS = 100 };
enum { KAFKA_DOWN, KAFKA_UP, KAFKA_STOPPING };
enum { QUORUM_WAITING, QUORUM_OPEN, QUORUM_CLOSED };

/* The model's structures have only bytes, so that they can be keys. Sets are bit masks. */
struct agreed {
    uint8_t phase, ready, members, stopped, prepared, stale;
};

struct command {
    bool runs, has_exited, has_joined, is_about_to_act;
    uint8_t kind, track, step, action, problem, result, absent;
    uint8_t version; /* that it has read, while that matters */
    struct agreed proposal;
};

struct host {
    uint8_t kafka;
    bool kafka_serves, kafka_is_enabled;
    bool craft_runs, craft_serves, craft_is_enabled;
    bool is_marked, has_craft_files;
    struct command command;
};

struct world {
    struct agreed agreed;
    uint8_t version, quorum, token, faults;
    bool is_rolling_back, was_cancelled, has_copy, zookeeper_is_behind;
    struct host hosts[MACHINES_MAX];
};

struct state {
    struct world world;
    const struct state *parent;
    struct state *next;
    const char *event;
    int id;
};

struct search {
    int machines;
    int faults;
    enum migrate_command usual;
    bool repeats_commands; /* also those that have exited, not only those that were killed */
    bool may_elect_unclean;
    /* Injected bugs. */
    bool zookeeper_ignores_version, write_back_is_unfenced, quorum_ignores_token;

    const char *violation;
    struct arena arena, scratch;
    struct map seen, recovered;
    struct state *last;
};

static void require(struct search *s, bool holds, const char *violation)
{
    s->violation = holds || s->violation != NULL ? s->violation : violation;
}

static uint8_t bit(int id)
{
    return (uint8_t)(1U << id);
}

static bool is_guarded(const struct world *w)
{
    return migrate_phase_is_guarded(w->agreed.phase);
}

static bool is_with_kafka(const struct host *h)
{
    return h->kafka == KAFKA_UP && h->kafka_is_enabled && !h->is_marked;
}

static bool is_with_craft(const struct host *h)
{
    return h->craft_serves && h->craft_is_enabled;
}

/* Only the order of versions matters, which makes the number of states finite. */
static void renumber_versions(struct world *w)
{
    uint8_t *all[] = {&w->version, &w->token, &w->hosts[0].command.version,
                      &w->hosts[1].command.version, &w->hosts[2].command.version};
    unsigned used = 1;
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        used |= 1U << *all[i];
    }
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        *all[i] = (uint8_t)__builtin_popcount(used & ((1U << *all[i]) - 1));
    }
}

/* A broker serves as soon as it has a controller, and from then on until it exits. */
static void settle(struct search *s, struct world *w)
{
    bool kafka_serves = false;
    bool craft_serves = false;
    for (struct host *h = w->hosts; h < w->hosts + s->machines; h++) {
        h->kafka_serves = h->kafka != KAFKA_DOWN && (h->kafka_serves || !is_guarded(w));
        h->craft_serves = h->craft_runs && (h->craft_serves || w->quorum == QUORUM_OPEN);
        h->has_craft_files |= h->craft_runs;
        kafka_serves |= h->kafka_serves;
        craft_serves |= h->craft_serves;
        require(s, !h->kafka_is_enabled || !h->craft_is_enabled, "both units are enabled");
        require(s, h->kafka == KAFKA_DOWN || !h->has_craft_files, "Kafka runs on craft's files");
    }
    w->zookeeper_is_behind |= w->quorum == QUORUM_OPEN;
    require(s, is_guarded(w) || !w->zookeeper_is_behind, "metadata are lost");
    require(s, !kafka_serves || !craft_serves, "Kafka and craft both serve");
    require(s, w->quorum != QUORUM_CLOSED || !craft_serves, "craft serves with a closed log");
    renumber_versions(w);
}

/* ---- the state machine ---- */

static struct migrate_ids ids_of(struct search *s, unsigned mask)
{
    struct migrate_ids ids = {NULL, 0};
    for (int id = 0; id < s->machines; id++) {
        if ((mask & bit(id)) != 0) {
            migrate_ids_add(&ids, id, &s->scratch);
        }
    }
    return ids;
}

static uint8_t mask_of(struct migrate_ids ids)
{
    uint8_t mask = 0;
    for (size_t i = 0; i < ids.count; i++) {
        mask |= bit(ids.items[i]);
    }
    return mask;
}

static bool is_fenced(uint8_t action)
{
    return action == MIGRATE_PROPOSE || action == MIGRATE_CLOSE_LOG ||
           action == MIGRATE_REOPEN_LOG || action == MIGRATE_WRITE_BACK;
}

/* `v` has the time, and what else a fault adds to the view. */
static void decide(struct search *s, struct world *w, int id, struct migrate_view v)
{
    struct host *h = &w->hosts[id];
    struct command *c = &h->command;
    bool reads = c->track != MIGRATE_TRACK_SERVE;
    struct agreed seen = reads ? w->agreed : (struct agreed){.phase = MIGRATE_PHASE_COMMITTED};
    struct migrate_agreement a = {seen.phase,
                                  ids_of(s, seen.ready),
                                  ids_of(s, seen.members),
                                  ids_of(s, seen.stopped),
                                  ids_of(s, seen.prepared),
                                  ids_of(s, seen.stale)};
    struct migrate_member m = {id,         c->kind,       c->track, c->step, c->action,
                               c->problem, c->has_joined, 0,        0};
    v.agreed = &a;
    v.arena = &s->scratch;
    v.has_guard = migrate_phase_is_guarded(seen.phase);
    v.is_rolling_back = reads && w->is_rolling_back;
    v.was_cancelled = reads ? w->was_cancelled : c->action == MIGRATE_REOPEN_LOG;
    v.kafka_runs = h->kafka != KAFKA_DOWN;
    v.craft_runs = h->craft_runs;
    v.is_marked = h->is_marked;
    v.timeout_ms = TIMEOUT_MS;
    v.absent = ids_of(s, c->absent);
    v.result = c->result;
    v.wanted = ids_of(s, ~(unsigned)c->absent);
    v.registered = ids_of(s, ~0U);
    v.may_elect_unclean = s->may_elect_unclean;
    uint8_t action = (uint8_t)migrate_member_next(&m, &v);
    uint8_t version = reads ? w->version : c->version;
    *c = (struct command){.runs = true,
                          .has_joined = m.has_joined,
                          .is_about_to_act = true,
                          .kind = c->kind,
                          .track = (uint8_t)m.track,
                          .step = (uint8_t)m.step,
                          .action = action,
                          .problem = (uint8_t)m.problem,
                          .absent = c->absent,
                          .version = is_fenced(action) ? version : 0};
    if (action == MIGRATE_PROPOSE) {
        c->proposal = (struct agreed){(uint8_t)a.phase,   mask_of(a.ready),    mask_of(a.members),
                                      mask_of(a.stopped), mask_of(a.prepared), mask_of(a.stale)};
    } else if (action == MIGRATE_EXIT) {
        bool has_arrived =
            c->kind == MIGRATE_COMMAND_ROLLBACK ? is_with_kafka(h) : is_with_craft(h);
        require(s, m.problem != MIGRATE_PROBLEM_NONE || has_arrived, "a false success");
        *c = (struct command){.has_exited = !s->repeats_commands};
    }
    arena_reset(&s->scratch);
}

/* ---- the actions ---- */

static enum migrate_result propose(struct search *s, struct world *w, const struct command *c)
{
    uint8_t before = w->agreed.phase;
    uint8_t phase = c->proposal.phase;
    if (c->version != w->version && !s->zookeeper_ignores_version) {
        return MIGRATE_RESULT_AGAIN;
    }
    w->agreed = c->proposal;
    w->version++;
    if (phase == before) {
        return MIGRATE_RESULT_DONE;
    }
    for (int id = 0;
         before == MIGRATE_PHASE_STOPPING && phase == MIGRATE_PHASE_COMMITTED && id < s->machines;
         id++) {
        require(s, w->has_copy, "a commit without the copy");
        require(s, w->hosts[id].craft_is_enabled || (w->agreed.members & bit(id)) == 0,
                "a commit with a unit that is not enabled");
    }
    w->has_copy = w->has_copy && migrate_phase_is_for_craft(phase);
    w->was_cancelled = before == MIGRATE_PHASE_LEAVING && phase == MIGRATE_PHASE_COMMITTED;
    w->is_rolling_back =
        phase == MIGRATE_PHASE_LEAVING || (w->is_rolling_back && phase == MIGRATE_PHASE_RETURNING);
    return MIGRATE_RESULT_DONE;
}

/* As controller/api/migrate.c. */
static enum migrate_result change_stage(const struct search *s, struct world *w, uint8_t token,
                                        uint8_t stage)
{
    if (w->quorum == QUORUM_WAITING) {
        return MIGRATE_RESULT_AGAIN;
    }
    if (w->quorum != stage && token < w->token && !s->quorum_ignores_token) {
        return MIGRATE_RESULT_FAILED;
    }
    w->quorum = stage;
    w->token = token > w->token ? token : w->token;
    return MIGRATE_RESULT_DONE;
}

static enum migrate_result write_back(struct search *s, struct world *w, const struct command *c)
{
    if (c->version != w->version && !s->write_back_is_unfenced) {
        return MIGRATE_RESULT_AGAIN;
    }
    require(s, is_guarded(w), "ZooKeeper is written under a running Kafka");
    w->zookeeper_is_behind = false;
    return MIGRATE_RESULT_DONE;
}

static enum migrate_result act_on_cluster(struct search *s, struct world *w, const struct host *h)
{
    const struct command *c = &h->command;
    switch (c->action) {
    case MIGRATE_PROPOSE:
        return propose(s, w, c);
    case MIGRATE_STORE_COPY:
        w->has_copy |= w->agreed.phase == MIGRATE_PHASE_STOPPING;
        return MIGRATE_RESULT_DONE;
    case MIGRATE_TRY_WRITE_BACK:
    case MIGRATE_START_QUORUM:
        w->quorum = w->quorum == QUORUM_WAITING && w->has_copy ? QUORUM_OPEN : w->quorum;
        if (c->action == MIGRATE_START_QUORUM && !h->craft_serves) {
            return h->craft_runs ? MIGRATE_RESULT_AGAIN : MIGRATE_RESULT_FAILED;
        }
        return MIGRATE_RESULT_DONE;
    case MIGRATE_CLOSE_LOG:
        return change_stage(s, w, c->version, QUORUM_CLOSED);
    case MIGRATE_REOPEN_LOG:
        return change_stage(s, w, c->version, QUORUM_OPEN);
    case MIGRATE_WRITE_BACK:
        return write_back(s, w, c);
    case MIGRATE_CHECK_CLUSTER:
    case MIGRATE_RESET_QUORUM:
        if (w->quorum == QUORUM_CLOSED) {
            w->quorum = QUORUM_WAITING;
            w->token = 0;
        }
        return MIGRATE_RESULT_DONE;
    case MIGRATE_CONFIRM_KAFKA:
        return h->kafka == KAFKA_UP ? MIGRATE_RESULT_DONE : MIGRATE_RESULT_FAILED;
    default:
        return MIGRATE_RESULT_DONE;
    }
}

static void act_on_host(struct host *h)
{
    uint8_t action = h->command.action;
    switch (action) {
    case MIGRATE_MARK:
    case MIGRATE_UNMARK:
        h->is_marked = action == MIGRATE_MARK;
        break;
    case MIGRATE_ENABLE_KAFKA:
    case MIGRATE_DISABLE_KAFKA:
        h->kafka_is_enabled = action == MIGRATE_ENABLE_KAFKA;
        break;
    case MIGRATE_ENABLE_CRAFT:
    case MIGRATE_DISABLE_CRAFT:
        h->craft_is_enabled = action == MIGRATE_ENABLE_CRAFT;
        break;
    case MIGRATE_START_CRAFT:
    case MIGRATE_STOP_CRAFT:
        h->craft_runs = action == MIGRATE_START_CRAFT;
        break;
    case MIGRATE_START_KAFKA:
        h->kafka = KAFKA_UP;
        break;
    case MIGRATE_STOP_KAFKA:
        h->kafka = h->kafka == KAFKA_DOWN ? KAFKA_DOWN : KAFKA_STOPPING;
        break;
    case MIGRATE_AWAIT_KAFKA_EXIT:
    case MIGRATE_FINISH_STOP:
        h->kafka = KAFKA_DOWN;
        break;
    case MIGRATE_RESTORE_DIRS:
        h->has_craft_files = false;
        break;
    default:
        break;
    }
}

static void set_result(struct command *c, enum migrate_result result)
{
    c->is_about_to_act = false;
    c->result = (uint8_t)result;
    c->proposal = (struct agreed){0};
    c->version = c->action == MIGRATE_REOPEN_LOG ? c->version : 0;
}

/* Others can come between an action on the cluster and the next reading. They cannot tell an action
 * on the host from one that happens just before that reading, so these two are one event. */
static void step(struct search *s, struct world *w, int id, struct migrate_view view)
{
    struct host *h = &w->hosts[id];
    struct command *c = &h->command;
    if (c->is_about_to_act) {
        act_on_host(h);
        set_result(c, act_on_cluster(s, w, h));
        settle(s, w);
        if (c->action == MIGRATE_PROPOSE || c->action >= MIGRATE_CHECK_CLUSTER) {
            return;
        }
    }
    decide(s, w, id, view);
}

static bool start(struct search *s, struct world *w, int id, struct command command)
{
    w->hosts[id].command = command;
    decide(s, w, id, (struct migrate_view){.now_ms = 0});
    return true;
}

/* ---- events; false: it cannot happen now ---- */

/* With no fault left and no further attempt, the order in which machines restore their hosts makes
 * no difference to them, so one order is searched. */
static bool is_independent(const struct search *s, const struct world *w, const struct command *c)
{
    return !s->repeats_commands && w->faults == s->faults && c->track == MIGRATE_TRACK_RETURN &&
           c->action >= MIGRATE_MARK && c->action <= MIGRATE_UNMARK;
}

static bool go_on(struct search *s, struct world *w, int id)
{
    if (!w->hosts[id].command.runs) {
        return !w->hosts[id].command.has_exited &&
               start(s, w, id, (struct command){.kind = (uint8_t)s->usual});
    }
    do {
        step(s, w, id, (struct migrate_view){.now_ms = 0});
    } while (is_independent(s, w, &w->hosts[id].command));
    return true;
}

static bool kill_command(struct search *s, struct world *w, int id)
{
    (void)s;
    bool ran = w->hosts[id].command.runs;
    w->hosts[id].command = (struct command){.runs = false};
    return ran;
}

static bool reboot(struct search *s, struct world *w, int id)
{
    struct host *h = &w->hosts[id];
    (void)kill_command(s, w, id);
    h->kafka = h->kafka_is_enabled ? KAFKA_UP : KAFKA_DOWN;
    h->craft_runs = h->craft_is_enabled;
    h->kafka_serves = h->craft_serves = false;
    return true;
}

static bool replace_disk(struct search *s, struct world *w, int id)
{
    w->hosts[id].is_marked = false;
    return w->hosts[id].craft_serves && reboot(s, w, id);
}

static bool fail_action(struct search *s, struct world *w, int id)
{
    (void)s;
    struct command *c = &w->hosts[id].command;
    bool can = c->is_about_to_act && c->action >= MIGRATE_CHECK_SETTINGS;
    set_result(c, MIGRATE_RESULT_FAILED);
    return can;
}

static bool lose_response(struct search *s, struct world *w, int id)
{
    struct command *c = &w->hosts[id].command;
    if (!c->is_about_to_act || !is_fenced(c->action)) {
        return false;
    }
    (void)act_on_cluster(s, w, &w->hosts[id]);
    set_result(c, c->action == MIGRATE_WRITE_BACK ? MIGRATE_RESULT_FAILED : MIGRATE_RESULT_AGAIN);
    return true;
}

static bool step_with(struct search *s, struct world *w, int id, struct migrate_view view)
{
    if (!w->hosts[id].command.runs) {
        return false;
    }
    step(s, w, id, view);
    return true;
}

static bool time_out(struct search *s, struct world *w, int id)
{
    return step_with(s, w, id, (struct migrate_view){.now_ms = TIMEOUT_MS + 1});
}

/* Rightly or wrongly. */
static bool suspect_another(struct search *s, struct world *w, int id)
{
    int32_t other = (id + 1) % s->machines;
    return step_with(s, w, id, (struct migrate_view){.silent = {&other, 1}});
}

static bool run_opposite(struct search *s, struct world *w, int id)
{
    bool is_run = s->usual == MIGRATE_COMMAND_RUN;
    return start(s, w, id,
                 (struct command){.kind = is_run ? MIGRATE_COMMAND_ROLLBACK : MIGRATE_COMMAND_RUN});
}

static bool cancel(struct search *s, struct world *w, int id)
{
    return start(s, w, id, (struct command){.kind = MIGRATE_COMMAND_CANCEL});
}

/* The writer's broker is down, as --absent promises, but its command may only have stalled. */
static bool replace_writer(struct search *s, struct world *w, int id)
{
    return id > 0 && w->agreed.phase == MIGRATE_PHASE_LEAVING &&
           (w->agreed.stopped & bit(0)) != 0 &&
           start(s, w, id, (struct command){.kind = MIGRATE_COMMAND_ROLLBACK, .absent = bit(0)});
}

#define EVENT(name) \
    { \
#name, name \
    }

/* All but the first are faults. */
static const struct {
    const char *name;
    bool (*happen)(struct search *s, struct world *w, int id);
} events[] = {EVENT(go_on),        EVENT(kill_command),    EVENT(reboot),
              EVENT(replace_disk), EVENT(fail_action),     EVENT(lose_response),
              EVENT(time_out),     EVENT(suspect_another), EVENT(run_opposite),
              EVENT(cancel),       EVENT(replace_writer)};

/* ---- the search ---- */

/* That command once on each machine, without faults. */
static struct world after_command(struct search *s, struct world w, enum migrate_command kind)
{
    for (int id = 0; id < s->machines; id++) {
        (void)start(s, &w, id, (struct command){.kind = (uint8_t)kind});
    }
    for (int i = 0; i < RECOVERY_ROUNDS * s->machines; i++) {
        (void)step_with(s, &w, i % s->machines, (struct migrate_view){.now_ms = 0});
    }
    return w;
}

static bool all_serve(const struct search *s, struct world w, bool with_craft)
{
    bool do_all = with_craft ? w.quorum == QUORUM_OPEN : !is_guarded(&w);
    for (const struct host *h = w.hosts; h < w.hosts + s->machines; h++) {
        do_all &= !h->command.runs && (with_craft ? is_with_craft(h) : is_with_kafka(h));
    }
    return do_all;
}

static void check_recovery(struct search *s, struct world w)
{
    w.faults = 0;
    for (int id = 0; id < s->machines; id++) {
        (void)kill_command(s, &w, id);
    }
    if (map_get(&s->recovered, MAP_KEY(w)) != NULL) {
        return;
    }
    (void)map_put(&s->recovered, arena_dup(&s->arena, MAP_KEY(w)), s);
    require(s, all_serve(s, after_command(s, w, MIGRATE_COMMAND_ROLLBACK), false),
            "no way to Kafka");
    if (w.agreed.phase == MIGRATE_PHASE_STOPPING || migrate_phase_is_for_craft(w.agreed.phase)) {
        enum migrate_command kind =
            w.is_rolling_back ? MIGRATE_COMMAND_CANCEL : MIGRATE_COMMAND_RUN;
        require(s, all_serve(s, after_command(s, w, kind), true), "no way to craft");
    }
}

/* A state that was reached with fewer faults has all successors of this one. */
static void visit(struct search *s, struct state state)
{
    settle(s, &state.world);
    struct world key = state.world;
    for (key.faults = 0; s->violation == NULL && key.faults <= state.world.faults; key.faults++) {
        if (map_get(&s->seen, MAP_KEY(key)) != NULL) {
            return;
        }
    }
    s->last = s->last->next = ARENA_NEW(&s->arena, struct state);
    *s->last = state;
    (void)map_put(&s->seen, MAP_KEY(s->last->world), s);
    check_recovery(s, state.world);
}

static void expand(struct search *s, const struct state *from)
{
    size_t count = from->world.faults < s->faults ? ARRAY_LEN(events) : 1;
    for (size_t i = 0; i < count; i++) {
        for (int id = 0; id < s->machines && s->violation == NULL; id++) {
            struct state to = {from->world, from, NULL, events[i].name, id};
            to.world.faults = (uint8_t)(from->world.faults + (i > 0));
            if (events[i].happen(s, &to.world, id)) {
                visit(s, to);
            }
        }
    }
}

static void print_history(const struct state *last)
{
    puts("the last event first:");
    for (const struct state *at = last; at->parent != NULL; at = at->parent) {
        const struct command *c = &at->world.hosts[at->id].command;
        printf("  %d %-16s phase=%d command=%d track=%d step=%d action=%d\n", at->id, at->event,
               at->world.agreed.phase, c->kind, c->track, c->step, c->action);
    }
}

/* Breadth first, so that a history is a shortest one. */
static void search(struct search s, bool has_bug)
{
    struct state first = {.world.version = 1};
    for (int id = 0; id < s.machines; id++) {
        first.world.hosts[id] = (struct host){.kafka = KAFKA_UP, .kafka_is_enabled = true};
    }
    if (s.usual == MIGRATE_COMMAND_ROLLBACK) {
        first.world = after_command(&s, first.world, MIGRATE_COMMAND_RUN);
        ck_assert(all_serve(&s, first.world, true));
        for (int id = 0; id < s.machines; id++) {
            first.world.hosts[id].command.has_exited = false;
        }
    }
    s.last = &first;
    for (const struct state *at = &first; at != NULL && s.violation == NULL; at = at->next) {
        expand(&s, at);
    }
    printf("%d machines, %d faults, %zu states: %s\n", s.machines, s.faults, s.seen.count,
           s.violation == NULL ? "ok" : s.violation);
    if (s.violation != NULL && !has_bug) {
        print_history(s.last);
    }
    (void)fflush(stdout);
    ck_assert((s.violation != NULL) == has_bug);
    map_fini(&s.seen);
    map_fini(&s.recovered);
    arena_fini(&s.arena);
    arena_fini(&s.scratch);
}

START_TEST(the_search_finds_injected_bugs)
{
    const struct search back = {.machines = 2, .faults = 2, .usual = MIGRATE_COMMAND_ROLLBACK};
    struct search bugs[] = {back, back, back};
    bugs[0].zookeeper_ignores_version = true;
    bugs[1].write_back_is_unfenced = true;
    bugs[2].quorum_ignores_token = true;
    for (size_t i = 0; i < ARRAY_LEN(bugs); i++) {
        search(bugs[i], true);
    }
}
END_TEST

START_TEST(every_cutover_is_safe_and_can_end)
{
    search(
        (struct search){
            .machines = 2, .repeats_commands = true, .faults = 2, .usual = MIGRATE_COMMAND_RUN},
        false);
    search((struct search){.machines = 3, .faults = 1, .usual = MIGRATE_COMMAND_RUN}, false);
}
END_TEST

START_TEST(every_rollback_is_safe_and_can_end)
{
    search((struct search){.machines = 2,
                           .repeats_commands = true,
                           .faults = 2,
                           .usual = MIGRATE_COMMAND_ROLLBACK,
                           .may_elect_unclean = true},
           false);
    search((struct search){.machines = 3, .faults = 1, .usual = MIGRATE_COMMAND_ROLLBACK}, false);
}
END_TEST

UNIT_MAIN("protocol", the_search_finds_injected_bugs, every_cutover_is_safe_and_can_end,
          every_rollback_is_safe_and_can_end)
