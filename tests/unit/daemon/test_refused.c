/* The list of clients that were refused for a version. */
#include "daemon/front/refused.h"

#include "proto/kafka/wire.h"
#include "tests/unit/unit.h"

static void refuse(struct daemon_refused *refused, struct slice client_id, int64_t now_ms)
{
    struct metadata_cause request = {.api_key = WIRE_API_FETCH,
                                     .api_version = 3,
                                     .client_id = client_id,
                                     .host = slice_str("10.0.0.7")};
    daemon_refused_add(refused, &request, now_ms);
}

START_TEST(a_client_id_is_truncated_and_printable)
{
    struct daemon_refused refused = {0};
    char id[1000];
    memset(id, '\n', sizeof id);
    refuse(&refused, slice_of(id, sizeof id), 0);
    ck_assert_uint_eq(strspn(refused.clients[0].client_id, "?"), DAEMON_REFUSED_TEXT_MAX);
    ck_assert_uint_eq(strlen(refused.clients[0].client_id), DAEMON_REFUSED_TEXT_MAX);
    refuse(&refused, SLICE_NULL, 0);
    ck_assert_str_eq(refused.clients[0].client_id, "");
}
END_TEST

START_TEST(a_client_that_keeps_trying_stays_among_many)
{
    struct daemon_refused refused = {0};
    struct arena arena = {0};
    for (int i = 0; i < 100; i++) {
        refuse(&refused, slice_str("steady"), i);
        refuse(&refused, slice_str(arena_printf(&arena, "once-%d", i)), i);
    }
    struct wire_describe_broker_stats_response stats = {0};
    daemon_refused_describe(&refused, 150, &arena, &stats);
    ck_assert_int_eq(refused.total, 200);
    ck_assert_int_eq(stats.refused_clients_count, DAEMON_REFUSED_CLIENTS_MAX);
    ck_assert(slice_eq_str(stats.refused_clients[0].client_id, "once-99"));
    ck_assert(slice_eq_str(stats.refused_clients[1].client_id, "steady"));
    ck_assert_int_eq(stats.refused_clients[1].count, 100);
    ck_assert_int_eq(stats.refused_clients[1].age_ms, 51);
    ck_assert(slice_eq_str(stats.refused_clients[2].client_id, "once-98"));
    arena_fini(&arena);
}
END_TEST

UNIT_MAIN("refused", a_client_id_is_truncated_and_printable,
          a_client_that_keeps_trying_stays_among_many)
