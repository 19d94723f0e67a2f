/* Requests from another history, and those that only look like it. */
#include "tests/unit/raft/core.h"

enum { EPOCH = 5, END = 10 };

/* The same node id on another disk. */
static struct raft_key other_key(int32_t id)
{
    return (struct raft_key){id, {6, (uint64_t)id}};
}

static struct raft_voter_set set_of(struct raft_key (*key)(int32_t), int32_t first, int32_t last)
{
    struct raft_voter_set set = {0};
    for (int32_t id = first; id <= last; id++) {
        set.voters[set.count++] = key(id);
    }
    return set;
}

/* `start`: where its log begins. */
static void boot(struct core *core, const struct raft_voters_at *sets, int count, int64_t start)
{
    core_init(core, 0);
    core_log(core, 1, (struct raft_epoch_start[]){{EPOCH, start}}, END);
    core->boot.hard_state.epoch = EPOCH;
    core->boot.log_start = core->boot.snapshot =
        (struct raft_position){start, start > 0 ? EPOCH : 0};
    core->boot.voters = sets;
    core->boot.voters_count = count;
    core_boot(core);
    core->boot.voters = NULL; /* it was borrowed */
}

static void boot_with(struct core *core, int32_t voters, int64_t start)
{
    boot(core, &(struct raft_voters_at){2, set_of(key_of, 1, voters)}, 1, start);
}

static struct raft_request fetch_of(struct raft_voter_set voters, int32_t epoch, int64_t offset)
{
    struct raft_request request = fetch_request(9, epoch, epoch, offset);
    request.u.fetch.voters = voters;
    return request;
}

static struct raft_request begin_for(struct raft_key voter, int32_t epoch)
{
    struct raft_request request = begin_request(3, epoch);
    request.u.begin.voter = voter;
    return request;
}

/* Each kind, from the quorum of nodes 1 to 3 on other disks. */
static struct raft_request foreign_request(int kind, int32_t epoch)
{
    struct raft_request vote = pre_vote_request(2, epoch, 1, 3);
    vote.u.vote.candidate = other_key(2);
    vote.u.vote.voter = other_key(SELF);
    const struct raft_request all[] = {vote,
                                       begin_for(other_key(SELF), epoch),
                                       {.rpc = RAFT_RPC_END_EPOCH,
                                        .epoch = epoch,
                                        .leader_id = 2,
                                        .u.end = {{other_key(3), other_key(SELF)}, 2}},
                                       fetch_of(set_of(other_key, 1, 3), epoch, 3)};
    return all[kind];
}

enum { KINDS = 4 };

static void expect_refusal(struct core *core, struct raft_request request)
{
    core_tick(core);
    int32_t epoch = raft_epoch(core->raft);
    const struct raft_response *response = core_ask(core, request);
    ck_assert_int_ne(response->error, ERR_NONE);
    ck_assert_int_eq(response->leader_epoch, -1);
    ck_assert_int_eq(response->leader_id, RAFT_NOBODY);
    ck_assert_int_eq(raft_epoch(core->raft), epoch);
}

static void expect_stop(struct core *core, struct raft_request request)
{
    struct raft_event event = {.type = RAFT_EVENT_REQUEST, .u.request = {1, &request}};
    ck_assert_int_eq(raft_step(core->raft, &event, &core->update), ERR_UNKNOWN_SERVER_ERROR);
    const char *check = strstr(core->update.why, "craft log dump");
    ck_assert_ptr_nonnull(check);
    ck_assert_ptr_nonnull(strstr(check, "away, format it with --no-initial-controllers"));
    core_fini(core);
}

START_TEST(test_a_founder_stops_whoever_speaks_and_whatever_the_epoch)
{
    for (int i = 0; i < 3 * KINDS; i++) {
        struct core core;
        boot_with(&core, 1, 0);
        expect_stop(&core, foreign_request(i % KINDS, EPOCH - 1 + i / KINDS));
    }
}
END_TEST

START_TEST(test_a_founder_that_has_grown_stops_when_it_leads)
{
    struct core core;
    boot_with(&core, 2, 0);
    expect_refusal(&core, foreign_request(1, EPOCH)); /* it may lag */
    core_elect(&core);
    expect_refusal(&core, foreign_request(0, EPOCH)); /* that quorum may be as small */
    struct raft_request late = foreign_request(1, EPOCH);
    late.leader_id = 2; /* its own former leader */
    expect_refusal(&core, late);
    expect_stop(&core, foreign_request(1, EPOCH));
}
END_TEST

