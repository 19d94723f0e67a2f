/* Quotas at the door: who has to wait, and for what. */
#include "daemon/front/throttle.h"

#include <stdio.h>

#include "metadata/image/delta.h"
#include "metadata/settings/settings.h"
#include "net/server/conn_struct.h"
#include "tests/unit/unit.h"
#include "proto/kafka/field.h"

struct gate {
    struct net_loop *loop;
    struct settings *settings;
    struct metadata_image *image;
    struct daemon_throttle throttle;
    struct net_conn conn;
};

static void gate_init(struct gate *g)
{
    *g = (struct gate){.loop = net_loop_new(NULL), .settings = settings_new()};
    g->image = metadata_image_new(slice_str("c"));
    daemon_throttle_init(&g->throttle, g->loop, g->settings);
}

static void gate_fini(struct gate *g)
{
    daemon_throttle_fini(&g->throttle);
    metadata_image_unref(g->image);
    settings_free(g->settings);
    net_loop_free(g->loop);
}

static void set_quota_of(struct gate *g, struct metadata_quota_entity entity, const char *key,
                         double value)
{
    struct metadata_record record = {
        .type = METADATA_RECORD_CLIENT_QUOTA,
        .client_quota = {
            .entity = entity, .key = slice_str(key), .value = value, .remove = value <= 0}};
    struct metadata_delta *d = metadata_delta_begin(g->image);
    ck_assert_int_eq(metadata_delta_replay(d, 0, &record), ERR_NONE);
    metadata_image_unref(g->image);
    g->image = metadata_delta_finish(d);
}

/* For every client id. */
static void set_quota(struct gate *g, const char *key, double value)
{
    set_quota_of(g, (struct metadata_quota_entity){.client_id = {true, SLICE_NULL}}, key, value);
}

static struct net_request request_of(struct gate *g, int16_t api, int16_t version)
{
    return (struct net_request){.conn = &g->conn, .header = {api, version, 1, slice_str("client")}};
}

static int32_t delay_ms(struct gate *g, int16_t api)
{
    struct net_request req = request_of(g, api, 0);
    return daemon_throttle_delay(&g->throttle, g->image, &req).ms;
}

START_TEST(bytes_hold_up_requests_of_their_kind)
{
    struct gate g;
    gate_init(&g);
    set_quota(&g, "producer_byte_rate", 1000);
    set_quota(&g, "request_percentage", 1);
    struct net_request produce = request_of(&g, WIRE_API_PRODUCE, 9);
    daemon_throttle_count(&g.throttle, g.image, &produce, METADATA_QUOTA_PRODUCE, 20000);
    ck_assert_int_gt(delay_ms(&g, WIRE_API_PRODUCE), 0);
    ck_assert_int_eq(delay_ms(&g, WIRE_API_FETCH), 0);
    ck_assert_int_eq(delay_ms(&g, WIRE_API_HEARTBEAT), 0);
    /* Time of the loop is the same whatever it is spent for. */
    daemon_throttle_count(&g.throttle, g.image, &produce, METADATA_QUOTA_REQUEST, 200000);
    ck_assert_int_gt(delay_ms(&g, WIRE_API_HEARTBEAT), 0);
    gate_fini(&g);
}
END_TEST

/* Whatever is set, changed or taken away counts for what was done before, too (KAFKA-9658, -10458),
 * and nobody waits for so long that he gives up (KAFKA-16083). */
