/* The world of test_txn_random.c: the log of the coordinator, partitions as small models, and
 * producers that follow the protocol. */
#ifndef TEST_TXN_WORLD_H
#define TEST_TXN_WORLD_H

#include "base/list.h"
#include "base/prng.h"
#include "tests/unit/broker/test_txn_fixture.h"

enum {
    IDS = 4,
    PRODUCERS = 2 * IDS, /* two for each transactional id, in each other's way */
    PARTITIONS = 5,
    STEP_MS = 50,
    ATTEMPTS_MAX = 20000,
    LATE_MAX = 64,
    TIMEOUT_MS = 20000,
};

/* A transaction as its producer sees it, and what became of its writes. */
struct attempt {
    bool asked_to_commit;
    bool told_committed;
    int open;
    int committed;
    int aborted;
};

struct open_append {
    struct list node;
    uint64_t id;
    int64_t due_ms;
    struct shard_record record; /* in the world's arena */
};

struct open_marker {
    struct list node;
    struct txn_marker marker;
    int32_t partition;
    int coordinator;
    int64_t due_ms;
};

/* What a partition knows of a producer id. */
struct partition_producer {
    int64_t id;
    int16_t epoch;
    int coordinator; /* of its last marker */
    int attempt;     /* of the open transaction, −1: none */
    int writes;
    uint64_t markers; /* a write that was allowed before the last one comes too late */
};

enum { KNOWN_MAX = 64 };

struct partition {
    struct partition_producer known[KNOWN_MAX];
    int known_count;
};

enum producer_state { INIT, IDLE, ADD, ENDING };

struct producer {
    int id; /* of its transactional id */
    bool v2;
    enum producer_state state;
    int64_t producer_id;
    int16_t epoch;
    int attempt;
    int writes_left;
    int32_t partition;
    uint64_t markers; /* that the partition had seen when it was asked */
    bool commit;
    int64_t wake_ms;
    size_t waiting; /* token, 0: none */
};

/* A request that comes a second time, late. */
struct late {
    txf_call *call;
    struct txn_request request;
    struct txn_partition partition;
    int64_t due_ms;
};

struct world {
    struct prng prng;
    struct txn_config config;
    struct txn_shard *shard;
    struct txn_time now;
    struct txn_effects out;
    struct arena arena;
    bool wild;
    bool settled; /* nothing of the wild time is left: no more errors */
    bool closing; /* no new transactions */
    int coordinator;
    int64_t next_id;
    struct list appends; /* struct open_append */
    struct list markers; /* struct open_marker */
    struct shard_record *log;
    size_t log_count;
    struct partition partitions[PARTITIONS];
    struct producer producers[PRODUCERS];
    struct attempt attempts[ATTEMPTS_MAX];
    int attempts_count;
    int writes;
    struct late late[LATE_MAX];
    int late_count;
    struct txn_reply *replies; /* by token */
    bool *answered;
    size_t tokens;
};

enum { RECORDS_MAX = 200000, TOKENS_MAX = 400000 };

static const char *const NAMES[IDS] = {"a", "b", "c", "d"};

static bool chance(struct world *w, uint64_t per_mille)
{
    return w->wild && prng_chance(&w->prng, per_mille, 1000);
}

/* ---- the log ---- */

static void take_append(struct world *w, struct open_append *a, bool survives)
{
    list_remove(&a->node);
    if (survives) {
        ck_assert_uint_lt(w->log_count, RECORDS_MAX);
        w->log[w->log_count++] = a->record;
    }
}

static void absorb(struct world *w)
{
    for (const struct shard_append *a = w->out.appends; a != NULL; a = a->next) {
        struct open_append *open = MEM_NEW(struct open_append);
        ck_assert_uint_eq(a->records_count, 1);
        open->id = a->id;
        open->due_ms = w->now.mono_ms + (int64_t)prng_below(&w->prng, w->wild ? 400 : 60);
        open->record = (struct shard_record){.key = arena_dup(&w->arena, a->records[0].key),
                                             .value = arena_dup(&w->arena, a->records[0].value)};
        list_add_tail(&w->appends, &open->node);
    }
    for (const struct txn_marker *m = w->out.markers; m != NULL; m = m->next) {
        for (size_t i = 0; i < m->partitions_count; i++) {
            struct open_marker *open = MEM_NEW(struct open_marker);
            open->marker = *m;
            open->partition = m->partitions[i].index;
            open->coordinator = w->coordinator;
            open->due_ms = w->now.mono_ms + (int64_t)prng_below(&w->prng, w->wild ? 2000 : 60);
            list_add_tail(&w->markers, &open->node);
        }
    }
    for (const struct txn_reply *r = w->out.replies; r != NULL; r = r->next) {
        size_t token = (size_t)(uintptr_t)r->token;
        ck_assert_msg(!w->answered[token], "token %zu is answered twice", token);
        w->answered[token] = true;
        w->replies[token] = *r;
    }
    txn_effects_clear(&w->out);
}

