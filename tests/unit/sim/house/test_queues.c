/* A share consumer at broker 1, with what only a simulation can do exactly: slow and full disks, a
 * share coordinator that is away for long, and counting the heap. Broker 2 has the state topic and
 * the dead-letter topic. */
#include <dlfcn.h>
#include <malloc.h>
#include <stdio.h>

#include "base/histogram.h"
#include "broker/partition/partition.h"
#include "broker/share/window.h"
#include "tests/lib/batches.h"
#include "tests/lib/house.h"

enum { CALL_MS = 120 * 1000, READ_US = 100 * 1000, LOCK_MS = 30000, IDLE_BYTES_MAX = 4096 };

#define REQUEST struct wire_share_fetch_request
#define FETCHED struct wire_share_fetch_response_responses_partitions

static struct {
    struct house house;
    struct house_node *leader;
    struct house_node *other;
    struct net_client *to_other;
    struct net_client *producer;
    struct arena arena;
    struct buf responses[3];
    int32_t partitions;
    struct uuid topic_id;
    const char *group;
    int32_t epoch;
    struct log log;
    const char *awaited; /* in a line of the leader's log */
} t;

/* ---- calls ---- */

static void on_response(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)response;
    buf_put_slice(arg, e == ERR_NONE ? net_response_body(raw) : slice_str(err_name(e)));
}

static void send_to(struct net_client *client, int slot, struct net_call_args args)
{
    args.timeout_ms = CALL_MS;
    args.done = on_response;
    args.arg = &t.responses[slot];
    buf_reset(args.arg);
    sim_host_enter(t.house.client_host);
    net_call(client, &args);
    sim_host_leave();
}

static void *receive(int slot, int16_t api, int16_t version)
{
    HOUSE_UNTIL(&t.house, CALL_MS / 1000, t.responses[slot].len > 0);
    void *response = wire_new(wire_response(api), &t.arena);
    struct slice bytes = arena_dup(&t.arena, buf_slice(&t.responses[slot]));
    ck_assert_int_eq(wire_decode(wire_response(api), version, bytes, &t.arena, response), ERR_NONE);
    return response;
}

static void must(struct net_client *client, int16_t api, int16_t version, const void *request)
{
    struct slice message;
    send_to(client, 0, (struct net_call_args){.api = api, .version = version, .request = request});
    ck_assert_int_eq(wire_error(wire_response(api), receive(0, api, version), true, &message), 0);
}

/* ---- setting up ---- */

static void create(const char *name, int32_t partitions, int32_t broker, const char *enabled)
{
    struct wire_create_topics_request_topics_configs config = {slice_str(enabled),
                                                               slice_str("true")};
    struct wire_create_topics_request_topics topic = {.name = slice_str(name),
                                                      .num_partitions = -1,
                                                      .replication_factor = -1,
                                                      .assignments_count = partitions,
                                                      .configs = &config,
                                                      .configs_count = enabled != NULL};
    topic.assignments = arena_array(&t.arena, (size_t)partitions, sizeof *topic.assignments);
    for (int32_t i = 0; i < partitions; i++) {
        topic.assignments[i] =
            (struct wire_create_topics_request_topics_assignments){i, &broker, 1};
    }
    house_create(&t.house, &topic);
    house_run_for(&t.house, 2 * (int64_t)HOUSE_SECOND_US);
}

static void alter(int8_t type, const char *resource, const char *name, const char *value)
{
    struct wire_incremental_alter_configs_request_resources_configs config = {
        .name = slice_str(name), .value = slice_str(value)};
    struct wire_incremental_alter_configs_request_resources item = {type, slice_str(resource),
                                                                    &config, 1};
    must(
        t.house.client, WIRE_API_INCREMENTAL_ALTER_CONFIGS, 1,
        &(struct wire_incremental_alter_configs_request){.resources = &item, .resources_count = 1});
}

static void configure(const char *name, const char *value)
{
    alter(METADATA_CONFIG_GROUP, t.group, name, value);
}

