/* See failover.h. */
#include "controller/liveness/failover.h"

#include "base/mem.h"
#include "controller/decide/failover.h"
#include "metadata/way_back.h"

enum {
    INTERVAL_MS = 100, /* between runs: during a fault each may read the partitions of a broker */
    PAUSE_MS = 1000,   /* after a plan that failed, and for a hand-over to take effect */
};

/* An operation that writes the records of a plan. */
struct job {
    struct controller_op op;
    struct arena arena;
    const struct failover_plan *plan; /* only until it is decided */
    int32_t *partitions;              /* the same; receives how many have changed */
};

static int64_t now_ms(const struct failover *f)
{
    return net_now_ms(f->heartbeats->loop);
}

static void set_timer(struct failover *f, int64_t due_ms)
{
    due_ms = max_i64(max_i64(due_ms, f->paused_ms), now_ms(f));
    if (due_ms != INT64_MAX && (!net_timer_is_set(&f->timer) || due_ms < f->due_ms)) {
        f->due_ms = due_ms;
        net_timer_set(&f->timer, due_ms - now_ms(f));
    }
}

/* ---- carrying out a plan ---- */

static void decide_job(struct controller_op *op, const struct decide_input *in,
                       struct decision *out)
{
    struct job *job = container_of(op, struct job, op);
    decide_failover_records(in, job->plan, out);
    for (size_t i = 0; i < out->count; i++) {
        *job->partitions += out->records[i].type == METADATA_RECORD_PARTITION_CHANGE;
    }
}

static void job_done(struct controller_op *op, enum err e)
{
    (void)e; /* what was not appended is planned again, and so is all after a failover */
    struct job *job = container_of(op, struct job, op);
    arena_fini(&job->arena);
    mem_free(job);
}

/* False: nothing was appended. */
static bool write_records(struct failover *f, const struct failover_plan *plan, int32_t *partitions)
{
    uint64_t before = controller_append_count(f->controller);
    struct job *job = MEM_NEW(struct job);
    job->plan = plan;
    job->partitions = partitions;
    job->op = (struct controller_op){.decide = decide_job,
                                     .done = job_done,
                                     .arena = &job->arena,
                                     .cause = metadata_cause_of(plan->event, plan->node_id),
                                     .unconfirmed = true};
    controller_submit(f->controller, &job->op);
    return controller_is_active(f->controller) && controller_append_count(f->controller) > before;
}

static void record(struct failover *f, const struct failover_plan *plan, int32_t partitions)
{
    const struct log *log = f->heartbeats->log;
    const struct metadata_broker *broker =
        metadata_broker(controller_latest(f->controller), plan->node_id);
    log_info(log, "controller",
             plan->action == FAILOVER_FENCE         ? "broker fenced"
             : plan->kind == WIRE_FAILOVER_LEADER   ? "leader replaced"
             : plan->kind == WIRE_FAILOVER_FOLLOWER ? "follower removed from ISRs"
                                                    : "broker removed from ISRs",
             "broker=%d partitions=%d reason=\"%.*s\"", plan->node_id, partitions,
             SLICE_ARG(plan->reason));
    controller_failovers_add(f->recent, &(struct failover_event){.at_ms = now_ms(f),
                                                                 .broker_id = plan->node_id,
                                                                 .kind = plan->kind,
                                                                 .partitions = partitions,
                                                                 .reason = plan->reason});
    if (!plan->is_brokers_fault || partitions == 0) {
        return;
    }
    decide_holds_note_failover(&f->links->holds, broker);
    int64_t held_ms = decide_holds_left_ms(&f->links->holds, broker);
    if (held_ms > 0) {
        log_warn(log, "controller", "broker is held down: it keeps failing",
                 "broker=%d not_preferred_ms=%" PRId64, plan->node_id, held_ms);
    }
}

/* False: no further plan can be made for now. */
static bool carry_out(struct failover *f, const struct failover_plan *plan)
{
    if (plan->action == FAILOVER_HAND_OVER) {
        log_warn(f->heartbeats->log, "controller",
                 "handing over: brokers reach a standby but not this controller", "standby=%d %.*s",
                 plan->node_id, SLICE_ARG(plan->reason));
        controller_standbys_choose(f->standbys, plan->node_id);
        node_hand_over(*f->node, controller_epoch(f->controller), plan->node_id);
        return false;
    }
    /* While ZooKeeper has the truth, the broker's session there decides on fencing. */
    if (!metadata_follows_zookeeper(controller_latest(f->controller))) {
        int32_t partitions = 0;
        if (!write_records(f, plan, &partitions)) {
            return false;
        }
        record(f, plan, partitions);
    }
    if (plan->action == FAILOVER_FENCE) {
        controller_heartbeats_set_state(f->heartbeats, plan->node_id, DECIDE_BROKER_FENCED, -1);
    }
    return true;
}

