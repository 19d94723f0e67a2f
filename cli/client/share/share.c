/* See share.h. */
#include "cli/client/share/share.h"

#include <stdio.h>

#include "base/grow.h"
#include "cli/client/share/member.h"
#include "cli/client/share/session.h"

#define RESULT struct wire_share_fetch_response_responses_partitions

enum {
    SHARE_VERSION = 2,
    RECORDS_PER_FETCH = 500, /* max.poll.records */
    RESPONSE_BYTES = 32 << 20,
    WAIT_MS = 500,        /* how long a leader may wait for records */
    WAIT_IN_TURN_MS = 50, /* the same while other leaders wait for a part of records_max */
    PAUSE_MS = 100,
    HEALED_MS = 2000, /* so long without a failure ends a series of failures */
    ACQUIRE_RECORD_LIMIT = 1,
};

struct leader {
    struct share *share;
    int32_t id;
    struct share_session session;
    struct net_call *call; /* in flight; NULL: none */
    int64_t sent_ms;
    int64_t lock_ms;       /* how long it locks records */
    int64_t throttle_ms;   /* of its last response */
    int32_t records_asked; /* by `call` */
    bool has_sent_acks;    /* in `call` */
};

struct share {
    struct share_options options;
    struct cli *cli;
    struct share_member member;
    struct leader **leaders;
    int32_t leader_count;
    int32_t next_leader;  /* is the first to get a part of `records_left` */
    int64_t records_left; /* of records_max: neither received nor asked for */
    bool is_stale;        /* the leaders may be others */
    int64_t failed_ms;    /* the last failure */
    int64_t failing_ms;   /* the first of its series */
    int64_t delayed_ms;   /* until when a quota holds records back */
    int64_t delivered;    /* records so far */
    char reason[256];
    bool is_closing;
    bool has_lost_acks;
    enum err fatal;
};

struct share *share_new(const struct share_options *options)
{
    struct share *s = ARENA_NEW(&options->cli->arena, struct share);
    *s = (struct share){.options = *options,
                        .cli = options->cli,
                        .records_left = options->records_max,
                        .failed_ms = INT64_MIN,
                        .member = {.cli = options->cli,
                                   .group = options->group,
                                   .topics = options->topics,
                                   .topic_count = options->topic_count,
                                   .retries_forever = options->timeout_ms == INT64_MAX}};
    share_member_init(&s->member);
    return s;
}

/* ---- failures ---- */

/* `since_ms` is when the attempt began. */
static void try_again(struct share *s, const char *why, int64_t since_ms)
{
    (void)snprintf(s->reason, sizeof s->reason, "%s", why);
    if (since_ms - HEALED_MS > s->failed_ms) {
        s->failing_ms = since_ms;
    }
    s->failed_ms = s->is_stale ? s->failed_ms : client_now_ms(s->cli);
    s->is_stale = true;
    client_report_stall(s->cli, s->failing_ms, "%s", why);
}

static void lose_acks(struct leader *l, enum err e)
{
    l->share->has_lost_acks = true;
    cli_say(l->share->cli,
            "broker %" PRId32 " did not confirm acknowledgements (%s); their records may be "
            "delivered again",
            l->id, err_text(e));
}

/* A partition whose state is not there yet, or is being replaced, fails with UNKNOWN_SERVER_ERROR.
 */
static void take_error(struct leader *l, const char *about, enum err e)
{
    struct share *s = l->share;
    char why[200];
    (void)snprintf(why, sizeof why, "%s at broker %" PRId32 ": %s", about, l->id, err_text(e));
    if (err_class(e) == ERR_CLASS_RETRY || e == ERR_UNKNOWN_SERVER_ERROR) {
        try_again(s, why, l->sent_ms);
    } else if (s->fatal == ERR_NONE) {
        s->fatal = e;
        cli_complain(s->cli, "%s", why);
    }
}

/* ---- responses ---- */

struct delivery {
    struct share *share;
    const struct share_session_partition *partition;
};

static enum share_ack deliver(void *arg, const struct wire_batch *batch,
                              const struct wire_record *record, int16_t delivery_count)
{
    const struct delivery *to = arg;
    struct share *s = to->share;
    struct puller_record found = {.topic = to->partition->topic,
                                  .partition = to->partition->id,
                                  .is_append_time =
                                      wire_batch_has(batch, WIRE_BATCH_LOG_APPEND_TIME),
                                  .record = *record,
                                  .delivery_count = delivery_count};
    s->records_left--;
    s->delivered++;
    return s->is_closing ? SHARE_ACK_NONE : s->options.each(s->options.arg, &found);
}

static void take_partition(struct leader *l, struct uuid topic_id, const RESULT *result)
{
    struct share_session_partition *p =
        share_session_find(&l->session, topic_id, result->partition_index);
    if (result->acknowledge_error_code != 0) {
        lose_acks(l, (enum err)result->acknowledge_error_code);
    }
    if (p == NULL) {
        return;
    }
    struct share_acquired reader = {deliver, &(struct delivery){l->share, p}, &p->acks};
    enum err e = result->error_code != 0 ? (enum err)result->error_code
                                         : share_acquired_read(&reader, result);
    if (e != ERR_NONE) {
        char name[128];
        (void)snprintf(name, sizeof name, "%.*s-%" PRId32, SLICE_ARG(p->topic), p->id);
        take_error(l, name, e);
    }
}