static void produce(int32_t records)
{
    struct buf bytes = {0};
    batch_put(&bytes, &(struct batch_spec){0, records, -1, net_wall_ms(t.leader->loop), 10});
    struct wire_produce_request_topic_data topic = {.name = slice_str("t"),
                                                    .partition_data_count = t.partitions};
    topic.partition_data =
        arena_array(&t.arena, (size_t)t.partitions, sizeof *topic.partition_data);
    for (int32_t i = 0; i < t.partitions; i++) {
        topic.partition_data[i].index = i;
        topic.partition_data[i].records = buf_slice(&bytes);
    }
    must(t.producer, WIRE_API_PRODUCE, 9,
         &(struct wire_produce_request){
             .acks = -1, .timeout_ms = CALL_MS, .topic_data = &topic, .topic_data_count = 1});
    buf_fini(&bytes);
}

static void initialize(int64_t start_offset)
{
    struct wire_initialize_share_group_state_request_topics topic = {
        .topic_id = t.topic_id, .partitions_count = t.partitions};
    topic.partitions = arena_array(&t.arena, (size_t)t.partitions, sizeof *topic.partitions);
    for (int32_t i = 0; i < t.partitions; i++) {
        topic.partitions[i].partition = i;
        topic.partitions[i].start_offset = start_offset;
    }
    must(t.to_other, WIRE_API_INITIALIZE_SHARE_GROUP_STATE, 0,
         &(struct wire_initialize_share_group_state_request){slice_str(t.group), &topic, 1});
}

/* As when the group is deleted and created again, so that its state epoch repeats. */
static void recreate(int64_t start_offset)
{
    struct wire_delete_share_group_state_request_topics_partitions partition = {0};
    struct wire_delete_share_group_state_request_topics topic = {t.topic_id, &partition, 1};
    must(t.to_other, WIRE_API_DELETE_SHARE_GROUP_STATE, 0,
         &(struct wire_delete_share_group_state_request){slice_str(t.group), &topic, 1});
    initialize(start_offset);
}

static void on_line(void *arg, enum log_level level, const char *line)
{
    t.awaited = t.awaited != NULL && strstr(line, t.awaited) != NULL ? NULL : t.awaited;
    t.log.write(arg, level, line);
}

static void start_with(const char *settings, int32_t partitions, int64_t start_offset)
{
    house_init_with(
        &t.house,
        &(struct house_options){.seed = 31, .controllers = 1, .brokers = 2, .settings = settings});
    t.leader = &t.house.nodes[1];
    t.other = &t.house.nodes[2];
    t.partitions = partitions;
    t.group = "g";
    t.epoch = 0;
    t.log.write = t.leader->log.write;
    t.leader->log.write = on_line;
    HOUSE_UNTIL(&t.house, 30, house_all_unfenced(&t.house));
    sim_host_enter(t.house.client_host);
    t.producer = t.house.client;
    t.to_other = net_client_new(
        t.house.client_loop, &(struct net_client_options){.host = "b2", .port = HOUSE_BROKER_PORT});
    sim_host_leave();
    create("__share_group_state", 1, 2, NULL);
    create("t", partitions, 1, NULL);
    t.topic_id = metadata_topic_by_name(broker_server_image(t.leader->broker), slice_str("t"))->id;
    initialize(start_offset);
}

static void start(int32_t partitions, int64_t start_offset)
{
    start_with(NULL, partitions, start_offset);
}

static void end(void)
{
    sim_host_enter(t.house.client_host);
    net_client_free(t.to_other);
    sim_host_leave();
    house_fini(&t.house);
    arena_fini(&t.arena);
    for (size_t i = 0; i < ARRAY_LEN(t.responses); i++) {
        buf_fini(&t.responses[i]);
    }
}

/* ---- the consumer ---- */

/* The same acknowledgement, or none, for all partitions. */
static void send_fetch(int slot, struct wire_share_fetch_request request,
                       struct wire_share_acknowledgement *ack)
{
    struct wire_share_topic topic = {
        t.topic_id, ARENA_ARRAY(&t.arena, (size_t)t.partitions, struct wire_share_partition),
        t.partitions};
    for (int32_t i = 0; i < t.partitions; i++) {
        topic.partitions[i] = (struct wire_share_partition){i, ack, ack != NULL};
    }
    request.group_id = slice_str(t.group);
    request.member_id = slice_is_null(request.member_id) ? slice_str("m") : request.member_id;
    request.share_session_epoch = t.epoch++;
    request.min_bytes = request.min_bytes > 0 ? request.min_bytes : 1;
    request.max_bytes = request.max_bytes > 0 ? request.max_bytes : INT32_MAX;
    request.topics = &topic;
    request.topics_count = 1;
    send_to(t.house.client, slot,
            (struct net_call_args){.api = WIRE_API_SHARE_FETCH, .version = 2, .request = &request});
}

