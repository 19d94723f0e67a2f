/* The driver of the balancer; see balancer.h. */
#include "controller/balancer.h"

#include "base/grow.h"
#include "base/mem.h"
#include "base/metrics.h"
#include "controller/balance/balance.h"
#include "controller/liveness/heartbeats.h"
#include "metadata/moves.h"

enum {
    ROUND_MS = 1000,   /* between rounds, unless the interval is shorter */
    REPORT_MS = 10000, /* between the reports of a broker, unless half the interval is shorter */
};

/* Belongs to the thread while a round runs. */
struct balancer_round {
    struct balance balance;
    struct balance_input input;
    struct balance_outcome outcome;
    struct arena arena;
};

struct balancer {
    struct balancer_options options;
    struct net_work_queue *queue; /* NULL: none was needed yet */
    struct net_timer timer;
    struct balancer_round round;
    bool is_active;
    bool is_running;        /* a round is */
    bool is_outdated;       /* it began before this controller last stopped being active */
    _Atomic bool interrupt; /* its plan shall end early */
    int64_t active_since_ms;
    struct balance_reports fresh; /* since the last round began */
    /* Each broker is asked for one report after each of these times; -1: none is. */
    int64_t asked_ms;
    struct map reported; /* broker epochs (int64_t) that have responded since */
    struct arena reported_arena;
    struct balance_status status;
    int64_t begun;
    int64_t cancelled;
};

/* ---- reports ---- */

static void ask_for_reports(struct balancer *b, int64_t asked_ms)
{
    map_fini(&b->reported);
    b->reported = (struct map){0};
    arena_fini(&b->reported_arena);
    b->asked_ms = asked_ms;
}

static void maybe_ask_again(struct balancer *b, const struct balance_config *config)
{
    int64_t now_ms = net_now_ms(b->options.loop);
    if (!config->is_enabled) {
        ask_for_reports(b, -1);
    } else if (b->asked_ms < 0 ||
               now_ms - b->asked_ms >= min_i64(config->interval_ms / 2, REPORT_MS)) {
        ask_for_reports(b, now_ms);
    }
}

void controller_balancer_heartbeat(struct balancer *b,
                                   const struct wire_broker_heartbeat_request *request,
                                   struct wire_broker_heartbeat_response *response)
{
    if (b->asked_ms < 0 || map_get(&b->reported, MAP_KEY(request->broker_epoch)) != NULL) {
        return;
    }
    if (request->disks_count <= 0) {
        response->wants_usage = true;
        return;
    }
    int64_t *epoch = ARENA_NEW(&b->reported_arena, int64_t);
    *epoch = request->broker_epoch;
    map_put(&b->reported, MAP_KEY(*epoch), epoch);
    balance_reports_note(&b->fresh, request, net_now_ms(b->options.loop));
}

/* ---- steps ---- */

struct job {
    struct controller_op op;
    struct arena arena;
    struct balancer *balancer;
    const struct balance_step *step; /* only while it is decided */
    int64_t *counter;                /* NULL: nothing is counted or logged */
    const char *message;
    const char *partition;
};

static void decide_job(struct controller_op *op, const struct decide_input *in,
                       struct decision *out)
{
    struct job *job = container_of(op, struct job, op);
    struct metadata_move move;
    (void)metadata_move_is_running(in->image, job->step->mark, &move);
    if (move.partition != NULL) {
        job->partition =
            arena_printf(in->arena, "%.*s-%" PRId32, SLICE_ARG(move.topic->name), move.index);
    }
    decide_balance_step(in, job->step, out);
}

static void job_done(struct controller_op *op, enum err e)
{
    struct job *job = container_of(op, struct job, op);
    if (e == ERR_NONE && job->counter != NULL && !slice_is_null(op->decision.reason)) {
        ++*job->counter;
        log_info(job->balancer->options.log, "balancer", job->message,
                 "partition=%s reason=\"%.*s\"", job->partition, SLICE_ARG(op->decision.reason));
    }
    arena_fini(&job->arena);
    mem_free(job);
}

static void submit(struct balancer *b, const struct balance_step *step)
{
    struct job *job = MEM_NEW(struct job);
    *job = (struct job){.op = {.decide = decide_job,
                               .done = job_done,
                               .arena = &job->arena,
                               .cause = metadata_cause_of(METADATA_EVENT_BALANCER, -1),
                               .unconfirmed = true},
                        .balancer = b,
                        .step = step};
    if (step->kind == BALANCE_BEGIN) {
        job->counter = &b->begun;
        job->message = "move begun";
    } else if (step->kind == BALANCE_CANCEL) {
        job->counter = &b->cancelled;
        job->message = "move cancelled";
    }
    controller_submit(b->options.controller, &job->op);
}

