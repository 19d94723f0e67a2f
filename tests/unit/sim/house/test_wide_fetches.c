/* Fetches of many partitions: which are served first, and how much work they are for the broker. */
#include "base/prng.h"
#include "broker/fetcher/fetcher.h"
#include "broker/replica/replica.h"
#include "broker/replica/replicas_private.h"
#include "metadata/settings/settings.h"
#include "store/log/view.h"
#include "tests/unit/sim/house/wide_fixture.h"

/* ---- counting the broker's work, by the linker's --wrap ---- */

__typeof__(broker_replica_find) real_find __asm__("__real_broker_replica_find");
__typeof__(broker_replica_find) counted_find __asm__("__wrap_broker_replica_find");
__typeof__(store_log_find_span) real_lookup __asm__("__real_store_log_find_span");
__typeof__(store_log_find_span) counted_lookup __asm__("__wrap_store_log_find_span");
__typeof__(store_log_read_verified) real_read __asm__("__real_store_log_read_verified");
__typeof__(store_log_read_verified) counted_read __asm__("__wrap_store_log_read_verified");

enum err counted_read(struct store_log *log, const struct store_read_query *query, bool is_at_end,
                      struct store_read *out)
{
    t.old_reads += query->offset < store_log_end_offset(log) - 1;
    return real_read(log, query, is_at_end, out);
}

enum err counted_find(struct broker *broker, struct slice topic, int32_t index,
                      struct replica **out)
{
    t.visits++;
    return real_find(broker, topic, index, out);
}

enum err counted_lookup(struct store_log *log, const struct store_read_query *query,
                        bool with_bound, struct store_span *out)
{
    t.lookups++;
    return real_lookup(log, query, with_bound, out);
}

/* ---- the order ---- */

START_TEST(a_quiet_partition_overtakes_a_backlog)
{
    start(1, true);
    produce_backlog(2);
    t.partition_bytes = t.batch_bytes;
    t.request.max_bytes = 3 * t.batch_bytes;
    fetch();
    for (int i = 0; i < 10; i++) {
        produce(QUIET);
        fetch();
        ck_assert_int_eq(t.positions[QUIET], t.ends[QUIET]);
        ck_assert_int_eq(t.batches, 3);
    }
    end();
}
END_TEST

/* Each response holds one batch, and a reader that has caught up could always fill it. */
START_TEST(a_backlog_does_not_starve)
{
    start(1, true);
    produce_backlog(1);
    t.request.max_bytes = 1;
    fetch();
    for (int i = 0; i < 2 * QUIET; i++) {
        if (t.positions[QUIET] == t.ends[QUIET]) {
            produce(QUIET);
        }
        fetch();
    }
    for (int i = 0; i < QUIET; i++) {
        ck_assert_int_eq(t.positions[i], 1);
    }
    ck_assert_int_ge(t.positions[QUIET], QUIET);
    end();
}
END_TEST

START_TEST(writes_do_not_wait_for_what_a_follower_copies)
{
    enum { BACKLOG = 10, BURST = 5, RESPONSE_BATCHES = 3 };
    const char *const settings[] = {"replica.fetch.max.bytes=1100",
                                    "replica.fetch.response.max.bytes=3300"};
    start(2, true);
    struct house_node *follower = &t.house.nodes[2];
    house_node_crash(follower, SIM_CRASH_KILL);
    house_run_for(&t.house, 20 * HOUSE_SECOND_US);
    produce_backlog(BACKLOG);
    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        struct buf why = {0};
        ck_assert_int_eq(settings_set_pair(follower->settings, settings[i], &why), ERR_NONE);
        buf_fini(&why);
    }
    sim_host_boot(follower->host);
    house_node_start(follower, true);
    HOUSE_UNTIL(&t.house, 30, records_at(follower) > 0);
    sim_disk_set_write_rate(follower->disk, 50 * t.batch_bytes);
    HOUSE_UNTIL(&t.house, 30, metadata_partition(the_topic(), QUIET)->isr_count == 2);
    int64_t before = records_at(follower);
    ck_assert_int_lt(before, QUIET * BACKLOG / 2);
    for (int i = 1; i <= BURST; i++) {
        produce_with(QUIET, i == BURST ? -1 : 1);
    }
    ck_assert_int_eq(metadata_partition(the_topic(), QUIET)->isr_count, 2);
    ck_assert_int_le(records_at(follower) - before, (BURST + 2) * RESPONSE_BATCHES);
    end();
}
END_TEST

