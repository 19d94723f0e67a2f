/* The driver of decide/unclean.h; see survivors.h. */
#include "controller/liveness/survivors.h"

#include "controller/periodic.h"
#include "controller/api/rpc.h"
#include "proto/kafka/wire.h"

/* Questions in one answer to a heartbeat: some 24 KB. The others come with the next. */
enum { WANTED_MAX = DECIDE_RECORDS_MAX / 10 };

/* A look goes through all partitions without a leader, and there may be news with every commit:
 * between two looks is a pause, the longer the more there are, so that others have their turn. */
enum { PAUSE_MIN_MS = 10, PAUSE_MAX_MS = 1000, PARTITIONS_PER_MS = 20 };

static bool is_idle(const struct survivors *s)
{
    return s->unclean.partitions.count == 0 && list_empty(&s->waiting);
}

static void look_at(struct survivors *s, int64_t due_ms)
{
    if (!net_timer_is_set(&s->timer) || due_ms < net_timer_due_ms(&s->timer)) {
        net_timer_set(&s->timer, max_i64(due_ms - net_now_ms(s->loop), 0));
    }
}

/* For news: at once, if the last look was not just now. */
static void look_soon(struct survivors *s)
{
    int64_t pause_ms = PAUSE_MIN_MS + (int64_t)s->unclean.partitions.count / PARTITIONS_PER_MS;
    look_at(s, s->looked_ms + min_i64(pause_ms, PAUSE_MAX_MS));
}

static void look_when_due(struct survivors *s)
{
    int64_t due_ms = decide_unclean_due_ms(&s->unclean);
    if (due_ms != INT64_MAX) {
        look_at(s, due_ms);
    }
}

/* All that waited; they may wait again. */
static void decide_again(struct survivors *s)
{
    struct list all;
    list_init(&all);
    LIST_EACH(node, &s->waiting)
    {
        list_remove(node);
        list_add_tail(&all, node);
    }
    LIST_EACH(node, &all)
    {
        list_remove(node);
        s->dispatch(LIST_ENTRY(node, struct rpc, waiting));
    }
}

static void on_timer(void *arg)
{
    struct survivors *s = arg;
    if (decide_unclean_expire(&s->unclean, net_now_ms(s->loop))) {
        s->news++;
    }
    decide_again(s);
    controller_periodic_elect(s->periodic);
    s->looked_ms = net_now_ms(s->loop);
    look_when_due(s);
}

void controller_survivors_look(struct survivors *s)
{
    if (!is_idle(s)) {
        s->news++;
        look_soon(s);
    }
}

/* ---- questions and answers ---- */

static void tell_loss(const struct survivors *s, const struct decide_unclean_loss *loss)
{
    struct arena arena = {0};
    struct slice text = decide_unclean_text(&arena, loss);
    log_warn(s->log, "controller", "unclean election",
             "topic=%.*s partition=%d leader=%d last_epoch=%d result=\"%.*s\"",
             SLICE_ARG(loss->topic), loss->index, loss->leader, loss->last_epoch, SLICE_ARG(text));
    arena_fini(&arena);
}

void controller_survivors_obey(struct survivors *s, const struct decision *decision)
{
    for (size_t i = 0; i < decision->losses_count; i++) {
        tell_loss(s, &decision->losses[i]);
    }
    for (size_t i = 0; i < decision->wanted_count; i++) {
        decide_unclean_want(&s->unclean, &decision->wanted[i], net_now_ms(s->loop));
    }
    if (decision->wanted_count > 0) {
        look_when_due(s);
    }
}

static struct decide_unclean_log
log_of(const struct wire_broker_heartbeat_request_replica_logs *told)
{
    struct decide_unclean_log log = {.last_epoch = told->last_epoch,
                                     .end_offset = told->log_end_offset,
                                     .high_watermark = told->high_watermark,
                                     .intact = told->intact,
                                     .unconfirmed = told->unconfirmed};
    int32_t first = (int32_t)max_i64(told->epochs_count - DECIDE_UNCLEAN_EPOCHS_MAX, 0);
    for (int32_t i = first; i < told->epochs_count; i++, log.epoch_count++) {
        log.epochs[log.epoch_count].epoch = told->epochs[i].epoch;
        log.epochs[log.epoch_count].start_offset = told->epochs[i].start_offset;
    }
    return log;
}

void controller_survivors_hear(struct survivors *s,
                               const struct wire_broker_heartbeat_request *request)
{
    bool some = false;
    decide_unclean_heard(&s->unclean, request->broker_id, request->broker_epoch,
                         request->replica_logs_count >= 0);
    decide_unclean_has_unconfirmed(&s->unclean, request->broker_id, request->has_unconfirmed_logs);
    if (decide_unclean_offers_intact(&s->unclean, request->broker_id, request->has_intact_logs)) {
        look_soon(s);
    }
    for (int32_t i = 0; i < request->replica_logs_count; i++) {
        const struct wire_broker_heartbeat_request_replica_logs *log = &request->replica_logs[i];
        struct decide_unclean_log told = log_of(log);
        some |= decide_unclean_told(
            &s->unclean,
            &(struct decide_unclean_wanted){.topic_id = log->topic_id,
                                            .index = log->partition_index,
                                            .leader_epoch = log->leader_epoch,
                                            .broker_id = request->broker_id,
                                            .broker_epoch = request->broker_epoch},
            &told);
    }
    if (some || !list_empty(&s->waiting)) {
        controller_survivors_look(s);
    }
}

void controller_survivors_ask(struct survivors *s, const struct metadata_image *image,
                              int32_t broker_id, struct arena *arena,
                              struct wire_broker_heartbeat_response *response)
{
    if (s->unclean.partitions.count == 0) {
        return;
    }
    struct decide_unclean_wanted *wanted =
        ARENA_ARRAY(arena, WANTED_MAX, struct decide_unclean_wanted);
    size_t count = decide_unclean_of_broker(&s->unclean, image, broker_id, WANTED_MAX, wanted);
    WIRE_ALLOC(response->wanted_logs, broker_heartbeat_response_wanted_logs, arena, (int32_t)count);
    for (size_t i = 0; i < count; i++) {
        response->wanted_logs[i].topic_id = wanted[i].topic_id;
        response->wanted_logs[i].partition_index = wanted[i].index;
        response->wanted_logs[i].leader_epoch = wanted[i].leader_epoch;
    }
}

void controller_survivors_wait(struct survivors *s, struct rpc *rpc, uint64_t news)
{
    list_add_tail(&s->waiting, &rpc->waiting);
    if (news != s->news) {
        look_soon(s); /* it came between the decision and now */
    }
}

/* ---- life ---- */

void controller_survivors_init(struct survivors *s)
{
    list_init(&s->waiting);
    net_timer_init(&s->timer, s->loop, on_timer, s);
}

void controller_survivors_clear(struct survivors *s)
{
    net_timer_stop(&s->timer);
    decide_unclean_clear(&s->unclean);
    LIST_EACH(node, &s->waiting)
    {
        list_remove(node);
        controller_rpc_refuse(LIST_ENTRY(node, struct rpc, waiting), ERR_NOT_CONTROLLER);
    }
}
