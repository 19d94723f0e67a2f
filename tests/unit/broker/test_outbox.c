/* The outbox. Its items are letters, which travel as the group id of a Heartbeat to one server that
 * plays two brokers and the controller. */
#include "broker/link/outbox.h"

#include "broker/link/channel.h"
#include "broker/link/lifecycle.h"
#include "metadata/image/delta.h"
#include "tests/unit/net/fixture.h"
#include "tests/unit/unit.h"

enum { FIRST = 1, SECOND = 2, UNREGISTERED = 3, LETTERS = 26, HOUR_MS = 3600000 };

struct letter {
    struct outbox_item item;
    int32_t to;
    bool travels_first; /* in its request */
    bool obsolete;
};

static struct {
    struct fix net;
    struct broker broker;
    struct settings *settings;
    struct outbox_type type;
    struct outbox *outbox;
    struct letter letters[LETTERS];
    char delivered[LETTERS + 1];
    int received;
    int built;
    int applied;
    enum err error;
} t;

static struct letter *letter(char name)
{
    return &t.letters[name - 'a'];
}

static char name_of(struct outbox_item *item)
{
    return (char)('a' + (container_of(item, struct letter, item) - t.letters));
}

static void route(void *owner, struct outbox_item *item)
{
    (void)owner;
    outbox_queue(t.outbox, item, letter(name_of(item))->to);
}

static const void *build(void *owner, struct outbox_batch *batch)
{
    (void)owner;
    struct wire_heartbeat_request *request = wire_new(wire_request(batch->api), &batch->arena);
    char *names = arena_alloc(&batch->arena, (size_t)batch->capacity);
    for (struct outbox_item *item; (item = outbox_next(batch)) != NULL;) {
        if (letter(name_of(item))->obsolete) {
            outbox_remove(item);
        } else if (batch->count == 0 || !letter(name_of(item))->travels_first) {
            names[batch->count] = name_of(item);
            outbox_take(batch, item);
        }
    }
    request->group_id = slice_of(names, (size_t)batch->count);
    t.built++;
    return request;
}

static void apply(void *owner, struct outbox_batch *batch, enum err e, const void *body)
{
    (void)owner;
    const struct wire_heartbeat_response *response = body;
    t.error = e == ERR_NONE ? (enum err)response->error_code : e;
    t.applied++;
    for (struct outbox_item *item; t.error == ERR_NONE && (item = outbox_pop(batch)) != NULL;) {
        t.delivered[strlen(t.delivered)] = name_of(item);
    }
}

static const struct metadata_image *make_image(void)
{
    struct metadata_endpoint at = {slice_str("L"), slice_str("127.0.0.1"),
                                   (uint16_t)net_listener_port(t.net.listener), 0};
    struct metadata_image *empty = metadata_image_new(slice_str("cluster"));
    struct metadata_delta *delta = metadata_delta_begin(empty);
    for (int32_t id = FIRST; id <= SECOND; id++) {
        struct metadata_record record = {
            .type = METADATA_RECORD_REGISTER_BROKER,
            .register_broker = {.broker_id = id, .endpoints = {&at, 1}}};
        ck_assert_int_eq(metadata_delta_replay(delta, id, &record), ERR_NONE);
    }
    const struct metadata_image *image = metadata_delta_finish(delta);
    metadata_image_unref(empty);
    return image;
}

static void setup(bool to_controller)
{
    static struct log log = {LOG_ERROR, fix_log, &t.net};
    memset(&t, 0, sizeof t);
    fix_init(&t.net, NULL, NULL);
    t.settings = settings_new();
    t.broker = (struct broker){.log = &log,
                               .loop = t.net.loop,
                               .settings = t.settings,
                               .image = make_image(),
                               .inter_broker_listener = "L"};
    t.broker.peers = to_controller ? NULL : broker_peers_new(&t.broker, "test");
    t.broker.channel = broker_channel_new(&t.broker);
    t.broker.lifecycle = broker_lifecycle_new(&t.broker);
    broker_channel_leader(t.broker.channel, 3000, "127.0.0.1",
                          (uint16_t)net_listener_port(t.net.listener));
    t.type = (struct outbox_type){.api = WIRE_API_HEARTBEAT,
                                  .timeout_ms = HOUR_MS,
                                  .backoff_max_ms = HOUR_MS,
                                  .batch_max = 3,
                                  .in_flight_max = 1,
                                  .route = to_controller ? NULL : route,
                                  .build = build,
                                  .apply = apply};
    t.outbox = outbox_new(&t.broker, t.broker.peers, &t.type, NULL);
}

