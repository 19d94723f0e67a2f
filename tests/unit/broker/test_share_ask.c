/* Calls to the share coordinator on another broker, which the test plays. */
#include "broker/coordinator/share_ask.h"

#include "broker/coordinator/share_states.h"
#include "broker/share_state/messages.h"
#include "metadata/image/delta.h"
#include "tests/unit/broker/test_peer_fixture.h"
#include "tests/unit/unit.h"

enum { OTHER = 2, STATE_ID = 1, WORK_ID = 2, GONE_ID = 3 };

struct call {
    struct share_ask ask;
    int done;
    enum err error;
    int64_t start_offset;
    size_t ranges_count;
};

static struct {
    struct fix net;
    struct broker broker;
    struct settings *settings;
    struct metadata_image *image;
    struct arena arena;
    int listen_fd;
    int fd;
    /* The last request. */
    struct wire_header header;
    struct share_item *items;
    size_t count;
} t;

static void add_topic(struct metadata_delta *delta, int64_t offset, const char *name, uint64_t id)
{
    static const int32_t replicas[] = {OTHER};
    struct metadata_record topic = {.type = METADATA_RECORD_TOPIC,
                                    .topic = {slice_str(name), {id, id}}};
    struct metadata_record partition = {.type = METADATA_RECORD_PARTITION,
                                        .partition = {.topic_id = {id, id},
                                                      .replicas = {replicas, 1},
                                                      .isr = {replicas, 1},
                                                      .leader = OTHER}};
    ck_assert_int_eq(metadata_delta_replay(delta, offset, &topic), ERR_NONE);
    ck_assert_int_eq(metadata_delta_replay(delta, offset + 1, &partition), ERR_NONE);
}

static void setup(void)
{
    static struct log log = {LOG_ERROR, fix_log, &t.net};
    int port;
    fix_init(&t.net, NULL, NULL);
    t.listen_fd = fix_listen(1, &port);
    t.fd = -1;
    struct metadata_endpoint endpoint = {slice_str("L"), slice_str("127.0.0.1"), (uint16_t)port, 0};
    struct metadata_record other = {
        .type = METADATA_RECORD_REGISTER_BROKER,
        .register_broker = {.broker_id = OTHER, .endpoints = {&endpoint, 1}}};
    struct metadata_image *empty = metadata_image_new(slice_str("cluster"));
    struct metadata_delta *delta = metadata_delta_begin(empty);
    ck_assert_int_eq(metadata_delta_replay(delta, 0, &other), ERR_NONE);
    add_topic(delta, 1, SHARE_STATE_TOPIC, STATE_ID);
    add_topic(delta, 3, "work", WORK_ID);
    t.image = metadata_delta_finish(delta);
    metadata_image_unref(empty);
    t.settings = settings_new();
    t.broker = (struct broker){.id = 1,
                               .log = &log,
                               .loop = t.net.loop,
                               .settings = t.settings,
                               .image = t.image,
                               .inter_broker_listener = "L"};
    t.broker.share_states = broker_share_states_new(&t.broker);
    t.broker.share_asks = broker_share_asks_new(&t.broker);
}

static void teardown(void)
{
    broker_share_asks_free(t.broker.share_asks);
    broker_share_states_free(t.broker.share_states);
    os_close(t.fd);
    os_close(t.listen_fd);
    fix_fini(&t.net);
    metadata_image_unref(t.image);
    settings_free(t.settings);
    arena_fini(&t.arena);
}

static void on_done(struct share_ask *ask, enum err e, const struct share_state *state)
{
    struct call *call = container_of(ask, struct call, ask);
    call->done++;
    call->error = e;
    call->start_offset = state->start_offset;
    call->ranges_count = state->ranges_count;
}

static struct call *ask(enum share_call kind, const char *group, uint64_t topic,
                        struct share_state state)
{
    struct call *call = ARENA_NEW(&t.arena, struct call);
    call->ask = (struct share_ask){.call = kind,
                                   .key = {slice_str(group), {topic, topic}, 0},
                                   .state = state,
                                   .done = on_done};
    broker_share_ask(&t.broker, &call->ask);
    return call;
}

static void receive(enum share_call expected)
{
    struct buf frame = {0};
    if (t.fd < 0) {
        t.fd = peer_accept(&t.net, t.listen_fd);
    }
    ck_assert(fix_recv_frame(&t.net, t.fd, &frame));
    struct reader r = reader_of(arena_dup(&t.arena, buf_slice(&frame)));
    buf_fini(&frame);
    ck_assert_int_eq(wire_header_decode(&r, &t.header), ERR_NONE);
    ck_assert_int_eq(t.header.api_key, share_call_api(expected));
    const struct wire_message *m = wire_request(t.header.api_key);
    void *request = wire_new(m, &t.arena);
    ck_assert_int_eq(wire_decode_prefix(m, t.header.api_version, &r, &t.arena, request), ERR_NONE);
    t.items = share_items_of(m, request, &t.arena, &t.count);
}

/* With the items of the last request. */
static void respond(enum err e)
{
    const struct wire_message *m = wire_response(t.header.api_key);
    struct buf body = {0};
    struct buf frame = {0};
    for (size_t i = 0; i < t.count; i++) {
        t.items[i].error = e;
    }
    buf_put_i32(&body, t.header.correlation_id);
    buf_put(&body, "", 1); /* no tagged fields */
    ck_assert_int_eq(wire_encode(m, t.header.api_version,
                                 share_message_of(m, t.items, t.count, &t.arena), &body),
                     ERR_NONE);
    buf_put_i32(&frame, (int32_t)body.len);
    buf_put_slice(&frame, buf_slice(&body));
    fix_send(&t.net, t.fd, buf_slice(&frame));
    buf_fini(&body);
    buf_fini(&frame);
}

