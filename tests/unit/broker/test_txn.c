/* The transaction coordinator, answer by answer, for clients of both protocols. */
#include "tests/unit/broker/test_txn_fixture.h"

enum { LAST_EPOCH_OF_CLIENTS = 32766 };

/* ---- InitProducerId ---- */

START_TEST(refuses_wrong_timeouts)
{
    struct txf *f = txf_new(2);
    static const int32_t WRONG[] = {0, -1, 900001};
    for (size_t i = 0; i < ARRAY_LEN(WRONG); i++) {
        struct txn_request request = {
            .id = slice_str("tx"), .producer_id = -1, .timeout_ms = WRONG[i]};
        ck_assert_int_eq(txf_answer(f, txf_send(f, txn_shard_init, request)).error,
                         ERR_INVALID_TRANSACTION_TIMEOUT);
    }
    ck_assert_str_eq(txf_state(f), "none");
    txf_free(f);
}
END_TEST

/* KAFKA-14417: clients die of a timeout, but repeat this one. */
START_TEST(without_producer_ids_clients_ask_again)
{
    struct txf *f = txf_new(2);
    f->next_id = -1;
    ck_assert_int_eq(txf_init_new(f).error, ERR_COORDINATOR_LOAD_IN_PROGRESS);
    f->next_id = 7;
    ck_assert_int_eq(txf_init_new(f).producer_id, 7);
    txf_free(f);
}
END_TEST

START_TEST(each_producer_gets_a_newer_epoch)
{
    struct txf *f = txf_new(2);
    for (int16_t epoch = 0; epoch < 3; epoch++) {
        struct txn_reply r = txf_init_new(f);
        ck_assert_int_eq(r.error, ERR_NONE);
        ck_assert_int_eq(r.producer_id, 100);
        ck_assert_int_eq(r.producer_epoch, epoch);
    }
    txf_free(f);
}
END_TEST

START_TEST(a_producer_that_names_itself_goes_on)
{
    struct txf *f = txf_new(2);
    txf_init_new(f);
    ck_assert_int_eq(txf_init(f, (struct txf_who){100, 0}).producer_epoch, 1);
    /* The answer was lost, it asks again. */
    ck_assert_int_eq(txf_init(f, (struct txf_who){100, 0}).producer_epoch, 1);
    txf_failover(f); /* KAFKA-20357 */
    ck_assert_int_eq(txf_init(f, (struct txf_who){100, 0}).producer_epoch, 1);
    ck_assert_int_eq(txf_init(f, (struct txf_who){100, 5}).error, ERR_PRODUCER_FENCED);
    ck_assert_int_eq(txf_init(f, (struct txf_who){99, 1}).error, ERR_PRODUCER_FENCED);
    txf_init_new(f);
    ck_assert_int_eq(txf_init(f, (struct txf_who){100, 1}).error, ERR_PRODUCER_FENCED);
    txf_failover(f);
    ck_assert_int_eq(txf_init(f, (struct txf_who){100, 0}).error, ERR_PRODUCER_FENCED);
    ck_assert_int_eq(txf_init(f, (struct txf_who){100, 1}).error, ERR_PRODUCER_FENCED);
    txf_free(f);
}
END_TEST

/* One that nobody knows any more gets a new producer id, whatever it says. */
START_TEST(a_forgotten_producer_begins_anew)
{
    struct txf *f = txf_new(2);
    struct txn_reply r = txf_init(f, (struct txf_who){55, 9});
    ck_assert_int_eq(r.error, ERR_NONE);
    ck_assert_int_eq(r.producer_id, 100);
    ck_assert_int_eq(r.producer_epoch, 0);
    txf_free(f);
}
END_TEST

START_TEST(a_new_producer_aborts_what_the_old_one_left_open)
{
    for (int16_t level = 0; level <= 2; level++) {
        struct txf *f = txf_new(level);
        txf_init_new(f);
        ck_assert_int_eq(txf_add(f, (struct txf_who){100, 0}, 0, level == 2), ERR_NONE);
        ck_assert_int_eq(txf_init_new(f).error, ERR_CONCURRENT_TRANSACTIONS);
        ck_assert_str_eq(txf_state(f), "PrepareAbort");
        /* The old one is fenced by the marker's epoch, which is newer. */
        ck_assert_uint_eq(f->markers_count, 1);
        ck_assert_int_eq(f->markers[0].marker.producer_epoch, 1);
        ck_assert(!f->markers[0].marker.commit);
        ck_assert_int_eq(txf_init_new(f).error, ERR_CONCURRENT_TRANSACTIONS);
        txf_mark(f);
        ck_assert_str_eq(txf_state(f), "CompleteAbort");
        ck_assert_int_eq(txf_init_new(f).producer_epoch, 2);
        txf_free(f);
    }
}
END_TEST

