/* Sessions of brokers: what is recorded of them. test_failover.c has what follows from it. */
#include "tests/lib/wait.h"
#include "tests/unit/controller/world.h"

#include "controller/liveness/heartbeats.h"
#include "net/net.h"

enum { SESSION_MS = 150, GRACE_MS = 30, LONG_MS = 60 * 1000 };

struct fixture {
    struct net_loop *loop;
    struct heartbeats heartbeats;
    struct world world;
    int urgent_changes;
    int64_t committed;
    /* What listens where broker 1 says that it listens, and carries its heartbeats. */
    struct net_server *net;
    struct net_listener *listener;
    struct net_client *broker;
    struct net_conn *conn;
    int asked;
    struct metadata_endpoint endpoint;
};

static const struct metadata_endpoint *address(void *arg, int32_t broker_id)
{
    struct fixture *f = arg;
    return broker_id == 1 && f->endpoint.port != 0 ? &f->endpoint : NULL;
}

static void on_changed(void *arg, bool is_urgent)
{
    struct fixture *f = arg;
    f->urgent_changes += is_urgent;
}

static struct failover_view view_of(struct fixture *f)
{
    return controller_heartbeats_failover_view(&f->heartbeats, f->world.image, &f->world.arena);
}

static struct failover_session session_of(struct fixture *f, int32_t id)
{
    struct failover_view view = view_of(f);
    const struct failover_session *found =
        bsearch(&id, view.sessions, view.session_count, sizeof *found, order_i32);
    ck_assert_ptr_nonnull(found);
    return *found;
}

/* Brokers 1 and 2 are unfenced, 3 is fenced. */
static void set_up(struct fixture *f)
{
    *f = (struct fixture){0};
    f->loop = net_loop_new(NULL);
    world_init(&f->world, 1);
    for (int32_t id = 1; id <= 3; id++) {
        world_broker(&f->world, id, NULL);
    }
    world_fence(&f->world, 3);
    f->heartbeats = (struct heartbeats){.loop = f->loop,
                                        .session_timeout_ms = SESSION_MS,
                                        .grace_ms = GRACE_MS,
                                        .discovery_ms = SESSION_MS,
                                        .changed = on_changed,
                                        .address = address,
                                        .arg = f};
}

static void tear_down(struct fixture *f)
{
    controller_heartbeats_fini(&f->heartbeats);
    net_client_free(f->broker);
    net_listener_free(f->listener);
    net_server_free(f->net);
    net_loop_free(f->loop);
    world_fini(&f->world);
}

static void beat(struct fixture *f, int32_t id, int64_t offset)
{
    const struct metadata_broker *broker = metadata_broker(f->world.image, id);
    controller_heartbeats_touch(
        &f->heartbeats, &(struct heartbeat_contact){id, broker->epoch, offset, f->committed, NULL});
}

START_TEST(only_unfenced_brokers_have_a_deadline)
{
    struct fixture f;
    set_up(&f);
    controller_heartbeats_begin(&f.heartbeats, f.world.image);
    ck_assert(session_of(&f, 1).has_deadline && !session_of(&f, 1).was_heard);
    ck_assert(!session_of(&f, 3).has_deadline);
    controller_heartbeats_set_state(&f.heartbeats, 1, DECIDE_BROKER_FENCED, 5);
    ck_assert(!session_of(&f, 1).has_deadline);
    controller_heartbeats_set_state(&f.heartbeats, 1, DECIDE_BROKER_UNFENCED, 6);
    ck_assert(session_of(&f, 1).has_deadline);
    controller_heartbeats_forget(&f.heartbeats, 2);
    ck_assert_uint_eq(view_of(&f).session_count, 2);
    controller_heartbeats_clear(&f.heartbeats);
    ck_assert_uint_eq(view_of(&f).session_count, 0);
    ck_assert(!controller_heartbeats_is_live(&f.heartbeats, 1));
    tear_down(&f);
}
END_TEST