/* ---- lookups ---- */

/* In the second run, a few bytes of each response remain that no batch fits into. */
START_TEST(lookups_end_when_the_response_is_full)
{
    enum { RESPONSE_BATCHES = 11 };
    start(1, true);
    produce_backlog(1);
    restart_cold();
    sim_disk_set_speed(t.leader->disk, 1, 1); /* or it would have cached some reads, by chance */
    t.partition_bytes = t.batch_bytes;
    t.request.max_bytes = RESPONSE_BATCHES * t.batch_bytes + 10 * _i;
    fetch();
    ck_assert_int_eq(t.batches, RESPONSE_BATCHES);
    ck_assert_int_gt(t.lookups, 0);
    ck_assert_int_le(t.lookups, _i == 0 ? RESPONSE_BATCHES : 3 * RESPONSE_BATCHES);
    end();
}
END_TEST

START_TEST(small_cold_partitions_come_in_one_response_and_few_passes)
{
    start(1, true);
    produce_backlog(1);
    restart_cold();
    t.request.max_bytes = t.partition_bytes;
    t.visits = 0;
    fetch();
    ck_assert_int_eq(t.batches, QUIET);
    ck_assert_int_gt(t.lookups, QUIET / 2);
    ck_assert_int_le(t.lookups, QUIET);
    ck_assert_int_le(t.visits, 20 * PARTITIONS);
    end();
}
END_TEST

/* ---- work for each record ---- */

START_TEST(idle_partitions_are_not_read_again_without_a_session)
{
    start(1, false);
    fetch();
    t.request.min_bytes = 1;
    t.request.max_wait_ms = 60000;
    t.visits = 0;
    for (int i = 0; i < PARTITIONS; i++) {
        send_fetch(i, PARTITIONS);
        produce(i * 7 % PARTITIONS);
        await_fetch();
        ck_assert_int_eq(t.batches, 1);
        ck_assert_int_eq(t.response_count, PARTITIONS);
    }
    ck_assert_int_ge(t.visits, PARTITIONS);
    ck_assert_int_le(t.visits, 10 * PARTITIONS);
    end();
}
END_TEST

START_TEST(collecting_min_bytes_reads_only_what_has_changed)
{
    enum { BATCHES = 2 * PARTITIONS };
    start(1, _i == 1);
    produce(0);
    fetch();
    t.request.min_bytes = BATCHES * t.batch_bytes;
    t.request.max_wait_ms = 60000;
    t.visits = 0;
    send_fetch(0, PARTITIONS);
    for (int i = 0; i < BATCHES; i++) {
        ck_assert(!t.has_response);
        produce(i % PARTITIONS);
    }
    await_fetch();
    ck_assert_int_eq(t.batches, BATCHES);
    ck_assert_int_le(t.visits, 5 * BATCHES);
    end();
}
END_TEST

/* ---- what a connection keeps does not show ---- */

static void assert_all_fail(enum err error)
{
    fetch();
    ck_assert_int_eq(t.response_count, PARTITIONS);
    for (int i = 0; i < PARTITIONS; i++) {
        ck_assert_int_eq(t.response[i].error_code, error);
    }
}

START_TEST(idle_partitions_get_their_errors)
{
    start(1, false);
    assert_all_fail(ERR_NONE);
    t.leader_epoch = 9;
    assert_all_fail(ERR_UNKNOWN_LEADER_EPOCH);
    t.leader_epoch = -1;
    assert_all_fail(ERR_NONE);
    assert_all_fail(ERR_NONE);
    struct slice name = slice_str("t");
    struct wire_delete_topics_request request = {
        .topic_names = &name, .topic_names_count = 1, .timeout_ms = CALL_MS};
    call_and_wait((struct net_call_args){
        .api = WIRE_API_DELETE_TOPICS, .version = 4, .request = &request, .done = on_done});
    HOUSE_UNTIL(&t.house, 30, the_topic() == NULL);
    assert_all_fail(ERR_UNKNOWN_TOPIC_OR_PARTITION);
    house_create_topic(&t.house, "t", PARTITIONS, 1);
    house_run_for(&t.house, HOUSE_SECOND_US);
    assert_all_fail(ERR_NONE);
    end();
}
END_TEST

