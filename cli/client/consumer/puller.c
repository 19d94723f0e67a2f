/* Reading of records; see puller.h. */
#include "cli/client/consumer/puller.h"

#include <stdio.h>

#include "base/mem.h"
#include "proto/kafka/fetched.h"
#include "base/grow.h"

enum {
    FETCH_VERSION = 12,
    WAIT_MS = 500, /* how long a leader may wait for records */
    PARTITION_BYTES = 1 << 20,
    RESPONSE_BYTES = 32 << 20,
    BATCH_BYTES_MAX = 1 << 30, /* decompressed */
    PAUSE_MS = 100,
};

struct pulled {
    struct slice topic;
    int32_t id;
    int32_t leader;
    int64_t next;
    int64_t end;       /* read up to here */
    int64_t good_ms;   /* when it was read last, or when its throttling ends */
    struct pull *pull; /* the request under way; NULL: none */
    bool is_wanted;
    bool is_lost; /* the offset is not there (any more) */
};

/* A request to one leader. */
struct pull {
    struct list link;
    struct puller *puller;
    struct net_call *call;
    int32_t leader;
    int64_t silent_ms; /* from when on the leader counts as silent */
};

struct puller {
    struct puller_options options;
    struct net_loop *loop;
    struct arena arena;        /* of `partitions` */
    struct pulled *partitions; /* those of a topic are together, as a rule */
    int32_t partition_count;
    struct list pulls;
    bool is_stale;
    bool is_over; /* the callback wants no more */
    int64_t refresh_ms;
    int64_t delayed_ms;
    enum err fatal;
    char reason[256]; /* of the last failure */
};

/* ---- life ---- */

struct puller *puller_new(const struct puller_options *options)
{
    struct puller *p = MEM_NEW(struct puller);
    p->options = *options;
    p->loop = client_loop(options->cli);
    list_init(&p->pulls);
    options->cli->reads_committed = options->reads_committed;
    return p;
}

void puller_clear(struct puller *p)
{
    LIST_EACH(at, &p->pulls)
    {
        struct pull *pull = LIST_ENTRY(at, struct pull, link);
        list_remove(&pull->link);
        net_call_cancel(pull->call);
        mem_free(pull);
    }
    p->partition_count = 0;
    p->partitions = NULL;
    arena_fini(&p->arena);
    p->fatal = ERR_NONE;
    p->is_over = false;
}

static int64_t postponed(int64_t at_ms, int64_t paused_ms, int64_t now_ms)
{
    return max_i64(at_ms, min_i64(at_ms + paused_ms, now_ms));
}

void puller_resume(struct puller *p, int64_t paused_ms)
{
    int64_t now_ms = net_now_ms(p->loop);
    p->is_over = false;
    for (int32_t i = 0; i < p->partition_count; i++) {
        p->partitions[i].good_ms = postponed(p->partitions[i].good_ms, paused_ms, now_ms);
    }
    LIST_EACH(at, &p->pulls)
    {
        struct pull *pull = LIST_ENTRY(at, struct pull, link);
        pull->silent_ms = postponed(pull->silent_ms, paused_ms, now_ms);
    }
}

int64_t puller_delayed_ms(const struct puller *p)
{
    return p->delayed_ms;
}

/* ---- partitions ---- */

/* Why a partition has no leader that is known; NULL: it has one. */
static const char *learn_leader(const struct puller *p, struct pulled *pulled)
{
    struct cli *cli = p->options.cli;
    enum err why = ERR_NONE;
    pulled->leader = cluster_leader(cli, pulled->topic, pulled->id, &why);
    return pulled->leader >= 0                        ? NULL
           : cluster_find(cli, pulled->topic) == NULL ? "the topic is gone"
                                                      : err_text(why);
}

/* The partition, looked for from the `*hint`th on, which is set to the one behind it; NULL: it is
 * not read. */
static struct pulled *find(const struct puller *p, struct slice topic, int32_t id, int32_t *hint)
{
    for (int32_t i = 0; i < p->partition_count; i++) {
        int32_t at = (*hint + i) % p->partition_count;
        struct pulled *pulled = &p->partitions[at];
        if (pulled->id == id && slice_eq(pulled->topic, topic)) {
            *hint = at + 1;
            return pulled;
        }
    }
    return NULL;
}

