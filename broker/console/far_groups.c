/* See far_groups.h. */
#include "broker/console/far_groups.h"

#include "base/map.h"
#include "base/mem.h"
#include "broker/link/peers.h"

enum {
    CURRENT_MS = 400, /* less than the page's shortest pause between two requests */
    FRESH_MS = 4000,
    STALE_MS = 20000, /* such a response is from an earlier visit, and is not shown */
    ANSWER_MS = 5000,
    WAITERS_MAX = 256,
    LIST_GROUPS_VERSION = 4,  /* with states */
    OFFSET_FETCH_VERSION = 8, /* of many groups at once */
};

/* One answer after the other; those of the last round stay until both of this one are there. */
struct far_broker {
    struct far_groups *far;
    int32_t id;
    struct net_call *call; /* NULL: nothing is being asked */
    int64_t asked_ms;      /* −1: never */
    int64_t listed_ms;     /* when `next_groups` came, and the offsets were requested */
    bool has_failed;       /* its last query */
    struct net_kept *next_groups_kept;
    const struct wire_list_groups_response *next_groups;
    struct net_kept *groups_kept;
    struct net_kept *offsets_kept;
    struct far_answer answer;
};

struct far_waiter {
    far_groups_done *done;
    void *arg;
    struct net_http_request *req;
};

struct far_groups {
    const struct broker *broker;
    struct broker_peers *peers;
    struct broker_log_ends *ends;
    struct map brokers; /* struct far_broker */
    struct far_waiter waiters[WAITERS_MAX];
    size_t waiter_count;
};

static void release_waiters(struct far_groups *far)
{
    size_t at = 0;
    for (const struct far_broker *b; (b = map_next(&far->brokers, &at)) != NULL;) {
        if (b->call != NULL && !b->has_failed) {
            return;
        }
    }
    while (far->waiter_count > 0) {
        struct far_waiter waiter = far->waiters[--far->waiter_count];
        waiter.done(waiter.arg, waiter.req);
    }
}

static void forget(struct far_broker *b)
{
    net_kept_free(b->next_groups_kept);
    net_kept_free(b->groups_kept);
    net_kept_free(b->offsets_kept);
    b->next_groups_kept = NULL;
    b->groups_kept = NULL;
    b->offsets_kept = NULL;
    b->answer = (struct far_answer){.broker = b->id};
}

static void start_over(struct far_broker *b)
{
    if (b->call != NULL) {
        net_call_cancel(b->call);
    }
    b->call = NULL;
    b->asked_ms = -1;
    forget(b);
}

static void fail(struct far_broker *b)
{
    b->has_failed = true;
    forget(b);
    release_waiters(b->far);
}

/* Asks; a broker that is not there has nothing to tell. */
static void call(struct far_broker *b, int16_t api, int16_t version, const void *request,
                 net_call_done *done)
{
    b->call = broker_peers_call(b->far->peers, b->id,
                                &(struct net_call_args){.api = api,
                                                        .version = version,
                                                        .request = request,
                                                        .timeout_ms = ANSWER_MS,
                                                        .done = done,
                                                        .arg = b});
    if (b->call == NULL) {
        fail(b);
    }
}

/* ---- offsets ---- */

const struct wire_offset_fetch_response_groups *far_answer_offsets(const struct far_answer *answer,
                                                                   int32_t i)
{
    if (answer->offsets == NULL || i >= answer->offsets->groups_count) {
        return NULL;
    }
    const struct wire_offset_fetch_response_groups *group = &answer->offsets->groups[i];
    return group->error_code == 0 && slice_eq(group->group_id, answer->groups->groups[i].group_id)
               ? group
               : NULL;
}

static void watch_ends(const struct far_broker *b)
{
    for (int32_t g = 0; g < b->answer.offsets->groups_count; g++) {
        const struct wire_offset_fetch_response_groups *group = &b->answer.offsets->groups[g];
        for (int32_t t = 0; t < group->topics_count; t++) {
            for (int32_t p = 0; p < group->topics[t].partitions_count; p++) {
                broker_log_ends_watch(b->far->ends, group->topics[t].name,
                                      group->topics[t].partitions[p].partition_index,
                                      group->topics[t].partitions[p].committed_offset);
            }
        }
    }
}

static void on_offsets(void *arg, enum err e, const void *response, struct net_response *raw)
{
    struct far_broker *b = arg;
    b->call = NULL;
    if (e != ERR_NONE) {
        fail(b);
        return;
    }
    net_kept_free(b->groups_kept);
    net_kept_free(b->offsets_kept);
    b->groups_kept = b->next_groups_kept;
    b->next_groups_kept = NULL;
    b->offsets_kept = net_response_take(raw);
    b->answer = (struct far_answer){b->id, b->next_groups, response, b->listed_ms};
    b->has_failed = false;
    watch_ends(b);
    release_waiters(b->far);
}