/* The bytes go to the partitions in the order of the request, too. */
static void assert_full_response(int first, int count)
{
    int64_t bytes_left = t.request.max_bytes;
    ck_assert_int_eq(t.response_count, count);
    for (int i = 0; i < count; i++) {
        const RESPONSE_PARTITION *p = &t.response[i];
        int index = (first + i) % PARTITIONS;
        bytes_left -= (int64_t)p->records.len;
        ck_assert_int_eq(p->partition_index, index);
        ck_assert(p->error_code == 0 && p->log_start_offset == 0 &&
                  p->high_watermark == t.ends[index] && p->last_stable_offset == t.ends[index] &&
                  p->aborted_transactions_count == t.request.isolation_level - 1);
        ck_assert(bytes_left == 0 || t.positions[index] == t.ends[index]);
    }
}

START_TEST(each_response_without_a_session_follows_its_request)
{
    struct prng prng;
    prng_init(&prng, SEED);
    start(1, false);
    for (int round = 0; round < 200; round++) {
        int first = (int)prng_below(&prng, PARTITIONS);
        int count = prng_chance(&prng, 2, 3) ? PARTITIONS : (int)prng_range(&prng, 1, PARTITIONS);
        produce((int32_t)prng_below(&prng, PARTITIONS));
        t.positions[prng_below(&prng, PARTITIONS)] = 0;
        t.request.isolation_level = (int8_t)(round / 20 % 2);
        t.request.max_bytes = (int32_t)prng_range(&prng, 1, 5) * t.batch_bytes;
        send_fetch(first, count);
        await_fetch();
        assert_full_response(first, count);
    }
    end();
}
END_TEST

/* ---- after the records: little work, and no stale high watermark ---- */

START_TEST(a_consumer_that_has_read_to_the_end_causes_no_visit)
{
    start(1, _i == 1);
    fetch();
    produce_backlog(1);
    fetch();
    ck_assert_int_eq(t.batches, QUIET);
    t.visits = 0;
    fetch();
    ck_assert_int_eq(t.response_count, _i == 1 ? QUIET : PARTITIONS);
    fetch();
    ck_assert_int_eq(t.response_count, _i == 1 ? 0 : PARTITIONS);
    ck_assert_int_eq(t.visits, 0);
    produce(0);
    fetch();
    ck_assert_int_eq(t.batches, 1);
    end();
}
END_TEST

/* A consumer drops what was in flight when it seeks: back, or to the end. */
START_TEST(a_consumer_that_drops_responses_learns_each_high_watermark)
{
    enum { USED = 3 };
    struct prng prng;
    int64_t known[USED] = {0};
    prng_init(&prng, SEED);
    start(1, true);
    fetch();
    for (int round = 0; round < 500; round++) {
        int64_t before[USED];
        memcpy(before, t.positions, sizeof before);
        for (int64_t n = prng_range(&prng, 1, 4); n > 0; n--) {
            produce((int32_t)prng_below(&prng, USED));
        }
        t.request.max_bytes = (int32_t)prng_range(&prng, 1, 4) * t.batch_bytes;
        for (int i = 0; i == 0 || t.response_count > 0; i++) {
            fetch();
            for (int k = 0; k < t.response_count; k++) {
                int index = t.response[k].partition_index;
                if (i >= 3 || prng_chance(&prng, 1, 2)) {
                    known[index] = t.response[k].high_watermark;
                    before[index] = t.positions[index];
                    continue;
                }
                before[index] = prng_chance(&prng, 1, 2) ? t.ends[index] : before[index];
                t.positions[index] = before[index];
                t.has_moved[index] = true;
            }
        }
        for (int index = 0; index < USED; index++) {
            ck_assert_int_eq(known[index], t.ends[index]);
        }
    }
    end();
}
END_TEST

