/* The check of the last reads: each exception has a history just inside it and one just outside. */
#include "tests/unit/jepsen/check/judge.h"

/* Times are in seconds. Key 0 is the only log. */
#define OP(process, type, f, s, rest) \
    "{:process " #process " :type :" type " :f :" f " :time " #s "000000000 :value " rest "}"
#define ENDS(type, s, offset, value) \
    OP(0, "invoke", "send", s, "[[:send 0 " #value "]]") \
    OP(0, type, "send", s, "[[:send 0 [" #offset " " #value "]]]")
#define SENT(s, offset, value) ENDS("ok", s, offset, value)
#define POLL_WITH(type, s, records, more) OP(1, type, "poll", s, "[[:poll {0 [" records "]}]]" more)
#define POLL(s, records) POLL_WITH("ok", s, records, "")
#define MOVED(key) " :rebalance-log [{:type :revoked :keys [" #key "]}]"
#define LAST_FROM(begin, end, records) \
    OP(9, "invoke", "assign", begin, "[0] :seek-to-beginning? true") \
    OP(9, "ok", "assign", begin, "[0] :seek-to-beginning? true") \
    OP(9, "ok", "poll", end, "[[:poll {0 [" records "]}]]")
#define LAST(s, records) LAST_FROM(s, s, records)
#define THREE SENT(1, 0, 11) SENT(2, 1, 21) SENT(3, 2, 31)
#define ALL "[0 11] [1 21] [2 31]"

START_TEST(everything_is_in_the_last_reads)
{
    static const struct history histories[] = {
        {THREE POLL(4, ALL) LAST(5, ALL), NULL},
        {THREE POLL(4, ALL) LAST(5, "[1 21] [2 31]"), "not-retained"},
        {THREE POLL(4, ALL) LAST(5, "[0 11] [1 21]"), "not-retained"},
        {THREE LAST(5, "[0 11] [2 31]"), "not-retained"},
        {THREE LAST(5, ""), "not-retained"},
        {THREE SENT(4, nil, 41) LAST(5, ALL), "not-retained"},
        {THREE LAST(5, ALL " [3 31]"), "duplicate"},
        {SENT(1, 0, 11) SENT(2, 0, 21) LAST(5, "[0 11]") LAST(5, "[0 21]"), "inconsistent-offsets"},
    };
    judge_all(check_retained, (struct check_options){0}, histories, ARRAY_LEN(histories));
}
END_TEST

/* X-UNKNOWN ends when somebody has read the record. */
START_TEST(a_send_without_an_outcome_may_be_missing)
{
    static const struct history histories[] = {
        {THREE ENDS("info", 4, 3, 41) LAST(5, ALL), NULL},
        {THREE ENDS("info", 4, 3, 41) POLL(4, "[3 41]") LAST(5, ALL), "not-retained"},
    };
    judge_all(check_retained, (struct check_options){0}, histories, ARRAY_LEN(histories));
    static const struct history of_a_burst = {THREE ENDS("info", 4, 3, 41) LAST(5, ALL),
                                              "not-retained"};
    judge_all(check_retained, (struct check_options){.no_transactions = true}, &of_a_burst, 1);
}
END_TEST

/* X-WEAK-ACKS */
START_TEST(each_copy_of_a_record_has_to_stay)
{
    static const struct history histories[] = {
        {THREE POLL(4, ALL " [3 31]") LAST(5, ALL " [3 31]"), NULL},
        {THREE POLL(4, ALL " [3 31]") LAST(5, ALL), "not-retained"},
        {THREE POLL(4, ALL " [3 31]") LAST(5, "[0 11] [1 21] [3 31]"), "not-retained"},
        {THREE LAST(5, ALL " [3 41]"), "no-writer-of-value"},
    };
    judge_all(check_retained, (struct check_options){.no_idempotent = true}, histories,
              ARRAY_LEN(histories));
}
END_TEST

/* X-REBALANCE */
START_TEST(a_consumer_jumps_only_where_its_partition_moved)
{
    static const struct history histories[] = {
        {THREE POLL(4, "[1 21]") POLL_WITH("ok", 4, "[0 11]", MOVED(0)) LAST(5, ALL), NULL},
        {THREE POLL(4, "[1 21]") POLL_WITH("ok", 4, "[0 11]", MOVED(1)) LAST(5, ALL),
         "nonmonotonic-poll"},
        {THREE POLL(4, "[0 11]") POLL_WITH("ok", 4, "", MOVED(1)) POLL(4, "[2 31]") LAST(5, ALL),
         "poll-skip"},
        {THREE POLL(4, "[0 11]") POLL_WITH("fail", 4, "[1 21]", "") POLL(4, "[1 21]") LAST(5, ALL),
         NULL},
    };
    judge_all(check_retained, (struct check_options){0}, histories, ARRAY_LEN(histories));
}
END_TEST

START_TEST(a_failed_operation_skips_nothing)
{
#define FAILS(records) POLL_WITH("fail", 4, records, "")
    static const struct history histories[] = {
        {THREE POLL(4, "[0 11]") FAILS("[1 21] [2 31]") FAILS("[1 21]") LAST(5, ALL), NULL},
        {THREE POLL(4, "[0 11]") FAILS("[2 31]") LAST(5, ALL), "poll-skip"},
        {THREE POLL(4, "[0 11]") POLL_WITH("info", 4, "[2 31]", "") LAST(5, ALL), "poll-skip"},
        {THREE POLL(4, "[0 11]") FAILS("[1 21]") FAILS("[2 31]") LAST(5, ALL), "poll-skip"},
        {THREE FAILS("[1 21] [2 31]") LAST(5, ALL), NULL},
        {THREE FAILS("[0 11] [2 31]") LAST(5, ALL), "poll-skip"},
    };
    judge_all(check_retained, (struct check_options){0}, histories, ARRAY_LEN(histories));
    static const struct history aged[] = {
        {THREE POLL_WITH("fail", 11, "[1 21]", "") LAST(20, ""), NULL}, /* X-DELETED */
        {THREE POLL_WITH("fail", 10, "[1 21]", "") LAST(20, ""), "poll-skip"},
    };
    judge_all(check_retained, (struct check_options){.deletes = true, .retention_ms = 10000}, aged,
              ARRAY_LEN(aged));
}
END_TEST

/* G-READ. A consumer repeats the records of a failed operation, and no others. */
START_TEST(a_failed_operation_repeats_nothing)
{
    static const struct history histories[] = {
        {THREE POLL(4, "[0 11]") FAILS("[1 21]") FAILS("[1 21]") LAST(5, ALL), NULL},
        {THREE POLL(4, "[0 11]") FAILS("[0 11]") LAST(5, ALL), "nonmonotonic-poll"},
        {THREE POLL(4, "[0 11]") POLL_WITH("info", 4, "[0 11]", "") LAST(5, ALL),
         "nonmonotonic-poll"},
        {THREE FAILS("[0 11] [1 21] [1 21]") LAST(5, ALL), "nonmonotonic-poll"},
        /* Its first record fixes a position that was unknown. */
        {THREE FAILS("[1 21] [2 31]") POLL(4, "[1 21]") LAST(5, ALL), NULL},
        {THREE FAILS("[1 21] [2 31]") POLL(4, "[0 11]") LAST(5, ALL), "nonmonotonic-poll"},
        {THREE FAILS("[1 21]") POLL(4, "[2 31]") LAST(5, ALL), "poll-skip"},
        /* X-REBALANCE */
        {THREE POLL(4, "[0 11]") POLL_WITH("fail", 4, "[0 11]", MOVED(0)) LAST(5, ALL), NULL},
        {THREE POLL(4, "[0 11]") POLL_WITH("fail", 4, "[0 11]", MOVED(1)) LAST(5, ALL),
         "nonmonotonic-poll"},
    };
    judge_all(check_retained, (struct check_options){0}, histories, ARRAY_LEN(histories));
}
END_TEST

START_TEST(an_assigned_consumer_begins_at_its_start_offset)
{
#define ASSIGN(keys, starts) OP(1, "ok", "assign", 4, "[" keys "] :start-offsets {" starts "}")
    static const struct history histories[] = {
        {THREE ASSIGN("0", "0 0") POLL(4, "[0 11]") LAST(5, ALL), NULL},
        {THREE ASSIGN("0", "0 0") POLL(4, "[1 21]") LAST(5, ALL), "poll-skip"},
        {THREE ASSIGN("1 0", "1 0 0 1") POLL(4, "[1 21]") LAST(5, ALL), NULL},
        {THREE ASSIGN("1 0", "1 0 0 1") POLL(4, "[2 31]") LAST(5, ALL), "poll-skip"},
        {THREE ASSIGN("0", "0 1") FAILS("[2 31]") LAST(5, ALL), "poll-skip"},
        {THREE OP(1, "ok", "assign", 4, "[0]") POLL(4, "[2 31]") LAST(5, ALL), NULL},
        /* The key is kept, or given up and assigned again. */
        {THREE ASSIGN("0", "0 1") ASSIGN("0 1", "1 0") POLL(4, "[2 31]") LAST(5, ALL), "poll-skip"},
        {THREE ASSIGN("0", "0 1") ASSIGN("1", "1 0") ASSIGN("0", "0 2") POLL(4, "[2 31]")
             LAST(5, ALL),
         NULL},
        /* X-STALE-METADATA leads to the beginning of the log, and nowhere else. */
        {THREE ASSIGN("0", "0 2") POLL(4, "[0 11]") LAST(5, ALL), NULL},
        {THREE ASSIGN("0", "0 2") FAILS("[0 11]") POLL(4, "[0 11]") LAST(5, ALL), NULL},
        {THREE ASSIGN("0", "0 2") FAILS("[2 31]") POLL(4, "[0 11]") LAST(5, ALL),
         "nonmonotonic-poll"},
        {THREE ASSIGN("0", "0 2") POLL(4, "[1 21]") LAST(5, ALL), "poll-skip"},
    };
    judge_all(check_retained, (struct check_options){0}, histories, ARRAY_LEN(histories));
}
END_TEST

/* X-REBALANCE */
START_TEST(a_consumer_continues_at_the_committed_offset)
{
#define POLL_OF(process, type, from, to, records, more) \
    OP(process, "invoke", "poll", from, "[[:poll]]") \
    OP(process, type, "poll", to, "[[:poll {0 [" records "]}]]" more)
#define JOINS(process, s) POLL_OF(process, "ok", s, s, "", MOVED(0))
#define COMMITS(process, s, records) POLL_OF(process, "ok", s, s, records, "")
#define ONE THREE JOINS(1, 4) COMMITS(1, 5, "[0 11]")
#define TWO ONE COMMITS(1, 6, "[1 21]")
#define RESUMES(records) JOINS(3, 30) COMMITS(3, 31, records) LAST(40, ALL)
#define NEMESIS(f, s) "{:process :nemesis :type :info :f :" f " :time " #s "000000000}"
#define FAULT(family, from, to) NEMESIS("start-" family, from) NEMESIS("stop-" family, to)
#define UNANSWERED THREE JOINS(1, 4) POLL_OF(1, "ok", 5, 5, "[0 11]", " :error :timed-out")
    static const struct history histories[] = {
        {THREE RESUMES("[0 11]"), NULL},
        {THREE RESUMES("[1 21]"), "wrong-resume"},
        {ONE RESUMES("[1 21]"), NULL},
        {ONE RESUMES("[0 11]"), "wrong-resume"},
        {ONE RESUMES("[2 31]"), "wrong-resume"},
        {TWO RESUMES("[1 21]"), "wrong-resume"},
        {ONE POLL_OF(3, "ok", 30, 30, "[2 31]", MOVED(0)) LAST(40, ALL), "wrong-resume"},
        /* The rebalance came after the first record, or between the two. */
        {ONE POLL_OF(1, "ok", 6, 6, "[1 21] [2 31]", MOVED(0)) LAST(40, ALL), NULL},
        {ONE POLL_OF(1, "ok", 6, 6, "[1 21] [1 21]", MOVED(0)) LAST(40, ALL), NULL},
        {ONE POLL_OF(1, "ok", 6, 6, "[1 21] [0 11]", MOVED(0)) LAST(40, ALL), "wrong-resume"},
        /* Transactions: aborted, and without an outcome (X-UNKNOWN). */
        {ONE POLL_OF(1, "fail", 6, 6, "[1 21]", "") RESUMES("[2 31]"), "wrong-resume"},
        {ONE POLL_OF(1, "fail", 6, 7, "[1 21]", "") RESUMES("[2 31]"), NULL},
        {ONE POLL_OF(1, "fail", 6, 7, "[1 21]", " :protocol-2? true") RESUMES("[2 31]"),
         "wrong-resume"},
        {ONE POLL_OF(1, "info", 6, 6, "[1 21]", "") RESUMES("[2 31]"), NULL},
        {ONE POLL_OF(1, "info", 6, 6, "[1 21]", "") RESUMES("[1 21]"), NULL},
    /* One rebalance allows one jump, though the operation that shows it fails. */
#define MAY_BE_AT_1_OR_2 ONE POLL_OF(1, "info", 6, 6, "[1 21]", "") JOINS(3, 30)
#define ABORTS(records) POLL_OF(3, "fail", 31, 31, records, "")
        {MAY_BE_AT_1_OR_2 ABORTS("[1 21]") COMMITS(3, 32, "[1 21]") LAST(40, ALL), NULL},
        {MAY_BE_AT_1_OR_2 ABORTS("[1 21]") COMMITS(3, 32, "[2 31]") LAST(40, ALL), "poll-skip"},
        {MAY_BE_AT_1_OR_2 ABORTS("[2 31]") COMMITS(3, 32, "[1 21]") LAST(40, ALL),
         "nonmonotonic-poll"},
        /* X-LATE-COMMIT ends with the generation. */
        {UNANSWERED COMMITS(1, 6, "[1 21]") RESUMES("[1 21]"), NULL},
        {UNANSWERED JOINS(2, 6) COMMITS(2, 7, "[1 21]") RESUMES("[1 21]"), "wrong-resume"},
        /* X-OLD-COORDINATOR lacks only what was committed since a broker could be isolated. */
        {ONE FAULT("pause", 6, 20) COMMITS(1, 21, "[1 21]") RESUMES("[1 21]"), NULL},
        {ONE FAULT("pause", 6, 14) COMMITS(1, 21, "[1 21]") RESUMES("[1 21]"), "wrong-resume"},
        {ONE FAULT("kill", 6, 20) COMMITS(1, 21, "[1 21]") RESUMES("[1 21]"), "wrong-resume"},
        {TWO FAULT("pause", 7, 20) RESUMES("[1 21]"), "wrong-resume"},
        {TWO FAULT("pause", 7, 20) RESUMES("[0 11]"), NULL}, /* X-STALE-METADATA */
    };
    judge_all(check_retained, (struct check_options){0}, histories, ARRAY_LEN(histories));
}
END_TEST

/* X-LATE-COMMIT: under the fault `late` a quick commit may have a copy, but not a transaction's. */
START_TEST(a_quick_commit_is_late_only_under_that_fault)
{
#define UNDER(f, from, to) \
    ONE FAULT(f, from, to) COMMITS(1, 7, "[1 21]") COMMITS(1, 9, "[2 31]") RESUMES("[2 31]")
    static const struct history histories[] = {
        {UNDER("late", 6, 8), NULL},
        {UNDER("late", 6, 6), "wrong-resume"},
        {UNDER("mute", 6, 8), "wrong-resume"},
    };
    static const struct history of_transactions = {UNDER("late", 6, 8), "wrong-resume"};
    judge_all(check_retained, (struct check_options){.no_transactions = true}, histories,
              ARRAY_LEN(histories));
    judge_all(check_retained, (struct check_options){0}, &of_transactions, 1);
}
END_TEST

/* X-OLD-COORDINATOR and X-STALE-METADATA. The second commit is at 21 s, and the consumer resumes
 * between 30 s and 31 s. */
START_TEST(only_a_deposed_leader_is_out_of_date)
{
#define PAUSED ONE FAULT("pause", 6, 20) COMMITS(1, 21, "[1 21]")
#define UNSEEN ONE COMMITS(1, 21, "[1 21]")
    static const struct {
        struct one_leader period;
        const char *found_if_older;
        const char *found_if_first;
    } cases[] = {
        {{ONE_LEADER_GROUP, 0, 31000}, "wrong-resume", NULL},
        {{ONE_LEADER_GROUP, 0, 21001}, "wrong-resume", NULL},
        {{ONE_LEADER_GROUP, 0, 21000}, NULL, NULL},
        {{ONE_LEADER_GROUP, 30000, 31000}, "wrong-resume", NULL},
        {{ONE_LEADER_GROUP, 30001, 40000}, NULL, NULL},
        {{0, 30000, 31000}, NULL, "wrong-resume"},
        {{0, 30000, 30999}, NULL, NULL},
        {{0, 30001, 31000}, NULL, NULL},
        {{1, 0, 40000}, NULL, NULL},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct one_leader periods[] = {cases[i].period, {ONE_LEADER_GROUP, 0, 5001}};
        struct check_options options = {.one_leaders = periods, .one_leader_count = 2};
        const struct history paused[] = {{PAUSED RESUMES("[1 21]"), cases[i].found_if_older},
                                         {PAUSED RESUMES("[0 11]"), cases[i].found_if_first}};
        const struct history unseen[] = {{UNSEEN RESUMES("[1 21]"), cases[i].found_if_older},
                                         {UNSEEN RESUMES("[0 11]"), cases[i].found_if_first}};
        judge_all(check_retained, options, paused, ARRAY_LEN(paused));
        options.unknown_faults = true;
        judge_all(check_retained, options, unseen, ARRAY_LEN(unseen));
    }
}
END_TEST

/* X-DELETED */
START_TEST(retention_removes_only_what_is_old)
{
    static const struct history histories[] = {
        {THREE LAST(12, "[2 31]"), NULL},
        {THREE LAST(11, "[2 31]"), "not-retained"},
        {THREE POLL(11, "[1 21]") LAST(20, ""), NULL},
        {THREE POLL(10, "[1 21]") LAST(20, ""), "poll-skip"},
        {THREE ENDS("fail", 4, 3, 41) LAST(20, "[3 41]"), "G1a"},
        {THREE LAST(20, "[3 41]"), "no-writer-of-value"},
    };
    judge_all(check_retained, (struct check_options){.deletes = true, .retention_ms = 10000},
              histories, ARRAY_LEN(histories));
}
END_TEST

/* X-DELETED. 21 is sent at 2 s. */
START_TEST(a_replica_begins_only_behind_old_records)
{
    static const struct {
        struct replica_start start;
        const char *found;
    } cases[] = {
        {{0, 2, 12000}, NULL},
        {{0, 2, 11999}, "removed-early"},
        {{0, 1, 11999}, NULL},
        {{1, 2, 11999}, NULL},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct replica_start start = cases[i].start;
        judge_all(check_retained,
                  (struct check_options){
                      .deletes = true, .retention_ms = 10000, .starts = &start, .start_count = 1},
                  &(struct history){THREE LAST(5, ALL), cases[i].found}, 1);
    }
}
END_TEST

/* X-COMPACTED. 11 and 1000011 are values of record key 1, and 2000010 is its tombstone. */
START_TEST(compaction_keeps_the_last_record_of_each_key)
{
#define DELETED SENT(1, 0, 11) SENT(2, 1, 2000010) SENT(3, 2, 31)
    static const struct history histories[] = {
        {THREE SENT(4, 3, 1000011) LAST(5, "[1 21] [2 31] [3 1000011]"), NULL},
        {THREE SENT(4, 3, 1000011) LAST(5, "[0 11] [2 31] [3 1000011]"), "not-retained"},
        {THREE SENT(4, 3, 1000011) LAST(5, ALL), "not-retained"},
        /* The newer record was aborted, or nobody has it. */
        {THREE ENDS("fail", 4, 3, 1000011) LAST(5, "[1 21] [2 31]"), "not-retained"},
        {THREE ENDS("info", 4, 3, 1000011) LAST(5, "[1 21] [2 31]"), "not-retained"},
        {THREE ENDS("info", 4, 3, 2000010) LAST(20, "[1 21] [2 31]"), NULL},
        /* It was not sent yet. */
        {THREE POLL(4, "[1 21]") SENT(5, 3, 1000011) LAST(6, "[1 21] [2 31] [3 1000011]"),
         "poll-skip"},
        {DELETED LAST(5, "[2 31]"), NULL},
        {DELETED LAST(4, "[2 31]"), "not-retained"},
        {DELETED LAST_FROM(17, 20, "[0 11] [2 31]"), NULL},
        {DELETED LAST_FROM(18, 20, "[0 11] [2 31]"), "undeleted"},
    };
    judge_all(check_retained, (struct check_options){.compacts = true, .delete_retention_ms = 3000},
              histories, ARRAY_LEN(histories));
}
END_TEST

/* 21 is sent at 2 s, and is 3 s old at the last reads. */
START_TEST(a_wrong_clock_excuses_only_the_records_of_its_time)
{
    static const struct {
        struct wrong_clock clock;
        const char *found_if_deleted;
        const char *found_if_compacted;
    } cases[] = {
        {{0, 1000, 2000, 7000}, NULL, NULL},
        {{1, 1000, 2000, 60000}, "not-retained", "not-retained"}, /* of another partition */
        {{0, 5000, 6000, 7000}, NULL, NULL},
        {{0, 1000, 2000, -7000}, "not-retained", NULL},
        {{0, 1000, 2000, 6999}, "not-retained", "not-retained"},
        {{0, 1000, 1999, 60000}, "not-retained", "not-retained"},
        {{0, 5001, 6000, 60000}, "not-retained", "not-retained"},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct wrong_clock clock = cases[i].clock;
        struct check_options options = {.retention_ms = 10000,
                                        .delete_retention_ms = 10000,
                                        .clocks = &clock,
                                        .clock_count = 1};
        options.deletes = true;
        judge_all(check_retained, options,
                  &(struct history){THREE LAST(5, "[2 31]"), cases[i].found_if_deleted}, 1);
        options.deletes = false;
        options.compacts = true;
        judge_all(check_retained, options,
                  &(struct history){DELETED LAST(5, "[2 31]"), cases[i].found_if_compacted}, 1);
    }
}
END_TEST

START_TEST(delete_records_removes_only_what_it_named)
{
    static const struct history histories[] = {
        {THREE LAST(6, "[1 21] [2 31]"), NULL},
        {THREE LAST(6, "[2 31]"), "not-retained"},
        {THREE POLL(5, "[1 21]") LAST(6, "[1 21] [2 31]"), NULL},
        {THREE POLL(4, "[1 21]") LAST(6, "[1 21] [2 31]"), "poll-skip"},
    };
    struct deletion deletions[] = {{0, 1, 5000}, {1, 3, 0}};
    judge_all(check_retained, (struct check_options){.deletions = deletions, .deletion_count = 2},
              histories, ARRAY_LEN(histories));
}
END_TEST

START_TEST(a_short_retention_removes_only_while_it_is_set)
{
    static const struct history histories[] = {
        {THREE LAST(60, "[2 31]"), NULL},
        {THREE LAST(60, ""), "not-retained"},
        {THREE POLL(11, "[1 21]") LAST(60, "[2 31]"), "poll-skip"},
        {THREE POLL(12, "[2 31]") LAST(60, "[2 31]"), NULL},
    };
    struct retention periods[] = {{0, 11500, 12999, 10000}, {1, 0, 60000, 1}};
    judge_all(check_retained, (struct check_options){.retentions = periods, .retention_count = 2},
              histories, ARRAY_LEN(histories));
}
END_TEST

START_TEST(a_deletion_excuses_nothing_above_the_log_start)
{
    static const struct history histories[] = {
        {THREE LAST(6, "[1 21] [2 31]"), NULL},
        {THREE LAST(6, "[2 31]"), "not-retained"},
        {THREE ENDS("fail", 4, 3, 41) LAST(6, ALL " [3 41]"), "G1a"},
    };
    struct check_options options = {.deletions = &(struct deletion){0, 3, 5000},
                                    .deletion_count = 1,
                                    .log_starts = &(struct log_start){0, 1},
                                    .log_start_count = 1};
    judge_all(check_retained, options, histories, ARRAY_LEN(histories));
}
END_TEST

/* X-ALL-LOSSY. 21 is acknowledged just before the sync, and 41 is sent just after the cut. */
START_TEST(a_blackout_takes_only_the_unsynced_tail)
{
#define STARTS(s) OP(1, "invoke", "poll", s, "[[:poll]]")
#define SYNCED "[0 11] [1 21]"
    static const struct history histories[] = {
        {THREE LAST(9, ALL), NULL},
        {THREE LAST(9, SYNCED), NULL},
        {THREE LAST(9, "[0 11]"), "not-retained"},
        {THREE SENT(4, 2, 41) LAST(9, SYNCED " [2 41]"), NULL},
        {THREE SENT(4, 2, 41) LAST(9, SYNCED), "not-retained"},
        {THREE STARTS(3) POLL(5, ALL) POLL(6, "[0 11]") LAST(9, SYNCED), NULL},
        {THREE STARTS(4) POLL(5, ALL) LAST(9, SYNCED), "not-retained"},
        {THREE STARTS(4) POLL(5, ALL) POLL(6, "[0 11]") LAST(9, ALL), "nonmonotonic-poll"},
        {THREE STARTS(3) ENDS("info", 4, 2, 41) POLL(5, "[2 41]") LAST(9, SYNCED), "not-retained"},
        {THREE ENDS("fail", 3, 3, 41) LAST(9, ALL " [3 41]"), NULL},
        {ENDS("fail", 2, 0, 11) LAST(9, "[0 11]"), "G1a"},
        {THREE LAST(9, ALL " [3 31]"), "duplicate"},
        {THREE ENDS("fail", 4, 3, 41) LAST(9, ALL " [3 41]"), "G1a"},
    };
    judge_all(
        check_retained,
        (struct check_options){.blackouts = &(struct blackout){2001, 4000}, .blackout_count = 1},
        histories, ARRAY_LEN(histories));
}
END_TEST

UNIT_MAIN("jepsen-check retained", everything_is_in_the_last_reads,
          each_copy_of_a_record_has_to_stay, a_send_without_an_outcome_may_be_missing,
          a_consumer_continues_at_the_committed_offset, only_a_deposed_leader_is_out_of_date,
          a_quick_commit_is_late_only_under_that_fault,
          a_consumer_jumps_only_where_its_partition_moved, retention_removes_only_what_is_old,
          a_replica_begins_only_behind_old_records, compaction_keeps_the_last_record_of_each_key,
          a_wrong_clock_excuses_only_the_records_of_its_time, a_failed_operation_skips_nothing,
          a_failed_operation_repeats_nothing, an_assigned_consumer_begins_at_its_start_offset,
          delete_records_removes_only_what_it_named, a_short_retention_removes_only_while_it_is_set,
          a_deletion_excuses_nothing_above_the_log_start, a_blackout_takes_only_the_unsynced_tail)
