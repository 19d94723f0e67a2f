/* A controller that starts without quorum-state (raft/recovery.c). sim_voters tries all orders. */
#include "base/buf.h"
#include "tests/unit/raft/core.h"

enum { EPOCH = 4, LEADER = 2 };

static void boot_empty(struct core *core, int voters)
{
    core_init(core, voters);
    core->boot.hard_state.is_recovering = true;
    core_boot(core);
}

/* Waits for the next fetch to that node. */
static struct raft_message await_fetch(struct core *core, int32_t to)
{
    for (int i = 0; core_sent(core, to, RAFT_RPC_FETCH) == NULL; i++) {
        ck_assert_int_lt(i, 1000);
        core_wait(core);
    }
    return *core_sent(core, to, RAFT_RPC_FETCH);
}

/* The node does not lead. `log_end`: where its log ends if it has no records; otherwise −1. */
static void respond(struct core *core, int32_t from, int32_t epoch, int64_t log_end)
{
    struct raft_response response = fetch_response(RAFT_NOBODY, epoch, log_end);
    response.error = ERR_NOT_LEADER_OR_FOLLOWER;
    core_respond(core, from, await_fetch(core, from).id, response);
}

static void check_reason(const struct core *core, const char *expected)
{
    struct buf reason = {0};
    ck_assert(raft_explain_recovery(core->raft, &reason));
    buf_put_u8(&reason, 0);
    ck_assert_msg(strstr((char *)reason.data, expected) != NULL, "%s", (char *)reason.data);
    buf_fini(&reason);
}

/* A static candidate does not name the voter's directory. */
static bool grants(struct core *core, int32_t epoch, bool is_static)
{
    struct raft_request request = vote_request(3, epoch, epoch - 1, 10);
    if (is_static) {
        request.u.vote.voter.directory_id = UUID_ZERO;
    }
    return core_ask(core, request)->u.vote.granted;
}

START_TEST(test_a_new_quorum_waits_for_all_voters_without_a_timeout)
{
    for (int voters = 3; voters <= 5; voters++) {
        struct core core;
        boot_empty(&core, voters);
        for (int32_t id = 4; id <= voters; id++) {
            respond(&core, id, 0, 0);
        }
        check_reason(&core, "waits for controller 2 and controller 3 before");
        respond(&core, 2, 0, 0);
        while (core.now_ms < 600 * 1000) {
            core_wait(&core);
            ck_assert_int_eq(raft_role(core.raft), RAFT_ROLE_UNATTACHED);
        }
        check_reason(&core, "waits for controller 3 before");
        respond(&core, 3, 0, 0);
        ck_assert(core.update.save && !core.update.hard_state.is_recovering);
        core_wait_for(&core, RAFT_ROLE_PROSPECTIVE);
        core_fini(&core);
    }
}
END_TEST

START_TEST(test_empty_voters_of_a_later_epoch_form_a_quorum_after_it)
{
    struct core core;
    boot_empty(&core, 3);
    respond(&core, 2, EPOCH, 0);
    respond(&core, 3, EPOCH, 0);
    ck_assert(!grants(&core, EPOCH, true));
    ck_assert(grants(&core, EPOCH + 1, true));
    core_fini(&core);
}
END_TEST

START_TEST(test_an_imported_snapshot_waits_only_for_a_longer_log)
{
    for (int64_t theirs = 0; theirs <= 14; theirs += 7) {
        struct core core;
        core_init(&core, 3);
        core.boot.hard_state.is_recovering = true;
        core.boot.log_start = core.boot.snapshot = (struct raft_position){7, 1};
        core.boot.log_end = 7;
        core_boot(&core);
        respond(&core, 2, 1, 7);
        respond(&core, 3, 1, theirs);
        ck_assert(grants(&core, EPOCH, true) == (theirs <= 7));
        core_fini(&core);
    }
}
END_TEST

START_TEST(test_a_log_without_quorum_state_needs_no_recovery)
{
    struct core core;
    core_init(&core, 3);
    core_log(&core, 1, (struct raft_epoch_start[]){{2, 0}}, 10);
    core.boot.hard_state.is_recovering = true;
    core_boot(&core);
    ck_assert(grants(&core, EPOCH, true));
    core_fini(&core);
}
END_TEST

/* The leader sends one record. `log_end`: what it says of its log. */
static void receive_record(struct core *core, int64_t high_watermark, int64_t log_end)
{
    struct raft_batch batch = {raft_log_end(core->raft), raft_log_end(core->raft), EPOCH, NULL, 0};
    struct raft_response response = fetch_response(LEADER, EPOCH, high_watermark);
    response.u.fetch.batches = &batch;
    response.u.fetch.batch_count = 1;
    response.u.fetch.log_end = log_end;
    core_respond(core, LEADER, await_fetch(core, LEADER).id, response);
}

static void follow_as_itself(struct core *core)
{
    boot_empty(core, 3);
    ck_assert_int_eq(core_ask(core, begin_request(LEADER, EPOCH))->error, ERR_INVALID_VOTER_KEY);
    ck_assert_int_eq(await_fetch(core, LEADER).request.u.fetch.replica.id, RAFT_READER);
    receive_record(core, 1, 1);
    core_flushed(core);
    check_reason(core, "waits for controller 3 before");
    respond(core, 3, EPOCH, -1);
    check_reason(core, "waits for a leader's log");
    ck_assert_int_eq(await_fetch(core, LEADER).request.u.fetch.replica.id, SELF);
}

