/* One round: review the running moves, plan, begin the next moves; see balance.h.
 *
 * A move is cancelled when its target has been down for an interval, is drained or cordoned, or
 * reaches the disk limit, and when a repair needs its slot. A new replica that is already in sync
 * then stays, in place of an old one that is not. The move of a partition without a leader waits,
 * and does not count towards craft.balancer.max.moves. */
#include "base/grow.h"
#include "controller/balance/private.h"
#include "metadata/moves.h"

struct round {
    struct balance *balance;
    const struct balance_input *in;
    struct arena *arena;
    struct balance_survey survey;
    struct balance_outcome *out;
    size_t own_count; /* reassignments of the balancer in the image */
};

static size_t moves_left(const struct balance_plan *plan)
{
    return plan->count - plan->next;
}

static void add_step(struct round *r, struct balance_step step)
{
    r->out->steps = GROW(r->arena, r->out->steps, r->out->step_count);
    r->out->steps[r->out->step_count++] = step;
}

static bool has_waited(const struct round *r, int64_t since_ms)
{
    return r->in->now_ms - since_ms >= r->in->config.interval_ms;
}

static void drop_plan(struct balance *b)
{
    balance_plan_clear(&b->plan);
    b->found = BALANCE_UNPLANNED;
}

/* ---- running moves ---- */

/* NULL: the new replica can go on catching up. A broker that only restarts keeps what it copied. */
static const char *trouble_of(const struct round *r, struct balance_partition p, int32_t id)
{
    const struct balance_broker *broker = balance_broker(&r->survey, id);
    if (broker == NULL ||
        (broker->registration->fenced && broker->unchanged_ms >= r->in->config.interval_ms)) {
        return "is down";
    }
    if (!broker->is_open) {
        return "takes no new replicas";
    }
    if (!metadata_broker_dir_online(broker->registration,
                                    metadata_directory_of(r->in->image, p.state, id))) {
        return "has lost the log directory";
    }
    const struct balance_plan *plan = &r->balance->plan;
    bool blocks_repair = plan->goal == BALANCE_REPAIR && !plan->is_fallback && plan->next == 0;
    if (blocks_repair && !balance_is_steady(&r->survey, broker)) {
        return "lags or restarts, and other repairs wait";
    }
    return balance_full_disk(&r->survey, p, id) != NULL ? "is short of space" : NULL;
}

/* Does it replace a replica that is out of sync? */
static bool is_repair(const struct metadata_move *move)
{
    struct metadata_ids removing = metadata_removing_replicas(move->partition);
    for (size_t i = 0; i < removing.count; i++) {
        if (!metadata_ids_contain(metadata_isr(move->partition), removing.items[i])) {
            return true;
        }
    }
    return false;
}

/* NULL: it goes on. */
static const char *why_cancel(const struct round *r, const struct metadata_move *move)
{
    if (!r->in->config.is_enabled) {
        return "craft.balancer.enable is false";
    }
    if (!balance_may_go_back(move->partition, r->arena)) {
        return NULL;
    }
    struct balance_partition p = {move->topic, move->index, move->partition};
    if (decide_is_on_hold(r->in->image, p.topic->id, p.index) &&
        !balance_has_lost_replica(&r->survey, p.state)) {
        return "the partition's deletions are held";
    }
    struct metadata_ids adding = metadata_adding_replicas(move->partition);
    for (size_t i = 0; i < adding.count; i++) {
        const char *trouble = trouble_of(r, p, adding.items[i]);
        if (trouble != NULL) {
            return arena_printf(r->arena, "broker %" PRId32 " %s", adding.items[i], trouble);
        }
    }
    const struct balance_plan *plan = &r->balance->plan;
    return plan->goal == BALANCE_REPAIR && moves_left(plan) > 0 && !is_repair(move)
               ? "the replicas of a dead broker go first"
               : NULL;
}

static void review_moves(struct round *r)
{
    const struct metadata_config_resource *marks = metadata_move_marks(r->in->image);
    for (size_t i = 0; marks != NULL && i < marks->count; i++) {
        struct slice mark = marks->entries[i].name;
        struct metadata_move move;
        if (!metadata_move_is_running(r->in->image, mark, &move)) {
            add_step(r, (struct balance_step){.kind = BALANCE_FINISH, .mark = mark});
            continue;
        }
        r->own_count++;
        /* One that waits for a leader must not take the place of a repair. */
        r->out->status.running += move.partition->leader != METADATA_NO_LEADER;
        const char *why = why_cancel(r, &move);
        if (why != NULL) {
            add_step(r, (struct balance_step){
                            .kind = BALANCE_CANCEL,
                            .mark = mark,
                            .reason = decide_text(r->arena, "move cancelled: %s", why)});
        }
    }
    if (r->out->step_count > 0 && moves_left(&r->balance->plan) == 0) {
        /* Brokers remove the files of a replica some time after it has left. */
        r->balance->plan_after_ms = r->in->now_ms;
        drop_plan(r->balance);
    }
}