/* ---- rounds ---- */

static bool has_work(const struct balancer *b)
{
    const struct metadata_image *image = controller_latest(b->options.controller);
    return image != NULL && (b->status.state != BALANCE_OFF || metadata_move_marks(image) != NULL ||
                             balance_is_enabled(b->options.settings, image));
}

static void set_status(struct balancer *b, const struct balance_status *status)
{
    if (status->state != b->status.state) {
        log_info(b->options.log, "balancer", "state changed", "state=%s reason=\"%s\"",
                 balance_state_name(status->state), status->detail);
    }
    b->status = *status;
}

static void run_round(void *arg)
{
    struct balancer_round *round = &((struct balancer *)arg)->round;
    balance_round(&round->balance, &round->input, &round->arena, &round->outcome);
}

static void end_round(void *arg)
{
    struct balancer *b = arg;
    struct balancer_round *round = &b->round;
    if (!b->is_outdated) {
        set_status(b, &round->outcome.status);
    }
    for (size_t i = 0; i < round->outcome.step_count && !b->is_outdated; i++) {
        submit(b, &round->outcome.steps[i]);
    }
    if (b->is_outdated || !round->input.config.is_enabled) {
        balance_fini(&round->balance);
    }
    metadata_image_unref(round->input.image);
    arena_fini(&round->arena);
    b->is_running = false;
    b->is_outdated = false;
    if (b->is_active && has_work(b)) {
        net_timer_set(&b->timer, min_i64(round->input.config.interval_ms, ROUND_MS));
    }
}

/* Those with a recent heartbeat that came after they were fenced. */
static struct metadata_ids starting_brokers(const struct balancer *b,
                                            const struct metadata_image *image, struct arena *arena)
{
    const struct heartbeats *heartbeats = b->options.heartbeats;
    int32_t *ids = NULL;
    size_t count = 0;
    struct metadata_iter it = metadata_brokers(image);
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        int64_t age_ms = controller_heartbeats_view(heartbeats, broker->id).age_ms;
        int64_t fenced_for_ms = net_wall_ms(b->options.loop) - broker->since.timestamp_ms;
        if (broker->fenced && age_ms >= 0 &&
            age_ms < min_i64(fenced_for_ms, heartbeats->session_timeout_ms)) {
            ids = GROW(arena, ids, count);
            ids[count++] = broker->id;
        }
    }
    return (struct metadata_ids){ids, count};
}

/* Runs on the round's thread. */
static bool is_interrupted(const void *arg)
{
    return ((const struct balancer *)arg)->interrupt;
}

static void begin_round(void *arg)
{
    struct balancer *b = arg;
    struct balancer_round *round = &b->round;
    const struct metadata_image *image = controller_latest(b->options.controller);
    round->input = (struct balance_input){
        .image = metadata_image_ref(image),
        .config = balance_config_of(b->options.settings, image, &round->arena),
        .starting = starting_brokers(b, image, &round->arena),
        .active_since_ms = b->active_since_ms,
        .now_ms = net_now_ms(b->options.loop),
        .wall_ms = net_wall_ms(b->options.loop),
        .interrupt = {is_interrupted, b},
    };
    b->interrupt = false;
    balance_reports_take(&round->balance.reports, &b->fresh);
    maybe_ask_again(b, &round->input.config);
    if (b->queue == NULL) {
        b->queue = net_work_queue_new(b->options.loop, "craft-balance", 1);
    }
    b->is_running = true;
    net_work_on(b->queue, run_round, end_round, b);
}

/* A repair or a cancellation becomes due by a change of a broker or of the cluster's settings.
 * Images share what has not changed. */
static bool may_be_urgent(const struct metadata_image *old, const struct metadata_image *now)
{
    struct metadata_iter it = metadata_brokers(old);
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        if (broker != metadata_broker(now, broker->id)) {
            return true;
        }
    }
    return metadata_config_resource(old, METADATA_CONFIG_BROKER, slice_str("")) !=
           metadata_config_resource(now, METADATA_CONFIG_BROKER, slice_str(""));
}

void controller_balancer_poke(struct balancer *b)
{
    const struct metadata_image *image = controller_latest(b->options.controller);
    if (b->is_running && image != NULL && may_be_urgent(b->round.input.image, image)) {
        b->interrupt = true;
    }
    if (b->is_active && !b->is_running && !net_timer_is_set(&b->timer) && has_work(b)) {
        net_timer_set(&b->timer, 0);
    }
}

