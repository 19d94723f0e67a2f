/* A leader's rules for batches that come late, overtake, or use a sequence again. */
#include "broker/partition/producer_admit.h"
#include "tests/unit/unit.h"

enum { PRODUCER = 7, UNKNOWN_SENDERS_MAX = 1024 };

#define LATE ERR_CLOSED /* offer() returns it for a refusal that ends the connection */
#define AGAIN ERR_NOT_LEADER_OR_FOLLOWER
#define GAP ERR_OUT_OF_ORDER_SEQUENCE_NUMBER

/* A partition, and the next batch of its client. */
struct world {
    struct producers ps;
    struct producer_leader leader;
    struct producer_origin origin;
    struct producer_batch batch;
    int64_t end_offset;
};

static bool has_no_successor(void *arg)
{
    (void)arg;
    return false;
}

static struct world world_of(bool transactional, bool is_librdkafka)
{
    return (struct world){
        .leader = {.now_ms = 1000,
                   .epoch_start_connection = 1,
                   .next_connection = 10,
                   .may_have_successor = has_no_successor},
        .origin = {.connection = transactional ? 5 : 0,
                   .retries_well = true,
                   .raises_epoch = is_librdkafka,
                   .keeps_timestamps = is_librdkafka},
        .batch = {.producer_id = PRODUCER, .transactional = transactional, .timestamp_ms = 100}};
}

static enum err offer(struct world *w, int32_t first, int32_t last)
{
    w->batch.first_sequence = first;
    w->batch.last_sequence = last;
    struct producer_request request = {
        .batch = &w->batch, .guard = PRODUCER_GUARD_ANY, .origin = w->origin, .leader = w->leader};
    struct producer_verdict verdict = producer_judge(&w->ps, &request);
    TRY(verdict.ends_connection ? LATE : verdict.error);
    if (verdict.duplicate_of != NULL) {
        return ERR_DUPLICATE_SEQUENCE_NUMBER;
    }
    w->batch.first_offset = w->batch.last_offset = w->end_offset++;
    producer_append(&w->ps, &w->batch, w->leader.now_ms);
    return ERR_NONE;
}

#define EXPECT(w, first, last, error) ck_assert_int_eq(offer(&(w), first, last), error)

static void end(struct world *w)
{
    struct producer_marker marker = {.producer_id = PRODUCER,
                                     .producer_epoch = w->batch.producer_epoch,
                                     .offset = w->end_offset++};
    producer_end(&w->ps, &marker, w->leader.now_ms);
}

START_TEST(a_batch_on_a_connection_that_was_left_is_refused)
{
    struct world w = world_of(true, false);
    EXPECT(w, 0, 0, ERR_NONE);
    w.origin.connection = 6;
    EXPECT(w, 0, 0, ERR_DUPLICATE_SEQUENCE_NUMBER);
    w.origin.connection = 5;
    EXPECT(w, 1, 1, LATE);
    w.batch.producer_epoch = 1; /* another instance, which has connected earlier */
    EXPECT(w, 0, 0, ERR_NONE);
    w.batch.producer_epoch = 0;
    w.origin.connection = 9;
    EXPECT(w, 1, 1, ERR_INVALID_PRODUCER_EPOCH);
    w.batch.producer_epoch = 1;
    w.origin.connection = 5;
    EXPECT(w, 1, 1, ERR_NONE);
    producers_fini(&w.ps);
}
END_TEST

/* A reconnect for each partition that moves would stall the producer, whatever its timestamps. */
START_TEST(a_new_leader_suspects_only_offsets_on_an_older_connection)
{
    struct world w = world_of(true, true);
    EXPECT(w, 0, 0, ERR_NONE);
    w.leader.epoch_start_offset = w.end_offset;
    w.leader.epoch_start_connection = 8;
    w.batch.timestamp_ms = 99;
    EXPECT(w, 1, 1, ERR_NONE);
    struct producer_request offsets = {.batch = &w.batch, .origin = w.origin, .leader = w.leader};
    ck_assert(producer_offsets_are_delayed(&w.ps, &offsets));
    offsets.origin.retries_well = false;
    ck_assert(!producer_offsets_are_delayed(&w.ps, &offsets));
    producers_fini(&w.ps);
}
END_TEST