static const FETCHED *fetched(int slot)
{
    const struct wire_share_fetch_response *response = receive(slot, WIRE_API_SHARE_FETCH, 2);
    ck_assert_int_eq(response->error_code, 0);
    return response->responses->partitions;
}

static const FETCHED *fetch(int32_t records, int32_t wait_ms)
{
    send_fetch(0, (struct wire_share_fetch_request){.max_records = records, .max_wait_ms = wait_ms},
               NULL);
    return fetched(0);
}

static enum err acknowledge(int64_t first, int64_t last, int8_t type)
{
    send_fetch(0, (struct wire_share_fetch_request){0},
               &(struct wire_share_acknowledgement){first, last, &type, 1});
    return (enum err)fetched(0)->acknowledge_error_code;
}

static void assert_acquired(const FETCHED *got, int64_t first, int64_t last, int16_t count)
{
    ck_assert_int_eq(got->acquired_records_count, 1);
    ck_assert_int_eq(got->acquired_records->first_offset, first);
    ck_assert_int_eq(got->acquired_records->last_offset, last);
    ck_assert_int_eq(got->acquired_records->delivery_count, count);
}

static void take_from_all(void)
{
    for (int32_t served = 0; served < t.partitions;) {
        const FETCHED *got = fetch(INT32_MAX, 60000);
        for (int32_t i = 0; i < t.partitions; i++) {
            served += got[i].acquired_records_count;
        }
    }
}

static int64_t letters_written(void)
{
    struct broker_server_partition p;
    for (size_t at = 0; broker_server_partition_next(t.other->broker, &at, &p);) {
        if (strcmp(p.topic, "dlq.t") == 0) {
            return p.state->high_watermark;
        }
    }
    return -1;
}

static void make_disk_slow(void)
{
    sim_disk_set_speed(t.leader->disk, READ_US, READ_US);
    sim_disk_set_slow_path(t.leader->disk, "/t-");
    sim_host_set_cold(t.leader->host, 1000000);
}

static void turn_on_dead_letters(void)
{
    create("dlq.t", 1, 2, "errors.deadletterqueue.group.enable");
    configure("errors.deadletterqueue.topic.name", "dlq.t");
    configure("errors.deadletterqueue.copy.record.enable", "true");
}

/* ---- cases ---- */

START_TEST(the_main_loop_waits_for_no_disk)
{
    start(1, -1);
    turn_on_dead_letters();
    configure("share.auto.offset.reset", "by_duration:PT1H");
    configure("share.isolation.level", "read_committed");
    for (int i = 0; i < 40; i++) {
        produce(2);
    }
    make_disk_slow();
    int64_t busy_us = net_loop_turns(t.leader->loop)->sum_us;
    assert_acquired(fetch(6, 60000), 0, 5, 1);
    const FETCHED *got = fetch(4, 0); /* it waits for the disk whatever its own time */
    assert_acquired(got, 6, 9, 1);
    ck_assert_int_eq((int64_t)load_u64(got->records.data), 6);
    ck_assert_int_eq(acknowledge(2, 7, SHARE_ACK_REJECT), ERR_NONE);
    HOUSE_UNTIL(&t.house, 30, letters_written() == 6);
    ck_assert_int_lt(net_loop_turns(t.leader->loop)->sum_us - busy_us, READ_US);
    end();
}
END_TEST

/* They search for a start offset; or they list headers and build letters. ASan finds what they
 * would touch of a share partition that is gone. */
START_TEST(a_broker_ends_while_threads_read)
{
    start(3, _i == 0 ? -1 : 0);
    turn_on_dead_letters();
    configure("share.auto.offset.reset", "by_duration:PT1H");
    produce(2);
    if (_i == 1) {
        take_from_all();
        produce(2);
    }
    make_disk_slow();
    int8_t reject = SHARE_ACK_REJECT;
    struct wire_share_acknowledgement ack = {0, 1, &reject, 1};
    send_fetch(1, (struct wire_share_fetch_request){.max_records = 6, .max_wait_ms = 60000},
               _i == 1 ? &ack : NULL);
    house_run_for(&t.house, READ_US / 10);
    ck_assert_uint_eq(t.responses[1].len, 0);
    end();
}
END_TEST