START_TEST(changes_count_at_once)
{
    static const struct {
        const char *name;
        enum metadata_quota_key key;
        int16_t api;
        int32_t most_ms;
    } cases[] = {
        {"producer_byte_rate", METADATA_QUOTA_PRODUCE, WIRE_API_PRODUCE, DAEMON_THROTTLE_MS_MAX},
        {"consumer_byte_rate", METADATA_QUOTA_FETCH, WIRE_API_FETCH, DAEMON_THROTTLE_MS_MAX},
        {"request_percentage", METADATA_QUOTA_REQUEST, WIRE_API_HEARTBEAT, 1000}};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct gate g;
        gate_init(&g);
        struct net_request req = request_of(&g, cases[i].api, 9);
        set_quota(&g, cases[i].name, 1);
        daemon_throttle_count(&g.throttle, g.image, &req, cases[i].key, 10000000);
        ck_assert_int_eq(delay_ms(&g, cases[i].api), cases[i].most_ms);
        set_quota(&g, cases[i].name, 10000000);
        ck_assert_int_eq(delay_ms(&g, cases[i].api), 0);
        set_quota(&g, cases[i].name, 1);
        ck_assert_int_gt(delay_ms(&g, cases[i].api), 0);
        set_quota(&g, cases[i].name, 0);
        ck_assert_int_eq(delay_ms(&g, cases[i].api), 0);
        gate_fini(&g);
    }
}
END_TEST

/* As in Kafka, request_percentage delays a request for at most quota.window.size.seconds. */
START_TEST(a_longer_sample_allows_a_longer_delay)
{
    struct gate g;
    struct buf why = {0};
    gate_init(&g);
    ck_assert_int_eq(
        settings_parse(g.settings, slice_str("quota.window.size.seconds=5"), "test", &why),
        ERR_NONE);
    daemon_throttle_init(&g.throttle, g.loop, g.settings);
    set_quota(&g, "request_percentage", 1);
    struct net_request req = request_of(&g, WIRE_API_HEARTBEAT, 4);
    daemon_throttle_count(&g.throttle, g.image, &req, METADATA_QUOTA_REQUEST, 10000000);
    ck_assert_int_eq(delay_ms(&g, WIRE_API_HEARTBEAT), 5000);
    buf_fini(&why);
    gate_fini(&g);
}
END_TEST

/* Else each answer is over it, and nothing comes through (KAFKA-9677). */
START_TEST(a_fetch_is_no_larger_than_what_may_come_at_once)
{
    struct gate g;
    gate_init(&g);
    struct net_request fetch = request_of(&g, WIRE_API_FETCH, 12);
    ck_assert_int_eq(daemon_throttle_fetch_bytes(&g.throttle, g.image, &fetch, 1 << 20), 1 << 20);
    set_quota(&g, "consumer_byte_rate", 100);
    ck_assert_int_eq(daemon_throttle_fetch_bytes(&g.throttle, g.image, &fetch, 1 << 20), 1010);
    ck_assert_int_eq(daemon_throttle_fetch_bytes(&g.throttle, g.image, &fetch, 10), 10);
    daemon_throttle_count(&g.throttle, g.image, &fetch, METADATA_QUOTA_FETCH, 5000);
    ck_assert_int_eq(daemon_throttle_fetch_bytes(&g.throttle, g.image, &fetch, 1 << 20), 10);
    gate_fini(&g);
}
END_TEST

START_TEST(nodes_are_spared)
{
    struct gate g;
    gate_init(&g);
    static const struct {
        int16_t api;
        int16_t version;
        bool spared;
    } cases[] = {
        {WIRE_API_ALTER_PARTITION, 3, true},        {WIRE_API_ENVELOPE, 0, true},
        {WIRE_API_WRITE_TXN_MARKERS, 1, true},      {WIRE_API_ADD_PARTITIONS_TO_TXN, 4, true},
        {WIRE_API_ADD_PARTITIONS_TO_TXN, 3, false}, {WIRE_API_PRODUCE, 9, false},
        {WIRE_API_FIND_COORDINATOR, 4, false},      {WIRE_API_METADATA, 12, false}};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct net_request req = request_of(&g, cases[i].api, cases[i].version);
        ck_assert_msg(daemon_throttle_spares(&req) == cases[i].spared, "case %zu", i);
    }
    static const int16_t of_replicas[] = {WIRE_API_FETCH, WIRE_API_LIST_OFFSETS,
                                          WIRE_API_OFFSET_FOR_LEADER_EPOCH};
    for (size_t i = 0; i < ARRAY_LEN(of_replicas); i++) {
        struct arena arena = {0};
        struct net_request req = request_of(&g, of_replicas[i], 3);
        const struct wire_message *m = wire_request(of_replicas[i]);
        void *body = wire_new(m, &arena);
        req.body = body;
        *(int32_t *)wire_field_at(m, body, "ReplicaId") = -1;
        ck_assert(!daemon_throttle_spares(&req));
        *(int32_t *)wire_field_at(m, body, "ReplicaId") = 2;
        ck_assert(daemon_throttle_spares(&req));
        arena_fini(&arena);
    }
    gate_fini(&g);
}
END_TEST

