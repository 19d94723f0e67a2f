/* Producers that have expired stay forgotten when a log is read again or copied, and those that
 * have not are kept whatever their timestamps say. */
#include "broker/clock.h"
#include "broker/replica/log/producer_limit.h"
#include "broker/replica/log/producers.h"
#include "proto/kafka/mirror.h"
#include "tests/lib/log_bench.h"
#include "tests/lib/txn_batches.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { IDLE = FIXTURE_PRODUCER, BUSY = 43 };
enum { OLD_MS = 1000, NEW_MS = 500000, RESTART_MS = 900000 };

static enum err save_producers(const struct producers *ps, const struct store_fs *fs,
                               const struct store_log *log, int64_t offset, bool all_batches)
{
    struct store_snapshot snapshot = replica_producers_snapshot(ps, offset, all_batches);
    enum err e = replica_snapshot_write(&snapshot, fs, log);
    mem_free(snapshot.entries);
    return e;
}

/* ---- a restart ---- */

struct world {
    struct log_bench bench;
    struct producers producers;
};

static void begin(struct world *w)
{
    *w = (struct world){0};
    log_bench_init(&w->bench, 1);
    ck_assert_int_eq(log_bench_open(&w->bench, true), ERR_NONE);
}

static void write_batch(struct world *w, struct txn_batch batch)
{
    struct buf bytes = {0};
    struct store_log *log = w->bench.log;
    txn_batch_put(&bytes, batch);
    struct replica_appended appended = {.batches = buf_slice(&bytes),
                                        .previous_end = store_log_end_offset(log),
                                        .now_ms = batch.timestamp};
    ck_assert_int_eq(store_log_append(log, &appended.batches, 1, batch.timestamp), ERR_NONE);
    ck_assert_int_eq(replica_producers_note(&w->producers, log, &appended), ERR_NONE);
    buf_fini(&bytes);
}

static void restart(struct world *w, bool with_snapshot)
{
    struct store_log *log = w->bench.log;
    if (with_snapshot) {
        ck_assert_int_eq(
            save_producers(&w->producers, w->bench.fs, log, store_log_end_offset(log), false),
            ERR_NONE);
    }
    ck_assert_int_eq(replica_producers_load(&w->producers, w->bench.fs, log, RESTART_MS), ERR_NONE);
}

static void end(struct world *w)
{
    producers_fini(&w->producers);
    log_bench_fini(&w->bench);
}

/* Compaction has removed the idle producer's last batch, at offset 1. The busy one makes the
 * restart read the batch or the marker before it. */
START_TEST(a_restart_does_not_bring_an_expired_producer_back)
{
    static const enum txn_batch_kind kinds[] = {TXN_BATCH_IDEMPOTENT, TXN_BATCH_COMMIT};
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct world w;
        begin(&w);
        write_batch(&w, (struct txn_batch){kinds[i], 0, IDLE, 0, 0, OLD_MS});
        write_batch(&w, (struct txn_batch){TXN_BATCH_IDEMPOTENT, 2, BUSY, 0, 0, NEW_MS});
        write_batch(&w, (struct txn_batch){TXN_BATCH_IDEMPOTENT, 3, BUSY, 1, 0, NEW_MS});
        producers_expire(&w.producers, NEW_MS);
        restart(&w, true);
        ck_assert_ptr_null(producers_find(&w.producers, IDLE));
        ck_assert_int_eq(producers_find(&w.producers, BUSY)->batches_count, 2);
        end(&w);
    }
}
END_TEST

START_TEST(a_restart_does_not_make_a_producer_younger)
{
    for (int with_snapshot = 0; with_snapshot < 2; with_snapshot++) {
        struct world w;
        begin(&w);
        write_batch(&w, (struct txn_batch){TXN_BATCH_IDEMPOTENT, 0, IDLE, 0, 0, OLD_MS});
        write_batch(&w, (struct txn_batch){TXN_BATCH_IDEMPOTENT, 1, BUSY, 0, 0, INT64_MAX});
        restart(&w, with_snapshot);
        producers_expire(&w.producers, OLD_MS);
        ck_assert_uint_eq(w.producers.by_id.count, 2);
        producers_expire(&w.producers, OLD_MS + 1);
        ck_assert_ptr_null(producers_find(&w.producers, IDLE));
        ck_assert_ptr_nonnull(producers_find(&w.producers, BUSY));
        producers_expire(&w.producers, RESTART_MS + 1); /* the future counts as the restart */
        ck_assert_uint_eq(w.producers.by_id.count, 0);
        end(&w);
    }
}
END_TEST