/* KAFKA-9666, KAFKA-19367: however often it is tried, the epoch rises once. */
START_TEST(failed_aborts_use_up_no_epochs)
{
    struct txf *f = txf_new(0);
    txf_init_new(f);
    txf_add(f, (struct txf_who){100, 0}, 0, false);
    f->hold = true;
    for (int i = 0; i < 10; i++) {
        size_t token = f->tokens;
        txf_init_new(f);
        txf_decide(f, ERR_NOT_ENOUGH_REPLICAS);
        ck_assert_int_eq(f->replies[token].error, ERR_COORDINATOR_NOT_AVAILABLE);
        ck_assert_str_eq(txf_state(f), "Ongoing");
    }
    f->hold = false;
    txf_init_new(f);
    ck_assert_int_eq(f->markers[0].marker.producer_epoch, 1);
    txf_mark(f);
    txf_free(f);
}
END_TEST

START_TEST(one_change_at_a_time)
{
    struct txf *f = txf_new(2);
    struct txf_who who = {100, 0};
    f->hold = true;
    size_t first = f->tokens + (f->tokens == 0);
    ck_assert_int_eq(txf_init_new(f).error, ERR_TIMED_OUT);
    ck_assert_int_eq(txf_init_new(f).error, ERR_CONCURRENT_TRANSACTIONS);
    ck_assert_int_eq(txf_add(f, who, 0, true), ERR_CONCURRENT_TRANSACTIONS);
    txf_decide(f, ERR_NONE);
    ck_assert_int_eq(txf_answer(f, first).error, ERR_NONE);
    txf_free(f);
}
END_TEST

START_TEST(a_first_record_that_failed_leaves_nothing)
{
    struct txf *f = txf_new(2);
    f->hold = true;
    txf_init_new(f);
    txf_decide(f, ERR_NOT_LEADER_OR_FOLLOWER);
    ck_assert_int_eq(f->replies[1].error, ERR_NOT_COORDINATOR);
    ck_assert_str_eq(txf_state(f), "none");
    txf_free(f);
}
END_TEST

/* ---- partitions ---- */

START_TEST(partitions_are_of_the_present_producer)
{
    struct txf *f = txf_new(2);
    ck_assert_int_eq(txf_add(f, (struct txf_who){100, 0}, 0, true),
                     ERR_INVALID_PRODUCER_ID_MAPPING);
    txf_init_new(f);
    txf_init_new(f);
    ck_assert_int_eq(txf_add(f, (struct txf_who){99, 1}, 0, true), ERR_INVALID_PRODUCER_ID_MAPPING);
    ck_assert_int_eq(txf_add(f, (struct txf_who){100, 0}, 0, true), ERR_PRODUCER_FENCED);
    ck_assert_int_eq(txf_add(f, (struct txf_who){100, 2}, 0, true), ERR_PRODUCER_FENCED);
    ck_assert_int_eq(txf_add(f, (struct txf_who){100, 1}, 0, true), ERR_NONE);
    ck_assert_str_eq(txf_state(f), "Ongoing");
    txf_free(f);
}
END_TEST

START_TEST(a_partition_that_is_there_is_not_written_again)
{
    struct txf *f = txf_new(2);
    txf_init_new(f);
    txf_add(f, (struct txf_who){100, 0}, 0, true);
    size_t records = f->log_count;
    ck_assert_int_eq(txf_add(f, (struct txf_who){100, 0}, 0, true), ERR_NONE);
    ck_assert_uint_eq(f->log_count, records);
    ck_assert_int_eq(txf_add(f, (struct txf_who){100, 0}, 1, true), ERR_NONE);
    ck_assert_uint_eq(f->log_count, records + 1);
    txf_free(f);
}
END_TEST

