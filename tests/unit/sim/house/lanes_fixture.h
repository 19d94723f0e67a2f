/* Topics that broker 1 leads and broker 2 copies, for the tests of fetch lanes. */
#ifndef TESTS_UNIT_SIM_HOUSE_LANES_FIXTURE_H
#define TESTS_UNIT_SIM_HOUSE_LANES_FIXTURE_H

#include "broker/fetcher/fetcher_private.h"
#include "tests/lib/batches.h"
#include "tests/unit/sim/house/links_fixture.h"

enum { BACKLOG_BATCHES = 80, WRITES = 20, ONE_WAY_US = 50 * 1000, SMALL = 10, LARGE = 1000 };

static int32_t both[] = {1, 2};

/* NULL: that broker has none. */
static inline const struct replica *replica_at(int32_t id, const char *topic)
{
    size_t at = 0;
    struct broker_server_partition p;
    while (broker_server_partition_next(broker(id)->broker, &at, &p)) {
        if (strcmp(p.topic, topic) == 0) {
            return container_of(p.state, struct replica, part);
        }
    }
    return NULL;
}

static inline int64_t copied_of(const char *topic)
{
    return replica_at(2, topic)->part.log_end_offset;
}

static inline const struct fetch_source *lane_of(const char *topic)
{
    const struct replica *r = replica_at(2, topic);
    const struct fetch_partition *p = r == NULL ? NULL : r->fetcher_state;
    return p == NULL ? NULL : p->source;
}

static inline void produce_by(void (*send)(int16_t api, int16_t version, const void *request),
                              const char *name, int16_t acks, uint32_t size)
{
    struct buf bytes = {0};
    batch_put(&bytes, &(struct batch_spec){0, 1, -1, net_wall_ms(w.client_loop), size});
    struct wire_produce_request_topic_data_partition_data data = {0, buf_slice(&bytes)};
    struct wire_produce_request_topic_data topic = {
        .name = slice_str(name), .partition_data = &data, .partition_data_count = 1};
    send(WIRE_API_PRODUCE, 9,
         &(struct wire_produce_request){
             .acks = acks, .timeout_ms = 20000, .topic_data = &topic, .topic_data_count = 1});
    buf_fini(&bytes);
}

static inline void produce(const char *name, int16_t acks, uint32_t size)
{
    produce_by(call, name, acks, size);
}

static inline void create(const char *name, int32_t replicas)
{
    struct wire_create_topics_request_topics_assignments assignment = {0, both, replicas};
    house_create(&w, &(struct wire_create_topics_request_topics){.name = slice_str(name),
                                                                 .num_partitions = -1,
                                                                 .replication_factor = -1,
                                                                 .assignments = &assignment,
                                                                 .assignments_count = 1});
    run_s(1);
}

static inline void add_replica(const char *name)
{
    struct wire_alter_partition_reassignments_request_topics_partitions partition = {
        .replicas = both, .replicas_count = 2};
    struct wire_alter_partition_reassignments_request_topics topic = {
        .name = slice_str(name), .partitions = &partition, .partitions_count = 1};
    struct wire_alter_partition_reassignments_request request;
    wire_init(wire_request(WIRE_API_ALTER_PARTITION_REASSIGNMENTS), &request);
    request.topics = &topic;
    request.topics_count = 1;
    call(WIRE_API_ALTER_PARTITION_REASSIGNMENTS, 0, &request);
}

static inline void lengthen_the_link(void)
{
    struct sim_delay delay = {.min_us = ONE_WAY_US, .max_us = ONE_WAY_US};
    sim_net_link(w.net, broker(1)->host, broker(2)->host)->delay = delay;
    sim_net_link(w.net, broker(2)->host, broker(1)->host)->delay = delay;
}

static inline bool is_in_sync(void)
{
    return partition_in_isr(&replica_at(1, "old")->part, 2);
}

static inline void begin_with_backlog(void (*configure)(void), int32_t replicas)
{
    begin(configure);
    create("old", replicas);
    lengthen_the_link();
    for (int i = 0; i < BACKLOG_BATCHES; i++) {
        produce("old", 1, LARGE);
    }
}

/* ---- backlogs on a slow link ---- */

enum { LINK_BYTES = 50 * LARGE, BACKLOGS = 4, LINK_BACKLOG_BATCHES = 150 };

static const char *const backlogs[BACKLOGS] = {"old", "old1", "old2", "old3"};

static inline void configure_slow_link(void)
{
    restart(broker(1), "replica.lag.time.max.ms=10000");
    restart(broker(2), "replica.fetch.max.bytes=8000\nreplica.fetch.response.max.bytes=30000");
}

static inline void configure_slow_link_without_sessions(void)
{
    configure_slow_link();
    restart(broker(1), "max.incremental.fetch.session.cache.slots=0");
}

static inline void configure_slow_link_with_four_fetchers(void)
{
    configure_slow_link();
    restart(broker(2), "num.replica.fetchers=4");
}

static inline void begin_with_backlogs(void (*configure)(void), int batches)
{
    begin(configure);
    for (int t = 0; t < BACKLOGS; t++) {
        create(backlogs[t], 1);
        for (int i = 0; i < batches; i++) {
            produce(backlogs[t], 1, LARGE);
        }
    }
    sim_net_link(w.net, broker(1)->host, broker(2)->host)->bytes_per_second = LINK_BYTES;
}

static inline void add_replicas(void)
{
    for (int t = 0; t < BACKLOGS; t++) {
        add_replica(backlogs[t]);
    }
}

static inline void begin_catch_up(void (*configure)(void), int batches)
{
    begin_with_backlogs(configure, batches);
    add_replicas();
}

static inline bool has_caught_up(void)
{
    for (int t = 0; t < BACKLOGS; t++) {
        if (!partition_in_isr(&replica_at(1, backlogs[t])->part, 2)) {
            return false;
        }
    }
    return true;
}

#endif