START_TEST(a_dead_letter_outlasts_a_full_disk)
{
    start(1, 0);
    turn_on_dead_letters();
    produce(2);
    assert_acquired(fetch(2, 60000), 0, 1, 1);
    sim_disk_fail(t.other->disk,
                  &(struct sim_rule){SIM_OP_WRITE, 0, SIM_FOR_EVER, ERR_NO_SPACE, "/dlq.t-"});
    t.awaited = "cause=storage";
    ck_assert_int_eq(acknowledge(0, 1, SHARE_ACK_REJECT), ERR_NONE);
    house_run_for(&t.house, 60 * (int64_t)HOUSE_SECOND_US);
    ck_assert_ptr_null(t.awaited);
    ck_assert_int_eq(letters_written(), 0);
    sim_disk_heal(t.other->disk);
    house_run_for(&t.house, 30 * (int64_t)HOUSE_SECOND_US);
    ck_assert_int_eq(letters_written(), 2);
    end();
}
END_TEST

static int64_t log_start(const struct house_node *node, const char *topic)
{
    struct broker_server_partition p;
    size_t at = 0;
    while (broker_server_partition_next(node->broker, &at, &p) && strcmp(p.topic, topic) != 0) {
    }
    return p.state->log_start_offset;
}

START_TEST(retention_deletes_no_share_state_but_its_coordinator_does)
{
    start_with("log.retention.check.interval.ms=1000\nlog.initial.task.delay.ms=0\n"
               "share.coordinator.snapshot.update.records.per.snapshot=2\n",
               1, 0);
    produce(1);
    alter(METADATA_CONFIG_TOPIC, "__share_group_state", "retention.ms", "1");
    alter(METADATA_CONFIG_TOPIC, "__share_group_state", "retention.bytes", "0");
    alter(METADATA_CONFIG_TOPIC, "t", "retention.ms", "5000");
    HOUSE_UNTIL(&t.house, 600, log_start(t.leader, "t") == 1);
    house_run_for(&t.house, 10 * (int64_t)HOUSE_SECOND_US);
    ck_assert_int_eq(log_start(t.other, "__share_group_state"), 0);
    for (int64_t offset = 1; offset < 8; offset++) {
        produce(1);
        assert_acquired(fetch(1, 60000), offset, offset, 1);
        ck_assert_int_eq(acknowledge(offset, offset, SHARE_ACK_ACCEPT), ERR_NONE);
    }
    HOUSE_UNTIL(&t.house, 700, log_start(t.other, "__share_group_state") > 0);
    end();
}
END_TEST

static void await_line(const char *text)
{
    t.awaited = text;
    HOUSE_UNTIL(&t.house, 30, t.awaited == NULL);
}

static void reject_until(int64_t offset, const char *text)
{
    t.awaited = text;
    ck_assert_int_eq(acknowledge(offset, offset, SHARE_ACK_REJECT), ERR_NONE);
    HOUSE_UNTIL(&t.house, 30, t.awaited == NULL);
}

START_TEST(a_refused_letter_waits_until_the_cause_or_the_setting_is_removed)
{
    start(1, 0);
    turn_on_dead_letters();
    produce(2);
    assert_acquired(fetch(2, 60000), 0, 1, 1);
    configure("errors.deadletterqueue.copy.record.enable", "false");
    alter(METADATA_CONFIG_TOPIC, "dlq.t", "cleanup.policy", "compact"); /* which needs keys */
    alter(METADATA_CONFIG_TOPIC, "dlq.t", "max.message.bytes", "100");  /* less than the headers */
    reject_until(0, "cause=too_large");
    alter(METADATA_CONFIG_TOPIC, "dlq.t", "max.message.bytes", "10000");
    await_line("no dead letters wait any more");
    ck_assert_int_eq(letters_written(), 1);

    configure("errors.deadletterqueue.topic.name", "t");
    reject_until(1, "cause=topic_prefix");
    configure("errors.deadletterqueue.topic.name", "");
    await_line("dead letters discarded");
    ck_assert_int_eq(letters_written(), 1);
    end();
}
END_TEST