START_TEST(test_a_founder_that_was_removed_stops_for_a_longer_log)
{
    struct core core;
    boot_with(&core, 1, 0);
    expect_refusal(&core, fetch_of(set_of(other_key, 2, 3), EPOCH, END - 1));
    expect_refusal(&core, fetch_of(set_of(other_key, 2, 2), EPOCH, 10 * END));
    expect_stop(&core, fetch_of(set_of(other_key, 2, 3), EPOCH, 10 * END));
}
END_TEST

START_TEST(test_a_quorum_of_the_same_size_neither_stops_nor_follows)
{
    struct core core;
    boot_with(&core, 3, 0);
    core_elect(&core);
    for (int kind = 0; kind < KINDS; kind++) {
        expect_refusal(&core, foreign_request(kind, 2 * EPOCH));
    }
    struct raft_request fetch = fetch_of(set_of(other_key, 1, 3), EPOCH, END);
    ck_assert_int_eq(raft_judge_sender(core.raft, &fetch), RAFT_SENDER_REPLACED);
    fetch = fetch_of(set_of(other_key, 3, 5), EPOCH, END);
    ck_assert_int_eq(raft_judge_sender(core.raft, &fetch), RAFT_SENDER_FOREIGN);
    core_fini(&core);
}
END_TEST

/* As after a template has formatted it with more --initial-controllers, and new directory ids. */
START_TEST(test_a_node_with_an_empty_log_stops_nobody_and_may_follow)
{
    for (int32_t voters = 1; voters <= 3; voters += 2) {
        struct core core;
        boot_with(&core, voters, 0);
        if (voters > 1) {
            core_elect(&core);
        }
        struct raft_request fetch = fetch_of(set_of(other_key, 1, 5), 0, 0);
        ck_assert_int_eq(raft_judge_sender(core.raft, &fetch), RAFT_SENDER_OURS);
        struct raft_request vote = foreign_request(0, EPOCH);
        vote.u.vote.last_offset = 0;
        expect_refusal(&core, vote);
        core_fini(&core);
    }
}
END_TEST

/* As after `craft quorum recover`, or the removal of all others. */
START_TEST(test_former_voters_are_not_foreign)
{
    struct core core;
    struct raft_voters_at sets[] = {{2, set_of(other_key, 1, 3)}, {8, set_of(key_of, 1, 1)}};
    boot(&core, sets, 2, 0);
    for (int kind = 0; kind < KINDS; kind++) {
        struct raft_request request = foreign_request(kind, EPOCH);
        ck_assert_int_eq(raft_judge_sender(core.raft, &request), RAFT_SENDER_OURS);
    }
    core_fini(&core);
}
END_TEST

START_TEST(test_a_whole_log_checks_fetches_from_before_its_snapshot)
{
    struct core core;
    core_init(&core, 0);
    core_log(&core, 1, (struct raft_epoch_start[]){{EPOCH, 0}}, END);
    core.boot.hard_state.epoch = EPOCH;
    core.boot.snapshot = (struct raft_position){4, EPOCH};
    core.boot.voters = &(struct raft_voters_at){2, set_of(key_of, 1, 3)};
    core.boot.voters_count = 1;
    core_boot(&core);
    expect_refusal(&core, fetch_of(set_of(other_key, 1, 1), EPOCH, END));
    core_fini(&core);
}
END_TEST

/* As after an import, or when the old voter sets are trimmed away. */
START_TEST(test_a_log_that_begins_at_a_snapshot_never_stops)
{
    struct core core;
    boot_with(&core, 1, 4);
    for (int kind = 0; kind < KINDS - 1; kind++) {
        expect_refusal(&core, foreign_request(kind, 2 * EPOCH));
    }
    struct raft_request fetch = fetch_of(set_of(other_key, 1, 3), EPOCH, 2 * END);
    ck_assert_int_eq(raft_judge_sender(core.raft, &fetch), RAFT_SENDER_OURS);
    fetch = fetch_of(set_of(other_key, 1, 1), EPOCH + 1, 2 * END);
    ck_assert_int_eq(raft_judge_sender(core.raft, &fetch), RAFT_SENDER_OURS);
    expect_refusal(&core, fetch_of(set_of(other_key, 1, 3), EPOCH + 1, 2 * END));
    core_fini(&core);
}
END_TEST