void puller_add(struct puller *p, const struct puller_range *range)
{
    p->partitions = GROW(&p->arena, p->partitions, p->partition_count);
    const struct pulled *last =
        p->partition_count == 0 ? NULL : &p->partitions[p->partition_count - 1];
    struct pulled *pulled = &p->partitions[p->partition_count++];
    *pulled = (struct pulled){.id = range->partition,
                              .is_wanted = range->from < range->to,
                              .next = range->from,
                              .end = range->to,
                              .good_ms = net_now_ms(p->loop)};
    bool is_same = last != NULL && slice_eq(last->topic, range->topic);
    pulled->topic = is_same ? last->topic : arena_dup(&p->arena, range->topic);
    learn_leader(p, pulled);
}

int64_t puller_position(const struct puller *p, struct slice topic, int32_t partition)
{
    int32_t hint = 0;
    const struct pulled *pulled = find(p, topic, partition, &hint);
    return pulled == NULL ? -1 : pulled->next;
}

bool puller_is_done(const struct puller *p)
{
    for (int32_t i = 0; i < p->partition_count && !p->is_over; i++) {
        if (p->partitions[i].is_wanted) {
            return false;
        }
    }
    return true;
}

/* ---- what comes ---- */

static void try_again(struct puller *p, const char *why)
{
    snprintf(p->reason, sizeof p->reason, "%s", why);
    if (!p->is_stale) {
        p->is_stale = true;
        p->refresh_ms = net_now_ms(p->loop) + PAUSE_MS;
    }
}

static void advance(struct pulled *pulled, int64_t next)
{
    pulled->next = max_i64(pulled->next, next);
    pulled->is_wanted = pulled->next < pulled->end;
}

struct delivery {
    struct puller *puller;
    const struct pulled *pulled;
};

static bool deliver(void *arg, const struct wire_batch *batch, const struct wire_record *record)
{
    const struct delivery *to = arg;
    struct puller *p = to->puller;
    struct puller_record found = {.topic = to->pulled->topic,
                                  .partition = to->pulled->id,
                                  .is_append_time =
                                      wire_batch_has(batch, WIRE_BATCH_LOG_APPEND_TIME),
                                  .record = *record};
    p->is_over = !p->options.each(p->options.arg, &found);
    return !p->is_over;
}

static void deliver_batch(void *arg, const struct wire_batch *batch)
{
    const struct delivery *to = arg;
    const struct puller_options *options = &to->puller->options;
    if (batch->base_offset < to->pulled->end) {
        options->each_batch(options->arg, to->pulled->topic, to->pulled->id, batch);
    }
}

static enum err read_batches(struct puller *p, struct pulled *pulled,
                             const struct wire_fetch_response_responses_partitions *result)
{
    if (p->is_over || !pulled->is_wanted) {
        return ERR_NONE;
    }
    struct wire_fetched reader = {.position = &pulled->next,
                                  .until = pulled->end,
                                  .batch_bytes_max = BATCH_BYTES_MAX,
                                  .bytes_max = SIZE_MAX,
                                  .each = deliver,
                                  .each_batch =
                                      p->options.each_batch != NULL ? deliver_batch : NULL,
                                  .arg = &(struct delivery){p, pulled}};
    enum err e = wire_fetched_read(&reader, result);
    advance(pulled, pulled->next);
    return e;
}

static void refuse(struct puller *p, const struct pulled *pulled, enum err e)
{
    p->fatal = e;
    cli_say(p->options.cli, "%.*s-%" PRId32 " cannot be read at offset %" PRId64 ": %s",
            SLICE_ARG(pulled->topic), pulled->id, pulled->next, err_text(e));
}