START_TEST(a_shutdown_waits_for_the_slowest_active_broker)
{
    struct fixture f;
    set_up(&f);
    controller_heartbeats_begin(&f.heartbeats, f.world.image);
    ck_assert_int_eq(controller_heartbeats_soft(&f.heartbeats, 1).lowest_active_offset, -1);
    beat(&f, 2, 40);
    controller_heartbeats_set_state(&f.heartbeats, 1, DECIDE_BROKER_CONTROLLED_SHUTDOWN, 50);
    controller_heartbeats_set_state(&f.heartbeats, 1, DECIDE_BROKER_CONTROLLED_SHUTDOWN, 60);
    struct decide_heartbeat_soft soft = controller_heartbeats_soft(&f.heartbeats, 1);
    ck_assert_int_eq(soft.shutdown_offset, 50);
    ck_assert_int_eq(soft.lowest_active_offset, 40);
    beat(&f, 2, 55);
    ck_assert_int_eq(controller_heartbeats_soft(&f.heartbeats, 1).lowest_active_offset, 55);
    /* One that shuts down itself is not waited for. */
    controller_heartbeats_set_state(&f.heartbeats, 2, DECIDE_BROKER_CONTROLLED_SHUTDOWN, 70);
    ck_assert_int_eq(controller_heartbeats_soft(&f.heartbeats, 1).lowest_active_offset, INT64_MAX);
    tear_down(&f);
}
END_TEST

START_TEST(what_brokers_lack_is_known)
{
    struct fixture f;
    set_up(&f);
    int32_t id = 1;
    struct heartbeat_view view = controller_heartbeats_view(&f.heartbeats, 77);
    ck_assert_int_eq(view.age_ms, -1);
    ck_assert_int_eq(view.behind_ms, -1);
    ck_assert_int_eq(view.metadata_offset, -1);

    f.committed = 100;
    beat(&f, id, 50); /* never seen to have had all */
    view = controller_heartbeats_view(&f.heartbeats, id);
    ck_assert_int_eq(view.metadata_offset, 50);
    ck_assert_int_eq(view.behind_ms, -1);
    ck_assert_int_ge(view.age_ms, 0);

    f.committed = 120;
    beat(&f, id, 100); /* all that there was at its last heartbeat */
    view = controller_heartbeats_view(&f.heartbeats, id);
    ck_assert_int_ge(view.behind_ms, 0);

    beat(&f, id, 120);
    int64_t begin = net_now_ms(f.loop);
    while (net_now_ms(f.loop) < begin + 30) {
        net_loop_step(f.loop, 10);
    }
    f.committed = 200;
    beat(&f, id, 130); /* what it had last time is long behind */
    f.committed = 300;
    beat(&f, id, 140);
    view = controller_heartbeats_view(&f.heartbeats, id);
    ck_assert_int_ge(view.behind_ms, 20);
    ck_assert_int_eq(view.metadata_offset, 140);
    tear_down(&f);
}
END_TEST

/* ---- is the process of a lost connection gone? ---- */

static void serve(void *arg, struct net_request *request)
{
    struct fixture *f = arg;
    struct wire_api_versions_response response;
    if (slice_eq(request->header.client_id, slice_str("broker"))) {
        f->conn = request->conn;
    } else {
        f->asked++;
    }
    net_request_api_versions(request, ERR_NONE, &response);
    net_reply(request, &response);
}

static const struct net_api apis[] = {
    {.key = WIRE_API_API_VERSIONS, .min_version = 0, .max_version = 4, .handle = serve},
};

static void ignore(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)arg;
    (void)e;
    (void)response;
    (void)raw;
}

#define WAIT_FOR(f, condition) WAIT_UNTIL((f)->loop, condition)

/* Returns the server's side of a new connection. */
static struct net_conn *connect_broker(struct fixture *f, struct net_client **client)
{
    *client =
        net_client_new(f->loop, &(struct net_client_options){.host = "127.0.0.1",
                                                             .port = net_listener_port(f->listener),
                                                             .client_id = "broker"});
    struct wire_api_versions_request request;
    wire_init(&wire_msg_api_versions_request, &request);
    f->conn = NULL;
    net_call(*client,
             &(struct net_call_args){
                 .api = WIRE_API_API_VERSIONS, .version = 0, .request = &request, .done = ignore});
    WAIT_FOR(f, f->conn != NULL);
    return f->conn;
}