START_TEST(partitions_are_asked_for)
{
    struct txf *f = txf_new(1);
    struct txf_who who = {100, 0};
    ck_assert_int_eq(txf_ask(f, who, 0), ERR_INVALID_PRODUCER_ID_MAPPING);
    txf_init_new(f);
    ck_assert_int_eq(txf_ask(f, who, 0), ERR_TRANSACTION_ABORTABLE);
    txf_add(f, who, 0, false);
    ck_assert_int_eq(txf_ask(f, who, 0), ERR_NONE);
    ck_assert_int_eq(txf_ask(f, who, 1), ERR_TRANSACTION_ABORTABLE);
    ck_assert_int_eq(txf_ask(f, (struct txf_who){100, 1}, 0), ERR_PRODUCER_FENCED);
    ck_assert_int_eq(txf_ask(f, (struct txf_who){99, 0}, 0), ERR_INVALID_PRODUCER_ID_MAPPING);
    /* KAFKA-14904: another partition on its way is no reason to wait. */
    f->hold = true;
    txf_add(f, who, 1, false);
    ck_assert_int_eq(txf_ask(f, who, 0), ERR_NONE);
    txf_decide(f, ERR_NONE);
    f->hold = false;
    txf_end(f, who, true, false);
    ck_assert_int_eq(txf_ask(f, who, 0), ERR_CONCURRENT_TRANSACTIONS);
    txf_mark(f);
    ck_assert_int_eq(txf_ask(f, who, 0), ERR_TRANSACTION_ABORTABLE);
    txf_free(f);
}
END_TEST

/* ---- EndTxn ---- */

static struct txf *in_state(int16_t level, enum txn_state state)
{
    struct txf *f = txf_new(level);
    bool v2 = level == 2;
    txf_init_new(f);
    if (state != TXN_STATE_EMPTY) {
        txf_add(f, (struct txf_who){100, 0}, 0, v2);
    }
    if (state > TXN_STATE_ONGOING) {
        bool commit = state == TXN_STATE_COMPLETE_COMMIT;
        ck_assert_int_eq(txf_end(f, (struct txf_who){100, 0}, commit, v2).error, ERR_NONE);
        txf_mark(f);
    }
    return f;
}

START_TEST(first_protocol_ends_transactions)
{
    static const struct {
        enum txn_state state;
        enum err commit;
        enum err abort;
    } ROWS[] = {
        {TXN_STATE_EMPTY, ERR_INVALID_TXN_STATE, ERR_INVALID_TXN_STATE},
        {TXN_STATE_ONGOING, ERR_NONE, ERR_NONE},
        {TXN_STATE_COMPLETE_COMMIT, ERR_NONE, ERR_INVALID_TXN_STATE},
        {TXN_STATE_COMPLETE_ABORT, ERR_INVALID_TXN_STATE, ERR_NONE},
    };
    for (size_t i = 0; i < ARRAY_LEN(ROWS); i++) {
        for (int commit = 0; commit <= 1; commit++) {
            struct txf *f = in_state(1, ROWS[i].state);
            struct txn_reply r = txf_end(f, (struct txf_who){100, 0}, commit, false);
            ck_assert_int_eq(r.error, commit ? ROWS[i].commit : ROWS[i].abort);
            /* KAFKA-9600: a higher epoch is nobody's. */
            r = txf_end(f, (struct txf_who){100, 1}, commit, false);
            ck_assert_int_eq(r.error, ERR_PRODUCER_FENCED);
            r = txf_end(f, (struct txf_who){99, 0}, commit, false);
            ck_assert_int_eq(r.error, ERR_INVALID_PRODUCER_ID_MAPPING);
            txf_free(f);
        }
    }
}
END_TEST

