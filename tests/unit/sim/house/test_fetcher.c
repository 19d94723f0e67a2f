/* When a follower asks its leader for a new partition, and where its log then starts. */
#include "broker/partition/partition.h"
#include "tests/lib/batches.h"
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

static bool has_range(const struct house_node *node, int64_t start, int64_t end)
{
    size_t at = 0;
    struct broker_server_partition p;
    return broker_server_partition_next(node->broker, &at, &p) &&
           p.state->log_start_offset == start && p.state->high_watermark == end;
}

/* The batch comes whole, and counts only after its sync. No later write brings another response. */
START_TEST(a_follower_that_syncs_adopts_a_log_start_inside_its_only_batch)
{
    enum { START = 2, END = 5 };
    struct house w;
    struct buf bytes = {0};
    house_init_with(&w, &(struct house_options){.seed = 31,
                                                .controllers = 1,
                                                .brokers = 2,
                                                .settings = "log.flush.interval.messages=1\n"});
    struct house_node *follower = &w.nodes[2];
    HOUSE_UNTIL(&w, 30, house_all_unfenced(&w));
    create(&w, "t");
    house_run_for(&w, HOUSE_SECOND_US);
    house_node_crash(follower, SIM_CRASH_KILL);
    house_run_for(&w, 20 * HOUSE_SECOND_US);

    batch_put(&bytes, &(struct batch_spec){0, END, -1, 1767225600000, 10});
    struct wire_produce_request_topic_data_partition_data data = {0, buf_slice(&bytes)};
    struct wire_produce_request_topic_data written = {
        .name = slice_str("t"), .partition_data = &data, .partition_data_count = 1};
    struct wire_produce_request produce = {
        .acks = -1, .timeout_ms = HOUSE_CALL_MS, .topic_data = &written, .topic_data_count = 1};
    ck_assert_int_eq(house_call(&w, WIRE_API_PRODUCE, 9, &produce), ERR_NONE);
    struct wire_delete_records_request_topics_partitions partition = {0, START};
    struct wire_delete_records_request_topics deleted = {slice_str("t"), &partition, 1};
    struct wire_delete_records_request deletion = {
        .topics = &deleted, .topics_count = 1, .timeout_ms = HOUSE_CALL_MS};
    ck_assert_int_eq(house_call(&w, WIRE_API_DELETE_RECORDS, 2, &deletion), ERR_NONE);

    sim_host_boot(follower->host);
    house_node_start(follower, true);
    HOUSE_UNTIL(&w, 30, house_all_unfenced(&w));
    HOUSE_UNTIL(&w, 30, has_range(follower, START, END));
    buf_fini(&bytes);
    house_fini(&w);
}
END_TEST

UNIT_MAIN("fetcher", a_partition_that_joins_a_hurried_fetch_does_not_wait_for_the_next_poll,
          a_follower_that_syncs_adopts_a_log_start_inside_its_only_batch)
