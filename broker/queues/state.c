/* A share partition and the share coordinator: reading the state, choosing where a new one starts,
 * and writing transitions. */
#include "broker/queues/private.h"
#include "broker/tiered/search.h"
#include "metadata/settings/group.h"

/* How soon an idle share partition notices that its offsets were reset or deleted. */
enum { REREAD_MS = 60 * 1000 };

void queue_acks_end(struct list *acks, enum err e)
{
    while (!list_empty(acks)) {
        struct queue_ack *ack = LIST_ENTRY(acks->next, struct queue_ack, node);
        list_remove(&ack->node);
        ack->error = e;
        ack->done(ack);
    }
}

/* What clients are told of an error of the coordinator. */
static enum err for_clients(enum err e)
{
    if (e == ERR_FENCED_LEADER_EPOCH || e == ERR_FENCED_STATE_EPOCH) {
        return ERR_NOT_LEADER_OR_FOLLOWER;
    }
    bool is_known = e == ERR_NONE || e == ERR_COORDINATOR_NOT_AVAILABLE ||
                    e == ERR_UNKNOWN_TOPIC_OR_PARTITION || e == ERR_GROUP_ID_NOT_FOUND;
    return is_known ? e : ERR_UNKNOWN_SERVER_ERROR;
}

/* Is the state another's now, or gone? */
static bool fences(enum err e)
{
    return e == ERR_FENCED_LEADER_EPOCH || e == ERR_FENCED_STATE_EPOCH ||
           e == ERR_UNKNOWN_TOPIC_OR_PARTITION || e == ERR_GROUP_ID_NOT_FOUND ||
           e == ERR_INVALID_REQUEST;
}

static void note_failure(struct queue_partition *p, const char *event, enum err e)
{
    struct replica *r = NULL;
    p->failure = fences(e) ? for_clients(e) : ERR_NONE;
    p->ask_after_ms = queue_now_ms(p) + QUEUE_RETRY_MS;
    if (queue_partition_leader(p, &r) == ERR_NONE) {
        LOG_AT(p->queues->broker->log, fences(e) ? LOG_DEBUG : LOG_WARN, "queues", event,
               QUEUE_FORMAT " error=%s", QUEUE_ARG(p, r), err_name(e));
    }
}

/* ---- writing ---- */

static void on_written(struct share_ask *ask, enum err e, const struct share_state *state)
{
    struct queue_partition *p = container_of(ask, struct queue_partition, ask);
    struct list acks;
    (void)state;
    buf_fini(&p->ranges);
    p->unchecked = p->unchecked || p->stale;
    share_window_write_end(&p->window, e == ERR_NONE, queue_now_ms(p));
    if (e != ERR_NONE) {
        p->queues->totals.writes_failed++;
        note_failure(p, "state not written", e);
    }
    list_init(&acks);
    list_move_all(&acks, &p->acks_sent);
    /* Fetches that have waited get the freed locks before those that have just acknowledged. */
    if (p->step_deferred) {
        net_undefer(p->queues->broker->loop, p->step, p);
    }
    p->step(p);
    queue_acks_end(&acks, for_clients(e));
}

static void begin_write(struct queue_partition *p)
{
    p->ask = (struct share_ask){
        .call = SHARE_CALL_WRITE,
        .key = p->key,
        .state = {.state_epoch = p->state_epoch, .leader_epoch = p->leader_epoch},
        .done = on_written};
    share_window_write_begin(&p->window, &p->ranges, &p->ask.state);
    list_move_all(&p->acks_sent, &p->acks_queued);
    broker_share_ask(p->queues->broker, &p->ask);
}

/* ---- loading ---- */

static void load(struct queue_partition *p, const struct share_state *state, bool is_saved)
{
    p->reading = false;
    p->loaded = true;
    p->stale = list_empty(&p->uses);
    p->unchecked = p->stale;
    p->read_ms = queue_now_ms(p);
    share_window_load(&p->window, state, is_saved, p->read_ms);
    queue_partition_kick(p);
}

static void start_at(struct queue_partition *p, int64_t offset)
{
    load(p, &(struct share_state){.start_offset = offset}, false);
}

static void on_searched(void *arg)
{
    struct queue_partition *p = arg;
    p->search_waits = false;
    queue_partition_kick(p);
}

static void search_on(struct queue_partition *p, struct replica *r)
{
    struct time_found found = {.offset = -1};
    enum err e = tiered_search_step(p->search, r, &found);
    p->search_waits = e == ERR_WOULD_BLOCK;
    if (e == ERR_WOULD_BLOCK) {
        return;
    }
    /* Without a record that is young enough: where the log ended when the search began. */
    int64_t offset = found.offset >= 0 ? found.offset : tiered_search_end(p->search);
    tiered_search_free(p->search);
    p->search = NULL;
    if (e == ERR_NONE) {
        start_at(p, min_i64(offset, r->part.high_watermark));
    } else {
        p->reading = false;
        note_failure(p, "start offset not found", e);
        queue_partition_kick(p);
    }
}