/* The log has none, some or all of the batches that may be retried. The producer had expired once,
 * so sequence numbers come twice. */
START_TEST(a_tiered_log_knows_retries_of_batches_that_are_no_longer_local)
{
    for (int64_t local = 0; local <= PRODUCER_BATCHES; local++) {
        struct world w;
        begin(&w);
        for (int32_t i = 0; i < PRODUCER_BATCHES; i++) {
            write_batch(&w, (struct txn_batch){TXN_BATCH_IDEMPOTENT, i, BUSY, i % 3, 0, NEW_MS});
            ck_assert_int_eq(store_log_roll(w.bench.log, NEW_MS), ERR_NONE);
        }
        ck_assert_int_eq(store_log_set_start(w.bench.log, local), ERR_NONE);
        ck_assert_int_eq(
            save_producers(&w.producers, w.bench.fs, w.bench.log, PRODUCER_BATCHES, true),
            ERR_NONE);
        restart(&w, false);
        const struct producer *p = producers_find(&w.producers, BUSY);
        ck_assert_int_eq(p->batches_count, PRODUCER_BATCHES);
        for (int i = 0; i < PRODUCER_BATCHES; i++) {
            ck_assert(p->batches[i].first_sequence == i % 3 && p->batches[i].first_offset == i);
        }
        end(&w);
    }
}
END_TEST

/* ---- a follower ---- */

static void replicate_batch(struct replica_fixture *f, struct slice batch, int64_t leader_hw)
{
    struct wire_fetch_response_responses_partitions answer;
    wire_init(&wire_msg_fetch_response_responses_partitions, &answer);
    answer.records = batch;
    answer.high_watermark = leader_hw;
    answer.log_start_offset = 0;
    fixture_answer(f, &answer);
    fixture_settle(f);
}

static void replicate(struct replica_fixture *f, int64_t offset, int64_t producer_id,
                      int64_t leader_hw)
{
    struct buf bytes = {0};
    txn_batch_put(&bytes, (struct txn_batch){TXN_BATCH_IDEMPOTENT, offset, producer_id, 0,
                                             FIXTURE_EPOCH, OLD_MS});
    replicate_batch(f, buf_slice(&bytes), leader_hw);
    ck_assert_int_eq(store_log_end_offset(f->r->log), offset + 1);
    buf_fini(&bytes);
}

/* A producer may replay old events with their timestamps. */
START_TEST(only_a_follower_that_catches_up_goes_by_timestamps)
{
    struct replica_fixture f;
    fixture_start(&f, FIXTURE_OTHER, NULL);
    replicate(&f, 0, IDLE, 1);
    replicate(&f, 1, BUSY, 1);
    producers_expire(&f.r->producers, NEW_MS);
    ck_assert_ptr_null(producers_find(&f.r->producers, IDLE));
    ck_assert_ptr_nonnull(producers_find(&f.r->producers, BUSY));
    fixture_stop(&f);
}
END_TEST

/* A mirror copies batches all the time, and their producers send no retries here. */
START_TEST(mirrored_batches_do_not_put_off_the_expiry)
{
    struct replica_fixture f;
    fixture_start(&f, FIXTURE_OTHER, NULL);
    f.r->producers.estimated_ms = 0;
    replicate(&f, 0, wire_mirrored_producer(BUSY), 2);
    ck_assert_int_eq(f.r->producers.estimated_ms, 0);
    replicate(&f, 1, BUSY, 2);
    ck_assert_int_gt(f.r->producers.estimated_ms, 0);
    fixture_stop(&f);
}
END_TEST

START_TEST(a_new_replica_of_a_compacted_log_takes_the_next_batch_of_an_expired_producer)
{
    struct replica_fixture f;
    int64_t offset;
    fixture_start(&f, FIXTURE_OTHER, NULL);
    replicate(&f, 0, IDLE, 3);
    replicate(&f, 2, BUSY, 3);
    fixture_take_over(&f);
    ck_assert_int_eq(fixture_produce(&f, 2, 1, &offset), ERR_NONE);
    ck_assert_int_eq(offset, 3);
    fixture_stop(&f);
}
END_TEST

