/* A driver of one transaction shard for the tests: a log of records in memory, markers that are
 * carried out when the test says so, the invariants checked after every step. */
#ifndef TEST_TXN_FIXTURE_H
#define TEST_TXN_FIXTURE_H

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "broker/txn/txn.h"
#include "tests/unit/unit.h"

enum { TXF_MAX = 4096 };

struct txf_append {
    uint64_t id;
    size_t first; /* in `log` */
    size_t count;
    bool open;
};

/* A partition that waits for its marker. */
struct txf_marker {
    struct txn_marker marker;
    struct txn_partition partition;
    bool done;
};

struct txf {
    struct txn_config config;
    struct txn_shard *shard;
    struct txn_time now;
    struct txn_effects out;
    struct arena arena;
    int64_t next_id; /* of producers; −1: none at hand */
    bool hold;       /* appends stay open until txf_decide() */
    struct shard_record log[TXF_MAX];
    bool lost[TXF_MAX]; /* the record did not get into the log */
    size_t log_count;
    struct txf_append appends[TXF_MAX];
    size_t appends_count;
    struct txf_marker markers[TXF_MAX];
    size_t markers_count;
    struct txn_reply replies[TXF_MAX]; /* by token */
    bool answered[TXF_MAX];
    size_t tokens;
};

static inline int64_t txf_new_id(void *arg)
{
    struct txf *f = arg;
    return f->next_id < 0 ? -1 : f->next_id++;
}

static inline void txf_absorb(struct txf *f);

static inline void txf_settle(struct txf *f, struct txf_append *a, enum err error)
{
    ck_assert(a->open);
    a->open = false;
    for (size_t i = 0; error != ERR_NONE && i < a->count; i++) {
        f->lost[a->first + i] = true;
    }
    txn_shard_append_done(f->shard, a->id, error, f->now, &f->out);
    txn_shard_verify(f->shard);
    txf_absorb(f);
}

static inline void txf_take_append(struct txf *f, const struct shard_append *append)
{
    ck_assert_uint_lt(f->appends_count, TXF_MAX);
    ck_assert_uint_gt(append->records_count, 0);
    f->appends[f->appends_count++] =
        (struct txf_append){append->id, f->log_count, append->records_count, true};
    for (size_t i = 0; i < append->records_count; i++) {
        ck_assert_uint_lt(f->log_count, TXF_MAX);
        f->log[f->log_count++] =
            (struct shard_record){.key = arena_dup(&f->arena, append->records[i].key),
                                  .value = arena_dup(&f->arena, append->records[i].value)};
    }
}

static inline void txf_take_marker(struct txf *f, const struct txn_marker *marker)
{
    ck_assert_uint_gt(marker->partitions_count, 0);
    for (size_t i = 0; i < marker->partitions_count; i++) {
        const struct txn_partition *p = &marker->partitions[i];
        f->markers[f->markers_count++] =
            (struct txf_marker){*marker, {arena_dup(&f->arena, p->topic), p->index}, false};
    }
}

/* Obeys the effects as a driver would. */
static inline void txf_absorb(struct txf *f)
{
    for (const struct shard_append *a = f->out.appends; a != NULL; a = a->next) {
        txf_take_append(f, a);
    }
    for (const struct txn_marker *m = f->out.markers; m != NULL; m = m->next) {
        txf_take_marker(f, m);
    }
    for (const struct txn_reply *r = f->out.replies; r != NULL; r = r->next) {
        size_t token = (size_t)(uintptr_t)r->token;
        ck_assert_uint_lt(token, f->tokens);
        ck_assert_msg(!f->answered[token], "token %zu is answered twice", token);
        f->answered[token] = true;
        f->replies[token] = *r;
    }
    txn_effects_clear(&f->out);
    for (size_t i = 0; !f->hold && i < f->appends_count; i++) {
        if (f->appends[i].open) {
            txf_settle(f, &f->appends[i], ERR_NONE);
        }
    }
}

/* All open appends get their fate, in log order. */
static inline void txf_decide(struct txf *f, enum err error)
{
    size_t count = f->appends_count;
    for (size_t i = 0; i < count; i++) {
        if (f->appends[i].open) {
            txf_settle(f, &f->appends[i], error);
        }
    }
}

/* The partitions have their markers. */
static inline void txf_mark(struct txf *f)
{
    for (size_t i = 0; i < f->markers_count; i++) {
        struct txf_marker *m = &f->markers[i];
        if (!m->done) {
            m->done = true;
            txn_shard_marked(f->shard, m->marker.id, &m->partition, f->now, &f->out);
            txn_shard_verify(f->shard);
            txf_absorb(f);
        }
    }
}

static inline void txf_load(struct txf *f)
{
    f->shard = txn_shard_new(&f->config, NULL);
    for (size_t i = 0; i < f->log_count; i++) {
        if (!f->lost[i]) {
            ck_assert_int_eq(txn_shard_replay(f->shard, f->log[i].key, f->log[i].value), ERR_NONE);
        }
    }
    txn_shard_loaded(f->shard, f->now, &f->out);
    txn_shard_verify(f->shard);
    txf_absorb(f);
}

