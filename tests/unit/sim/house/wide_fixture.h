/* A topic of many partitions with a producer and a consumer, for the tests of wide fetches. */
#ifndef TESTS_UNIT_SIM_HOUSE_WIDE_FIXTURE_H
#define TESTS_UNIT_SIM_HOUSE_WIDE_FIXTURE_H

#include "store/log/log.h"
#include "tests/lib/batches.h"
#include "tests/lib/house.h"

enum {
    PARTITIONS = 100,
    QUIET = PARTITIONS - 1,
    VALUE_BYTES = 1000,
    CALL_MS = 120 * 1000,
    SEED = 62
};

#define RESPONSE_PARTITION struct wire_fetch_response_responses_partitions

static struct {
    struct house house;
    struct house_node *leader;
    int32_t batch_bytes; /* each batch has one record */
    int64_t ends[PARTITIONS];

    struct net_client *consumer;
    struct wire_fetch_request request;
    int32_t partition_bytes;
    int32_t leader_epoch;
    int64_t positions[PARTITIONS];
    bool has_moved[PARTITIONS]; /* since the session was told */
    bool has_response;
    RESPONSE_PARTITION response[PARTITIONS]; /* its pointers are not valid */
    int response_count;
    int batches; /* of the response */

    int visits; /* of a partition by a request */
    int lookups;
    int old_reads; /* that begin before a log's last batch */
} t;

/* ---- the clients ---- */

static inline void call(struct net_client *client, struct net_call_args args)
{
    args.timeout_ms = CALL_MS;
    sim_host_enter(t.house.client_host);
    net_call(client, &args);
    sim_host_leave();
}

static inline void on_done(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)arg;
    (void)response;
    (void)raw;
    ck_assert_int_eq(e, ERR_NONE);
    t.house.answered = true;
}

static inline void on_produced(void *arg, enum err e, const void *response,
                               struct net_response *raw)
{
    const struct wire_produce_response *r = response;
    on_done(arg, e, response, raw);
    ck_assert_int_eq(r->responses[0].partition_responses[0].error_code, 0);
}

static inline void call_and_wait(struct net_call_args args)
{
    t.house.answered = false;
    call(t.house.client, args);
    HOUSE_UNTIL(&t.house, CALL_MS / 1000, t.house.answered);
}

static inline void produce_with(int32_t partition, int16_t acks)
{
    struct buf bytes = {0};
    t.batch_bytes =
        (int32_t)batch_put(&bytes, &(struct batch_spec){0, 1, -1, 1767225600000, VALUE_BYTES});
    struct wire_produce_request_topic_data_partition_data data = {partition, buf_slice(&bytes)};
    struct wire_produce_request_topic_data topic = {
        .name = slice_str("t"), .partition_data = &data, .partition_data_count = 1};
    struct wire_produce_request request = {
        .acks = acks, .timeout_ms = CALL_MS, .topic_data = &topic, .topic_data_count = 1};
    t.ends[partition]++;
    call_and_wait((struct net_call_args){
        .api = WIRE_API_PRODUCE, .version = 9, .request = &request, .done = on_produced});
    buf_fini(&bytes);
}

static inline void produce(int32_t partition)
{
    produce_with(partition, -1);
}

/* In all partitions but the quiet one. */
static inline void produce_backlog(int batches)
{
    for (int i = 0; i < QUIET * batches; i++) {
        produce(i % QUIET);
    }
}

static inline void on_fetched(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)arg;
    (void)raw;
    const struct wire_fetch_response *r = response;
    ck_assert_int_eq(e, ERR_NONE);
    ck_assert_int_eq(r->error_code, 0);
    t.request.session_id = r->session_id;
    t.request.session_epoch += r->session_id != 0;
    t.has_response = true;
    t.response_count = r->responses_count == 0 ? 0 : r->responses[0].partitions_count;
    t.batches = 0;
    for (int i = 0; i < t.response_count; i++) {
        const RESPONSE_PARTITION *p = &r->responses[0].partitions[i];
        int batches = (int)p->records.len / t.batch_bytes;
        t.response[i] = *p;
        if (batches > 0) {
            ck_assert_int_eq((int64_t)load_u64(p->records.data), t.positions[p->partition_index]);
            t.positions[p->partition_index] += batches;
            t.has_moved[p->partition_index] = true;
            t.batches += batches;
        }
    }
}