static struct replica *replica_at(const struct house_node *node, int32_t index)
{
    struct broker_server_partition p;
    ck_assert(broker_server_partition_find(node->broker, the_topic()->id, index, &p));
    return container_of(p.state, struct replica, part);
}

/* It has dropped the response with the records, and the ISR changes while it waits. */
START_TEST(a_consumer_that_waits_at_the_end_learns_the_high_watermark)
{
    start(1, true);
    fetch();
    produce(0);
    fetch();
    t.request.min_bytes = 1;
    t.request.max_wait_ms = 2000;
    send_fetch(0, PARTITIONS);
    house_run_for(&t.house, HOUSE_SECOND_US);
    replica_state_changed(replica_at(t.leader, 0));
    await_fetch();
    ck_assert(t.response_count == 1 && t.response[0].high_watermark == 1);
    end();
}
END_TEST

/* The second batch begins a transaction. */
START_TEST(a_session_may_change_its_isolation_level)
{
    struct producer_batch open = {.transactional = true, .first_offset = 1, .last_offset = 1};
    start(1, true);
    produce(0);
    produce(0);
    producer_append(&replica_at(t.leader, 0)->producers, &open, 0);
    t.request.max_bytes = 1;
    t.request.isolation_level = (int8_t)_i;
    fetch();
    t.request.isolation_level = 0;
    fetch();
    ck_assert_int_eq(t.positions[0], 2);
    t.request.isolation_level = 1;
    for (int i = 0; i < 2; i++) {
        t.has_moved[0] = i == 1;
        fetch();
    }
    ck_assert(t.response_count == 1 && t.response[0].last_stable_offset == 1);
    end();
}
END_TEST

/* A second request makes the leader repeat the records of a response that is in flight, and the
 * follower drops the repetition. Outside the ISR, its next fetch does not move the high watermark.
 */
START_TEST(a_follower_that_hurries_its_fetches_learns_each_high_watermark)
{
    enum { DELAY_US = 20 * 1000 };
    struct house *w = &t.house;
    struct prng prng;
    prng_init(&prng, SEED);
    start(3, true);
    struct house_node *follower = &w->nodes[3];
    int32_t led[2];
    for (int32_t i = 0, found = 0; found < 2; i++) {
        led[found] = i;
        found += metadata_partition(the_topic(), i)->leader == 1;
    }
    sim_net_link(w->net, t.leader->host, follower->host)->delay =
        (struct sim_delay){.min_us = DELAY_US, .max_us = DELAY_US};
    sim_net_link(w->net, follower->host, w->nodes[0].host)->cut = _i == 1;
    HOUSE_UNTIL(w, 30, metadata_partition(the_topic(), led[0])->isr_count == 3 - _i);
    for (int round = 0; round < 100; round++) {
        produce_with(led[0], 1);
        house_run_for(w, prng_range(&prng, 0, 2 * DELAY_US));
        sim_host_enter(follower->host);
        broker_fetcher_tell_leader(replica_at(follower, led[prng_chance(&prng, 3, 4)]));
        sim_host_leave();
        HOUSE_UNTIL(w, 2, replica_at(follower, led[0])->part.high_watermark == t.ends[led[0]]);
    }
    end();
}
END_TEST

/* ---- CompactedTo ---- */

static void on_fetched_as_follower(void *arg, enum err e, const void *response,
                                   struct net_response *raw)
{
    const struct wire_fetch_response *r = response;
    on_done(arg, e, response, raw);
    ck_assert_int_eq(r->omits_uncompacted, t.request.may_omit_uncompacted);
    t.response[0] = r->responses[0].partitions[0];
}