START_TEST(test_an_empty_disk_learns_the_leader_and_tells_nobody)
{
    struct core core;
    core_init(&core, 0);
    core_boot(&core);
    ck_assert_int_eq(core_ask(&core, foreign_request(1, EPOCH))->leader_epoch, -1);
    ck_assert_int_eq(raft_leader(core.raft), 3);
    expect_refusal(&core, foreign_request(KINDS - 1, EPOCH));
    core_fini(&core);
}
END_TEST

static uint64_t await_fetch(struct core *core, int32_t to)
{
    for (int steps = 0; core_sent(core, to, RAFT_RPC_FETCH) == NULL; steps++) {
        ck_assert_int_lt(steps, 10);
        core_wait(core);
    }
    return core_sent(core, to, RAFT_RPC_FETCH)->id;
}

/* A founder cannot refuse that fetch, since it shows no history. */
START_TEST(test_the_response_to_a_fetch_of_an_empty_log_does_not_count_once_it_has_records)
{
    struct core core;
    core_init(&core, 3);
    core_boot(&core);
    ck_assert_int_eq(core_ask(&core, begin_request(2, EPOCH))->error, ERR_NONE);
    core_failed(&core, 2, await_fetch(&core, 2), false);
    uint64_t search = await_fetch(&core, 3);
    struct raft_response records = fetch_response(2, EPOCH, -1);
    records.u.fetch.batches = &(struct raft_batch){.epoch = EPOCH};
    records.u.fetch.batch_count = 1;
    core_respond(&core, 2, await_fetch(&core, 2), records);
    ck_assert_int_eq(raft_log_end(core.raft), 1);
    struct raft_response late = fetch_response(3, 2 * EPOCH, -1);
    late.error = ERR_FENCED_LEADER_EPOCH;
    core_respond(&core, 3, search, late);
    ck_assert_int_eq(raft_leader(core.raft), 2);
    core_fini(&core);
}
END_TEST

/* Apache Kafka and older releases respond with their epoch. */
START_TEST(test_the_epoch_of_another_replica_does_not_count)
{
    struct core core;
    boot_with(&core, 3, 0);
    core_elect(&core);
    core_respond(&core, 2, core_sent(&core, 2, RAFT_RPC_BEGIN_EPOCH)->id,
                 (struct raft_response){.rpc = RAFT_RPC_BEGIN_EPOCH,
                                        .error = ERR_INVALID_VOTER_KEY,
                                        .leader_epoch = 2 * EPOCH,
                                        .leader_id = 2});
    ck_assert_int_eq(raft_role(core.raft), RAFT_ROLE_LEADER);
    core_fini(&core);
}
END_TEST

START_TEST(test_a_voter_is_silent_only_when_the_leader_has_waited_for_it)
{
    struct core core;
    boot_with(&core, 3, 0);
    core_elect(&core);
    ck_assert(!raft_is_silent(core.raft, key_of(3), core.now_ms + FETCH_MS));
    core.now_ms += FETCH_MS;
    core_flushed(&core);
    core_fetched(&core, key_of(2));
    core_fetched(&core, other_key(3));
    ck_assert(raft_is_silent(core.raft, key_of(3), core.now_ms + FETCH_MS));
    ck_assert(!raft_is_silent(core.raft, key_of(2), core.now_ms + FETCH_MS));
    core_fini(&core);
}
END_TEST

RUN_SUITE("foreign", test_a_founder_stops_whoever_speaks_and_whatever_the_epoch,
          test_a_founder_that_has_grown_stops_when_it_leads,
          test_a_founder_that_was_removed_stops_for_a_longer_log,
          test_a_quorum_of_the_same_size_neither_stops_nor_follows,
          test_a_node_with_an_empty_log_stops_nobody_and_may_follow,
          test_former_voters_are_not_foreign, test_a_log_that_begins_at_a_snapshot_never_stops,
          test_a_whole_log_checks_fetches_from_before_its_snapshot,
          test_an_empty_disk_learns_the_leader_and_tells_nobody,
          test_the_response_to_a_fetch_of_an_empty_log_does_not_count_once_it_has_records,
          test_the_epoch_of_another_replica_does_not_count,
          test_a_voter_is_silent_only_when_the_leader_has_waited_for_it)