START_TEST(so_does_a_broker_that_awaits_the_time_of_the_cluster)
{
    struct replica_fixture f;
    int64_t offset;
    fixture_start(&f, FIXTURE_OTHER, NULL);
    f.broker.clock = broker_clock_new(&f.broker);
    replicate(&f, 0, IDLE, 3);
    replicate(&f, 2, BUSY, 3);
    fixture_take_over(&f);
    ck_assert_int_eq(fixture_produce(&f, 2, 1, &offset), ERR_NONE);
    fixture_stop(&f);
    broker_clock_free(f.broker.clock);
}
END_TEST

/* The first response was under way while the producer wrote offset 1 and expired. */
START_TEST(so_does_a_follower_whose_fetch_response_was_delayed)
{
    struct replica_fixture f;
    int64_t offset;
    fixture_start(&f, FIXTURE_OTHER, NULL);
    replicate(&f, 0, IDLE, 0);
    replicate(&f, 2, BUSY, 3);
    fixture_take_over(&f);
    ck_assert_int_eq(fixture_produce(&f, 2, 1, &offset), ERR_NONE);
    ck_assert_int_eq(offset, 3);
    fixture_stop(&f);
}
END_TEST

/* The producer's last batch began a leader epoch, so compaction left an empty one and no gap. */
START_TEST(so_does_a_replica_that_finds_an_empty_batch_in_its_place)
{
    struct replica_fixture f;
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    int64_t offset;
    options.base_offset = 1;
    options.leader_epoch = FIXTURE_EPOCH;
    wire_builder_init(&builder, &options, &bytes);
    wire_builder_set_last_offset(&builder, 1);
    fixture_start(&f, FIXTURE_OTHER, NULL);
    replicate(&f, 0, IDLE, 2);
    replicate_batch(&f, wire_builder_finish(&builder), 2);
    fixture_take_over(&f);
    ck_assert_int_eq(fixture_produce(&f, 2, 1, &offset), ERR_NONE);
    ck_assert_int_eq(offset, 2);
    fixture_stop(&f);
    buf_fini(&bytes);
}
END_TEST

