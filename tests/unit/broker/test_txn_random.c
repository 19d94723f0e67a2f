/* Producers of both protocols that die, compete and repeat themselves, over a log that delays,
 * refuses and loses records, with coordinators that take over and markers that come late. Each
 * transaction must be whole in the end: all of its writes committed, or none.
 *
 * `CRAFT_SEED=n` repeats one run; `CRAFT_RUNS=n` makes more of them. */
#include "tests/unit/broker/test_compacted.h"
#include "tests/unit/broker/test_txn_world.h"

enum { STEPS_WILD = 5000, STEPS_CALM = 2400 };

/* ---- coordinators ---- */

static struct txn_shard *load(struct world *w, struct txn_effects *out)
{
    struct txn_shard *shard = txn_shard_new(&w->config, NULL);
    bool *gone = compacted(w->log, sizeof *w->log, w->log_count, prng_next(&w->prng));
    for (size_t i = 0; i < w->log_count; i++) {
        enum err e = gone[i] ? ERR_NONE : txn_shard_replay(shard, w->log[i].key, w->log[i].value);
        ck_assert_int_eq(e, ERR_NONE);
    }
    mem_free(gone);
    txn_shard_loaded(shard, w->now, out);
    txn_shard_verify(shard);
    return shard;
}

/* Of the records on their way the first few made it, the others are gone. Markers that were sent
 * still arrive. */
static void take_over(struct world *w)
{
    txn_shard_unload(w->shard, &w->out);
    absorb(w);
    txn_shard_free(w->shard);
    bool survives = true;
    while (!list_empty(&w->appends)) {
        struct open_append *a = LIST_ENTRY(w->appends.next, struct open_append, node);
        survives = survives && prng_chance(&w->prng, 1, 2);
        take_append(w, a, survives);
        mem_free(a);
    }
    w->coordinator++;
    w->shard = load(w, &w->out);
    absorb(w);
}

/* Memory is what a reload would give. */
static void compare_with_log(struct world *w)
{
    struct txn_effects out = {0};
    struct txn_shard *twin = load(w, &out);
    struct buf a = {0};
    struct buf b = {0};
    txn_shard_dump(w->shard, &a);
    txn_shard_dump(twin, &b);
    ck_assert_msg(slice_eq(buf_slice(&a), buf_slice(&b)), "memory:\n%.*s\nlog:\n%.*s", (int)a.len,
                  (char *)a.data, (int)b.len, (char *)b.data);
    buf_fini(&a);
    buf_fini(&b);
    txn_shard_unload(twin, &out);
    txn_effects_clear(&out);
    txn_shard_free(twin);
}

/* ---- the run ---- */

static void world_step(struct world *w)
{
    w->now.mono_ms += STEP_MS;
    w->now.wall_ms += STEP_MS;
    if (txn_shard_deadline(w->shard) <= w->now.mono_ms) {
        txn_shard_tick(w->shard, w->now, &w->out);
        txn_shard_verify(w->shard);
        absorb(w);
    }
    run_log(w);
    run_markers(w);
    run_late_requests(w);
    for (int i = 0; i < PRODUCERS; i++) {
        producer_step(w, &w->producers[i]);
    }
    if (chance(w, 3)) {
        take_over(w);
    }
    if (prng_chance(&w->prng, 1, 500)) {
        compare_with_log(w);
    }
}

static void check_attempts(const struct world *w)
{
    int committed = 0;
    for (int i = 0; i < w->attempts_count; i++) {
        const struct attempt *a = &w->attempts[i];
        ck_assert_msg(a->open == 0, "transaction %d hangs", i);
        ck_assert_msg(a->committed == 0 || a->aborted == 0, "transaction %d is torn", i);
        ck_assert_msg(!a->told_committed || a->aborted == 0, "transaction %d is lost", i);
        ck_assert_msg(a->asked_to_commit || a->committed == 0, "transaction %d was not to be", i);
        committed += a->told_committed;
    }
    ck_assert_int_gt(committed, 50);
}

static void run(uint64_t seed)
{
    struct world *w = world_new(seed);
    w->shard = load(w, &w->out);
    absorb(w);
    w->wild = true;
    for (int i = 0; i < STEPS_WILD; i++) {
        world_step(w);
    }
    w->wild = false;
    for (int i = 0; i < STEPS_CALM; i++) {
        w->settled = i > STEPS_CALM / 2;
        w->closing = i > STEPS_CALM * 3 / 4;
        world_step(w);
    }
    check_attempts(w);
    printf("seed %" PRIu64 ": %d transactions, %d writes, %d coordinators\n", seed,
           w->attempts_count, w->writes, w->coordinator);
    txn_shard_unload(w->shard, &w->out);
    absorb(w);
    txn_shard_free(w->shard);
    world_free(w);
}

START_TEST(transactions_are_whole)
{
    unit_each_seed(run, 10);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("random");
    tcase_add_test(tc, transactions_are_whole);
    return txf_run(tc);
}