static void fetched(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct leader *l = arg;
    struct share *s = l->share;
    const struct wire_share_fetch_response *response = body;
    l->call = NULL;
    s->records_left += l->records_asked;
    e = e != ERR_NONE ? e : (enum err)response->error_code;
    if (e != ERR_NONE) {
        l->session.epoch = 0;
        if (l->has_sent_acks) {
            lose_acks(l, e);
        }
        take_error(l, "ShareFetch", e);
        return;
    }
    l->lock_ms = response->acquisition_lock_timeout_ms;
    l->throttle_ms = response->throttle_time_ms;
    if (l->throttle_ms > 0) {
        s->delayed_ms = max_i64(s->delayed_ms, client_now_ms(s->cli) + l->throttle_ms);
    }
    for (int32_t i = 0; i < response->responses_count; i++) {
        for (int32_t k = 0; k < response->responses[i].partitions_count; k++) {
            take_partition(l, response->responses[i].topic_id,
                           &response->responses[i].partitions[k]);
        }
    }
}

/* A lock that has expired is reported later, when its acknowledgement fails. */
static void renewed(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct leader *l = arg;
    const struct wire_share_acknowledge_response *response = body;
    l->call = NULL;
    e = e != ERR_NONE ? e : (enum err)response->error_code;
    if (e != ERR_NONE) {
        l->session.epoch = 0;
        share_session_drop_acks(&l->session);
        lose_acks(l, e);
    }
}

static void closed(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct leader *l = arg;
    struct slice message;
    l->call = NULL;
    if (e == ERR_NONE) {
        e = wire_error(wire_response(WIRE_API_SHARE_ACKNOWLEDGE), body, true, &message);
    }
    if (e != ERR_NONE && l->has_sent_acks) {
        lose_acks(l, e);
    }
}

/* ---- requests ---- */

static void send_request(struct leader *l, int16_t api, const void *request, net_call_done *done)
{
    int64_t timeout_ms =
        WAIT_MS + l->throttle_ms + client_attempt_ms(l->share->options.timeout_ms, 0);
    l->sent_ms = client_now_ms(l->share->cli);
    l->call = net_call(client_node_net(l->share->cli, l->id),
                       &(struct net_call_args){.api = api,
                                               .version = SHARE_VERSION,
                                               .request = request,
                                               .timeout_ms = timeout_ms,
                                               .done = done,
                                               .arg = l});
}

static void fetch(struct leader *l)
{
    struct share *s = l->share;
    struct arena arena = {0};
    l->records_asked = (int32_t)max_i64(min_i64(s->records_left, RECORDS_PER_FETCH), 0);
    l->has_sent_acks = share_session_has_acks(&l->session);
    s->records_left -= l->records_asked;
    bool blocks_others = s->records_left <= 0 && s->leader_count > 1;
    struct wire_share_fetch_request request = {
        .group_id = slice_str(s->options.group),
        .member_id = slice_str(s->member.id.text),
        .max_wait_ms = blocks_others ? WAIT_IN_TURN_MS : WAIT_MS,
        .min_bytes = 1,
        .max_bytes = RESPONSE_BYTES,
        .max_records = l->records_asked,
        .batch_size = RECORDS_PER_FETCH,
        .share_acquire_mode = s->options.records_max < INT64_MAX ? ACQUIRE_RECORD_LIMIT : 0};
    share_session_fill_fetch(&l->session, &arena, &request);
    send_request(l, WIRE_API_SHARE_FETCH, &request, fetched);
    arena_fini(&arena);
}

/* Renews the locks, or else closes the session. */
static void acknowledge(struct leader *l, bool renews)
{
    struct arena arena = {0};
    struct wire_share_acknowledge_request request = {.group_id = slice_str(l->share->options.group),
                                                     .member_id =
                                                         slice_str(l->share->member.id.text)};
    l->has_sent_acks = share_session_has_acks(&l->session);
    (renews ? share_session_fill_renewal : share_session_fill_close)(&l->session, &arena, &request);
    send_request(l, WIRE_API_SHARE_ACKNOWLEDGE, &request, renews ? renewed : closed);
    arena_fini(&arena);
}

/* ---- leaders ---- */

static struct leader *leader_of(struct share *s, int32_t id)
{
    for (int32_t i = 0; i < s->leader_count; i++) {
        if (s->leaders[i]->id == id) {
            return s->leaders[i];
        }
    }
    struct leader *l = ARENA_NEW(&s->cli->arena, struct leader);
    *l = (struct leader){.share = s, .id = id};
    s->leaders = GROW(&s->cli->arena, s->leaders, s->leader_count);
    s->leaders[s->leader_count++] = l;
    return l;
}