static void choose_start(struct queue_partition *p, const struct replica *r)
{
    struct broker *broker = p->queues->broker;
    struct settings_view view = broker_settings_view(broker);
    struct settings_offset_reset reset = settings_group_offset_reset(&view, p->key.group);
    if (reset.kind == SETTINGS_RESET_BY_DURATION) {
        p->search = tiered_search_new(broker->loop,
                                      max_i64(net_wall_ms(broker->loop) - reset.duration_ms, 0),
                                      on_searched, p);
    } else {
        start_at(p, reset.kind == SETTINGS_RESET_LATEST ? r->part.high_watermark
                                                        : r->part.log_start_offset);
    }
}

/* It has locks or transitions that a load would lose. */
static void check(struct queue_partition *p, const struct share_state *state)
{
    p->reading = false;
    p->read_ms = queue_now_ms(p);
    if (state->state_epoch != p->state_epoch || !share_window_matches(&p->window, state)) {
        p->failure = ERR_NOT_LEADER_OR_FOLLOWER;
    } else if (p->window.queued) {
        begin_write(p); /* before the next new session can delay it */
    }
}

static void warn_if_ahead(const struct queue_partition *p, const struct replica *r)
{
    int64_t log_end = store_log_end_offset(r->log);
    if (!p->stale && p->window.end > log_end) {
        log_warn(r->broker->log, "queues", "state is ahead of the log; new records may be skipped",
                 QUEUE_FORMAT " state_end=%" PRId64 " log_end=%" PRId64
                              " hint=\"after an unclean election, reset the group's offsets\"",
                 QUEUE_ARG(p, r), p->window.end, log_end);
    }
}

static void on_read(struct share_ask *ask, enum err e, const struct share_state *state)
{
    struct queue_partition *p = container_of(ask, struct queue_partition, ask);
    struct replica *r = NULL;
    queue_partition_kick(p);
    if (queue_partition_leader(p, &r) != ERR_NONE) {
        return;
    }
    if (e != ERR_NONE) {
        p->reading = false;
        /* Acknowledgements need an outcome, which only a write gives them. */
        p->unchecked = p->unchecked && list_empty(&p->acks_queued);
        note_failure(p, "state not read", e);
        return;
    }
    if (p->loaded && (!p->stale || p->window.queued)) {
        p->unchecked = p->stale;
        check(p, state);
        return;
    }
    p->state_epoch = state->state_epoch;
    if (state->start_offset >= 0) {
        load(p, state, true);
        warn_if_ahead(p, r);
    } else if (p->loaded && list_empty(&p->uses)) {
        p->failure = ERR_NOT_LEADER_OR_FOLLOWER; /* its start is for the next consumer to choose */
    } else {
        choose_start(p, r);
    }
}

static void begin_read(struct queue_partition *p)
{
    p->reading = true;
    p->ask = (struct share_ask){.call = SHARE_CALL_READ,
                                .key = p->key,
                                .state.leader_epoch = p->leader_epoch,
                                .done = on_read};
    broker_share_ask(p->queues->broker, &p->ask);
}

/* ---- what is due ---- */

static int64_t ask_due_ms(const struct queue_partition *p)
{
    bool is_used = !list_empty(&p->uses);
    if (p->window.queued || !p->loaded || ((p->stale || p->unchecked) && is_used)) {
        return p->ask_after_ms;
    }
    return max_i64(p->ask_after_ms, p->read_ms + REREAD_MS);
}

int64_t queue_state_step(struct queue_partition *p, struct replica *r)
{
    if (p->search != NULL && !p->search_waits) {
        search_on(p, r);
    }
    if (p->reading || p->window.writing) {
        return INT64_MAX;
    }
    if (!p->loaded && list_empty(&p->uses)) {
        p->failure = ERR_NOT_LEADER_OR_FOLLOWER; /* nobody is told */
        queue_partition_kick(p);
    } else if (queue_now_ms(p) < ask_due_ms(p)) {
        return ask_due_ms(p);
    } else if (p->window.queued && !p->unchecked) {
        begin_write(p);
    } else {
        begin_read(p);
    }
    return INT64_MAX;
}

void queue_state_fini(struct queue_partition *p)
{
    broker_share_ask_cancel(&p->ask);
    buf_fini(&p->ranges);
    tiered_search_free(p->search);
}
