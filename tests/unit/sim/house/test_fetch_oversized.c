/* Batches above the fetch size starve no catch-up, and are not starved by one. */
#include "tests/unit/sim/house/lanes_fixture.h"

enum { OVERSIZED = 9 * LARGE };

static void configure_slow_link_with_many_fetchers(void)
{
    configure_slow_link();
    restart(broker(2), "num.replica.fetchers=64");
}

/* Each fills a response, but none waits at the leader. They leave over half of the link. */
START_TEST(lone_oversized_batches_of_another_fetcher_starve_no_catch_up)
{
    begin_catch_up(configure_slow_link_with_many_fetchers, LINK_BACKLOG_BATCHES);
    for (int ms = 0; !has_caught_up(); ms += 400) {
        produce("t", 1, OVERSIZED);
        house_run_for(&w, 400 * 1000);
        ck_assert_int_lt(ms, 60000);
    }
    end();
}
END_TEST

/* A leader sends such a batch only as the first of a response (KIP-74). */
START_TEST(oversized_batches_get_their_turn_beside_bulk_without_fetch_sessions)
{
    begin_with_backlog(configure_slow_link_without_sessions, 1);
    produce("old", 1, OVERSIZED);
    for (int ms = 0; !is_in_sync(); ms += 25) {
        if (ms == 2000) {
            ck_assert(fetch_source_is_bulk(lane_of("t")));
            add_replica("old");
        }
        produce("t", 1, LARGE);
        house_run_for(&w, 25 * 1000);
        ck_assert_int_lt(ms, 15000);
    }
    end();
}
END_TEST

static void configure_single_batches_without_sessions(void)
{
    restart(broker(1), "max.incremental.fetch.session.cache.slots=0");
    restart(broker(2), "replica.fetch.max.bytes=0");
}

START_TEST(an_idle_partition_is_not_behind_at_a_fetch_size_of_0)
{
    begin_with_backlog(configure_single_batches_without_sessions, 1);
    add_replica("old");
    HOUSE_UNTIL(&w, 15, is_in_sync());
    end();
}
END_TEST

UNIT_MAIN("fetch_oversized", lone_oversized_batches_of_another_fetcher_starve_no_catch_up,
          oversized_batches_get_their_turn_beside_bulk_without_fetch_sessions,
          an_idle_partition_is_not_behind_at_a_fetch_size_of_0)