static void teardown(void)
{
    outbox_free(t.outbox);
    broker_peers_free(t.broker.peers);
    broker_lifecycle_free(t.broker.lifecycle);
    broker_channel_free(t.broker.channel);
    fix_fini(&t.net);
    metadata_image_unref(t.broker.image);
    settings_free(t.settings);
}

static void add(const char *names, int32_t to)
{
    for (; *names != '\0'; names++) {
        letter(*names)->to = to;
        outbox_add(t.outbox, &letter(*names)->item);
    }
}

static struct net_request *receive(const char *names)
{
    FIX_UNTIL(&t.net, t.net.parked_count > t.received);
    struct net_request *req = t.net.parked[t.received++];
    const struct wire_heartbeat_request *request = req->body;
    ck_assert_str_eq(arena_str(&req->arena, request->group_id), names);
    return req;
}

static void reply(struct net_request *req, enum err e)
{
    net_reply(req, &(struct wire_heartbeat_response){.error_code = err_wire(e)});
}

static void respond(struct net_request *req, enum err e)
{
    int before = t.applied;
    reply(req, e);
    FIX_UNTIL(&t.net, t.applied > before);
}

static int64_t backoff_at_age(char name, int64_t age_ms)
{
    struct outbox_item *item = &letter(name)->item;
    item->added_ms = net_now_ms(t.net.loop) - age_ms;
    outbox_retry(t.outbox, item);
    return net_timer_due_ms(&item->timer) - net_now_ms(t.net.loop);
}

START_TEST(a_stalled_broker_delays_only_its_own_items)
{
    setup(false);
    add("a", FIRST);
    struct net_request *stalled = receive("a");
    add("b", FIRST);
    add("c", SECOND);
    respond(receive("c"), ERR_NONE);
    respond(stalled, ERR_NONE);
    respond(receive("b"), ERR_NONE);
    ck_assert_str_eq(t.delivered, "cab");
    teardown();
}
END_TEST

START_TEST(a_lost_connection_reroutes_sent_and_queued_items)
{
    setup(false);
    add("a", FIRST);
    struct net_request *lost = receive("a");
    add("b", FIRST);
    letter('a')->item.added_ms = letter('b')->item.added_ms -= HOUR_MS;
    letter('a')->to = letter('b')->to = SECOND;
    net_request_close(lost);
    FIX_UNTIL(&t.net, t.applied == 1);
    ck_assert_int_eq(t.error, ERR_CLOSED);
    respond(receive("b"), ERR_NONE); /* only what was sent backs off */
    add("c", FIRST);
    struct net_request *stalled = receive("c");
    outbox_retry_now(t.outbox);
    respond(receive("a"), ERR_NONE);
    respond(stalled, ERR_NONE);
    ck_assert_str_eq(t.delivered, "bac");
    teardown();
}
END_TEST

START_TEST(failures_come_from_the_loop_and_are_retried)
{
    setup(false);
    add("a", UNREGISTERED);
    ck_assert_int_eq(t.applied, 0);
    FIX_UNTIL(&t.net, t.applied > 0);
    ck_assert_int_eq(t.error, ERR_CLOSED);
    letter('a')->to = FIRST;
    respond(receive("a"), ERR_NOT_COORDINATOR);
    respond(receive("a"), ERR_NONE);
    ck_assert_str_eq(t.delivered, "a");
    teardown();
}
END_TEST

START_TEST(backoff_grows_with_age_and_delays_no_other_item)
{
    setup(false);
    ck_assert_int_eq(backoff_at_age('a', 0), 20);
    ck_assert_int_eq(backoff_at_age('a', 400), 120);
    ck_assert_int_eq(backoff_at_age('a', (int64_t)10 * HOUR_MS), HOUR_MS);
    add("ab", FIRST);
    respond(receive("b"), ERR_NONE);
    teardown();
}
END_TEST