/* Of `count` partitions from `first` on, round robin. */
static inline void send_fetch(int first, int count)
{
    struct wire_fetch_request_topics_partitions all[PARTITIONS];
    struct wire_fetch_request_topics topic = {.topic = slice_str("t"), .partitions = all};
    for (int i = 0; i < count; i++) {
        int index = (first + i) % PARTITIONS;
        if (t.request.session_epoch <= 0 || t.has_moved[index]) {
            struct wire_fetch_request_topics_partitions *p = &all[topic.partitions_count++];
            wire_init(&wire_msg_fetch_request_topics_partitions, p);
            p->partition = index;
            p->current_leader_epoch = t.leader_epoch;
            p->fetch_offset = t.positions[index];
            p->partition_max_bytes = t.partition_bytes;
            t.has_moved[index] = false;
        }
    }
    struct wire_fetch_request request = t.request;
    request.topics = &topic;
    request.topics_count = 1;
    t.has_response = false;
    call(t.consumer,
         (struct net_call_args){
             .api = WIRE_API_FETCH, .version = 11, .request = &request, .done = on_fetched});
}

static inline void await_fetch(void)
{
    HOUSE_UNTIL(&t.house, 30, t.has_response);
}

static inline void fetch(void)
{
    send_fetch(0, PARTITIONS);
    await_fetch();
}

/* ---- the cluster ---- */

static inline const struct metadata_topic *the_topic(void)
{
    return metadata_topic_by_name(broker_server_image(t.leader->broker), slice_str("t"));
}

static inline int64_t records_at(const struct house_node *node)
{
    int64_t records = 0;
    size_t at = 0;
    struct broker_server_partition p;
    while (broker_server_partition_next(node->broker, &at, &p)) {
        records += p.log == NULL ? 0 : store_log_end_offset(p.log);
    }
    return records;
}

static inline void start(int16_t brokers, bool has_session)
{
    struct house *w = &t.house;
    memset(&t, 0, sizeof t);
    house_init_with(
        w, &(struct house_options){
               .seed = SEED, .controllers = 1, .brokers = brokers, .settings = HOUSE_UNSYNCED});
    t.leader = &w->nodes[1];
    HOUSE_UNTIL(w, 30, house_all_unfenced(w));
    house_create_topic(w, "t", PARTITIONS, brokers);
    house_run_for(w, HOUSE_SECOND_US);
    sim_host_enter(w->client_host);
    t.consumer = net_client_new(
        w->client_loop, &(struct net_client_options){.host = "b1", .port = HOUSE_BROKER_PORT});
    sim_host_leave();
    wire_init(&wire_msg_fetch_request, &t.request);
    t.request.session_epoch = has_session ? 0 : -1;
    t.batch_bytes = VALUE_BYTES;
    t.partition_bytes = 1 << 20;
    t.leader_epoch = -1;
}

static inline void end(void)
{
    sim_host_enter(t.house.client_host);
    net_client_free(t.consumer);
    sim_host_leave();
    house_fini(&t.house);
}

/* Afterwards most reads need a lookup on a thread. */
static inline void restart_cold(void)
{
    house_run_for(&t.house, 20 * HOUSE_SECOND_US);
    house_node_crash(t.leader, SIM_CRASH_KILL);
    sim_host_boot(t.leader->host);
    house_node_start(t.leader, true);
    house_run_for(&t.house, 20 * HOUSE_SECOND_US);
    sim_host_set_cold(t.leader->host, 1000000);
}

#endif