START_TEST(waiting_fetches_are_served_in_order)
{
    static const char *const members[] = {"first", "second"};
    start(1, 0);
    for (int i = 0; i < 2; i++) {
        t.epoch = 0;
        send_fetch(1 + i,
                   (struct wire_share_fetch_request){
                       .member_id = slice_str(members[i]), .max_records = 1, .max_wait_ms = 5000},
                   NULL);
    }
    house_run_for(&t.house, HOUSE_SECOND_US);
    produce(1);
    assert_acquired(fetched(1), 0, 0, 1);
    ck_assert_int_eq(fetched(2)->acquired_records_count, 0);
    end();
}
END_TEST

START_TEST(an_idle_session_notices_a_reset_within_a_minute)
{
    start(1, 0);
    produce(2);
    assert_acquired(fetch(2, 60000), 0, 1, 1);
    ck_assert_int_eq(acknowledge(0, 1, SHARE_ACK_ACCEPT), ERR_NONE);
    house_run_for(&t.house, 61 * (int64_t)HOUSE_SECOND_US);
    ck_assert_int_eq(fetch(2, 0)->error_code, ERR_NONE); /* an unchanged state is kept */
    recreate(1);
    house_run_for(&t.house, 61 * (int64_t)HOUSE_SECOND_US);
    ck_assert_int_eq(fetch(2, 0)->error_code, ERR_NOT_LEADER_OR_FOLLOWER);
    assert_acquired(fetch(2, 60000), 1, 1, 1);
    end();
}
END_TEST

/* The first session lingers. Without a reset, it keeps its lock and the second is served. */
START_TEST(a_new_session_gets_no_record_at_the_position_before_a_reset)
{
    bool is_reset = _i == 1;
    struct wire_share_fetch_request request = {
        .member_id = slice_str("new"), .max_records = 1, .max_wait_ms = 60000};
    start(1, 0);
    produce(1);
    assert_acquired(fetch(1, 60000), 0, 0, 1);
    produce(1);
    if (is_reset) {
        recreate(2);
        produce(1);
    }
    t.epoch = 0;
    send_fetch(0, request, NULL);
    if (is_reset) {
        ck_assert_int_eq(fetched(0)->error_code, ERR_NOT_LEADER_OR_FOLLOWER);
        send_fetch(0, request, NULL);
    }
    assert_acquired(fetched(0), 1 + is_reset, 1 + is_reset, 1);
    end();
}
END_TEST

START_TEST(an_acknowledgement_that_is_not_stored_is_not_confirmed)
{
    start(1, 0);
    produce(2);
    assert_acquired(fetch(2, 60000), 0, 1, 1);
    house_node_crash(t.other, SIM_CRASH_KILL);
    ck_assert_int_eq(acknowledge(0, 1, SHARE_ACK_ACCEPT), ERR_COORDINATOR_NOT_AVAILABLE);
    ck_assert_int_eq(fetch(2, 2 * LOCK_MS)->acquired_records_count, 0);
    sim_host_boot(t.other->host);
    house_node_start(t.other, true);
    assert_acquired(fetch(2, 60000), 0, 1, 2);
    ck_assert_int_eq(acknowledge(0, 1, SHARE_ACK_ACCEPT), ERR_NONE);
    end();
}
END_TEST

START_TEST(the_next_request_ends_a_waiting_fetch)
{
    start(1, 0);
    send_fetch(1, (struct wire_share_fetch_request){.max_records = 1, .max_wait_ms = INT32_MAX},
               NULL);
    ck_assert_int_eq(fetch(1, 0)->acquired_records_count, 0);
    ck_assert_int_eq(fetched(1)->acquired_records_count, 0);
    send_fetch(1, (struct wire_share_fetch_request){.max_records = 1, .max_wait_ms = INT32_MAX},
               NULL);
    house_run_for(&t.house, HOUSE_SECOND_US);
    end(); /* so does the broker's end */
}
END_TEST

static size_t heap_after_a_rest(void)
{
    size_t (*sanitized)(void) = NULL;
    *(void **)&sanitized = dlsym(RTLD_DEFAULT, "__sanitizer_get_current_allocated_bytes");
    house_run_for(&t.house, 20 * (int64_t)HOUSE_SECOND_US);
    arena_fini(&t.arena);
    buf_fini(&t.responses[0]);
    struct mallinfo2 info = mallinfo2();
    return sanitized != NULL ? sanitized() : info.uordblks + info.hblkhd;
}

enum { RECORDS = 200 };