/* `is_empty`: no partition of the response has records, so it is not that others have filled it. */
static void take_partition(struct puller *p, struct pulled *pulled,
                           const struct wire_fetch_response_responses_partitions *result,
                           bool is_empty)
{
    int64_t end = p->options.reads_committed ? result->last_stable_offset : result->high_watermark;
    enum err e = (enum err)result->error_code;
    if (e == ERR_OFFSET_OUT_OF_RANGE) {
        pulled->is_lost = true;
    } else if (e != ERR_NONE && err_class(e) == ERR_CLASS_RETRY) {
        try_again(p, err_text(e));
    } else if (e != ERR_NONE) {
        refuse(p, pulled, e);
    } else if (is_empty && pulled->next < end) {
        snprintf(p->reason, sizeof p->reason,
                 "its leader sends no records; if they are tiered, craft doctor tells why");
    } else {
        pulled->good_ms = net_now_ms(p->loop);
        e = read_batches(p, pulled, result);
        if (e != ERR_NONE) {
            refuse(p, pulled, e);
        }
    }
}

static bool has_records(const struct wire_fetch_response *response)
{
    for (int32_t i = 0; i < response->responses_count; i++) {
        for (int32_t k = 0; k < response->responses[i].partitions_count; k++) {
            if (response->responses[i].partitions[k].records.len > 0) {
                return true;
            }
        }
    }
    return false;
}

static void take_response(struct pull *pull, const struct wire_fetch_response *response)
{
    struct puller *p = pull->puller;
    if (response->error_code != 0) {
        try_again(p, err_text((enum err)response->error_code));
    }
    int32_t hint = 0;
    bool is_empty = !has_records(response);
    for (int32_t i = 0; i < response->responses_count; i++) {
        for (int32_t k = 0; k < response->responses[i].partitions_count; k++) {
            const struct wire_fetch_response_responses_partitions *result =
                &response->responses[i].partitions[k];
            struct pulled *pulled =
                find(p, response->responses[i].topic, result->partition_index, &hint);
            if (pulled != NULL && pulled->pull == pull) {
                take_partition(p, pulled, result, is_empty);
            }
        }
    }
    if (response->throttle_time_ms > 0) {
        int64_t until_ms = net_now_ms(p->loop) + response->throttle_time_ms;
        p->delayed_ms = max_i64(p->delayed_ms, until_ms);
        for (int32_t i = 0; i < p->partition_count; i++) {
            if (p->partitions[i].pull == pull) {
                p->partitions[i].good_ms = until_ms;
            }
        }
    }
}

static void answered(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct pull *pull = arg;
    struct puller *p = pull->puller;
    if (e == ERR_NONE) {
        take_response(pull, response);
    } else {
        struct net_client *net = client_node_net(p->options.cli, pull->leader);
        const char *failure = net == NULL ? NULL : net_client_failure(net);
        char why[256];
        snprintf(why, sizeof why, "broker %" PRId32 ": %s", pull->leader,
                 failure != NULL ? failure : err_text(e));
        try_again(p, why);
    }
    for (int32_t i = 0; i < p->partition_count; i++) {
        if (p->partitions[i].pull == pull) {
            p->partitions[i].pull = NULL;
        }
    }
    list_remove(&pull->link);
    mem_free(pull);
}

/* ---- asking ---- */

/* What `pull`'s leader leads, topic by topic. */
static void fill(struct puller *p, struct pull *pull, struct arena *arena,
                 struct wire_fetch_request *request)
{
    request->topics = wire_new_array(&wire_msg_fetch_request_topics, arena, p->partition_count);
    struct wire_fetch_request_topics *topic = NULL;
    for (int32_t i = 0; i < p->partition_count; i++) {
        struct pulled *pulled = &p->partitions[i];
        if (!pulled->is_wanted || pulled->leader != pull->leader) {
            continue;
        }
        if (topic == NULL || !slice_eq(topic->topic, pulled->topic)) {
            topic = &request->topics[request->topics_count++];
            topic->topic = pulled->topic;
            topic->partitions = wire_new_array(&wire_msg_fetch_request_topics_partitions, arena,
                                               p->partition_count - i);
        }
        struct wire_fetch_request_topics_partitions *row =
            &topic->partitions[topic->partitions_count++];
        row->partition = pulled->id;
        row->fetch_offset = pulled->next;
        row->partition_max_bytes =
            p->options.partition_bytes > 0 ? p->options.partition_bytes : PARTITION_BYTES;
        pulled->pull = pull;
        pull->silent_ms = max_i64(pull->silent_ms, pulled->good_ms);
    }
}