START_TEST(librdkafka_must_raise_its_epoch_after_it_has_used_a_sequence_again)
{
    struct world w = world_of(true, true);
    EXPECT(w, 0, 2, ERR_NONE);
    end(&w);
    EXPECT(w, 0, 2, ERR_UNKNOWN_PRODUCER_ID);
    EXPECT(w, 0, 5, ERR_UNKNOWN_PRODUCER_ID);
    EXPECT(w, 4, 4, ERR_UNKNOWN_PRODUCER_ID); /* a gap */
    EXPECT(w, 3, 3, ERR_NONE);
    EXPECT(w, 0, 2, ERR_UNKNOWN_PRODUCER_ID); /* also once the next transaction is open */
    w.batch.producer_epoch = 1;
    EXPECT(w, 0, 2, ERR_NONE);
    producers_fini(&w.ps);
}
END_TEST

START_TEST(sequences_wrap_between_transactions)
{
    struct world w = world_of(true, true);
    w.origin.retries_well = false;
    EXPECT(w, INT32_MAX - 1, INT32_MAX, ERR_NONE);
    end(&w);
    EXPECT(w, 0, 0, ERR_NONE);
    end(&w);
    EXPECT(w, INT32_MAX, 0, ERR_UNKNOWN_PRODUCER_ID);
    producers_fini(&w.ps);
}
END_TEST

START_TEST(only_known_timestamps_of_librdkafka_show_a_false_retry)
{
    struct world w = world_of(true, true);
    EXPECT(w, 0, 2, ERR_NONE);
    EXPECT(w, 0, 2, ERR_DUPLICATE_SEQUENCE_NUMBER);
    EXPECT(w, 0, 1, ERR_UNKNOWN_PRODUCER_ID);
    w.batch.timestamp_ms++;
    EXPECT(w, 0, 2, ERR_UNKNOWN_PRODUCER_ID);
    w.origin.keeps_timestamps = false;
    EXPECT(w, 0, 2, ERR_DUPLICATE_SEQUENCE_NUMBER);
    producers_fini(&w.ps);
}
END_TEST

/* All entries of a producer in a snapshot have the timestamp of its last batch. */
START_TEST(a_true_retry_passes_after_a_snapshot_was_loaded)
{
    struct world w = world_of(true, true);
    for (int32_t n = 0; n < 2; n++) {
        struct producer_entry entry = {.last = {PRODUCER, .first_sequence = n, .last_sequence = n,
                                                .first_offset = n, .last_offset = n,
                                                .timestamp_ms = 101}};
        producer_restore(&w.ps, &entry, 1000);
    }
    EXPECT(w, 0, 0, ERR_DUPLICATE_SEQUENCE_NUMBER);
    producers_fini(&w.ps);
}
END_TEST

START_TEST(other_clients_use_a_sequence_again_on_a_new_connection)
{
    struct world w = world_of(true, false);
    EXPECT(w, 0, 0, ERR_NONE);
    end(&w);
    for (; w.origin.connection < w.leader.next_connection; w.origin.connection++) {
        EXPECT(w, 0, 0, LATE); /* each may be a delayed copy */
    }
    end(&w);
    w.leader.next_connection++;
    EXPECT(w, 0, 0, LATE); /* the marker has ended the permission */
    w.origin.connection++;
    EXPECT(w, 0, 0, ERR_NONE);
    producers_fini(&w.ps);
}
END_TEST

START_TEST(kafkajs_uses_a_sequence_again_at_once)
{
    struct world w = world_of(true, false);
    EXPECT(w, 0, 0, ERR_NONE);
    EXPECT(w, 1, 1, ERR_NONE);
    end(&w);
    w.origin.spreads_retries = true;
    EXPECT(w, 0, 0, ERR_NONE);
    EXPECT(w, 0, 0, ERR_DUPLICATE_SEQUENCE_NUMBER);
    EXPECT(w, 1, 1, ERR_NONE);
    EXPECT(w, 0, 1, GAP);
    producers_fini(&w.ps);
}
END_TEST

/* It has not sent the request that aborts its transaction and raises its epoch. */
START_TEST(kafka_python_cannot_begin_again_in_its_old_epoch)
{
    struct world w = world_of(true, false);
    w.origin.keeps_sequences = true;
    EXPECT(w, 0, 0, ERR_NONE);
    EXPECT(w, 1, 1, ERR_NONE);
    end(&w);
    for (int copy = 0; copy < 2; copy++) {
        EXPECT(w, 0, 0, GAP);
        w.origin.connection = w.leader.next_connection++;
    }
    EXPECT(w, 2, 2, ERR_NONE);
    producers_fini(&w.ps);
}
END_TEST