/* ---- the plan ---- */

static bool is_plan_due(const struct round *r)
{
    const struct balance *b = r->balance;
    return has_waited(r, max_i64(b->plan_after_ms, r->in->active_since_ms)) &&
           (b->found == BALANCE_UNPLANNED || has_waited(r, b->planned_ms));
}

/* A plan that is under way gives way only to a more urgent one, unless it is a fallback. */
static void plan(struct round *r, bool may_even)
{
    struct balance *b = r->balance;
    int least = may_even ? BALANCE_EVEN : BALANCE_RELIEVE;
    if (moves_left(&b->plan) > 0) {
        least = (int)b->plan.goal + !b->plan.is_fallback;
    }
    for (int goal = BALANCE_REPAIR; goal >= least; goal--) {
        struct balance_plan next;
        balance_plan_make(&r->survey, (enum balance_goal)goal, &next);
        if (goal == BALANCE_EVEN && move_is_interrupted(r->in->interrupt)) {
            balance_plan_clear(&next); /* it is unfinished, so the next round plans again */
            drop_plan(b);
            return;
        }
        if (next.count > 0) {
            balance_plan_clear(&b->plan);
            b->plan = next;
            break;
        }
        balance_plan_clear(&next);
    }
    b->planned_ms = r->in->now_ms;
    b->found = moves_left(&b->plan) == 0 ? BALANCE_FOUND_NOTHING : BALANCE_FOUND_MOVES;
}

/* ---- new moves ---- */

/* Sizes have changed since the plan, so the limit here is the one at which a relief would end. */
static bool reserve_space(struct round *r, struct balance_partition p,
                          const struct balance_move *move)
{
    int64_t bytes = balance_bytes(&r->survey, p);
    struct balance_broker *receivers[METADATA_REPLICAS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < move->target.count; i++) {
        if (metadata_ids_contain(move->origin, move->target.items[i])) {
            continue;
        }
        struct balance_broker *broker = balance_broker(&r->survey, move->target.items[i]);
        if (broker == NULL || !balance_can_receive(broker) ||
            balance_free_bytes(&r->survey, broker, METADATA_DISK_RELIEF_POINTS) < bytes) {
            return false;
        }
        receivers[count++] = broker;
    }
    for (size_t i = 0; i < count; i++) {
        receivers[i]->arriving_bytes += bytes;
    }
    return true;
}

/* A repair is not needed for a replica that has returned since the plan. A hold may have begun too.
 */
static bool is_needed(const struct round *r, const struct metadata_partition *p,
                      const struct balance_move *move)
{
    bool only_lost = r->balance->plan.goal == BALANCE_REPAIR ||
                     decide_is_on_hold(r->in->image, move->topic_id, move->index);
    for (size_t i = 0; only_lost && i < move->origin.count; i++) {
        int32_t id = move->origin.items[i];
        if (!metadata_ids_contain(move->target, id) && !balance_is_lost(&r->survey, p, id)) {
            return false;
        }
    }
    return true;
}

/* False: the move no longer fits. */
static bool maybe_begin(struct round *r, const struct balance_move *move)
{
    const struct metadata_topic *topic = metadata_topic_by_id(r->in->image, move->topic_id);
    struct balance_partition p = {topic, move->index,
                                  topic == NULL ? NULL : metadata_partition(topic, move->index)};
    if (p.state == NULL || metadata_is_reassigning(p.state) ||
        !metadata_ids_equal(metadata_replicas(p.state), move->origin) ||
        !is_needed(r, p.state, move) || !reserve_space(r, p, move)) {
        return false;
    }
    add_step(r, (struct balance_step){.kind = BALANCE_BEGIN,
                                      .mark = metadata_move_name(topic->id, p.index, r->arena),
                                      .reason = slice_str(move->why),
                                      .topic_id = topic->id,
                                      .index = p.index,
                                      .origin = move->origin,
                                      .target = move->target});
    return true;
}