/* A follower that is told nothing compacts by its own settings, and 0.8.0 expects the field. */
START_TEST(every_follower_learns_that_its_leader_has_compacted_nothing)
{
    start(2, true);
    int32_t index = metadata_partition(the_topic(), 0)->leader == 1 ? 0 : 1;
    produce(index);
    struct replica_leader_compaction told = replica_at(&t.house.nodes[2], index)->compaction.leader;
    ck_assert(told.leader_id == 1 && told.done_to == 0);

    struct wire_fetch_request_topics_partitions p;
    wire_init(&wire_msg_fetch_request_topics_partitions, &p);
    p.partition = index;
    p.fetch_offset = 1;
    struct wire_fetch_request_topics topic = {
        .topic = slice_str("t"), .partitions = &p, .partitions_count = 1};
    t.request.replica_id = 2;
    t.request.topics = &topic;
    t.request.topics_count = 1;
    t.request.may_omit_uncompacted = _i == 1;
    call_and_wait((struct net_call_args){.api = WIRE_API_FETCH,
                                         .version = 12,
                                         .request = &t.request,
                                         .done = on_fetched_as_follower});
    ck_assert_int_eq(t.response[0].error_code, 0);
    ck_assert_int_eq(t.response[0].compacted_to, _i == 1 ? -1 : 0);
    end();
}
END_TEST

/* ---- min.bytes: a fetch waits only while waiting can add to it ---- */

static void assert_waits(void)
{
    house_run_for(&t.house, HOUSE_SECOND_US);
    ck_assert(!t.has_response);
}

static void assert_gets(int batches)
{
    await_fetch();
    ck_assert_int_eq(t.batches, batches);
}

static void roll(int32_t partition)
{
    struct broker_server_partition p;
    for (size_t at = 0; broker_server_partition_next(t.leader->broker, &at, &p);) {
        if (p.index == partition) {
            sim_host_enter(t.leader->host);
            ck_assert_int_eq(store_log_roll(p.log, net_wall_ms(t.leader->loop)), ERR_NONE);
            sim_host_leave();
        }
    }
}

enum reader_kind { SESSIONLESS, WITH_SESSION, COMMITTED, READER_KINDS };

static void start_waiting(int kind)
{
    start(1, kind == WITH_SESSION);
    t.request.isolation_level = (int8_t)(kind == COMMITTED);
    t.request.min_bytes = 1 << 20;
    t.request.max_wait_ms = 60000;
}

START_TEST(a_wait_ends_with_the_segment_and_counts_only_new_batches)
{
    start_waiting(_i);
    produce(0);
    roll(0);
    produce(0);
    send_fetch(0, 2);
    assert_gets(1);
    send_fetch(0, 2);
    produce(0);
    assert_waits();
    roll(0);
    produce(0);
    assert_gets(2);

    t.request.min_bytes = 40 * t.batch_bytes;
    t.old_reads = 0;
    send_fetch(0, 2);
    assert_waits();
    for (int i = 1; i < 40; i++) {
        ck_assert(!t.has_response);
        produce(0);
    }
    assert_gets(40);
    ck_assert_int_eq(t.old_reads, 1);
    end();
}
END_TEST

START_TEST(a_full_response_does_not_wait)
{
    start_waiting(SESSIONLESS);
    t.request.max_bytes = 0;
    send_fetch(0, 2);
    assert_waits(); /* there is nothing to read */
    produce(0);
    assert_gets(1);

    t.request.max_bytes = t.batch_bytes + 10; /* the second partition's batch does not fit */
    send_fetch(0, 2);
    produce(0);
    assert_waits();
    produce(1);
    assert_gets(1);

    t.request.max_bytes = INT32_MAX;
    t.partition_bytes = 2 * t.batch_bytes;
    send_fetch(0, 2);
    for (int i = 0; i < 4; i++) {
        produce(0);
    }
    assert_waits(); /* only the first partition is full */
    produce(1);
    assert_gets(4);
    end();
}
END_TEST

START_TEST(a_follower_does_not_wait_at_the_end_of_each_segment)
{
    enum { SEGMENTS = 20 };
    struct buf why = {0};
    start(2, true);
    struct house_node *follower = &t.house.nodes[2];
    house_node_crash(follower, SIM_CRASH_KILL);
    house_run_for(&t.house, 20 * HOUSE_SECOND_US);
    for (int i = 0; i < SEGMENTS; i++) {
        produce(0);
        roll(0);
    }
    ck_assert_int_eq(settings_set_pair(follower->settings, "replica.fetch.min.bytes=65536", &why),
                     ERR_NONE);
    sim_host_boot(follower->host);
    house_node_start(follower, true);
    HOUSE_UNTIL(&t.house, 30, records_at(follower) > 0);
    HOUSE_UNTIL(&t.house, 2, records_at(follower) == SEGMENTS);
    end();
}
END_TEST