/* Adds an assigned partition to its leader's session. Errors: it has no known leader. */
static enum err route(struct share *s, const struct share_assigned *assigned)
{
    enum err why = ERR_UNKNOWN_TOPIC_ID;
    for (int32_t i = 0; i < s->options.topic_count; i++) {
        struct slice name = s->options.topics[i];
        const struct wire_metadata_response_topics *topic = cluster_find(s->cli, name);
        int32_t id = topic != NULL && uuid_eq(topic->topic_id, assigned->topic_id)
                         ? cluster_leader(s->cli, name, assigned->partition, &why)
                         : -1;
        if (id >= 0) {
            share_session_want(&leader_of(s, id)->session, assigned->topic_id, name,
                               assigned->partition);
            return ERR_NONE;
        }
    }
    return why;
}

static void route_all(struct share *s)
{
    int64_t begin_ms = client_now_ms(s->cli);
    s->is_stale = false;
    client_restart_clock(s->cli);
    if (cluster_refresh(s->cli, s->options.topics, s->options.topic_count) != ERR_NONE) {
        try_again(s, client_why(s->cli), begin_ms);
        return;
    }
    s->member.is_reassigned = false;
    for (int32_t i = 0; i < s->leader_count; i++) {
        share_session_want_none(&s->leaders[i]->session);
    }
    for (int32_t i = 0; i < s->member.assigned_count; i++) {
        enum err e = route(s, &s->member.assigned[i]);
        if (e != ERR_NONE) {
            try_again(s, err_text(e), begin_ms);
        }
    }
}

/* After a failure requests go out only with each new routing, which paces the retries. */
static void send_requests(struct share *s)
{
    int32_t first = s->next_leader;
    for (int32_t i = 0; i < s->leader_count; i++) {
        int32_t at = (first + i) % s->leader_count;
        struct leader *l = s->leaders[at];
        if (l->call != NULL) {
            client_report_stall(s->cli, l->sent_ms + l->throttle_ms, "waiting for broker %" PRId32,
                                l->id);
            continue;
        }
        if (!share_session_wants_any(&l->session)) {
            if (l->session.epoch > 0) {
                acknowledge(l, false);
            }
        } else if (s->records_left > 0) {
            s->next_leader = at + 1;
            fetch(l);
        } else if (share_session_has_acks(&l->session)) {
            fetch(l);
        }
    }
}

int64_t share_delayed_ms(const struct share *s)
{
    return s->delayed_ms;
}

enum err share_step(struct share *s)
{
    int64_t delivered = s->delivered;
    TRY(s->fatal);
    TRY(share_member_step(&s->member));
    if (s->is_stale && s->failed_ms - s->failing_ms > s->options.timeout_ms) {
        cli_complain(s->cli, "records could not be read for %" PRId64 " s: %s",
                     s->options.timeout_ms / 1000, s->reason);
        return ERR_TIMED_OUT;
    }
    if (s->is_stale && client_now_ms(s->cli) < s->failed_ms + PAUSE_MS) {
        return ERR_NONE;
    }
    if (s->is_stale || s->member.is_reassigned) {
        route_all(s);
    }
    /* The calls above turn the loop, and the caller has not processed what has come meanwhile. */
    if (s->delivered == delivered) {
        send_requests(s);
    }
    return ERR_NONE;
}

enum err share_hold(struct share *s)
{
    for (int32_t i = 0; i < s->leader_count; i++) {
        struct leader *l = s->leaders[i];
        if (l->call == NULL && share_session_has_acks(&l->session) &&
            client_now_ms(s->cli) - l->sent_ms > l->lock_ms / 3) {
            acknowledge(l, true);
        }
    }
    return share_member_step(&s->member);
}

/* ---- closing ---- */

/* Closes the sessions that are idle. False: none is open or busy. */
static bool close_idle_sessions(struct share *s)
{
    bool is_busy = false;
    for (int32_t i = 0; i < s->leader_count; i++) {
        struct leader *l = s->leaders[i];
        if (l->call == NULL && l->session.epoch > 0) {
            acknowledge(l, false);
        }
        is_busy = is_busy || l->call != NULL;
    }
    return is_busy;
}

bool share_close(struct share *s, bool are_processed, int64_t wait_ms)
{
    int64_t deadline_ms = client_now_ms(s->cli) + wait_ms;
    s->is_closing = true;
    for (int32_t i = 0; i < s->leader_count && !are_processed; i++) {
        share_session_drop_acks(&s->leaders[i]->session);
    }
    while (close_idle_sessions(s) && client_now_ms(s->cli) < deadline_ms) {
        net_loop_step(client_loop(s->cli), PAUSE_MS);
    }
    for (int32_t i = 0; i < s->leader_count; i++) {
        if (s->leaders[i]->call != NULL && s->leaders[i]->has_sent_acks) {
            lose_acks(s->leaders[i], ERR_TIMED_OUT);
        }
    }
    share_member_leave(&s->member, deadline_ms);
    return !s->has_lost_acks;
}