static const struct share_range accepted[] = {{5, 9, SHARE_ACKNOWLEDGED, 1},
                                              {2, 4, SHARE_ACKNOWLEDGED, 1}};

static struct share_state write_of(int32_t leader_epoch, int64_t start_offset, size_t range)
{
    return (struct share_state){1, leader_epoch, start_offset, 0, &accepted[range], 1, false};
}

START_TEST(writes_of_a_group_and_epoch_travel_as_one)
{
    setup();
    struct call *first = ask(SHARE_CALL_WRITE, "g", WORK_ID, write_of(7, 1, 0));
    struct call *of_other_group = ask(SHARE_CALL_WRITE, "h", WORK_ID, write_of(7, 0, 0));
    struct call *stale = ask(SHARE_CALL_WRITE, "g", WORK_ID, write_of(6, 0, 0));
    struct call *second = ask(SHARE_CALL_WRITE, "g", WORK_ID, write_of(7, 0, 1));
    struct call *never_sent = ask(SHARE_CALL_WRITE, "g", WORK_ID, write_of(7, 99, 1));
    broker_share_ask_cancel(&never_sent->ask);
    receive(SHARE_CALL_WRITE);
    ck_assert_uint_eq(t.count, 1);
    ck_assert_int_eq(t.items[0].state.start_offset, 1);
    ck_assert_uint_eq(t.items[0].state.ranges_count, 1);
    ck_assert_int_eq(t.items[0].state.ranges[0].first, 2);
    ck_assert_int_eq(t.items[0].state.ranges[0].last, 9);
    broker_share_ask_cancel(&first->ask);
    respond(ERR_NONE);
    receive(SHARE_CALL_WRITE);
    ck_assert(slice_eq_str(t.items[0].key.group, "h"));
    respond(ERR_NONE);
    receive(SHARE_CALL_WRITE);
    respond(ERR_FENCED_LEADER_EPOCH);
    FIX_UNTIL(&t.net, stale->done);
    ck_assert_int_eq(stale->error, ERR_FENCED_LEADER_EPOCH);
    ck_assert_int_eq(first->done + never_sent->done, 0);
    ck_assert_int_eq(second->done + of_other_group->done, 2);
    ck_assert_int_eq(second->error, ERR_NONE);
    teardown();
}
END_TEST

START_TEST(calls_are_retried_until_a_coordinator_responds)
{
    static const enum err passing[] = {ERR_COORDINATOR_LOAD_IN_PROGRESS, ERR_NOT_COORDINATOR,
                                       ERR_UNKNOWN_TOPIC_OR_PARTITION};
    setup();
    struct call *read = ask(SHARE_CALL_READ, "g", WORK_ID, (struct share_state){0});
    for (size_t i = 0; i < ARRAY_LEN(passing); i++) {
        receive(SHARE_CALL_READ);
        respond(passing[i]);
    }
    receive(SHARE_CALL_READ);
    t.count = 0; /* a response without the partition */
    respond(ERR_NONE);
    receive(SHARE_CALL_READ);
    os_close(t.fd);
    t.fd = -1;
    receive(SHARE_CALL_READ);
    t.items[0].state =
        (struct share_state){.start_offset = 3, .ranges = accepted, .ranges_count = 2};
    respond(ERR_NONE);
    FIX_UNTIL(&t.net, read->done);
    ck_assert_int_eq(read->error, ERR_NONE);
    ck_assert_int_eq(read->start_offset, 3);
    ck_assert_uint_eq(read->ranges_count, 1); /* sorted and joined */
    teardown();
}
END_TEST

START_TEST(retries_end)
{
    setup();
    struct call *gone = ask(SHARE_CALL_SUMMARY, "g", GONE_ID, (struct share_state){0});
    receive(SHARE_CALL_SUMMARY);
    respond(ERR_UNKNOWN_TOPIC_OR_PARTITION);
    FIX_UNTIL(&t.net, gone->done);
    ck_assert_int_eq(gone->error, ERR_UNKNOWN_TOPIC_OR_PARTITION);

    struct call *late = ask(SHARE_CALL_DELETE, "g", WORK_ID, (struct share_state){0});
    receive(SHARE_CALL_DELETE);
    late->ask.item.added_ms -= SHARE_ASK_TIMEOUT_MS;
    respond(ERR_NOT_COORDINATOR);
    FIX_UNTIL(&t.net, late->done);
    ck_assert_int_eq(late->error, ERR_COORDINATOR_NOT_AVAILABLE);

    struct call *in_flight = ask(SHARE_CALL_DELETE, "g", WORK_ID, (struct share_state){0});
    receive(SHARE_CALL_DELETE);
    broker_share_asks_free(t.broker.share_asks);
    t.broker.share_asks = NULL;
    ck_assert_int_eq(in_flight->error, ERR_COORDINATOR_NOT_AVAILABLE);
    teardown();
}
END_TEST

UNIT_MAIN("share_ask", writes_of_a_group_and_epoch_travel_as_one,
          calls_are_retried_until_a_coordinator_responds, retries_end)