START_TEST(second_protocol_ends_transactions)
{
    static const struct {
        enum txn_state state;
        enum err commit[2]; /* with the present epoch, with the one before */
        enum err abort[2];
    } ROWS[] = {
        {TXN_STATE_EMPTY,
         {ERR_INVALID_TXN_STATE, ERR_PRODUCER_FENCED},
         {ERR_NONE, ERR_PRODUCER_FENCED}},
        {TXN_STATE_ONGOING, {ERR_NONE, ERR_PRODUCER_FENCED}, {ERR_NONE, ERR_PRODUCER_FENCED}},
        {TXN_STATE_COMPLETE_COMMIT,
         {ERR_INVALID_TXN_STATE, ERR_NONE},
         {ERR_NONE, ERR_INVALID_TXN_STATE}},
        {TXN_STATE_COMPLETE_ABORT,
         {ERR_INVALID_TXN_STATE, ERR_PRODUCER_FENCED},
         {ERR_NONE, ERR_NONE}},
    };
    for (size_t i = 0; i < ARRAY_LEN(ROWS); i++) {
        int16_t epoch = ROWS[i].state > TXN_STATE_ONGOING ? 1 : 0;
        for (int commit = 0; commit <= 1; commit++) {
            for (int16_t old = 0; old <= 1; old++) {
                struct txf *f = in_state(2, ROWS[i].state);
                struct txf_who who = {100, (int16_t)(epoch - old)};
                struct txn_reply r = txf_end(f, who, commit, true);
                ck_assert_int_eq(r.error, commit ? ROWS[i].commit[old] : ROWS[i].abort[old]);
                if (r.error == ERR_NONE) {
                    ck_assert_int_eq(r.producer_id, 100);
                    ck_assert_int_eq(r.producer_epoch, who.epoch + 1);
                }
                txf_mark(f);
                txf_free(f);
            }
        }
    }
}
END_TEST

/* The producer's next transaction is open at the successor: here it looks like one that has ended.
 */
START_TEST(a_deposed_coordinator_does_not_decide_a_commit)
{
    for (int16_t level = 1; level <= 2; level++) {
        struct txf *f = in_state(level, TXN_STATE_COMPLETE_COMMIT);
        bool v2 = level == 2;
        f->hold = true;
        txf_end(f, (struct txf_who){100, v2}, true, v2);
        txf_decide(f, ERR_NOT_LEADER_OR_FOLLOWER);
        ck_assert_int_eq(txf_answer(f, f->tokens - 1).error, ERR_NOT_COORDINATOR);
        txf_free(f);
    }
}
END_TEST

/* The successor may have given the producer another id or epoch, or added the partition. */
START_TEST(a_deposed_coordinator_ends_no_transaction_by_an_error)
{
    struct txf *f = in_state(1, TXN_STATE_ONGOING);
    size_t first = f->tokens;
    f->hold = true;
    const struct txf_who newer[] = {{100, 1}, {101, 0}};
    for (size_t i = 0; i < ARRAY_LEN(newer); i++) {
        txf_add(f, newer[i], 0, false);
        txf_end(f, newer[i], true, false);
    }
    txf_init(f, newer[1]);
    txf_add(f, (struct txf_who){100, 0}, 0, false); /* may be of the next transaction */
    ck_assert(txn_error_is_final(txf_ask(f, (struct txf_who){100, 0}, 9)));
    txf_send(f, txn_shard_confirm, (struct txn_request){.id = slice_str("tx")});
    txf_decide(f, ERR_NOT_LEADER_OR_FOLLOWER);
    for (size_t token = first; token < f->tokens; token++) {
        ck_assert_int_eq(txf_answer(f, token).error, ERR_NOT_COORDINATOR);
    }
    txf_free(f);
}
END_TEST

/* KAFKA-18464: the client knows its new epoch before all is done. */
START_TEST(an_abort_right_behind_a_commit_waits)
{
    struct txf *f = in_state(2, TXN_STATE_ONGOING);
    ck_assert_int_eq(txf_end(f, (struct txf_who){100, 0}, true, true).producer_epoch, 1);
    ck_assert_int_eq(txf_end(f, (struct txf_who){100, 1}, false, true).error,
                     ERR_CONCURRENT_TRANSACTIONS);
    txf_mark(f);
    ck_assert_int_eq(txf_end(f, (struct txf_who){100, 1}, false, true).producer_epoch, 2);
    ck_assert_str_eq(txf_state(f), "CompleteAbort");
    txf_free(f);
}
END_TEST

/* KAFKA-17754, KAFKA-17507: what was sent for one transaction comes again in the next one. */
START_TEST(a_late_request_never_touches_the_next_transaction)
{
    struct txf *f = in_state(2, TXN_STATE_COMPLETE_COMMIT);
    ck_assert_int_eq(txf_add(f, (struct txf_who){100, 1}, 5, true), ERR_NONE);
    ck_assert_int_eq(txf_end(f, (struct txf_who){100, 0}, true, true).error, ERR_PRODUCER_FENCED);
    ck_assert_int_eq(txf_end(f, (struct txf_who){100, 0}, false, true).error, ERR_PRODUCER_FENCED);
    ck_assert_int_eq(txf_add(f, (struct txf_who){100, 0}, 6, true), ERR_PRODUCER_FENCED);
    ck_assert_str_eq(txf_state(f), "Ongoing");
    txf_free(f);
}
END_TEST

