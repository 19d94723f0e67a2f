/* Requests on their way to the controller. */
#include "broker/link/forward.h"

#include "broker/link/channel.h"
#include "broker/link/lifecycle.h"
#include "tests/unit/broker/test_peer_fixture.h"
#include "tests/unit/unit.h"

static void ignore(void *arg, enum log_level level, const char *line)
{
    (void)arg;
    (void)level;
    (void)line;
}

START_TEST(a_name_that_no_message_holds_ends_its_connection_alone)
{
    struct fix f;
    struct log log = {LOG_WARN, ignore, NULL};
    struct settings *settings = settings_new();
    fix_init(&f, NULL, NULL);
    struct broker broker = {.log = &log, .loop = f.loop, .settings = settings};
    broker.channel = broker_channel_new(&broker);
    struct broker_forward *forward = broker_forward_new(&broker);
    int fd = fix_connect(&f);
    struct buf out = {0};
    fix_put_heartbeat(&out, 1);
    fix_send(&f, fd, buf_slice(&out));
    FIX_UNTIL(&f, f.parked_count == 1);
    static char name[40000] = "User:";
    memset(name + strlen(name), 'x', sizeof name - strlen(name) - 1);
    net_conn_set_principal(f.parked[0]->conn, name);
    broker_forward(forward, f.parked[0]);
    ck_assert_int_eq(net_server_stats(f.server).connections, 0);
    buf_fini(&out);
    os_close(fd);
    broker_forward_free(forward);
    broker_channel_free(broker.channel);
    fix_fini(&f);
    settings_free(settings);
}
END_TEST

/* To Apache Kafka's controllers 0 is a time that is over: they would never make the topic. */
START_TEST(topics_that_brokers_need_are_given_time)
{
    struct fix f;
    struct log log = {LOG_WARN, ignore, NULL};
    struct settings *settings = settings_new();
    fix_init(&f, NULL, NULL);
    struct broker broker = {.log = &log, .loop = f.loop, .settings = settings, .given = settings};
    broker.channel = broker_channel_new(&broker);
    broker.lifecycle = broker_lifecycle_new(&broker);
    struct broker_forward *forward = broker_forward_new(&broker);
    int port;
    int listen_fd = fix_listen(1, &port);
    broker_forward_create_topic(forward, slice_str("__consumer_offsets"), NULL);
    broker_channel_leader(broker.channel, 3000, "127.0.0.1", (uint16_t)port);
    int fd = peer_accept(&f, listen_fd);

    struct buf frame = {0};
    struct arena arena = {0};
    struct wire_header header;
    struct wire_create_topics_request request;
    ck_assert(fix_recv_frame(&f, fd, &frame));
    struct reader r = reader_of(buf_slice(&frame));
    ck_assert_int_eq(wire_header_decode(&r, &header), ERR_NONE);
    ck_assert_int_eq(header.api_key, WIRE_API_CREATE_TOPICS);
    ck_assert_int_eq(wire_decode(wire_request(WIRE_API_CREATE_TOPICS), header.api_version,
                                 slice_of(r.p, reader_left(&r)), &arena, &request),
                     ERR_NONE);
    ck_assert_int_ge(request.timeout_ms, 1000);
    arena_fini(&arena);
    buf_fini(&frame);
    os_close(fd);
    os_close(listen_fd);
    broker_forward_free(forward);
    broker_lifecycle_free(broker.lifecycle);
    broker_channel_free(broker.channel);
    fix_fini(&f);
    settings_free(settings);
}
END_TEST

UNIT_MAIN("forward", a_name_that_no_message_holds_ends_its_connection_alone,
          topics_that_brokers_need_are_given_time)