START_TEST(a_transaction_does_not_begin_behind_a_pending_batch)
{
    struct world w = world_of(true, true);
    EXPECT(w, 0, 0, ERR_NONE);
    w.origin.follows_pending = true;
    EXPECT(w, 1, 1, ERR_NONE);
    end(&w);
    EXPECT(w, 2, 2, AGAIN);
    w.origin.follows_pending = false;
    EXPECT(w, 2, 2, ERR_NONE);
    producers_fini(&w.ps);
}
END_TEST

START_TEST(a_client_that_rebuilds_is_not_refused_for_what_another_leader_has_stored)
{
    struct world w = world_of(true, false);
    w.origin.retries_well = false;
    EXPECT(w, 0, 0, ERR_NONE);
    end(&w);
    w.origin.follows_pending = true;
    EXPECT(w, 1, 1, AGAIN);
    w.leader.epoch_start_offset = w.end_offset;
    w.origin.retries_well = true;
    EXPECT(w, 1, 1, AGAIN);
    w.origin.retries_well = false;
    EXPECT(w, 1, 1, ERR_NONE);
    producers_fini(&w.ps);
}
END_TEST

START_TEST(an_unknown_producer_sends_a_later_sequence_twice)
{
    for (int transactional = 0; transactional <= 1; transactional++) {
        struct world w = world_of(transactional, false);
        EXPECT(w, 6, 6, AGAIN);
        EXPECT(w, 7, 7, AGAIN);
        EXPECT(w, 5, 5, AGAIN);
        EXPECT(w, 5, 5, ERR_NONE);
        EXPECT(w, 6, 6, ERR_NONE);
        ck_assert_uint_eq(w.ps.senders.count, transactional);
        ck_assert(!producers_cut(&w.ps, 0));
        if (!transactional) {
            EXPECT(w, 7, 7, AGAIN);
        }
        producers_fini(&w.ps);
    }
}
END_TEST

START_TEST(a_forgotten_producer_is_not_refused_long_after_an_election)
{
    struct world w = world_of(false, false);
    w.leader.epoch_age_ms = 599999;
    EXPECT(w, 8, 8, AGAIN);
    w.leader.epoch_age_ms = 600000;
    w.leader.idle_ms = 600001;
    EXPECT(w, 7, 7, AGAIN);
    w.leader.idle_ms = 0;
    w.origin.follows_pending = true;
    EXPECT(w, 6, 6, AGAIN);
    w.origin.follows_pending = false;
    EXPECT(w, 5, 5, ERR_NONE);
    producers_fini(&w.ps);
}
END_TEST

START_TEST(senders_are_bounded_and_expire)
{
    struct world w = world_of(false, false);
    for (w.batch.producer_id = 0; w.batch.producer_id < UNKNOWN_SENDERS_MAX;
         w.batch.producer_id++) {
        EXPECT(w, 1, 1, AGAIN);
    }
    EXPECT(w, 1, 1, ERR_NONE);
    producers_expire(&w.ps, w.leader.now_ms);
    ck_assert_uint_eq(w.ps.senders.count, UNKNOWN_SENDERS_MAX);
    producers_expire(&w.ps, w.leader.now_ms + 1);
    ck_assert_uint_eq(w.ps.senders.count, 0);
    producers_fini(&w.ps);
}
END_TEST

UNIT_MAIN("producer admit", a_batch_on_a_connection_that_was_left_is_refused,
          a_new_leader_suspects_only_offsets_on_an_older_connection,
          librdkafka_must_raise_its_epoch_after_it_has_used_a_sequence_again,
          sequences_wrap_between_transactions,
          only_known_timestamps_of_librdkafka_show_a_false_retry,
          a_true_retry_passes_after_a_snapshot_was_loaded,
          other_clients_use_a_sequence_again_on_a_new_connection,
          kafkajs_uses_a_sequence_again_at_once, kafka_python_cannot_begin_again_in_its_old_epoch,
          a_transaction_does_not_begin_behind_a_pending_batch,
          a_client_that_rebuilds_is_not_refused_for_what_another_leader_has_stored,
          an_unknown_producer_sends_a_later_sequence_twice,
          a_forgotten_producer_is_not_refused_long_after_an_election,
          senders_are_bounded_and_expire)