static bool beat_on(struct fixture *f, struct net_conn *conn)
{
    const struct metadata_broker *broker = metadata_broker(f->world.image, 1);
    return controller_heartbeats_touch(&f->heartbeats,
                                       &(struct heartbeat_contact){1, broker->epoch, 7, 7, conn});
}

/* Broker 1 listens. Sessions are long. `lies`: what it advertises is not where it listens. */
static void set_up_listener(struct fixture *f, bool lies)
{
    set_up(f);
    f->heartbeats.session_timeout_ms = LONG_MS;
    f->heartbeats.discovery_ms = LONG_MS;
    f->net = net_server_new(
        &(struct net_server_options){.apis = apis, .api_count = ARRAY_LEN(apis), .arg = f});
    struct net_listener_options options = {.name = "L", .host = "127.0.0.1", .server = f->net};
    ck_assert_int_eq(net_listen(f->loop, &options, &f->listener, NULL), ERR_NONE);
    f->endpoint = (struct metadata_endpoint){.host = slice_str("127.0.0.1")};
    f->endpoint.port = (uint16_t)net_listener_port(f->listener);
    if (lies) {
        struct net_listener *first = f->listener; /* keeps its port until there is another one */
        ck_assert_int_eq(net_listen(f->loop, &options, &f->listener, NULL), ERR_NONE);
        net_listener_free(first);
    }
}

/* The controller is active, and the heartbeats of broker 1 come over a connection. */
static void set_up_listening(struct fixture *f, bool lies)
{
    set_up_listener(f, lies);
    world_fence(&f->world, 2);
    controller_heartbeats_begin(&f->heartbeats, f->world.image);
    ck_assert(beat_on(f, connect_broker(f, &f->broker)));
    f->urgent_changes = 0;
}

START_TEST(a_late_heartbeat_on_an_older_connection_changes_nothing)
{
    struct fixture f;
    set_up_listening(&f, false);
    struct net_conn *old = f.conn;
    struct net_client *newer;
    ck_assert(beat_on(&f, connect_broker(&f, &newer)));
    ck_assert(!beat_on(&f, old));
    net_conn_close(old);
    net_loop_step(f.loop, 0);
    ck_assert(session_of(&f, 1).is_connected);
    net_client_free(newer);
    WAIT_FOR(&f, !session_of(&f, 1).is_connected);
    tear_down(&f);
}
END_TEST

START_TEST(a_process_that_is_gone_is_noticed_at_once)
{
    struct fixture f;
    set_up_listening(&f, false);
    WAIT_FOR(&f, session_of(&f, 1).answered_ms != FAILOVER_NEVER);
    net_listener_free(f.listener);
    f.listener = NULL;
    WAIT_FOR(&f, f.urgent_changes == 1);
    ck_assert_int_ge(session_of(&f, 1).refused_ms, session_of(&f, 1).closed_ms);
    tear_down(&f);
}
END_TEST

START_TEST(a_process_that_listens_is_probed_until_it_is_back)
{
    struct fixture f;
    set_up_listening(&f, false);
    WAIT_FOR(&f, session_of(&f, 1).answered_ms != FAILOVER_NEVER);
    net_client_disconnect(f.broker);
    WAIT_FOR(&f, f.asked == 2);
    WAIT_FOR(&f, (controller_heartbeats_probe(&f.heartbeats), f.asked == 3));
    ck_assert_int_ge(session_of(&f, 1).answered_ms, session_of(&f, 1).closed_ms);
    ck_assert_int_eq(f.urgent_changes, 0);
    tear_down(&f);
}
END_TEST

START_TEST(an_address_that_never_answered_proves_nothing)
{
    struct fixture f;
    set_up_listening(&f, true);
    net_client_disconnect(f.broker);
    WAIT_FOR(&f, !session_of(&f, 1).is_connected);
    /* Long enough for several refusals. */
    WAIT_FOR(&f, net_now_ms(f.loop) > session_of(&f, 1).closed_ms + SESSION_MS);
    ck_assert_int_eq(f.asked + f.urgent_changes, 0);
    ck_assert(session_of(&f, 1).refused_ms == FAILOVER_NEVER);
    tear_down(&f);
}
END_TEST

