/* Faults that wait for a state; see aim.h. */
#include "tests/sim/cluster/aim.h"

#include "tests/sim/cluster/orders.h"

enum { ARG_MACHINES = 1, ARG_STATE, ARG_KIND, ARG_FAULT, ARG_WITHIN, ARG_CHANGES };

struct sim_aim {
    struct list link; /* in world->aims */
    struct sim_machines machines;
    enum sim_state state;
    enum sim_log_kind kind;
    enum sim_aimed_fault fault;
    int64_t within;

    /* The process that is in the state; NULL: none. */
    const struct sim_machine *target;
    uint32_t life;
    struct sim_window window;
    int64_t changes;
};

/* ---- the order ---- */

/* `count` if it is none of them. */
static unsigned index_of(const char *word, const char *const *names, unsigned count)
{
    unsigned i = 0;
    while (i < count && strcmp(names[i], word) != 0) {
        i++;
    }
    return i;
}

static bool parse(const struct sim_order *order, struct sim_aim *aim)
{
    aim->state = index_of(order->argv[ARG_STATE], sim_state_names, SIM_STATES);
    aim->kind = index_of(order->argv[ARG_KIND], sim_log_kind_names, SIM_LOG_KINDS);
    aim->fault = index_of(order->argv[ARG_FAULT], sim_aimed_fault_names, SIM_AIMED_FAULTS);
    aim->within = INT64_MAX;
    return aim->state < SIM_STATES && aim->kind < SIM_LOG_KINDS && aim->fault < SIM_AIMED_FAULTS &&
           sim_state_is_possible(aim->state, aim->kind) &&
           (order->argc == ARG_WITHIN ||
            (order->argc > ARG_CHANGES && strcmp(order->argv[ARG_WITHIN], "within") == 0 &&
             sim_parse_number(order->argv[ARG_CHANGES], &aim->within)));
}

enum err sim_aim_check(const struct sim_order *order, struct buf *why)
{
    struct sim_aim aim;
    if (!parse(order, &aim)) {
        buf_printf(why,
                   "line %d: expected aim MACHINES STATE KIND FAULT [within N], with a state "
                   "that this kind of log has",
                   order->line);
        return ERR_CONFIG;
    }
    return ERR_NONE;
}

void sim_order_aim(struct sim_world *world, const struct sim_order *order)
{
    struct sim_aim *aim = ARENA_NEW(&world->arena, struct sim_aim);
    (void)parse(order, aim);
    sim_word_machines(world, order->argv[ARG_MACHINES], NULL, &aim->machines);
    list_add_tail(&world->aims, &aim->link);
}

/* ---- waiting ---- */

static bool has_target(const struct sim_aim *aim)
{
    return aim->target != NULL && aim->target->life == aim->life && sim_machine_is_up(aim->target);
}

/* Every other occurrence is passed over, or only the first step of a swap and the first replica to
 * roll would ever be hit. The other states are too rare for that. */
static bool passes_over(struct sim_world *world, enum sim_state state)
{
    return state != SIM_STATE_TRUNCATION && state != SIM_STATE_MOVE &&
           prng_chance(&world->prng, 1, 2);
}

void sim_aim_note_change(struct sim_machine *m, const struct sim_change *change)
{
    if (change->op == SIM_OP_OPEN && sim_ends_with(change->path, "/.journal")) {
        m->journal_life = m->life;
    }
    LIST_EACH(at, &m->world->aims)
    {
        struct sim_aim *aim = LIST_ENTRY(at, struct sim_aim, link);
        if (!has_target(aim) && sim_machines_contain(&aim->machines, m) &&
            sim_window_opens(m, change, aim->state, &aim->window) &&
            (aim->window.kinds & 1U << aim->kind) != 0 && !passes_over(m->world, aim->state)) {
            aim->target = m;
            aim->life = m->life;
            aim->changes = 0;
            return;
        }
    }
}

/* ---- striking ---- */

/* In the call that is being made. */
static bool strike(struct sim_machine *m, enum sim_aimed_fault fault, enum sim_op op,
                   const char *path)
{
    if (fault == SIM_AIM_ERROR) {
        struct sim_rule rule = {.ops = op, .times = 1, .error = ERR_IO, .path = path};
        return (op != SIM_OP_SYNC || sim_may_fail_sync(m)) && sim_disk_fail(m->disk, &rule);
    }
    enum sim_crash how = fault == SIM_AIM_POWER ? SIM_CRASH_POWER : SIM_CRASH_KILL;
    if (!sim_may_crash(m, how)) {
        return false;
    }
    sim_machine_crash_within(m, how, 1);
    return true;
}

static void count(struct sim_machine *m, const struct sim_aim *aim, const char *path)
{
    sim_net_trace(m->world->net, "%s: aimed %s after a %s, at %s", m->name,
                  sim_aimed_fault_names[aim->fault], sim_state_names[aim->state], path);
    for (int kind = 0; kind < SIM_LOG_KINDS; kind++) {
        m->world->report->coverage.struck[aim->state][kind][aim->fault] +=
            aim->window.kinds >> kind & 1U;
    }
}

void sim_aim_note_call(struct sim_machine *m, enum sim_op op, const char *path)
{
    bool struck = false;
    LIST_EACH(at, &m->world->aims)
    {
        struct sim_aim *aim = LIST_ENTRY(at, struct sim_aim, link);
        if (aim->target != m || !has_target(aim) || !sim_window_covers(&aim->window, path)) {
            continue;
        }
        aim->changes++;
        if (aim->changes < aim->within && !sim_window_closes(&aim->window, op, path)) {
            continue;
        }
        aim->target = NULL;
        if (!struck && strike(m, aim->fault, op, path)) {
            struck = true;
            count(m, aim, path);
            list_remove(at);
        }
    }
}