static void ask(struct puller *p, int32_t leader)
{
    struct arena arena = {0};
    struct pull *pull = MEM_NEW(struct pull);
    pull->puller = p;
    pull->leader = leader;
    pull->silent_ms = net_now_ms(p->loop);
    list_add_tail(&p->pulls, &pull->link);
    struct wire_fetch_request request;
    wire_init(&wire_msg_fetch_request, &request);
    request.max_wait_ms = p->options.never_waits ? 0 : WAIT_MS;
    request.min_bytes = 1;
    request.max_bytes = RESPONSE_BYTES;
    request.isolation_level = p->options.reads_committed;
    request.session_epoch = -1; /* no session */
    fill(p, pull, &arena, &request);
    struct net_call_args args = {.api = WIRE_API_FETCH,
                                 .version = FETCH_VERSION,
                                 .request = &request,
                                 .done = answered,
                                 .arg = pull};
    pull->call = net_call(client_node_net(p->options.cli, leader), &args);
    arena_fini(&arena);
}

/* Ends the requests whose leader is silent. A response may take any time while it is arriving. */
static void drop_silent(struct puller *p)
{
    int64_t now_ms = net_now_ms(p->loop);
    int64_t limit_ms = WAIT_MS + client_attempt_ms(p->options.timeout_ms, p->options.request_ms);
    LIST_EACH(at, &p->pulls)
    {
        struct pull *pull = LIST_ENTRY(at, struct pull, link);
        struct net_client *net = client_node_net(p->options.cli, pull->leader);
        if (net_client_is_receiving(net)) {
            pull->silent_ms = now_ms;
            p->delayed_ms = max_i64(p->delayed_ms, now_ms);
        } else if (now_ms - pull->silent_ms > limit_ms) {
            net_call_cancel(pull->call);
            answered(pull, ERR_TIMED_OUT, NULL, NULL);
            net_client_disconnect(net);
            return;
        }
    }
}

static bool is_busy(const struct puller *p, int32_t leader)
{
    LIST_EACH(at, &p->pulls)
    {
        if (LIST_ENTRY(at, struct pull, link)->leader == leader) {
            return true;
        }
    }
    return false;
}

/* Refreshes the leaders when that is due. Returns whether they may be asked, which paces retries.
 */
static bool maybe_refresh(struct puller *p)
{
    struct cli *cli = p->options.cli;
    if (!p->is_stale || p->refresh_ms > net_now_ms(p->loop)) {
        return !p->is_stale;
    }
    struct arena arena = {0};
    struct slice *names = ARENA_ARRAY(&arena, (size_t)p->partition_count + 1, struct slice);
    for (int32_t i = 0; i < p->partition_count; i++) {
        names[i] = p->partitions[i].topic;
    }
    p->is_stale = false;
    client_restart_clock(cli);
    enum err e = cluster_refresh(cli, names, p->partition_count);
    arena_fini(&arena);
    if (e != ERR_NONE) {
        try_again(p, client_why(cli));
        return false;
    }
    for (int32_t i = 0; i < p->partition_count; i++) {
        const char *why = learn_leader(p, &p->partitions[i]);
        if (why != NULL && p->partitions[i].is_wanted) {
            try_again(p, why);
        }
    }
    return true;
}

/* ---- offsets that are not there ---- */

static enum err find_end(struct puller *p, const struct pulled *pulled, int64_t timestamp,
                         int64_t *out)
{
    struct part part = {.topic = pulled->topic, .partition = pulled->id};
    TRY(cluster_offsets(p->options.cli, &(struct parts){&part, 1, 0}, timestamp));
    *out = part.offset;
    return part.error;
}