/* Leaves a run for each record until the write. */
static void finish_all(void)
{
    int8_t types[RECORDS];
    for (int i = 0; i < RECORDS; i++) {
        types[i] = i % 2 == 0 ? SHARE_ACK_ACCEPT : SHARE_ACK_REJECT;
    }
    take_from_all();
    send_fetch(0, (struct wire_share_fetch_request){0},
               &(struct wire_share_acknowledgement){0, RECORDS - 1, types, RECORDS});
    ck_assert_int_eq(fetched(0)->acknowledge_error_code, 0);
}

/* With its entry in a session, the coordinator's entry, and its records on the simulated disk. The
 * first group pays for what all share: connections, buffers and the indexes of the logs. */
START_TEST(an_idle_share_partition_is_small)
{
    enum { PARTITIONS = 100 };
    start_with(HOUSE_UNSYNCED, PARTITIONS, 0); /* the simulated journals would count too */
    produce(RECORDS);
    finish_all();
    size_t before = heap_after_a_rest();
    t.group = "another group";
    t.epoch = 0;
    initialize(0);
    finish_all();
    int64_t each = ((int64_t)heap_after_a_rest() - (int64_t)before) / PARTITIONS;
    printf("%" PRId64 " bytes for an idle share partition\n", each);
    ck_assert_int_gt(each, (int64_t)sizeof(struct share_window));
    ck_assert_int_le(each, IDLE_BYTES_MAX);
    end();
}
END_TEST

/* The request waits for `batches` new ones, and then gets `records`. */
static void assert_collects(struct wire_share_fetch_request request, int batches, int records)
{
    request.max_wait_ms = 60000;
    send_fetch(1, request, NULL);
    for (int i = 0; i < batches; i++) {
        house_run_for(&t.house, HOUSE_SECOND_US / 2);
        ck_assert_uint_eq(t.responses[1].len, 0);
        produce(1);
    }
    HOUSE_UNTIL(&t.house, 1, t.responses[1].len > 0);
    const FETCHED *got = fetched(1);
    ck_assert_int_eq(got->acquired_records->last_offset - got->acquired_records->first_offset + 1,
                     records);
}

START_TEST(a_fetch_waits_only_while_waiting_can_add_to_it)
{
    enum { MANY = 1 << 20 };
    start(1, 0);
    produce(1);
    sim_host_enter(t.house.client_host);
    t.producer = net_client_new(
        t.house.client_loop, &(struct net_client_options){.host = "b1", .port = HOUSE_BROKER_PORT});
    sim_host_leave();
    int32_t bytes = (int32_t)fetch(1, 60000)->records.len;
    assert_collects((REQUEST){.max_records = MANY, .min_bytes = 4 * bytes}, 4, 4);
    assert_collects((REQUEST){.max_records = 3, .min_bytes = MANY}, 3, 3);
    assert_collects((REQUEST){.max_records = MANY, .min_bytes = MANY, .max_bytes = 2 * bytes}, 2,
                    2);
    alter(METADATA_CONFIG_TOPIC, "t", "segment.ms", "1");
    assert_collects((REQUEST){.max_records = MANY, .min_bytes = MANY}, 2, 1);
    sim_host_enter(t.house.client_host);
    net_client_free(t.producer);
    sim_host_leave();
    end();
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("queues");
    tcase_set_timeout(tc, 120);
    tcase_add_test(tc, the_main_loop_waits_for_no_disk);
    tcase_add_loop_test(tc, a_broker_ends_while_threads_read, 0, 2);
    tcase_add_test(tc, a_dead_letter_outlasts_a_full_disk);
    tcase_add_test(tc, a_refused_letter_waits_until_the_cause_or_the_setting_is_removed);
    tcase_add_test(tc, retention_deletes_no_share_state_but_its_coordinator_does);
    tcase_add_test(tc, waiting_fetches_are_served_in_order);
    tcase_add_test(tc, an_idle_session_notices_a_reset_within_a_minute);
    tcase_add_loop_test(tc, a_new_session_gets_no_record_at_the_position_before_a_reset, 0, 2);
    tcase_add_test(tc, an_acknowledgement_that_is_not_stored_is_not_confirmed);
    tcase_add_test(tc, the_next_request_ends_a_waiting_fetch);
    tcase_add_test(tc, an_idle_share_partition_is_small);
    tcase_add_test(tc, a_fetch_waits_only_while_waiting_can_add_to_it);
    return unit_run(suite_create("queues"), tc);
}