static void begin_moves(struct round *r)
{
    struct balance_plan *plan = &r->balance->plan;
    struct balance_status *status = &r->out->status;
    while (moves_left(plan) > 0 && status->running < r->in->config.moves_max) {
        status->running += maybe_begin(r, &plan->moves[plan->next++]);
    }
}

/* ---- the round ---- */

static void describe(struct round *r, struct balance_partition lost, bool operator_moves)
{
    static const char *const goals[] = {
        [BALANCE_EVEN] = "evening out the brokers",
        [BALANCE_RELIEVE] = "relieving disks",
        [BALANCE_REPAIR] = "replacing the replicas of dead brokers or failed disks"};
    const struct balance *b = r->balance;
    struct balance_status *status = &r->out->status;
    if (status->running > 0 || moves_left(&b->plan) > 0) {
        balance_set_status(status, BALANCE_MOVING, "%s",
                           b->plan.count > 0 ? goals[b->plan.goal] : "moves are finishing");
    } else if (b->found == BALANCE_FOUND_NOTHING) {
        balance_explain_idle(&r->survey, lost, status);
    } else {
        balance_set_status(status, BALANCE_PENDING,
                           "the next plan is made within craft.balancer.interval.ms");
    }
    if (operator_moves && (status->state == BALANCE_BALANCED || status->state == BALANCE_PENDING)) {
        balance_set_status(status, BALANCE_REASSIGNMENT,
                           "an operator's reassignment is running, or has just ended");
    }
}

static bool may_move(struct round *r)
{
    return r->in->config.is_enabled
               ? balance_check_cluster(&r->survey, &r->out->status)
               : balance_set_status(&r->out->status, BALANCE_OFF, "craft.balancer.enable is false");
}

/* A plan outlasts a follower that lags for a moment, but no change of the brokers. */
static void pause_plan(struct balance *b, enum balance_state state)
{
    if (state != BALANCE_NO_SIZES && state != BALANCE_OFFLINE &&
        state != BALANCE_UNDER_REPLICATED) {
        drop_plan(b);
    }
}

static bool has_operator_moves(struct round *r)
{
    struct balance *b = r->balance;
    if (metadata_partition_set_count(r->in->image, METADATA_SET_REASSIGNING) > r->own_count) {
        b->even_from_ms = r->in->now_ms + r->in->config.interval_ms;
        b->has_seen_operator = true;
    } else if (b->has_seen_operator && r->in->now_ms >= b->even_from_ms) {
        b->has_seen_operator = false;
        b->found = BALANCE_UNPLANNED;
    }
    return b->has_seen_operator;
}

static void advance(struct round *r, bool operator_moves)
{
    struct balance *b = r->balance;
    struct balance_status *status = &r->out->status;
    struct balance_partition lost;
    enum balance_goal need = balance_need(&r->survey, &lost);
    if (need != b->need) { /* the last plan says nothing about it */
        b->need = need;
        b->found = BALANCE_UNPLANNED;
    }
    bool is_whole = false;
    bool is_healthy = balance_check_brokers(&r->survey, status) &&
                      balance_check_partitions(&r->survey, &is_whole, status);
    if (!is_healthy && need == BALANCE_EVEN) {
        pause_plan(b, status->state);
        return;
    }
    bool may_even = is_healthy && is_whole && !operator_moves;
    if (!may_even && b->plan.goal == BALANCE_EVEN && moves_left(&b->plan) > 0) {
        drop_plan(b);
    }
    if (is_plan_due(r)) {
        plan(r, may_even);
    }
    begin_moves(r);
    describe(r, lost, operator_moves);
}

void balance_round(struct balance *b, const struct balance_input *in, struct arena *arena,
                   struct balance_outcome *out)
{
    struct round r = {
        .balance = b, .in = in, .arena = arena, .survey = {.in = in, .arena = arena}, .out = out};
    *out = (struct balance_outcome){0};
    balance_survey_take(&r.survey, &b->reports);
    review_moves(&r);
    bool operator_moves = has_operator_moves(&r);
    if (may_move(&r)) {
        advance(&r, operator_moves);
    } else {
        drop_plan(b);
    }
    out->status.planned = (int32_t)moves_left(&b->plan);
}

void balance_fini(struct balance *b)
{
    balance_reports_clear(&b->reports);
    balance_plan_clear(&b->plan);
    *b = (struct balance){0};
}