static int64_t connect_ms(struct gate *g, const char *ip)
{
    return daemon_throttle_connection_ms(&g->throttle, g->image, slice_str(ip));
}

/* Ten seconds' worth may come at once (KIP-612); each further one waits, and is not counted. */
START_TEST(addresses_have_a_rate_of_connections)
{
    enum { RATE = 2, AT_ONCE = 10 * RATE };
    static const char key[] = "connection_creation_rate";
    struct metadata_quota_entity all = {.ip = {true, SLICE_NULL}};
    struct metadata_quota_entity one = {.ip = {true, slice_str("0:0:0:0:0:0:0:1")}};
    struct gate g;
    gate_init(&g);
    ck_assert_int_eq(connect_ms(&g, "10.0.0.1"), 0);
    set_quota_of(&g, all, key, RATE);
    for (int i = 0; i < AT_ONCE; i++) {
        ck_assert_int_eq(connect_ms(&g, "10.0.0.1"), 0);
    }
    int64_t wait_ms = connect_ms(&g, "10.0.0.1");
    ck_assert(wait_ms > 0 && wait_ms <= 1000 / RATE);
    ck_assert_int_le(connect_ms(&g, "10.0.0.1"), wait_ms);
    ck_assert_int_eq(connect_ms(&g, "10.0.0.2"), 0);
    /* The quota of an address goes before that of all, however it is written. */
    set_quota_of(&g, one, key, 1000);
    for (int i = 0; i < 2 * AT_ONCE; i++) {
        ck_assert_int_eq(connect_ms(&g, "::1"), 0);
    }
    set_quota_of(&g, one, key, 0);
    for (int i = 0; i < AT_ONCE; i++) {
        ck_assert_int_eq(connect_ms(&g, "::1"), 0);
    }
    ck_assert_int_gt(connect_ms(&g, "::1"), 0);
    /* Others are not counted for it, and it ends at once. */
    struct net_request produce = request_of(&g, WIRE_API_PRODUCE, 9);
    ck_assert_int_eq(daemon_throttle_delay(&g.throttle, g.image, &produce).ms, 0);
    set_quota_of(&g, all, key, 0);
    ck_assert_int_eq(connect_ms(&g, "10.0.0.1"), 0);
    gate_fini(&g);
}
END_TEST

/* ---- more names than can be counted ---- */

enum { NAMES = 30000, COUNTED = 20000 };

static size_t counted(const struct gate *g)
{
    size_t most = 0;
    for (size_t i = 0; i < ARRAY_LEN(g->throttle.pools); i++) {
        most =
            g->throttle.pools[i].counters.count > most ? g->throttle.pools[i].counters.count : most;
    }
    return most;
}

static void read_as(struct gate *g, const void *id, size_t len, double bytes)
{
    struct net_request req = request_of(g, WIRE_API_FETCH, 12);
    req.header.client_id = slice_of(id, len);
    daemon_throttle_count(&g->throttle, g->image, &req, METADATA_QUOTA_FETCH, bytes);
}