/* ---- life ---- */

struct balancer *controller_balancer_new(const struct balancer_options *options)
{
    struct balancer *b = MEM_NEW(struct balancer);
    b->options = *options;
    b->asked_ms = -1;
    net_timer_init(&b->timer, options->loop, begin_round, b);
    return b;
}

void controller_balancer_start(struct balancer *b)
{
    b->is_active = true;
    b->active_since_ms = net_now_ms(b->options.loop);
    controller_balancer_poke(b);
}

void controller_balancer_stop(struct balancer *b)
{
    b->is_active = false;
    b->is_outdated = b->is_running;
    b->interrupt = true;
    b->status = (struct balance_status){0};
    net_timer_stop(&b->timer);
    ask_for_reports(b, -1);
    balance_reports_clear(&b->fresh);
    if (!b->is_running) {
        balance_fini(&b->round.balance);
    }
}

void controller_balancer_free(struct balancer *b)
{
    if (b != NULL) {
        ASSERT(!b->is_active);
        net_work_queue_free(b->queue);
        mem_free(b);
    }
}

/* ---- for operators ---- */

static int32_t *copy_list(const struct metadata_replica_list *list, struct arena *arena)
{
    return memcpy(ARENA_ARRAY(arena, list->count, int32_t), list->items,
                  list->count * sizeof list->items[0]);
}

void controller_balancer_describe(const struct balancer *b, struct arena *arena,
                                  struct wire_describe_brokers_response *response)
{
    const struct metadata_image *image = controller_committed(b->options.controller);
    const struct metadata_config_resource *marks = metadata_move_marks(image);
    size_t count = marks == NULL ? 0 : marks->count;
    bool is_starting =
        b->status.state == BALANCE_OFF && balance_is_enabled(b->options.settings, image);
    response->balancer_state =
        slice_str(balance_state_name(is_starting ? BALANCE_PENDING : b->status.state));
    response->balancer_detail =
        arena_dup(arena, slice_str(b->status.state == BALANCE_OFF ? "" : b->status.detail));
    response->balancer_planned = b->status.planned;
    response->balancer_moves =
        ARENA_ARRAY(arena, count + 1, struct wire_describe_brokers_response_balancer_moves);
    response->balancer_moves_count = 0;
    for (size_t i = 0; i < count; i++) {
        struct metadata_move move;
        if (metadata_move_is_running(image, marks->entries[i].name, &move)) {
            response->balancer_moves[response->balancer_moves_count++] =
                (struct wire_describe_brokers_response_balancer_moves){
                    .topic = move.topic->name,
                    .partition_index = move.index,
                    .origin = copy_list(&move.origin, arena),
                    .origin_count = (int32_t)move.origin.count,
                    .target = copy_list(&move.target, arena),
                    .target_count = (int32_t)move.target.count};
        }
    }
}

void controller_balancer_gather(const struct balancer *b, struct metrics_page *page)
{
    enum { RUNNING, PLANNED, BEGUN, CANCELLED };
    static const struct metric moves[] = {
        [RUNNING] = {"craft_balancer_moves_running", METRIC_GAUGE,
                     "Partitions that the balancer is moving."},
        [PLANNED] = {"craft_balancer_moves_planned", METRIC_GAUGE,
                     "Planned moves that the balancer has not started."},
        [BEGUN] = {"craft_balancer_moves_begun_total", METRIC_COUNTER,
                   "Moves that the balancer has started."},
        [CANCELLED] = {"craft_balancer_moves_cancelled_total", METRIC_COUNTER,
                       "Moves that the balancer has cancelled."},
    };
    static const struct metric state = {"craft_balancer_state", METRIC_GAUGE,
                                        "1 for the balancer's current state."};
    double *row = metrics_row(metrics_sheet(page, moves, ARRAY_LEN(moves)));
    row[BEGUN] = (double)b->begun;
    row[CANCELLED] = (double)b->cancelled;
    if (!b->is_active) {
        return;
    }
    row[RUNNING] = b->status.running;
    row[PLANNED] = b->status.planned;
    struct metrics_sheet *sheet = metrics_sheet(page, &state, 1);
    for (int i = 0; i < BALANCE_STATES; i++) {
        metrics_label(sheet, "state", slice_str(balance_state_name((enum balance_state)i)));
        metrics_row(sheet)[0] = i == (int)b->status.state;
    }
}