START_TEST(items_can_be_removed_in_every_state)
{
    setup(false);
    add("ab", FIRST);
    struct net_request *req = receive("ab");
    add("cde", FIRST);
    outbox_retry(t.outbox, &letter('d')->item);
    outbox_retry_now(t.outbox);
    for (const char *name = "acdz"; *name != '\0'; name++) {
        outbox_remove(&letter(*name)->item);
    }
    add("a", FIRST); /* the old response must not count for it */
    respond(req, ERR_NONE);
    respond(receive("ea"), ERR_NONE);
    ck_assert_str_eq(t.delivered, "bea");
    teardown();
}
END_TEST

static void check_free(bool to_controller)
{
    setup(to_controller);
    add("a", FIRST);
    struct net_request *req = receive("a");
    add("bc", SECOND);
    outbox_retry(t.outbox, &letter('c')->item);
    outbox_free(t.outbox);
    t.outbox = outbox_new(&t.broker, t.broker.peers, &t.type, NULL);
    reply(req, ERR_NONE);
    add("abc", FIRST);
    respond(receive("abc"), ERR_NONE);
    ck_assert_int_eq(t.applied, 1);
    teardown();
}

START_TEST(freeing_cancels_requests_and_leaves_items_idle)
{
    check_free(false);
    check_free(true);
}
END_TEST

START_TEST(batches_keep_their_order_and_limits)
{
    setup(false);
    t.type.in_flight_max = 2;
    letter('b')->travels_first = true;
    add("abcdefgha", FIRST);
    struct net_request *first = receive("acd");
    struct net_request *second = receive("bef");
    ck_assert_int_eq(t.built, 2);
    respond(first, ERR_NONE);
    struct net_request *third = receive("gh");
    respond(second, ERR_NONE);
    respond(third, ERR_NONE);
    ck_assert_str_eq(t.delivered, "acdbefgh");
    teardown();
}
END_TEST

START_TEST(an_empty_batch_is_not_sent)
{
    setup(false);
    letter('a')->obsolete = true;
    add("a", FIRST);
    FIX_UNTIL(&t.net, t.built == 1);
    add("b", FIRST);
    respond(receive("b"), ERR_NONE);
    teardown();
}
END_TEST

START_TEST(an_item_that_is_idle_in_flight_can_be_queued_behind_itself)
{
    setup(true);
    t.type.idle_in_flight = true;
    add("a", FIRST);
    struct net_request *req = receive("a");
    add("ab", FIRST);
    respond(req, ERR_NONE);
    respond(receive("ab"), ERR_NONE);
    teardown();
}
END_TEST

START_TEST(items_wait_for_registration_release_and_the_active_controller)
{
    setup(true);
    t.broker.epoch = -1;
    add("a", FIRST);
    FIX_UNTIL(&t.net, net_timer_is_set(&letter('a')->item.timer));
    t.broker.epoch = 1;
    outbox_hold(t.outbox, true);
    FIX_UNTIL(&t.net, !net_timer_is_set(&letter('a')->item.timer));
    fix_settle(&t.net);
    ck_assert_int_eq(t.built, 0);
    outbox_hold(t.outbox, false);
    reply(receive("a"), ERR_NOT_CONTROLLER);
    respond(receive("a"), ERR_NONE);
    ck_assert_int_eq(t.applied, 1);
    teardown();
}
END_TEST

UNIT_MAIN("outbox", a_stalled_broker_delays_only_its_own_items,
          a_lost_connection_reroutes_sent_and_queued_items,
          failures_come_from_the_loop_and_are_retried,
          backoff_grows_with_age_and_delays_no_other_item, items_can_be_removed_in_every_state,
          freeing_cancels_requests_and_leaves_items_idle, batches_keep_their_order_and_limits,
          an_empty_batch_is_not_sent, an_item_that_is_idle_in_flight_can_be_queued_behind_itself,
          items_wait_for_registration_release_and_the_active_controller)