static void use_up_epochs(struct txf *f)
{
    struct txn_reply r = {0};
    for (int32_t epoch = 0; epoch <= LAST_EPOCH_OF_CLIENTS; epoch++) {
        f->log_count = 0;
        f->appends_count = 0;
        f->tokens = 1;
        memset(f->answered, 0, sizeof f->answered);
        r = txf_init_new(f);
    }
    ck_assert_int_eq(r.producer_epoch, LAST_EPOCH_OF_CLIENTS);
}

/* KAFKA-18660 */
START_TEST(behind_the_last_epoch_comes_another_producer_id)
{
    struct txf *f = txf_new(2);
    use_up_epochs(f);
    struct txf_who last = {100, LAST_EPOCH_OF_CLIENTS};
    txf_add(f, last, 0, true);
    struct txn_reply r = txf_end(f, last, true, true);
    ck_assert_int_eq(r.producer_id, 101);
    ck_assert_int_eq(r.producer_epoch, 0);
    ck_assert_int_eq(f->markers[0].marker.producer_id, 100);
    ck_assert_int_eq(f->markers[0].marker.producer_epoch, INT16_MAX);
    /* KAFKA-20310: the next one is in the log, too. */
    txf_failover(f);
    txf_mark(f);
    r = txf_end(f, last, true, true);
    ck_assert_int_eq(r.error, ERR_NONE);
    ck_assert_int_eq(r.producer_id, 101);
    ck_assert_int_eq(r.producer_epoch, 0);
    ck_assert_int_eq(txf_add(f, (struct txf_who){101, 0}, 0, true), ERR_NONE);
    txf_free(f);
}
END_TEST

/* KAFKA-20090 */
START_TEST(the_last_epoch_can_be_fenced)
{
    for (int16_t level = 1; level <= 2; level++) {
        struct txf *f = txf_new(level);
        use_up_epochs(f);
        txf_add(f, (struct txf_who){100, LAST_EPOCH_OF_CLIENTS}, 0, level == 2);
        ck_assert_int_eq(txf_init_new(f).error, ERR_CONCURRENT_TRANSACTIONS);
        txf_mark(f);
        struct txn_reply r = txf_init_new(f);
        ck_assert_int_eq(r.error, ERR_NONE);
        ck_assert_int_eq(r.producer_id, 101);
        txf_free(f);
    }
}
END_TEST

START_TEST(an_idle_producer_gets_another_id_behind_the_last_epoch)
{
    struct txf *f = txf_new(2);
    use_up_epochs(f);
    struct txf_who last = {100, LAST_EPOCH_OF_CLIENTS};
    for (int i = 0; i < 2; i++) { /* the second time it has not heard of the first */
        struct txn_reply r = txf_init(f, last);
        ck_assert_int_eq(r.error, ERR_NONE);
        ck_assert_int_eq(r.producer_id, 101);
        ck_assert_int_eq(r.producer_epoch, 0);
    }
    txf_free(f);
}
END_TEST

/* ---- markers ---- */

START_TEST(complete_when_all_partitions_are_marked)
{
    struct txf *f = in_state(2, TXN_STATE_ONGOING);
    txf_add(f, (struct txf_who){100, 0}, 1, true);
    txf_end(f, (struct txf_who){100, 0}, true, true);
    ck_assert_uint_eq(f->markers_count, 2);
    size_t records = f->log_count;
    uint64_t id = f->markers[0].marker.id;
    txn_shard_marked(f->shard, id, &f->markers[0].partition, f->now, &f->out);
    txn_shard_marked(f->shard, id, &f->markers[0].partition, f->now, &f->out);
    txn_shard_marked(f->shard, id + 1, &f->markers[1].partition, f->now, &f->out);
    txf_absorb(f);
    ck_assert_str_eq(txf_state(f), "PrepareCommit");
    struct txn_info info;
    ck_assert_int_eq(txn_shard_describe(f->shard, slice_str("tx"), &info), ERR_NONE);
    ck_assert_uint_eq(info.partitions_count, 1);
    /* KAFKA-9777, KAFKA-10080: once, however often it is told. */
    txf_mark(f);
    txn_shard_marked(f->shard, id, &f->markers[1].partition, f->now, &f->out);
    txf_absorb(f);
    ck_assert_str_eq(txf_state(f), "CompleteCommit");
    ck_assert_uint_eq(f->log_count, records + 1);
    txf_free(f);
}
END_TEST