START_TEST(test_beside_a_leader_a_voter_is_queried_only_until_it_responds)
{
    struct core core;
    follow_as_itself(&core);
    int64_t until_ms = core.now_ms + 1000;
    while (core.now_ms < until_ms) {
        core_wait(&core);
        ck_assert(core.now_ms >= until_ms || core_sent(&core, 3, RAFT_RPC_FETCH) == NULL);
    }
    await_fetch(&core, 3); /* the leader has gone silent */
    core_fini(&core);
}
END_TEST

/* Each response has a record that the leader appended during the last sync. */
START_TEST(test_a_slow_disk_recovers_without_an_empty_response)
{
    struct core core;
    follow_as_itself(&core);
    receive_record(&core, 3, 3);
    core_flushed(&core);
    receive_record(&core, 3, 3);
    check_reason(&core, "waits for a leader's log");
    core_flushed(&core);
    ck_assert(core.update.save && !core.update.hard_state.is_recovering);
    core_fini(&core);
}
END_TEST

START_TEST(test_an_older_leader_shows_its_log_end_by_an_empty_response)
{
    struct core core;
    follow_as_itself(&core);
    receive_record(&core, 2, 0);
    core_flushed(&core);
    core_respond(&core, LEADER, await_fetch(&core, LEADER).id, fetch_response(LEADER, EPOCH, -1));
    check_reason(&core, "waits for a leader's log");
    core_respond(&core, LEADER, await_fetch(&core, LEADER).id, fetch_response(LEADER, EPOCH, 2));
    ck_assert(core.update.save && !core.update.hard_state.is_recovering);
    core_fini(&core);
}
END_TEST

START_TEST(test_only_one_or_two_static_voters_need_no_recovery)
{
    struct core core;
    for (int voters = 2; voters <= 5; voters++) {
        boot_empty(&core, voters);
        ck_assert(!grants(&core, EPOCH, false)); /* the quorum may have grown */
        ck_assert(grants(&core, EPOCH + 1, true) == (voters == 2));
        core_fini(&core);
    }
    boot_empty(&core, 1);
    core_wait_for(&core, RAFT_ROLE_LEADER);
    core_fini(&core);
}
END_TEST

/* It was formatted to join, so it knows no voters and makes no recovery. */
START_TEST(test_a_joining_node_votes_as_a_static_voter_only_with_a_whole_log)
{
    struct core core;
    core_init(&core, 0);
    core_boot(&core);
    ck_assert(!grants(&core, EPOCH - 2, true));
    ck_assert(grants(&core, EPOCH - 1, false)); /* an added voter needs no log */
    core_ask(&core, begin_request(LEADER, EPOCH));
    receive_record(&core, 2, 2);
    core_flushed(&core);
    ck_assert(!grants(&core, EPOCH + 1, true));
    core_ask(&core, begin_request(LEADER, EPOCH + 2));
    core_respond(&core, LEADER, await_fetch(&core, LEADER).id,
                 fetch_response(LEADER, EPOCH + 2, 1));
    ck_assert(grants(&core, EPOCH + 3, true));
    core_fini(&core);
}
END_TEST

/* Its bootstrap server fails or refuses, from the start or after it has shown records. */
START_TEST(test_a_founder_does_not_forget_a_server_with_records)
{
    for (int i = 0; i < 4; i++) {
        bool has_met = i >= 2;
        struct core core;
        core_init(&core, 1);
        core.options.bootstrap_count = 1;
        core.boot.hard_state.is_recovering = true;
        core_boot(&core);
        if (has_met) {
            respond(&core, RAFT_BOOTSTRAP_FIRST, EPOCH, -1);
        }
        if (i % 2 == 0) {
            core_failed(&core, RAFT_BOOTSTRAP_FIRST, await_fetch(&core, RAFT_BOOTSTRAP_FIRST).id,
                        true);
        } else {
            respond(&core, RAFT_BOOTSTRAP_FIRST, -1, -1);
        }
        ck_assert(core.update.hard_state.is_recovering == has_met);
        if (has_met) {
            respond(&core, RAFT_BOOTSTRAP_FIRST, EPOCH, 0); /* it was recreated too */
        }
        core_wait_for(&core, RAFT_ROLE_LEADER);
        core_fini(&core);
    }
}
END_TEST

START_TEST(test_a_recovering_node_hears_its_leader)
{
    struct core core;
    boot_empty(&core, 3);
    core_ask(&core, begin_request(LEADER, EPOCH));
    ck_assert_int_eq(raft_leader_silence_ms(core.raft, core.now_ms), INT64_MAX);
    receive_record(&core, 1, 1);
    check_reason(&core, "waits for controller 3 before");
    ck_assert_int_eq(raft_leader_silence_ms(core.raft, core.now_ms + 5), 5);
    core_fini(&core);
}
END_TEST

RUN_SUITE("recovery", test_a_new_quorum_waits_for_all_voters_without_a_timeout,
          test_empty_voters_of_a_later_epoch_form_a_quorum_after_it,
          test_an_imported_snapshot_waits_only_for_a_longer_log,
          test_a_log_without_quorum_state_needs_no_recovery,
          test_beside_a_leader_a_voter_is_queried_only_until_it_responds,
          test_a_slow_disk_recovers_without_an_empty_response,
          test_an_older_leader_shows_its_log_end_by_an_empty_response,
          test_only_one_or_two_static_voters_need_no_recovery,
          test_a_joining_node_votes_as_a_static_voter_only_with_a_whole_log,
          test_a_founder_does_not_forget_a_server_with_records,
          test_a_recovering_node_hears_its_leader)