START_TEST(behind_the_compacted_part_it_knows_retries_and_gaps)
{
    struct replica_fixture f;
    int64_t offset;
    fixture_start(&f, FIXTURE_OTHER, NULL);
    replicate(&f, 0, BUSY, 3);
    replicate(&f, 2, IDLE, 3);
    fixture_take_over(&f);
    ck_assert_int_eq(fixture_produce(&f, 2, 1, &offset), ERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    ck_assert_int_eq(fixture_produce(&f, 0, 1, &offset), ERR_NONE);
    ck_assert_int_eq(offset, 2);
    fixture_stop(&f);
}
END_TEST

START_TEST(a_leader_that_may_be_deposed_reports_a_gap_as_retriable)
{
    struct replica_fixture f;
    int64_t offset;
    fixture_start(&f, FIXTURE_ME, NULL);
    ck_assert_int_eq(fixture_produce(&f, 0, 1, &offset), ERR_NONE);
    ck_assert_int_eq(fixture_produce(&f, 2, 1, &offset), ERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    f.broker.session_until_ms = 0;
    ck_assert_int_eq(fixture_produce(&f, 2, 1, &offset), ERR_NOT_LEADER_OR_FOLLOWER);
    fixture_stop(&f);
}
END_TEST

/* ---- eviction ---- */

static void set_limit(struct world *w, struct producer_limit *limit)
{
    producer_limit_init(limit);
    w->producers = (struct producers){.counter = &limit->counter};
}

static void write_next(struct world *w, enum txn_batch_kind kind, int64_t id, int32_t sequence,
                       int64_t ms)
{
    write_batch(w,
                (struct txn_batch){kind, store_log_end_offset(w->bench.log), id, sequence, 0, ms});
}

static enum err offer(const struct world *w, int64_t id, int32_t sequence, int64_t ms)
{
    const struct producer_batch *known;
    struct producer_batch batch = {.producer_id = id,
                                   .first_sequence = sequence,
                                   .last_sequence = sequence,
                                   .timestamp_ms = ms};
    return producer_check(&w->producers, &batch, PRODUCER_GUARD_NONE, &known);
}

START_TEST(recent_and_transactional_producers_are_not_evicted)
{
    struct producer_limit limit = {.entries_max = 1, .idle_ms = 10, .expiration_ms = RESTART_MS};
    struct world w;
    begin(&w);
    set_limit(&w, &limit);
    write_next(&w, TXN_BATCH_DATA, 1, 0, OLD_MS);
    write_next(&w, TXN_BATCH_DATA, 2, 0, OLD_MS);
    write_next(&w, TXN_BATCH_COMMIT, 2, 0, OLD_MS);
    write_next(&w, TXN_BATCH_IDEMPOTENT, 3, 0, NEW_MS);
    producers_trim(&w.producers, NEW_MS + 9);
    ck_assert_int_eq(limit.entries, 3);
    producers_trim(&w.producers, NEW_MS + 10);
    ck_assert_ptr_null(producers_find(&w.producers, 3));
    restart(&w, true);
    ck_assert_int_eq(limit.entries, 2);
    end(&w);
    ck_assert_int_eq(limit.entries, 0);
}
END_TEST

START_TEST(a_high_epoch_does_not_enter_the_bounds)
{
    struct producers ps = {0};
    for (int16_t epoch = 0; epoch < 10; epoch++) {
        producer_append(
            &ps, &(struct producer_batch){.producer_id = epoch, .producer_epoch = epoch}, OLD_MS);
    }
    ck_assert_uint_eq(producers_evict(&(struct producers *){&ps}, 1, 10, NEW_MS),
                      PRODUCER_EVICTED_EPOCH_MAX + 1);
    ck_assert_int_eq(ps.evicted.epoch, PRODUCER_EVICTED_EPOCH_MAX);
    producers_fini(&ps);
}
END_TEST

START_TEST(a_load_ages_no_producer_by_an_unconfirmed_clock)
{
    struct producer_limit limit = {.entries_max = 1, .idle_ms = 10, .expiration_ms = 10};
    struct world w;
    begin(&w);
    set_limit(&w, &limit);
    for (int64_t id = 0; id <= PRODUCERS_EXPIRED_KEPT; id++) {
        write_next(&w, TXN_BATCH_IDEMPOTENT, id, 0, OLD_MS);
    }
    limit.now_ms_max = OLD_MS;
    restart(&w, false);
    ck_assert_int_eq(limit.entries, PRODUCERS_EXPIRED_KEPT + 1);
    end(&w);
}
END_TEST

START_TEST(the_longest_idle_are_evicted_and_their_retries_refused)
{
    struct producer_limit limit = {.entries_max = 100, .expiration_ms = RESTART_MS};
    struct world w;
    begin(&w);
    set_limit(&w, &limit);
    for (int64_t id = 0; id < 200; id++) {
        write_next(&w, TXN_BATCH_IDEMPOTENT, id, 0, OLD_MS + id * 77 % 200);
    }
    producers_trim(&w.producers, NEW_MS);
    ck_assert_int_eq(limit.evictions, 110);
    for (int restarts = 0; restarts < 3; restarts++) {
        for (int64_t id = 0; id < 200; id++) {
            int64_t rank = id * 77 % 200;
            ck_assert_int_eq(offer(&w, id, 0, OLD_MS + rank),
                             rank < 110 ? ERR_UNKNOWN_PRODUCER_ID : ERR_DUPLICATE_SEQUENCE_NUMBER);
            ck_assert_int_eq(offer(&w, id, 1, NEW_MS), ERR_NONE);
        }
        restart(&w, restarts > 0);
    }
    ck_assert_int_eq(offer(&w, 200, 0, OLD_MS), ERR_NONE);
    producers_expire(&w.producers, OLD_MS + 109);
    ck_assert_int_eq(offer(&w, 0, 0, OLD_MS), ERR_UNKNOWN_PRODUCER_ID);
    producers_expire(&w.producers, OLD_MS + 110);
    ck_assert_int_eq(offer(&w, 0, 0, OLD_MS), ERR_NONE);
    end(&w);
}
END_TEST

/* The snapshot has only the second batch, whose timestamp is the lower one. */
START_TEST(a_retry_is_refused_also_if_its_timestamp_was_not_loaded)
{
    struct producer_limit limit = {.entries_max = 1, .expiration_ms = RESTART_MS};
    struct world w;
    begin(&w);
    set_limit(&w, &limit);
    write_next(&w, TXN_BATCH_IDEMPOTENT, IDLE, 0, NEW_MS);
    write_next(&w, TXN_BATCH_IDEMPOTENT, IDLE, 1, OLD_MS);
    write_batch(&w, (struct txn_batch){TXN_BATCH_IDEMPOTENT, 1000000, BUSY, 0, 0, NEW_MS});
    for (int restarts = 0; restarts < 2; restarts++) {
        restart(&w, true);
        ck_assert_int_eq(offer(&w, IDLE, 0, NEW_MS), ERR_UNKNOWN_PRODUCER_ID);
    }
    end(&w);
}
END_TEST

/* A client sends a refused retry again under a new epoch, which stores it twice. */
START_TEST(old_timestamps_do_not_get_the_last_writer_evicted_at_a_restart)
{
    enum { LAST = 2 * PRODUCERS_LAST_SPARED };
    struct producer_limit limit = {.entries_max = 1, .idle_ms = 10, .expiration_ms = RESTART_MS};
    struct world w;
    begin(&w);
    set_limit(&w, &limit);
    for (int64_t id = 0; id <= LAST; id++) {
        write_next(&w, TXN_BATCH_IDEMPOTENT, id, 0, id == LAST ? OLD_MS : NEW_MS);
    }
    restart(&w, false);
    producers_trim(&w.producers, RESTART_MS + 9);
    ck_assert_int_eq(offer(&w, LAST, 0, OLD_MS), ERR_DUPLICATE_SEQUENCE_NUMBER);
    ck_assert_int_eq(limit.entries, PRODUCERS_LAST_SPARED);
    producers_trim(&w.producers, RESTART_MS + 10);
    ck_assert_int_eq(limit.entries, 1);
    end(&w);
}
END_TEST

/* Removals do not shrink the table of producers, so its size shows the peak. */
START_TEST(a_load_holds_neither_expired_nor_too_many_producers)
{
    enum { COUNT = 10 * PRODUCERS_EXPIRED_KEPT };
    struct producer_limit limits[] = {
        {.entries_max = COUNT, .expiration_ms = 1},
        {.entries_max = PRODUCERS_EXPIRED_KEPT, .expiration_ms = RESTART_MS}};
    struct world w;
    begin(&w);
    for (int64_t id = 0; id < COUNT; id++) {
        write_next(&w, TXN_BATCH_IDEMPOTENT, id, 0, OLD_MS + id);
    }
    struct producers all = w.producers;
    for (int run = 0; run < 4; run++) {
        if (run == 2) {
            ck_assert_int_eq(save_producers(&all, w.bench.fs, w.bench.log, COUNT, false), ERR_NONE);
        }
        set_limit(&w, &limits[run % 2]);
        restart(&w, false);
        ck_assert_int_le(limits[run % 2].entries, PRODUCERS_EXPIRED_KEPT);
        ck_assert_uint_lt(w.producers.by_id.slots, all.by_id.slots);
        for (int64_t id = 0; id < COUNT; id += 7) {
            ck_assert_int_ne(offer(&w, id, 0, OLD_MS + id), ERR_NONE);
        }
        ck_assert_ptr_nonnull(producers_find(&w.producers, COUNT - 1));
        producers_fini(&w.producers);
    }
    w.producers = all;
    end(&w);
}
END_TEST

UNIT_MAIN("producer expiry", recent_and_transactional_producers_are_not_evicted,
          a_high_epoch_does_not_enter_the_bounds, a_load_ages_no_producer_by_an_unconfirmed_clock,
          the_longest_idle_are_evicted_and_their_retries_refused,
          a_retry_is_refused_also_if_its_timestamp_was_not_loaded,
          old_timestamps_do_not_get_the_last_writer_evicted_at_a_restart,
          a_load_holds_neither_expired_nor_too_many_producers,
          a_restart_does_not_bring_an_expired_producer_back,
          a_restart_does_not_make_a_producer_younger,
          a_tiered_log_knows_retries_of_batches_that_are_no_longer_local,
          only_a_follower_that_catches_up_goes_by_timestamps,
          mirrored_batches_do_not_put_off_the_expiry,
          a_new_replica_of_a_compacted_log_takes_the_next_batch_of_an_expired_producer,
          so_does_a_broker_that_awaits_the_time_of_the_cluster,
          so_does_a_replica_that_finds_an_empty_batch_in_its_place,
          so_does_a_follower_whose_fetch_response_was_delayed,
          behind_the_compacted_part_it_knows_retries_and_gaps,
          a_leader_that_may_be_deposed_reports_a_gap_as_retriable)