START_TEST(the_last_record_is_tried_again)
{
    struct txf *f = in_state(2, TXN_STATE_ONGOING);
    txf_end(f, (struct txf_who){100, 0}, true, true);
    f->hold = true;
    txf_mark(f);
    txf_decide(f, ERR_NOT_ENOUGH_REPLICAS);
    ck_assert_str_eq(txf_state(f), "PrepareCommit");
    f->hold = false;
    txf_pass(f, 100);
    ck_assert_str_eq(txf_state(f), "CompleteCommit");
    txf_free(f);
}
END_TEST

START_TEST(the_next_coordinator_sends_the_markers_again)
{
    struct txf *f = in_state(2, TXN_STATE_ONGOING);
    txf_end(f, (struct txf_who){100, 0}, true, true);
    txf_failover(f);
    ck_assert_uint_eq(f->markers_count, 1);
    ck_assert(f->markers[0].marker.commit);
    ck_assert_int_eq(f->markers[0].marker.producer_epoch, 1);
    txf_mark(f);
    ck_assert_str_eq(txf_state(f), "CompleteCommit");
    txf_free(f);
}
END_TEST

START_TEST(who_waits_when_the_coordinator_moves_is_told)
{
    struct txf *f = in_state(2, TXN_STATE_ONGOING);
    f->hold = true;
    size_t token = f->tokens;
    txf_end(f, (struct txf_who){100, 0}, true, true);
    txf_failover(f);
    ck_assert_int_eq(txf_answer(f, token).error, ERR_NOT_COORDINATOR);
    txf_mark(f);
    ck_assert_int_eq(txf_end(f, (struct txf_who){100, 0}, true, true).producer_epoch, 1);
    txf_free(f);
}
END_TEST

/* ---- time ---- */

START_TEST(a_transaction_without_end_is_aborted)
{
    struct txf *f = in_state(2, TXN_STATE_ONGOING);
    txf_pass(f, 59000);
    ck_assert_str_eq(txf_state(f), "Ongoing");
    txf_pass(f, 12000);
    ck_assert_str_eq(txf_state(f), "PrepareAbort");
    txf_mark(f);
    /* What its producer is told, as Kafka tells it. */
    struct txf_who old = {100, 0};
    ck_assert_int_eq(txf_end(f, old, true, true).error, ERR_PRODUCER_FENCED);
    ck_assert_int_eq(txf_end(f, old, false, false).error, ERR_PRODUCER_FENCED);
    ck_assert_int_eq(txf_end(f, old, false, true).producer_epoch, 1);
    txf_failover(f);
    ck_assert_int_eq(txf_init(f, old).producer_epoch, 1);
    txf_free(f);
}
END_TEST

START_TEST(a_producer_of_the_first_protocol_is_fenced_by_the_timeout)
{
    struct txf *f = in_state(1, TXN_STATE_ONGOING);
    struct txf_who old = {100, 0};
    txf_pass(f, 71000);
    txf_mark(f);
    ck_assert_int_eq(txf_end(f, old, true, false).error, ERR_PRODUCER_FENCED);
    ck_assert_int_eq(txf_end(f, old, false, false).error, ERR_PRODUCER_FENCED);
    ck_assert_int_eq(txf_init(f, old).error, ERR_PRODUCER_FENCED);
    ck_assert_int_eq(txf_init_new(f).producer_epoch, 2);
    txf_free(f);
}
END_TEST

/* KAFKA-5415, KAFKA-8803 */
START_TEST(a_step_of_the_clock_changes_nothing)
{
    struct txf *f = in_state(2, TXN_STATE_ONGOING);
    f->now.wall_ms -= 1000000;
    ck_assert_int_eq(txf_add(f, (struct txf_who){100, 0}, 1, true), ERR_NONE);
    txf_pass(f, 20000);
    f->now.wall_ms += 100000000;
    txf_pass(f, 20000);
    ck_assert_str_eq(txf_state(f), "Ongoing");
    ck_assert_int_eq(txf_end(f, (struct txf_who){100, 0}, true, true).error, ERR_NONE);
    txf_mark(f);
    ck_assert_str_eq(txf_state(f), "CompleteCommit");
    txf_free(f);
}
END_TEST