static void on_groups(void *arg, enum err e, const void *response, struct net_response *raw)
{
    struct far_broker *b = arg;
    const struct wire_list_groups_response *groups = response;
    b->call = NULL;
    if (e != ERR_NONE || groups->error_code != 0) {
        fail(b);
        return;
    }
    b->listed_ms = net_now_ms(b->far->broker->loop);
    b->next_groups = groups;
    b->next_groups_kept = net_response_take(raw);
    struct arena arena = {0};
    struct wire_offset_fetch_request request;
    wire_init(&wire_msg_offset_fetch_request, &request);
    WIRE_ALLOC(request.groups, offset_fetch_request_groups, &arena,
               (int32_t)min_i64(groups->groups_count, FAR_GROUPS_MAX));
    for (int32_t i = 0; i < request.groups_count; i++) {
        request.groups[i].group_id = groups->groups[i].group_id;
        request.groups[i].topics_count = -1; /* all */
        request.groups[i].omit_overdue = true;
    }
    call(b, WIRE_API_OFFSET_FETCH, OFFSET_FETCH_VERSION, &request, on_offsets);
    arena_fini(&arena);
}

static void ask(struct far_broker *b)
{
    struct wire_list_groups_request request;
    wire_init(&wire_msg_list_groups_request, &request);
    request.omit_overdue = true;
    b->asked_ms = net_now_ms(b->far->broker->loop);
    call(b, WIRE_API_LIST_GROUPS, LIST_GROUPS_VERSION, &request, on_groups);
}

/* ---- brokers ---- */

static struct far_broker *get(struct far_groups *far, int32_t id)
{
    struct far_broker *b = map_get(&far->brokers, MAP_KEY(id));
    if (b == NULL) {
        b = MEM_NEW(struct far_broker);
        b->far = far;
        b->id = id;
        b->asked_ms = -1;
        b->answer.broker = id;
        map_put(&far->brokers, MAP_KEY(b->id), b);
    }
    return b;
}

void far_groups_forget(struct far_groups *far, int32_t broker)
{
    start_over(get(far, broker));
    release_waiters(far);
}

static struct far_broker *next_broker(struct far_groups *far, size_t *at)
{
    struct metadata_iter it = metadata_brokers(far->broker->image);
    size_t i = 0;
    for (const struct metadata_broker *known; (known = metadata_broker_next(&it)) != NULL; i++) {
        if (i >= *at && known->id != far->broker->id && !known->fenced) {
            *at = i + 1;
            return get(far, known->id);
        }
    }
    return NULL;
}

/* No query begins while callers wait, since overlapping ones could keep them waiting for ever. */
static void ask_due(struct far_groups *far, int64_t age_max_ms)
{
    size_t at = 0;
    for (struct far_broker *b; far->waiter_count == 0 && (b = next_broker(far, &at)) != NULL;) {
        int64_t age_ms = b->asked_ms < 0 ? INT64_MAX : net_now_ms(far->broker->loop) - b->asked_ms;
        if (age_ms >= STALE_MS) {
            start_over(b);
        }
        if (b->call == NULL && age_ms >= age_max_ms) {
            ask(b);
        }
    }
}

void far_groups_refresh(struct far_groups *far)
{
    ask_due(far, FRESH_MS);
}

bool far_groups_await(struct far_groups *far, far_groups_done *done, void *arg,
                      struct net_http_request *req)
{
    if (far->waiter_count == WAITERS_MAX) {
        return false;
    }
    ask_due(far, CURRENT_MS);
    far->waiters[far->waiter_count++] = (struct far_waiter){done, arg, req};
    release_waiters(far);
    return true;
}

bool far_groups_next(struct far_groups *far, size_t *at, struct far_answer *out)
{
    const struct far_broker *b = next_broker(far, at);
    if (b != NULL) {
        *out = b->answer;
    }
    return b != NULL;
}

/* ---- life ---- */

struct far_groups *far_groups_new(const struct broker *broker, struct broker_peers *peers,
                                  struct broker_log_ends *ends)
{
    struct far_groups *far = MEM_NEW(struct far_groups);
    far->broker = broker;
    far->peers = peers;
    far->ends = ends;
    return far;
}

void far_groups_free(struct far_groups *far)
{
    if (far == NULL) {
        return;
    }
    size_t at = 0;
    for (struct far_broker *b; (b = map_next(&far->brokers, &at)) != NULL;) {
        start_over(b);
        mem_free(b);
    }
    map_fini(&far->brokers);
    mem_free(far);
}