/* ---- what a standby has learned ---- */

static void set_up_combined(struct fixture *f, bool lies)
{
    set_up_listener(f, lies);
    decision_add(world_begin(&f->world), METADATA_RECORD_REGISTER_CONTROLLER)->register_controller =
        (struct metadata_register_controller){.controller_id = 1};
    world_apply(&f->world);
}

static void stand_by_until_it_responds(struct fixture *f)
{
    set_up_combined(f, false);
    controller_heartbeats_stand_by(&f->heartbeats, f->world.image);
    WAIT_FOR(f, session_of(f, 1).answered_ms != FAILOVER_NEVER);
    controller_heartbeats_stand_by(&f->heartbeats, f->world.image);
    ck_assert(!session_of(f, 1).has_deadline);
}

static void begin_without_the_listener(struct fixture *f)
{
    net_listener_free(f->listener);
    f->listener = NULL;
    controller_heartbeats_begin(&f->heartbeats, f->world.image);
}

static bool is_refusal_proof(struct fixture *f)
{
    controller_heartbeats_probe(&f->heartbeats);
    return session_of(f, 1).refused_ms != FAILOVER_NEVER;
}

/* Long enough for several refusals. */
static void expect_no_proof(struct fixture *f)
{
    int64_t until_ms = net_now_ms(f->loop) + SESSION_MS;
    while (net_now_ms(f->loop) < until_ms) {
        ck_assert(!is_refusal_proof(f));
        net_loop_step(f->loop, 10);
    }
}

START_TEST(a_new_controller_believes_a_refusal_once_a_broker_has_reached_it)
{
    struct fixture f;
    stand_by_until_it_responds(&f);
    begin_without_the_listener(&f);
    expect_no_proof(&f);
    beat(&f, 2, 7);
    WAIT_FOR(&f, is_refusal_proof(&f));
    ck_assert_int_eq(f.asked, 1);
    tear_down(&f);
}
END_TEST

START_TEST(a_standby_probes_no_broker_without_a_controller)
{
    struct fixture f;
    stand_by_until_it_responds(&f);
    ck_assert_uint_eq(view_of(&f).session_count, 1);
    tear_down(&f);
}
END_TEST

START_TEST(an_address_that_never_answered_the_standby_proves_nothing)
{
    struct fixture f;
    set_up_combined(&f, true);
    controller_heartbeats_stand_by(&f.heartbeats, f.world.image);
    begin_without_the_listener(&f);
    beat(&f, 2, 7);
    expect_no_proof(&f);
    tear_down(&f);
}
END_TEST

START_TEST(a_standby_forgets_the_address_of_an_earlier_registration)
{
    struct fixture f;
    stand_by_until_it_responds(&f);
    decision_add(world_begin(&f.world), METADATA_RECORD_REGISTER_BROKER)->register_broker =
        metadata_broker(f.world.image, 1)->record;
    world_apply(&f.world);
    ck_assert(!metadata_broker(f.world.image, 1)->fenced);
    net_listener_free(f.listener);
    f.listener = NULL;
    controller_heartbeats_stand_by(&f.heartbeats, f.world.image);
    begin_without_the_listener(&f);
    beat(&f, 2, 7);
    expect_no_proof(&f);
    tear_down(&f);
}
END_TEST

UNIT_MAIN("heartbeats", what_brokers_lack_is_known, only_unfenced_brokers_have_a_deadline,

          a_shutdown_waits_for_the_slowest_active_broker,
          a_late_heartbeat_on_an_older_connection_changes_nothing,
          a_process_that_is_gone_is_noticed_at_once,
          a_process_that_listens_is_probed_until_it_is_back,
          an_address_that_never_answered_proves_nothing,
          a_new_controller_believes_a_refusal_once_a_broker_has_reached_it,
          a_standby_probes_no_broker_without_a_controller,
          an_address_that_never_answered_the_standby_proves_nothing,
          a_standby_forgets_the_address_of_an_earlier_registration)