START_TEST(the_age_of_a_transaction_outlives_its_coordinator)
{
    struct txf *f = in_state(2, TXN_STATE_ONGOING);
    txf_pass(f, 50000);
    txf_failover(f);
    txf_pass(f, 5000);
    txf_pass(f, 10000);
    ck_assert_str_eq(txf_state(f), "PrepareAbort");
    txf_mark(f);
    txf_free(f);
}
END_TEST

/* KAFKA-13099: however many, no batch is too large. */
START_TEST(an_id_expires_later_by_the_error_of_the_clock)
{
    enum { DAY_MS = 24 * 3600 * 1000 };
    struct txf *f = txf_new(2);
    txf_init_new(f);
    f->now.wall_error_ms = INT64_C(3) * DAY_MS / 2;
    txf_pass(f, INT64_C(8) * DAY_MS);
    ck_assert_uint_eq(txn_shard_count(f->shard), 1);
    txf_pass(f, DAY_MS);
    ck_assert_uint_eq(txn_shard_count(f->shard), 0);
    txf_free(f);
}
END_TEST

START_TEST(ids_without_use_are_forgotten)
{
    struct txf *f = txf_new(2);
    char name[40];
    for (int i = 0; i < 1500; i++) {
        snprintf(name, sizeof name, "id-%d", i);
        struct txn_request request = {
            .id = slice_str(name), .producer_id = -1, .producer_epoch = -1, .timeout_ms = 1000};
        txf_send(f, txn_shard_init, request);
    }
    txf_pass(f, f->config.expiration_ms - 1000);
    txf_init_new(f);
    size_t before = f->appends_count;
    txf_pass(f, f->config.expiry_interval_ms);
    txf_pass(f, 0);
    ck_assert_uint_eq(f->appends_count, before + 2);
    ck_assert_uint_eq(f->appends[before].count, 1000);
    ck_assert_str_eq(txf_state(f), "Empty");
    size_t at = 0;
    struct txn_info info;
    ck_assert(txn_shard_next(f->shard, &at, &info));
    ck_assert(slice_eq_str(info.id, "tx"));
    ck_assert(!txn_shard_next(f->shard, &at, &info));
    txf_failover(f);
    at = 0;
    ck_assert(txn_shard_next(f->shard, &at, &info));
    ck_assert(!txn_shard_next(f->shard, &at, &info));
    txf_free(f);
}
END_TEST

START_TEST(an_id_whose_tombstone_failed_lives_on)
{
    struct txf *f = txf_new(2);
    txf_init_new(f);
    f->hold = true;
    txf_pass(f, f->config.expiration_ms + f->config.expiry_interval_ms);
    ck_assert_int_eq(txf_init_new(f).error, ERR_CONCURRENT_TRANSACTIONS);
    txf_decide(f, ERR_NOT_ENOUGH_REPLICAS);
    f->hold = false;
    ck_assert_int_eq(txf_init_new(f).producer_epoch, 1);
    txf_free(f);
}
END_TEST

static void refuse_last_marker(struct txf *f)
{
    struct txf_marker *m = &f->markers[f->markers_count - 1];
    m->done = true;
    txn_shard_refused(f->shard, m->marker.id, &m->partition, f->now, &f->out);
    txn_shard_verify(f->shard);
    txf_absorb(f);
}

START_TEST(a_refused_marker_changes_nothing_until_an_append_commits)
{
    struct txf *f = in_state(2, TXN_STATE_ONGOING);
    ck_assert_int_eq(txf_end(f, (struct txf_who){100, 0}, true, true).error, ERR_NONE);
    struct txn_partition partition = f->markers[0].partition;
    f->hold = true;
    refuse_last_marker(f);
    ck_assert(txn_shard_owes_marker(f->shard, 100, &partition));
    txf_decide(f, ERR_NOT_ENOUGH_REPLICAS);
    txf_pass(f, 1000);
    ck_assert_uint_eq(f->markers_count, 2);
    ck_assert(!f->markers[1].marker.is_last);
    refuse_last_marker(f);
    /* It was deposed. The producer is not affected, even if the record survives. */
    txf_failover(f);
    ck_assert(!f->markers[0].marker.is_last);
    txf_mark(f);
    ck_assert(!txn_shard_owes_marker(f->shard, 100, &partition));
    ck_assert_int_eq(txf_add(f, (struct txf_who){100, 1}, 0, true), ERR_NONE);
    txf_free(f);
}
END_TEST