static enum err reset(struct puller *p, struct pulled *pulled, int64_t start, int64_t end)
{
    int64_t next = pulled->next < start ? start : end;
    switch (p->options.reset) {
    case PULLER_NONE:
        cli_say(p->options.cli,
                "%.*s-%" PRId32 " has no offset %" PRId64 ", only %" PRId64 " to %" PRId64,
                SLICE_ARG(pulled->topic), pulled->id, pulled->next, start, end);
        return ERR_OFFSET_OUT_OF_RANGE;
    case PULLER_NEAREST:
        cli_say(p->options.cli,
                "%.*s-%" PRId32 " has no offset %" PRId64 " any more; going on with %" PRId64,
                SLICE_ARG(pulled->topic), pulled->id, pulled->next, next);
        break;
    case PULLER_EARLIEST:
        next = start;
        break;
    case PULLER_LATEST:
        next = end;
        break;
    }
    pulled->next = next;
    advance(pulled, next);
    return ERR_NONE;
}

/* Retention took records before they were read, or a leader lost some. */
static enum err find_again(struct puller *p, struct pulled *pulled)
{
    int64_t start = -1;
    int64_t end = -1;
    client_restart_clock(p->options.cli);
    enum err e = find_end(p, pulled, CLUSTER_EARLIEST, &start);
    if (e == ERR_NONE) {
        e = find_end(p, pulled, CLUSTER_LATEST, &end);
    }
    if (e != ERR_NONE) {
        try_again(p, err_text(e));
        return err_class(e) == ERR_CLASS_RETRY ? ERR_NONE : e;
    }
    pulled->is_lost = false;
    return pulled->next < start || pulled->next > end ? reset(p, pulled, start, end) : ERR_NONE;
}

static void complain(const struct puller *p, const struct pulled *pulled, int64_t for_ms)
{
    cli_say(p->options.cli, "%.*s-%" PRId32 " could not be read for %" PRId64 " s: %s",
            SLICE_ARG(pulled->topic), pulled->id, for_ms / 1000,
            p->reason[0] == '\0' ? "it has no leader" : p->reason);
}

static enum err check(struct puller *p, struct pulled *pulled)
{
    if (pulled->is_lost && pulled->pull == NULL) {
        TRY(find_again(p, pulled));
    }
    if (pulled->pull == NULL && net_now_ms(p->loop) - pulled->good_ms > p->options.timeout_ms) {
        complain(p, pulled, p->options.timeout_ms);
        return ERR_TIMED_OUT;
    }
    client_report_stall(p->options.cli, max_i64(pulled->good_ms, p->delayed_ms),
                        "reading %.*s-%" PRId32 ": %s", SLICE_ARG(pulled->topic), pulled->id,
                        p->reason[0] == '\0' ? "its leader does not respond" : p->reason);
    return ERR_NONE;
}

bool puller_complain_of_unread(const struct puller *p)
{
    enum { UNREAD_MS = 10000 }; /* longer than a failover */
    for (int32_t i = 0; i < p->partition_count && p->options.timeout_ms < INT64_MAX; i++) {
        const struct pulled *pulled = &p->partitions[i];
        if (pulled->is_wanted && net_now_ms(p->loop) - pulled->good_ms > UNREAD_MS) {
            complain(p, pulled, net_now_ms(p->loop) - pulled->good_ms);
            return true;
        }
    }
    return false;
}

enum err puller_step(struct puller *p)
{
    drop_silent(p);
    bool may_ask = maybe_refresh(p);
    for (int32_t i = 0; i < p->partition_count && !p->is_over; i++) {
        struct pulled *pulled = &p->partitions[i];
        if (!pulled->is_wanted) {
            continue;
        }
        TRY(p->fatal);
        TRY(check(p, pulled));
        if (!may_ask || pulled->pull != NULL || !pulled->is_wanted) {
            continue;
        }
        if (!client_has_node(p->options.cli, pulled->leader)) {
            const char *why = learn_leader(p, pulled);
            try_again(p, why != NULL ? why : "it has no leader");
        } else if (!is_busy(p, pulled->leader)) {
            ask(p, pulled->leader);
        }
    }
    return p->fatal;
}
