/* When a follower asks its leader for a new partition. */
#include "broker/partition/partition.h"
#include "tests/lib/house.h"

enum { DELAY_US = 200 * 1000 };

/* Broker 1 leads it, broker 2 follows. */
static void create(struct house *w, const char *name)
{
    static int32_t replicas[] = {1, 2};
    struct wire_create_topics_request_topics_assignments assignment = {0, replicas, 2};
    house_create(w, &(struct wire_create_topics_request_topics){.name = slice_str(name),
                                                                .num_partitions = -1,
                                                                .replication_factor = -1,
                                                                .assignments = &assignment,
                                                                .assignments_count = 1});
}

static bool was_fetched(const struct house_node *leader, const char *topic)
{
    size_t at = 0;
    struct broker_server_partition p;
    while (broker_server_partition_next(leader->broker, &at, &p)) {
        if (strcmp(p.topic, topic) == 0) {
            return p.state->remotes_count == 1 && p.state->remotes[0].log_end_offset >= 0;
        }
    }
    return false;
}

/* The first new partition ends the long poll. The second comes before that response does. */
START_TEST(a_partition_that_joins_a_hurried_fetch_does_not_wait_for_the_next_poll)
{
    struct house w;
    struct buf why = {0};
    house_init(&w, 31, 1, 2);
    struct house_node *leader = &w.nodes[1];
    struct house_node *follower = &w.nodes[2];
    ck_assert_int_eq(settings_set_pair(follower->settings, "replica.fetch.wait.max.ms=60000", &why),
                     ERR_NONE);
    HOUSE_UNTIL(&w, 30, house_all_unfenced(&w));
    create(&w, "first");
    house_run_for(&w, HOUSE_SECOND_US);
    sim_net_link(w.net, follower->host, leader->host)->delay =
        (struct sim_delay){.min_us = DELAY_US, .max_us = DELAY_US};
    create(&w, "second");
    house_run_for(&w, DELAY_US / 4);
    create(&w, "third");
    HOUSE_UNTIL(&w, 1, was_fetched(leader, "third"));
    buf_fini(&why);
    house_fini(&w);
}
END_TEST

UNIT_MAIN("fetcher", a_partition_that_joins_a_hurried_fetch_does_not_wait_for_the_next_poll)