static inline struct txf *txf_new(int16_t level)
{
    struct txf *f = MEM_NEW(struct txf);
    f->config = txn_config_defaults();
    f->config.level = level;
    f->config.new_id = txf_new_id;
    f->config.new_id_arg = f;
    f->now = (struct txn_time){.mono_ms = 1000, .wall_ms = INT64_C(1700000000000)};
    f->next_id = 100;
    txf_load(f);
    return f;
}

static inline void txf_unload(struct txf *f)
{
    txn_shard_unload(f->shard, &f->out);
    txn_shard_verify(f->shard);
    f->hold = true;
    txf_absorb(f);
    txn_shard_free(f->shard);
    for (size_t i = 0; i < f->appends_count; i++) {
        f->appends[i].open = false;
    }
    f->hold = false;
}

/* Another coordinator takes over; all that was appended is in the log. */
static inline void txf_failover(struct txf *f)
{
    txf_unload(f);
    f->markers_count = 0;
    txf_load(f);
}

static inline void txf_free(struct txf *f)
{
    txf_unload(f);
    for (size_t i = 1; i < f->tokens; i++) {
        ck_assert_msg(f->answered[i], "token %zu has no answer", i);
    }
    arena_fini(&f->arena);
    mem_free(f);
}

static inline void txf_pass(struct txf *f, int64_t ms)
{
    f->now.mono_ms += ms;
    f->now.wall_ms += ms;
    if (txn_shard_deadline(f->shard) <= f->now.mono_ms) {
        txn_shard_tick(f->shard, f->now, &f->out);
        txn_shard_verify(f->shard);
        txf_absorb(f);
    }
}

/* ---- requests ---- */

typedef void txf_call(struct txn_shard *shard, const struct txn_request *request,
                      struct txn_time now, struct txn_effects *out);

/* The token of the request. */
static inline size_t txf_send(struct txf *f, txf_call *call, struct txn_request request)
{
    f->tokens += f->tokens == 0;
    size_t token = f->tokens++;
    ck_assert_uint_lt(token, TXF_MAX);
    request.token = (void *)(uintptr_t)token;
    call(f->shard, &request, f->now, &f->out);
    txn_shard_verify(f->shard);
    txf_absorb(f);
    return token;
}

/* The answer, with the error TIMED_OUT when there is none yet. */
static inline struct txn_reply txf_answer(const struct txf *f, size_t token)
{
    return f->answered[token] ? f->replies[token] : (struct txn_reply){.error = ERR_TIMED_OUT};
}

struct txf_who {
    int64_t id;
    int16_t epoch;
};

static inline struct txn_reply txf_init(struct txf *f, struct txf_who who)
{
    struct txn_request request = {.id = slice_str("tx"),
                                  .producer_id = who.id,
                                  .producer_epoch = who.epoch,
                                  .timeout_ms = 60000};
    return txf_answer(f, txf_send(f, txn_shard_init, request));
}

static inline struct txn_reply txf_init_new(struct txf *f)
{
    return txf_init(f, (struct txf_who){-1, -1});
}

static inline enum err txf_add(struct txf *f, struct txf_who who, int32_t partition, bool v2)
{
    struct txn_partition p = {slice_str("t"), partition};
    struct txn_request request = {.id = slice_str("tx"),
                                  .producer_id = who.id,
                                  .producer_epoch = who.epoch,
                                  .v2 = v2,
                                  .partitions = &p,
                                  .partitions_count = 1};
    return txf_answer(f, txf_send(f, txn_shard_add, request)).error;
}

static inline struct txn_reply txf_end(struct txf *f, struct txf_who who, bool commit, bool v2)
{
    struct txn_request request = {.id = slice_str("tx"),
                                  .producer_id = who.id,
                                  .producer_epoch = who.epoch,
                                  .v2 = v2,
                                  .commit = commit};
    return txf_answer(f, txf_send(f, txn_shard_end, request));
}

static inline enum err txf_ask(struct txf *f, struct txf_who who, int32_t partition)
{
    struct txn_partition p = {slice_str("t"), partition};
    struct txn_request request = {.id = slice_str("tx"),
                                  .producer_id = who.id,
                                  .producer_epoch = who.epoch,
                                  .partitions = &p,
                                  .partitions_count = 1};
    enum err each = ERR_NONE;
    enum err error = txn_shard_ask(f->shard, &request, &each);
    return error == ERR_NONE ? each : error;
}

/* "Empty" …, "none": the id is not known. */
static inline const char *txf_state(const struct txf *f)
{
    struct txn_info info;
    return txn_shard_describe(f->shard, slice_str("tx"), &info) == ERR_NONE
               ? txn_state_name(info.state)
               : "none";
}

static inline int txf_run(TCase *tc)
{
    Suite *suite = suite_create("txn");
    tcase_set_timeout(tc, 100);
    return unit_run(suite, tc);
}

#endif