/* Users go on being counted, and so does a client that does much beside them. */
START_TEST(who_changes_his_client_id_frees_nobody)
{
    struct gate g;
    gate_init(&g);
    set_quota(&g, "consumer_byte_rate", 1000);
    set_quota_of(&g, (struct metadata_quota_entity){.user = {true, SLICE_NULL}},
                 "producer_byte_rate", 1000);
    struct net_request produce = request_of(&g, WIRE_API_PRODUCE, 12);
    daemon_throttle_count(&g.throttle, g.image, &produce, METADATA_QUOTA_PRODUCE, 100000);
    for (int i = 0; i < NAMES; i++) {
        read_as(&g, &i, sizeof i, 1);
        if (i % (COUNTED / 2) == 0) {
            read_as(&g, "client", strlen("client"), 10000);
        }
        ck_assert_uint_le(counted(&g), COUNTED);
    }
    ck_assert_int_gt(delay_ms(&g, WIRE_API_PRODUCE), 0);
    ck_assert_int_gt(delay_ms(&g, WIRE_API_FETCH), 0);
    gate_fini(&g);
}
END_TEST

/* Some have as many addresses as they like; whoever comes later, from one, has his limit as well.
 */
START_TEST(no_number_of_addresses_frees_the_next)
{
    enum { RATE = 1, AT_ONCE = 10 * RATE };
    struct gate g;
    gate_init(&g);
    set_quota_of(&g, (struct metadata_quota_entity){.ip = {true, SLICE_NULL}},
                 "connection_creation_rate", RATE);
    set_quota_of(&g, (struct metadata_quota_entity){.user = {true, SLICE_NULL}},
                 "producer_byte_rate", 1000);
    for (int i = 0; i < NAMES; i++) {
        char ip[32];
        snprintf(ip, sizeof ip, "2001:db8::%x:%x", i >> 8, i & 0xff);
        ck_assert_int_eq(connect_ms(&g, ip), 0);
    }
    ck_assert_uint_le(counted(&g), COUNTED);
    for (int i = 0; i < AT_ONCE; i++) {
        ck_assert_int_eq(connect_ms(&g, "10.0.0.1"), 0);
    }
    ck_assert_int_gt(connect_ms(&g, "10.0.0.1"), 0);
    struct net_request produce = request_of(&g, WIRE_API_PRODUCE, 12);
    daemon_throttle_count(&g.throttle, g.image, &produce, METADATA_QUOTA_PRODUCE, 100000);
    ck_assert_int_gt(delay_ms(&g, WIRE_API_PRODUCE), 0);
    gate_fini(&g);
}
END_TEST

START_TEST(partitions_are_paid_for)
{
    struct gate g;
    gate_init(&g);
    set_quota(&g, "controller_mutation_rate", 1);
    struct daemon_mutation m = {.principal = slice_str("User:a"), .partitions = 31};
    ck_assert_int_eq(daemon_throttle_mutations_left(&g.throttle, g.image, &m), 11);
    ck_assert_int_eq(daemon_throttle_mutation_ms(&g.throttle, g.image, &m), 20000);
    ck_assert_int_lt(daemon_throttle_mutations_left(&g.throttle, g.image, &m), 0);
    /* Who cannot be refused owes more and more. */
    ck_assert_int_gt(daemon_throttle_mutation_ms(&g.throttle, g.image, &m), 50000);
    m.client_id = slice_str("another");
    m.partitions = 11;
    ck_assert_int_eq(daemon_throttle_mutation_ms(&g.throttle, g.image, &m), 0);
    gate_fini(&g);
}
END_TEST

UNIT_MAIN("throttle", addresses_have_a_rate_of_connections, who_changes_his_client_id_frees_nobody,
          no_number_of_addresses_frees_the_next, partitions_are_paid_for,
          a_longer_sample_allows_a_longer_delay, changes_count_at_once,
          a_fetch_is_no_larger_than_what_may_come_at_once, bytes_hold_up_requests_of_their_kind,
          nodes_are_spared)