START_TEST(an_id_that_is_behind_waits_for_a_new_producer_id)
{
    struct txf *f = in_state(2, TXN_STATE_ONGOING);
    ck_assert_int_eq(txf_end(f, (struct txf_who){100, 0}, true, true).error, ERR_NONE);
    refuse_last_marker(f);
    ck_assert(f->markers[1].marker.is_last);
    f->next_id = -1;
    refuse_last_marker(f);
    txf_pass(f, 1000);
    ck_assert_str_eq(txf_state(f), "PrepareCommit");
    f->next_id = 200;
    txf_pass(f, 1000);
    ck_assert_str_eq(txf_state(f), "CompleteCommit");
    ck_assert_int_eq(txf_add(f, (struct txf_who){100, 1}, 0, true), ERR_PRODUCER_FENCED);
    txf_failover(f);
    ck_assert_int_eq(txf_init(f, (struct txf_who){100, 1}).error, ERR_PRODUCER_FENCED);
    ck_assert_int_eq(txf_init_new(f).producer_id, 200);
    txf_free(f);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("txn");
    tcase_add_test(tc, refuses_wrong_timeouts);
    tcase_add_test(tc, without_producer_ids_clients_ask_again);
    tcase_add_test(tc, each_producer_gets_a_newer_epoch);
    tcase_add_test(tc, a_producer_that_names_itself_goes_on);
    tcase_add_test(tc, a_forgotten_producer_begins_anew);
    tcase_add_test(tc, a_new_producer_aborts_what_the_old_one_left_open);
    tcase_add_test(tc, failed_aborts_use_up_no_epochs);
    tcase_add_test(tc, one_change_at_a_time);
    tcase_add_test(tc, a_first_record_that_failed_leaves_nothing);
    tcase_add_test(tc, partitions_are_of_the_present_producer);
    tcase_add_test(tc, a_partition_that_is_there_is_not_written_again);
    tcase_add_test(tc, partitions_are_asked_for);
    tcase_add_test(tc, first_protocol_ends_transactions);
    tcase_add_test(tc, second_protocol_ends_transactions);
    tcase_add_test(tc, a_deposed_coordinator_does_not_decide_a_commit);
    tcase_add_test(tc, a_deposed_coordinator_ends_no_transaction_by_an_error);
    tcase_add_test(tc, an_abort_right_behind_a_commit_waits);
    tcase_add_test(tc, a_late_request_never_touches_the_next_transaction);
    tcase_add_test(tc, behind_the_last_epoch_comes_another_producer_id);
    tcase_add_test(tc, the_last_epoch_can_be_fenced);
    tcase_add_test(tc, an_idle_producer_gets_another_id_behind_the_last_epoch);
    tcase_add_test(tc, complete_when_all_partitions_are_marked);
    tcase_add_test(tc, the_last_record_is_tried_again);
    tcase_add_test(tc, the_next_coordinator_sends_the_markers_again);
    tcase_add_test(tc, who_waits_when_the_coordinator_moves_is_told);
    tcase_add_test(tc, a_transaction_without_end_is_aborted);
    tcase_add_test(tc, a_producer_of_the_first_protocol_is_fenced_by_the_timeout);
    tcase_add_test(tc, a_step_of_the_clock_changes_nothing);
    tcase_add_test(tc, the_age_of_a_transaction_outlives_its_coordinator);
    tcase_add_test(tc, ids_without_use_are_forgotten);
    tcase_add_test(tc, an_id_expires_later_by_the_error_of_the_clock);
    tcase_add_test(tc, an_id_whose_tombstone_failed_lives_on);
    tcase_add_test(tc, a_refused_marker_changes_nothing_until_an_append_commits);
    tcase_add_test(tc, an_id_that_is_behind_waits_for_a_new_producer_id);
    return txf_run(tc);
}