/* ---- few file descriptors ---- */

/* A simulated machine has no limit. */
static void limit_open_files(uint32_t count)
{
    size_t at = 0;
    struct broker_server_partition p;
    ck_assert(broker_server_partition_next(t.leader->broker, &at, &p));
    container_of(p.state, struct replica, part)->broker->replicas->files_max = count;
}

/* Each partition has more than a response takes of it, and the consumer wants more than all have.
 */
START_TEST(with_more_logs_than_open_files_partitions_take_turns_without_a_wait)
{
    enum { FILES = 22, SERVED = FILES / 2, ROUNDS = 2 };
    start(1, true);
    fetch();
    produce_backlog(ROUNDS + 1);
    limit_open_files(FILES);
    t.request.min_bytes = 1 << 20;
    t.request.max_wait_ms = CALL_MS / 2;
    t.partition_bytes = t.batch_bytes;
    memset(t.has_moved, true, sizeof t.has_moved);
    for (int round = 1; round <= ROUNDS; round++) {
        for (int i = 0; i < QUIET / SERVED; i++) {
            t.visits = 0;
            fetch();
            ck_assert_int_eq(t.batches, SERVED);
            if (round > 1) { /* those that it serves, and those that it has just served */
                ck_assert_int_le(t.visits, 2 * 2 * SERVED);
            }
        }
        for (int i = 0; i < QUIET; i++) {
            ck_assert_int_eq(t.positions[i], round);
        }
    }
    end();
}
END_TEST

START_TEST(enough_open_files_or_no_session_leave_no_partition_out)
{
    bool has_session = _i == 0;
    start(1, has_session);
    fetch();
    produce_backlog(1);
    limit_open_files(has_session ? PARTITIONS : 2);
    fetch();
    ck_assert_int_eq(t.batches, QUIET);
    end();
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("wide_fetches");
    tcase_set_timeout(tc, 120);
    tcase_add_test(tc, a_quiet_partition_overtakes_a_backlog);
    tcase_add_test(tc, a_backlog_does_not_starve);
    tcase_add_test(tc, writes_do_not_wait_for_what_a_follower_copies);
    tcase_add_loop_test(tc, lookups_end_when_the_response_is_full, 0, 2);
    tcase_add_test(tc, small_cold_partitions_come_in_one_response_and_few_passes);
    tcase_add_test(tc, idle_partitions_are_not_read_again_without_a_session);
    tcase_add_loop_test(tc, collecting_min_bytes_reads_only_what_has_changed, 0, 2);
    tcase_add_test(tc, idle_partitions_get_their_errors);
    tcase_add_test(tc, each_response_without_a_session_follows_its_request);
    tcase_add_loop_test(tc, a_consumer_that_has_read_to_the_end_causes_no_visit, 0, 2);
    tcase_add_test(tc, a_consumer_that_drops_responses_learns_each_high_watermark);
    tcase_add_test(tc, a_consumer_that_waits_at_the_end_learns_the_high_watermark);
    tcase_add_loop_test(tc, a_session_may_change_its_isolation_level, 0, 2);
    tcase_add_loop_test(tc, a_follower_that_hurries_its_fetches_learns_each_high_watermark, 0, 2);
    tcase_add_loop_test(tc, every_follower_learns_that_its_leader_has_compacted_nothing, 0, 2);
    tcase_add_loop_test(tc, a_wait_ends_with_the_segment_and_counts_only_new_batches, 0,
                        READER_KINDS);
    tcase_add_test(tc, a_full_response_does_not_wait);
    tcase_add_test(tc, a_follower_does_not_wait_at_the_end_of_each_segment);
    tcase_add_test(tc, with_more_logs_than_open_files_partitions_take_turns_without_a_wait);
    tcase_add_loop_test(tc, enough_open_files_or_no_session_leave_no_partition_out, 0, 2);
    return unit_run(suite_create("wide_fetches"), tc);
}
