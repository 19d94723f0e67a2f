/* When a broker closes the connection of a librdkafka producer that may wait for a group
 * coordinator that has left (broker/clients/client.h). */
#include "tests/lib/house.h"

/* Limits of librdkafka: its cache of coordinators, and its longest reconnect backoff. */
enum { CACHE_S = 15 * 60, BACKOFF_MAX_S = 10 };

enum { SOON_S = 3, KEPT_S = 30 };

static struct house w;

static void call(int16_t api, int16_t version, const void *request)
{
    int64_t end_us = sim_net_now_us(w.net) + HOUSE_SECOND_US;
    house_call(&w, api, version, request);
    ck_assert_int_lt(sim_net_now_us(w.net), end_us);
}

/* Reconnects if necessary. No EndTxn follows. */
static void add_offsets(void)
{
    call(WIRE_API_API_VERSIONS, 3,
         &(struct wire_api_versions_request){.client_software_name = slice_str("librdkafka"),
                                             .client_software_version = slice_str("2.16.0")});
    call(WIRE_API_ADD_OFFSETS_TO_TXN, 0,
         &(struct wire_add_offsets_to_txn_request){.transactional_id = slice_str("t"),
                                                   .group_id = slice_str("g")});
}

static void run_s(int64_t seconds)
{
    house_run_for(&w, seconds * HOUSE_SECOND_US);
}

static bool is_open_after(int64_t seconds)
{
    run_s(seconds);
    return net_client_is_open(w.client);
}

static void begin(void)
{
    house_init(&w, 7, 1, 2);
    HOUSE_UNTIL(&w, 30, house_all_unfenced(&w));
    house_create_topic(&w, "__consumer_offsets", 1, 1);
}

static void lose_the_other_broker(void)
{
    house_node_crash(&w.nodes[2], SIM_CRASH_KILL);
    HOUSE_UNTIL(&w, 30, !house_all_unfenced(&w));
}

START_TEST(a_slow_producer_is_woken_twice_and_then_only_without_a_backoff)
{
    begin();
    run_s(KEPT_S);
    lose_the_other_broker();
    for (int i = 0; i < 2; i++) {
        add_offsets();
        HOUSE_UNTIL(&w, SOON_S, !net_client_is_open(w.client));
    }
    add_offsets();
    ck_assert(is_open_after(BACKOFF_MAX_S));
    ck_assert(!is_open_after(SOON_S));
    house_fini(&w);
}
END_TEST

START_TEST(a_stable_cluster_closes_nothing_until_a_broker_leaves)
{
    begin();
    run_s(CACHE_S);
    add_offsets();
    ck_assert(!is_open_after(KEPT_S));
    run_s(KEPT_S + SOON_S);
    add_offsets();
    ck_assert(is_open_after(KEPT_S));
    lose_the_other_broker();
    ck_assert(!is_open_after(SOON_S));
    house_fini(&w);
}
END_TEST

UNIT_MAIN("txn wakes", a_slow_producer_is_woken_twice_and_then_only_without_a_backoff,
          a_stable_cluster_closes_nothing_until_a_broker_leaves)