/* In order; some are refused before they are written. */
static void run_log(struct world *w)
{
    while (!list_empty(&w->appends)) {
        struct open_append *a = LIST_ENTRY(w->appends.next, struct open_append, node);
        if (a->due_ms > w->now.mono_ms) {
            return;
        }
        bool refused = chance(w, 50);
        take_append(w, a, !refused);
        txn_shard_append_done(w->shard, a->id, refused ? ERR_NOT_ENOUGH_REPLICAS : ERR_NONE, w->now,
                              &w->out);
        txn_shard_verify(w->shard);
        mem_free(a);
        absorb(w);
    }
}

/* ---- partitions ---- */

static struct partition_producer *known_by(struct partition *p, int64_t producer_id)
{
    for (int i = 0; i < p->known_count; i++) {
        if (p->known[i].id == producer_id) {
            return &p->known[i];
        }
    }
    ck_assert_int_lt(p->known_count, KNOWN_MAX);
    p->known[p->known_count] =
        (struct partition_producer){.id = producer_id, .epoch = -1, .attempt = -1};
    return &p->known[p->known_count++];
}

/* False: it is refused, as the producer or the coordinator has a newer epoch. */
static bool write_marker(struct world *w, const struct open_marker *m)
{
    struct partition_producer *k = known_by(&w->partitions[m->partition], m->marker.producer_id);
    bool stale = m->marker.producer_epoch == k->epoch && k->attempt >= 0 &&
                 w->config.level == 2; /* KIP-1228: it is of the transaction before */
    if (m->coordinator < k->coordinator || m->marker.producer_epoch < k->epoch || stale) {
        return false;
    }
    if (k->attempt >= 0) {
        struct attempt *a = &w->attempts[k->attempt];
        a->open -= k->writes;
        *(m->marker.commit ? &a->committed : &a->aborted) += k->writes;
    }
    k->markers++;
    k->epoch = m->marker.producer_epoch;
    k->coordinator = m->coordinator;
    k->attempt = -1;
    k->writes = 0;
    return true;
}

static void run_markers(struct world *w)
{
    LIST_EACH(node, &w->markers)
    {
        struct open_marker *m = LIST_ENTRY(node, struct open_marker, node);
        if (m->due_ms > w->now.mono_ms) {
            continue;
        }
        list_remove(node);
        bool written = write_marker(w, m);
        struct txn_partition p = {slice_str("t"), m->partition};
        if (written && m->coordinator == w->coordinator) {
            txn_shard_marked(w->shard, m->marker.id, &p, w->now, &w->out);
            txn_shard_verify(w->shard);
        }
        mem_free(m);
        absorb(w);
    }
}

/* A write that the coordinator has allowed. False: too late. */
static bool write_record(struct world *w, struct producer *p)
{
    struct partition_producer *k = known_by(&w->partitions[p->partition], p->producer_id);
    if (p->epoch < k->epoch || (!p->v2 && p->markers != k->markers)) {
        return false;
    }
    ck_assert_msg(k->attempt < 0 || k->attempt == p->attempt, "two transactions are one");
    k->epoch = p->epoch;
    k->attempt = p->attempt;
    k->writes++;
    w->attempts[p->attempt].open++;
    w->writes++;
    return true;
}

/* ---- producers ---- */

static void send(struct world *w, struct producer *p, txf_call *call, struct txn_request request)
{
    size_t token = w->tokens++;
    ck_assert_uint_lt(token, TOKENS_MAX);
    request.token = (void *)(uintptr_t)token;
    request.id = slice_str(NAMES[p->id]);
    request.v2 = p->v2;
    call(w->shard, &request, w->now, &w->out);
    txn_shard_verify(w->shard);
    absorb(w);
    p->waiting = token;
    p->wake_ms = w->now.mono_ms + 3000; /* then it asks again */
    if (p->v2 && chance(w, 100) && w->late_count < LATE_MAX) {
        struct late *late = &w->late[w->late_count++];
        *late = (struct late){.call = call, .request = request};
        late->due_ms = w->now.mono_ms + (int64_t)prng_below(&w->prng, 10000);
        if (request.partitions_count > 0) {
            late->partition = request.partitions[0];
        }
    }
}

/* Only the second protocol bears requests that come again when the next transaction runs. */
static void run_late_requests(struct world *w)
{
    for (int i = 0; i < w->late_count; i++) {
        struct late late = w->late[i];
        if (late.due_ms > w->now.mono_ms) {
            continue;
        }
        w->late[i--] = w->late[--w->late_count];
        late.request.partitions = late.request.partitions_count > 0 ? &late.partition : NULL;
        late.request.token = (void *)(uintptr_t)w->tokens++;
        late.call(w->shard, &late.request, w->now, &w->out);
        txn_shard_verify(w->shard);
        absorb(w);
    }
}