/* ---- deciding ---- */

/* Returns whether a plan was carried out, so that another may follow. */
static bool step(struct failover *f, int32_t sender, bool is_heartbeat)
{
    struct arena arena = {0};
    const struct metadata_image *image = metadata_image_ref(controller_latest(f->controller));
    struct decide_input in = {.image = image,
                              .settings = f->settings,
                              .full = f->full,
                              .links = f->links,
                              .arena = &arena};
    struct failover_view view = controller_heartbeats_failover_view(f->heartbeats, image, &arena);
    view.sender = sender;
    view.is_heartbeat = is_heartbeat;
    controller_standbys_view(f->standbys, &arena, &view);
    decide_links_set_time(f->links, view.now_ms);
    struct failover_plan plan = decide_failover(&in, &view);
    if (plan.action == FAILOVER_HAND_OVER &&
        controller_standbys_await(f->standbys, *f->node, plan.node_id)) {
        plan =
            (struct failover_plan){.action = FAILOVER_NONE, .next_ms = view.now_ms + INTERVAL_MS};
    }
    bool has_acted = plan.action != FAILOVER_NONE && carry_out(f, &plan);
    if (plan.action == FAILOVER_NONE) {
        set_timer(f, plan.next_ms);
    } else if (!has_acted && controller_is_active(f->controller)) {
        f->paused_ms = view.now_ms + PAUSE_MS;
        set_timer(f, f->paused_ms);
    }
    metadata_image_unref(image);
    arena_fini(&arena);
    return has_acted;
}

/* Each step fences a broker or shrinks an ISR, so this ends. */
static void run(struct failover *f, int32_t sender, bool is_heartbeat)
{
    if (net_timer_is_set(&f->timer) &&
        now_ms(f) - f->due_ms > f->heartbeats->session_timeout_ms / 2) {
        return; /* this process was paused: on_timer() comes first */
    }
    while (now_ms(f) >= f->paused_ms && step(f, sender, is_heartbeat)) {
    }
}

static void on_timer(void *arg)
{
    struct failover *f = arg;
    int64_t late_ms = now_ms(f) - f->due_ms;
    if (late_ms > f->heartbeats->session_timeout_ms / 2) {
        /* We were stopped or starved ourselves: the silence is not the brokers' fault. */
        log_warn(f->heartbeats->log, "controller", "broker sessions restarted",
                 "asleep_ms=%" PRId64, late_ms);
        controller_heartbeats_renew(f->heartbeats);
    }
    f->ran_ms = now_ms(f);
    controller_heartbeats_probe(f->heartbeats);
    if (now_ms(f) < f->paused_ms) {
        set_timer(f, f->paused_ms);
    }
    run(f, -1, false);
}

void controller_failover_wake(struct failover *f, bool is_urgent)
{
    if (controller_is_active(f->controller)) {
        set_timer(f, is_urgent ? now_ms(f) : f->ran_ms + INTERVAL_MS);
    }
}

/* A healthy cluster needs no run before the next session could expire. */
void controller_failover_on_heartbeat(struct failover *f,
                                      const struct wire_broker_heartbeat_request *request)
{
    decide_links_set_time(f->links, now_ms(f));
    if (decide_links_note(f->links, request)) {
        controller_failover_wake(f, false);
    }
    bool has_bad_disk = request->fence_reason.len > 0 || request->disk_speed == WIRE_DISK_SLOW;
    if (!request->want_shut_down && (has_bad_disk || f->links->failing > 0)) {
        run(f, request->broker_id, true);
    }
}

void controller_failover_on_fetch(struct failover *f, const struct wire_fetch_request *request,
                                  int16_t version)
{
    if (!controller_is_active(f->controller)) {
        return;
    }
    int32_t id = version >= 15 ? request->replica_state.replica_id : request->replica_id;
    controller_heartbeats_on_fetch(f->heartbeats, id);
    if (controller_standbys_on_fetch(f->standbys, *f->node, id, request)) {
        controller_failover_wake(f, false);
    }
    if (f->links->failing > 0 && controller_heartbeats_take_turn(f->heartbeats, id, INTERVAL_MS)) {
        run(f, id, false);
    }
}

/* ---- life ---- */

void controller_failover_init(struct failover *f)
{
    net_timer_init(&f->timer, f->heartbeats->loop, on_timer, f);
}

void controller_failover_start(struct failover *f)
{
    f->paused_ms = 0;
    controller_standbys_begin(f->standbys);
    controller_failover_wake(f, true);
}

void controller_failover_stop(struct failover *f)
{
    net_timer_stop(&f->timer);
}