static void send_next(struct world *w, struct producer *p)
{
    struct txn_partition partition = {slice_str("t"), p->partition};
    struct txn_request request = {
        .producer_id = p->producer_id, .producer_epoch = p->epoch, .commit = p->commit};
    switch (p->state) {
    case INIT:
        request.timeout_ms = TIMEOUT_MS;
        request.producer_id = -1;
        request.producer_epoch = -1;
        send(w, p, txn_shard_init, request);
        break;
    case ADD:
        p->markers = known_by(&w->partitions[p->partition], p->producer_id)->markers;
        request.partitions = &partition;
        request.partitions_count = 1;
        send(w, p, txn_shard_add, request);
        break;
    case ENDING:
        w->attempts[p->attempt].asked_to_commit |= p->commit;
        send(w, p, txn_shard_end, request);
        break;
    case IDLE:
        break;
    }
}

static void next_write(struct world *w, struct producer *p)
{
    if (p->writes_left-- > 0) {
        p->partition = (int32_t)prng_below(&w->prng, PARTITIONS);
        p->state = ADD;
    } else {
        p->state = ENDING;
        p->commit = !prng_chance(&w->prng, 1, 4);
    }
}

static void begin(struct world *w, struct producer *p)
{
    ck_assert_int_lt(w->attempts_count, ATTEMPTS_MAX);
    p->attempt = w->attempts_count++;
    p->writes_left = 1 + (int)prng_below(&w->prng, 4);
    next_write(w, p);
}

static bool is_retriable(enum err error)
{
    return error == ERR_CONCURRENT_TRANSACTIONS || error == ERR_COORDINATOR_NOT_AVAILABLE ||
           error == ERR_NOT_COORDINATOR || error == ERR_COORDINATOR_LOAD_IN_PROGRESS;
}

static void hear(struct world *w, struct producer *p, const struct txn_reply *reply)
{
    p->waiting = 0;
    p->wake_ms = w->now.mono_ms + (int64_t)prng_below(&w->prng, 100);
    if (is_retriable(reply->error)) {
        return;
    }
    if (reply->error != ERR_NONE) {
        ck_assert_msg(p->state != INIT, "error %s", err_name(reply->error));
        ck_assert_msg(!w->settled, "%s in the calm", err_name(reply->error));
        p->state = INIT;
    } else if (p->state == INIT) {
        p->producer_id = reply->producer_id;
        p->epoch = reply->producer_epoch;
        p->state = IDLE;
    } else if (p->state == ADD) {
        if (write_record(w, p)) {
            next_write(w, p);
        } else {
            p->state = INIT;
        }
    } else {
        w->attempts[p->attempt].told_committed = p->commit;
        p->state = IDLE;
        if (p->v2) {
            p->producer_id = reply->producer_id;
            p->epoch = reply->producer_epoch;
        }
    }
}

static void producer_step(struct world *w, struct producer *p)
{
    /* In the calm the second of each id is gone. */
    bool gone = !w->wild && p->id != p - w->producers;
    if (gone) {
        return;
    }
    if (p->waiting != 0 && w->answered[p->waiting]) {
        if (chance(w, 50)) {
            p->waiting = 0; /* the answer is lost */
        } else {
            hear(w, p, &w->replies[p->waiting]);
        }
    }
    if (chance(w, 3)) {
        p->state = INIT; /* it died */
        p->waiting = 0;
        p->wake_ms = w->now.mono_ms + (int64_t)prng_below(&w->prng, 30000);
    }
    if (w->now.mono_ms < p->wake_ms) {
        return;
    }
    if (p->state == IDLE && !w->closing) {
        begin(w, p);
    }
    send_next(w, p);
}

/* ---- life ---- */

static int64_t new_id(void *arg)
{
    struct world *w = arg;
    return chance(w, 10) ? -1 : w->next_id++;
}

static struct world *world_new(uint64_t seed)
{
    struct world *w = MEM_NEW(struct world);
    prng_init(&w->prng, seed);
    list_init(&w->appends);
    list_init(&w->markers);
    w->log = mem_zalloc(RECORDS_MAX, sizeof *w->log);
    w->replies = mem_zalloc(TOKENS_MAX, sizeof *w->replies);
    w->answered = mem_zalloc(TOKENS_MAX, sizeof *w->answered);
    w->tokens = 1;
    w->config = txn_config_defaults();
    w->config.level = seed % 2 == 0 ? 2 : 1;
    w->config.new_id = new_id;
    w->config.new_id_arg = w;
    w->now = (struct txn_time){.mono_ms = 1, .wall_ms = INT64_C(1700000000000)};
    for (int i = 0; i < PRODUCERS; i++) {
        w->producers[i].id = i % IDS;
        w->producers[i].v2 = w->config.level == 2;
    }
    return w;
}

static void world_free(struct world *w)
{
    while (!list_empty(&w->appends)) {
        struct open_append *a = LIST_ENTRY(w->appends.next, struct open_append, node);
        list_remove(&a->node);
        mem_free(a);
    }
    while (!list_empty(&w->markers)) {
        struct open_marker *m = LIST_ENTRY(w->markers.next, struct open_marker, node);
        list_remove(&m->node);
        mem_free(m);
    }
    for (size_t i = 1; i < w->tokens; i++) {
        ck_assert_msg(w->answered[i], "token %zu has no answer", i);
    }
    arena_fini(&w->arena);
    mem_free(w->log);
    mem_free(w->replies);
    mem_free(w->answered);
    mem_free(w);
}

#endif
