/* Disks that are slow, or hang: brokers go on, and so does the cluster. */
#include "store/store.h"
#include "tests/lib/house.h"
#include "proto/kafka/batch.h"

/* Asks a broker the same again and again, and remembers how long the slowest answer took. */
struct prober {
    struct house *world;
    struct net_client *client;
    struct net_timer pause;
    int64_t asked_us;
    int64_t slowest_us;
    int answers;
    bool ended;
};

enum { PROBE_EVERY_MS = 5, SILENCE_US_MAX = 200 * 1000, MANY = 450 };

/* Only a topic with its own flush.messages is synced. */
static void start_unsynced(struct house *w, uint64_t seed, int controllers, int brokers)
{
    house_init_with(w, &(struct house_options){.seed = seed,
                                               .controllers = controllers,
                                               .brokers = brokers,
                                               .settings = HOUSE_UNSYNCED});
}

static void on_probed(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)response;
    (void)raw;
    struct prober *p = arg;
    if (p->ended) {
        return;
    }
    ck_assert_int_eq(e, ERR_NONE);
    p->slowest_us = max_i64(p->slowest_us, sim_net_now_us(p->world->net) - p->asked_us);
    p->answers++;
    net_timer_set(&p->pause, PROBE_EVERY_MS);
}

static void probe(void *arg)
{
    struct prober *p = arg;
    struct wire_metadata_request request;
    wire_init(wire_request(WIRE_API_METADATA), &request);
    p->asked_us = sim_net_now_us(p->world->net);
    net_call(p->client, &(struct net_call_args){.api = WIRE_API_METADATA,
                                                .version = 12,
                                                .request = &request,
                                                .timeout_ms = HOUSE_CALL_MS,
                                                .done = on_probed,
                                                .arg = p});
}

static void prober_start(struct prober *p, struct house *w, const char *host)
{
    *p = (struct prober){.world = w};
    sim_host_enter(w->client_host);
    p->client = net_client_new(
        w->client_loop, &(struct net_client_options){.host = host, .port = HOUSE_BROKER_PORT});
    net_timer_init(&p->pause, w->client_loop, probe, p);
    probe(p);
    sim_host_leave();
}

static void prober_end(struct prober *p)
{
    p->ended = true;
    sim_host_enter(p->world->client_host);
    net_timer_stop(&p->pause);
    net_client_free(p->client);
    sim_host_leave();
}

/* Runs on; the broker must be there for the controller, and answer in time, all the while. */
static void watch(struct prober *p, int32_t broker_id, int64_t us)
{
    struct house *w = p->world;
    for (int64_t end_us = sim_net_now_us(w->net) + us; sim_net_now_us(w->net) < end_us;) {
        house_run_for(w, SILENCE_US_MAX / 2);
        const struct metadata_broker *b =
            metadata_broker(controller_server_image(house_active(w)->controller), broker_id);
        ck_assert(!b->fenced);
        ck_assert_int_lt(sim_net_now_us(w->net) - p->asked_us, SILENCE_US_MAX);
    }
    ck_assert_int_gt(p->answers, 0);
    ck_assert_int_lt(p->slowest_us, SILENCE_US_MAX);
}

static struct house_node *broker_of(struct house *w, int32_t id)
{
    return &w->nodes[w->controllers + id - 1];
}

/* How many logs of the topic on that broker end there. */
static int logs_that_end_at(struct house *w, int32_t id, const char *topic, int64_t end)
{
    int count = 0;
    size_t at = 0;
    struct broker_server_partition p;
    while (broker_server_partition_next(broker_of(w, id)->broker, &at, &p)) {
        count += strcmp(p.topic, topic) == 0 && p.log != NULL && store_log_end_offset(p.log) == end;
    }
    return count;
}

/* Partitions that broker 1 leads, and broker 2 after it. */
static void create_many(struct house *w)
{
    static int32_t replicas[] = {1, 2, 3};
    struct wire_create_topics_request_topics_assignments all[MANY];
    for (int i = 0; i < MANY; i++) {
        all[i] = (struct wire_create_topics_request_topics_assignments){i, replicas, 3};
    }
    house_create(w, &(struct wire_create_topics_request_topics){.name = slice_str("many"),
                                                                .num_partitions = -1,
                                                                .replication_factor = -1,
                                                                .assignments = all,
                                                                .assignments_count = MANY});
}

static void on_produced(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    const struct wire_produce_response *r = response;
    ck_assert_int_eq(e, ERR_NONE);
    for (int i = 0; i < MANY; i++) {
        ck_assert_int_eq(r->responses[0].partition_responses[i].error_code, 0);
    }
    ((struct house *)arg)->answered = true;
}

/* A record into each of them, acks=1. */
static void produce_many(struct house *w)
{
    struct wire_produce_request_topic_data_partition_data all[MANY];
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    struct wire_record record = {.timestamp = 1767225600000, .value = slice_str("v")};
    wire_builder_init(&builder, &options, &bytes);
    wire_builder_add(&builder, &record);
    wire_builder_finish(&builder);
    for (int i = 0; i < MANY; i++) {
        all[i] = (struct wire_produce_request_topic_data_partition_data){i, buf_slice(&bytes)};
    }
    struct wire_produce_request_topic_data topic = {
        .name = slice_str("many"), .partition_data = all, .partition_data_count = MANY};
    struct wire_produce_request request;
    wire_init(wire_request(WIRE_API_PRODUCE), &request);
    request.acks = 1;
    request.timeout_ms = HOUSE_CALL_MS;
    request.topic_data = &topic;
    request.topic_data_count = 1;
    w->answered = false;
    sim_host_enter(w->client_host);
    net_call(w->client, &(struct net_call_args){.api = WIRE_API_PRODUCE,
                                                .version = 9,
                                                .request = &request,
                                                .timeout_ms = HOUSE_CALL_MS,
                                                .done = on_produced,
                                                .arg = w});
    sim_host_leave();
    HOUSE_UNTIL(w, 10, w->answered);
    buf_fini(&bytes);
}

/* Each sync takes 10 ms. A leader dies, and one of its followers has a record more than the next
 * leader in each partition. */
START_TEST(a_follower_that_cuts_its_logs_stays_there)
{
    struct house w;
    struct prober prober;
    house_init(&w, 21, 3, 3);
    HOUSE_UNTIL(&w, 30, house_all_unfenced(&w));
    create_many(&w);
    HOUSE_UNTIL(&w, 30, logs_that_end_at(&w, 3, "many", 0) == MANY);
    house_run_for(&w, 3 * HOUSE_SECOND_US);
    sim_disk_set_sync_time(broker_of(&w, 3)->disk, HOUSE_SECOND_US / 100);
    prober_start(&prober, &w, "b3");
    /* What the leader sends to the next one does not arrive. */
    struct sim_link *link = sim_net_link(w.net, broker_of(&w, 1)->host, broker_of(&w, 2)->host);
    link->cut = true;
    produce_many(&w);
    HOUSE_UNTIL(&w, 2, logs_that_end_at(&w, 3, "many", 1) == MANY);
    house_node_crash(broker_of(&w, 1), SIM_CRASH_KILL);
    HOUSE_UNTIL(&w, 10, logs_that_end_at(&w, 3, "many", 0) == MANY);
    watch(&prober, 3, 10 * HOUSE_SECOND_US);
    prober_end(&prober);
    house_fini(&w);
}
END_TEST

/* Syncs take nine seconds, as long as a session, while there is much to sync. */
START_TEST(a_disk_that_hangs_silences_nobody)
{
    struct house w;
    struct prober prober;
    start_unsynced(&w, 22, 3, 3);
    HOUSE_UNTIL(&w, 30, house_all_unfenced(&w));
    create_many(&w);
    sim_disk_set_sync_time(broker_of(&w, 3)->disk, 9 * HOUSE_SECOND_US);
    prober_start(&prober, &w, "b3");
    produce_many(&w);
    watch(&prober, 3, 20 * HOUSE_SECOND_US);
    ck_assert_int_eq(logs_that_end_at(&w, 3, "many", 1), MANY);
    house_create_topic(&w, "t", 6, 3);
    watch(&prober, 3, 20 * HOUSE_SECOND_US);
    prober_end(&prober);
    house_fini(&w);
}
END_TEST

/* ---- writes that take their time ---- */

/* Eight threads write 4 MB/s together. */
enum { WIDE = 200, BATCH_BYTES = 100 << 10, THREAD_BYTES_PER_S = 500 * 1000 };

static void on_wide_produced(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    const struct wire_produce_response *r = response;
    struct house *w = arg;
    ck_assert_int_eq(e, ERR_NONE);
    w->answer_code = 0;
    for (int i = 0; i < r->responses[0].partition_responses_count && w->answer_code == 0; i++) {
        w->answer_code = r->responses[0].partition_responses[i].error_code;
    }
    w->answered = true;
}

/* One request with a batch for each of the first `count` partitions, acks=1. */
static void produce_wide(struct house *w, int count)
{
    static const uint8_t value[BATCH_BYTES];
    struct wire_produce_request_topic_data_partition_data all[WIDE];
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    struct wire_record record = {.timestamp = 1767225600000,
                                 .value = slice_of(value, sizeof value)};
    wire_builder_init(&builder, &options, &bytes);
    wire_builder_add(&builder, &record);
    wire_builder_finish(&builder);
    for (int i = 0; i < count; i++) {
        all[i] = (struct wire_produce_request_topic_data_partition_data){i, buf_slice(&bytes)};
    }
    struct wire_produce_request_topic_data topic = {
        .name = slice_str("wide"), .partition_data = all, .partition_data_count = count};
    struct wire_produce_request request;
    wire_init(wire_request(WIRE_API_PRODUCE), &request);
    request.acks = 1;
    request.timeout_ms = 60000;
    request.topic_data = &topic;
    request.topic_data_count = 1;
    w->answered = false;
    sim_host_enter(w->client_host);
    net_call(w->client, &(struct net_call_args){.api = WIRE_API_PRODUCE,
                                                .version = 9,
                                                .request = &request,
                                                .timeout_ms = request.timeout_ms,
                                                .done = on_wide_produced,
                                                .arg = w});
    sim_host_leave();
    buf_fini(&bytes);
}

static bool is_fenced(struct house *w)
{
    return metadata_broker(controller_server_image(house_active(w)->controller), 1)->fenced;
}

/* Broker 1 has the only replicas. */
static void start_wide(struct house *w, int brokers)
{
    static int32_t replicas[] = {1};
    struct wire_create_topics_request_topics_assignments all[WIDE];
    for (int i = 0; i < WIDE; i++) {
        all[i] = (struct wire_create_topics_request_topics_assignments){i, replicas, 1};
    }
    start_unsynced(w, 24, 1, brokers);
    HOUSE_UNTIL(w, 30, house_all_unfenced(w));
    house_create(w, &(struct wire_create_topics_request_topics){.name = slice_str("wide"),
                                                                .num_partitions = -1,
                                                                .replication_factor = -1,
                                                                .assignments = all,
                                                                .assignments_count = WIDE});
    HOUSE_UNTIL(w, 30, logs_that_end_at(w, 1, "wide", 0) == WIDE);
}

START_TEST(the_last_broker_is_not_fenced_for_its_disk)
{
    struct house w;
    int64_t hang_us = 20 * HOUSE_SECOND_US;
    start_wide(&w, 1);
    sim_host_set_work(broker_of(&w, 1)->host,
                      (struct sim_delay){.min_us = hang_us, .max_us = hang_us});
    produce_wide(&w, 8);
    house_run_for(&w, 15 * HOUSE_SECOND_US);
    ck_assert(!w.answered && !is_fenced(&w));
    HOUSE_UNTIL(&w, 15, w.answered);
    house_fini(&w);
}
END_TEST

static bool is_in_sync(struct house *w, const char *name)
{
    const struct metadata_image *image = controller_server_image(house_active(w)->controller);
    const struct metadata_topic *topic = metadata_topic_by_name(image, slice_str(name));
    return metadata_ids_contain(metadata_isr(metadata_partition(topic, 0)), 1);
}

START_TEST(a_slow_disk_keeps_its_partitions_and_one_that_hangs_only_its_own)
{
    struct house w;
    struct prober prober;
    start_wide(&w, 3);
    house_create_topic(&w, "t", 1, 3);
    sim_disk_set_write_rate(broker_of(&w, 1)->disk, THREAD_BYTES_PER_S);
    prober_start(&prober, &w, "b1");
    produce_wide(&w, WIDE);
    HOUSE_UNTIL(&w, 60, w.answered || !is_in_sync(&w, "t"));
    ck_assert(is_in_sync(&w, "t"));
    ck_assert_int_eq(w.answer_code, ERR_NONE);
    ck_assert_int_lt(prober.slowest_us, HOUSE_SECOND_US);

    int64_t hang_us = 20 * HOUSE_SECOND_US;
    sim_host_set_work(broker_of(&w, 1)->host,
                      (struct sim_delay){.min_us = hang_us, .max_us = hang_us});
    produce_wide(&w, 1);
    HOUSE_UNTIL(&w, 15, !is_in_sync(&w, "t"));
    ck_assert(is_in_sync(&w, "wide") && !is_fenced(&w));
    HOUSE_UNTIL(&w, 15, w.answered && is_in_sync(&w, "t"));
    ck_assert_int_lt(prober.slowest_us, HOUSE_SECOND_US);
    prober_end(&prober);
    house_fini(&w);
}
END_TEST

/* ---- load while a disk hangs ---- */

enum { RECORDS_MAX = 8192 };
static const int64_t first_timestamp = 1767225600000;

/* Writes one record after the other, with acks=all, to the only partition of a topic, and consumes
 * them from its leader. Each is known by its timestamp. */
struct stream {
    struct house *world;
    const char *topic;
    struct net_client *producer;
    struct net_client *consumer;
    struct net_timer pause;
    int64_t offsets[RECORDS_MAX]; /* as they were acknowledged */
    int written;
    int64_t asked_us;
    int64_t slowest_us;
    int64_t end; /* of what was acknowledged */
    int64_t position;
    bool ended;
    bool producing;
};

static void read_next(struct stream *s);

static void on_written(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct stream *s = arg;
    const struct wire_produce_response *r = response;
    s->producing = false;
    ck_assert_int_eq(e, ERR_NONE);
    ck_assert_int_eq(r->responses[0].partition_responses[0].error_code, 0);
    s->slowest_us = max_i64(s->slowest_us, sim_net_now_us(s->world->net) - s->asked_us);
    s->offsets[s->written++] = r->responses[0].partition_responses[0].base_offset;
    s->end = s->offsets[s->written - 1] + 1;
    if (!s->ended) {
        net_timer_set(&s->pause, PROBE_EVERY_MS);
    }
}

static void write_next(void *arg)
{
    struct stream *s = arg;
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    struct wire_record record = {.timestamp = first_timestamp + s->written,
                                 .value = slice_str("v")};
    wire_builder_init(&builder, &options, &bytes);
    wire_builder_add(&builder, &record);
    wire_builder_finish(&builder);
    struct wire_produce_request_topic_data_partition_data data = {0, buf_slice(&bytes)};
    struct wire_produce_request_topic_data topic = {
        .name = slice_str(s->topic), .partition_data = &data, .partition_data_count = 1};
    struct wire_produce_request request;
    wire_init(wire_request(WIRE_API_PRODUCE), &request);
    request.acks = -1;
    request.timeout_ms = HOUSE_CALL_MS;
    request.topic_data = &topic;
    request.topic_data_count = 1;
    ck_assert_int_lt(s->written, RECORDS_MAX);
    s->producing = true;
    s->asked_us = sim_net_now_us(s->world->net);
    net_call(s->producer, &(struct net_call_args){.api = WIRE_API_PRODUCE,
                                                  .version = 9,
                                                  .request = &request,
                                                  .timeout_ms = HOUSE_CALL_MS,
                                                  .done = on_written,
                                                  .arg = s});
    buf_fini(&bytes);
}

static void on_read(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct stream *s = arg;
    const struct wire_fetch_response *r = response;
    if (s->ended) { /* what is still under way is dropped */
        return;
    }
    ck_assert_int_eq(e, ERR_NONE);
    ck_assert_int_eq(r->responses[0].partitions[0].error_code, 0);
    struct wire_batches batches = wire_batches_of(r->responses[0].partitions[0].records);
    struct wire_batch batch;
    for (bool got = true; got;) {
        ck_assert_int_eq(wire_batch_next(&batches, &batch, &got), ERR_NONE);
        if (got) {
            ck_assert_int_eq(batch.base_offset, s->position);
            s->position++;
        }
    }
    read_next(s);
}

static void read_next(struct stream *s)
{
    struct wire_fetch_request_topics_partitions partition;
    struct wire_fetch_request request;
    partition = (struct wire_fetch_request_topics_partitions){.current_leader_epoch = -1,
                                                              .fetch_offset = s->position,
                                                              .last_fetched_epoch = -1,
                                                              .log_start_offset = -1,
                                                              .partition_max_bytes = 1 << 20};
    struct wire_fetch_request_topics topic = {
        .topic = slice_str(s->topic), .partitions = &partition, .partitions_count = 1};
    wire_init(wire_request(WIRE_API_FETCH), &request);
    request.replica_id = -1;
    request.session_epoch = -1;
    request.max_wait_ms = HOUSE_CALL_MS / 2;
    request.min_bytes = 1;
    request.max_bytes = 1 << 20;
    request.topics = &topic;
    request.topics_count = 1;
    net_call(s->consumer, &(struct net_call_args){.api = WIRE_API_FETCH,
                                                  .version = 12,
                                                  .request = &request,
                                                  .timeout_ms = HOUSE_CALL_MS,
                                                  .done = on_read,
                                                  .arg = s});
}

/* The first of the replicas leads. */
static void stream_start(struct stream *s, struct house *w, const char *topic, int32_t *replicas,
                         bool synced)
{
    struct wire_create_topics_request_topics_assignments assignment = {0, replicas, 3};
    struct wire_create_topics_request_topics_configs configs[] = {
        {slice_str("min.insync.replicas"), slice_str("2")},
        {slice_str("flush.messages"), slice_str("1")}};
    house_create(w, &(struct wire_create_topics_request_topics){.name = slice_str(topic),
                                                                .num_partitions = -1,
                                                                .replication_factor = -1,
                                                                .assignments = &assignment,
                                                                .assignments_count = 1,
                                                                .configs = configs,
                                                                .configs_count = synced ? 2 : 1});
    house_run_for(w, HOUSE_SECOND_US); /* all have heard of it */
    *s = (struct stream){.world = w, .topic = topic};
    struct net_client_options leader = {.host = sim_host_name(broker_of(w, replicas[0])->host),
                                        .port = HOUSE_BROKER_PORT};
    sim_host_enter(w->client_host);
    s->producer = net_client_new(w->client_loop, &leader);
    s->consumer = net_client_new(w->client_loop, &leader);
    net_timer_init(&s->pause, w->client_loop, write_next, s);
    write_next(s);
    read_next(s);
    sim_host_leave();
}

static int isr_size(struct house *w, const char *topic)
{
    const struct metadata_image *image = controller_server_image(house_active(w)->controller);
    return metadata_partition(metadata_topic_by_name(image, slice_str(topic)), 0)->isr_count;
}

struct found {
    const struct stream *stream;
    int count;
};

static bool find_written(void *arg, const struct store_batch *batch)
{
    struct found *f = arg;
    int64_t number = batch->base_timestamp - first_timestamp;
    ck_assert_int_lt(number, f->stream->written);
    ck_assert_int_eq(batch->base_offset, f->stream->offsets[number]);
    f->count++;
    return true;
}

/* Each replica has what was acknowledged, where it was. */
static void stream_end(struct stream *s)
{
    struct house *w = s->world;
    s->ended = true;
    HOUSE_UNTIL(w, 10, !s->producing);
    for (int32_t id = 1; id <= 3; id++) {
        HOUSE_UNTIL(w, 10, logs_that_end_at(w, id, s->topic, s->end) == 1);
        struct found found = {s, 0};
        size_t at = 0;
        struct broker_server_partition p;
        while (broker_server_partition_next(broker_of(w, id)->broker, &at, &p)) {
            if (strcmp(p.topic, s->topic) == 0) {
                ck_assert_int_eq(store_log_scan(p.log, 0, find_written, &found), ERR_NONE);
            }
        }
        ck_assert_int_eq(found.count, s->written);
    }
    sim_host_enter(w->client_host);
    net_timer_stop(&s->pause);
    net_client_free(s->producer);
    net_client_free(s->consumer);
    sim_host_leave();
}

/* No sync of the disk ends for nine seconds, and then all do. Its broker leads one topic; it
 * follows in the other, whose records count when they are synced. */
START_TEST(a_cluster_goes_on_while_a_disk_hangs)
{
    struct house w;
    struct prober prober;
    static struct stream led;
    static struct stream synced;
    start_unsynced(&w, 23, 3, 3);
    HOUSE_UNTIL(&w, 30, house_all_unfenced(&w));
    stream_start(&led, &w, "led", (int32_t[]){3, 1, 2}, false);
    stream_start(&synced, &w, "synced", (int32_t[]){1, 2, 3}, true);
    prober_start(&prober, &w, "b3");
    w.disk_hangs_until_us = sim_net_now_us(w.net) + 9 * HOUSE_SECOND_US;
    sim_disk_set_sync_time(broker_of(&w, 3)->disk, 1);
    while (sim_net_now_us(w.net) < w.disk_hangs_until_us) {
        int64_t acknowledged = led.end;
        watch(&prober, 3, SILENCE_US_MAX);
        ck_assert_int_gt(led.end, acknowledged);
        ck_assert_int_ge(led.position, acknowledged);
    }
    ck_assert_int_lt(led.slowest_us, SILENCE_US_MAX);
    ck_assert_int_lt(synced.slowest_us, 2 * HOUSE_LAG_MS_MAX * 1000);
    ck_assert_int_eq(isr_size(&w, "led"), 3);
    ck_assert_int_eq(isr_size(&w, "synced"), 2);
    HOUSE_UNTIL(&w, 10, isr_size(&w, "synced") == 3);
    watch(&prober, 3, HOUSE_SECOND_US);
    prober_end(&prober);
    stream_end(&led);
    stream_end(&synced);
    house_fini(&w);
}
END_TEST

static int32_t leader_of(struct house *w, const char *topic)
{
    const struct metadata_image *image = controller_server_image(house_active(w)->controller);
    return metadata_partition(metadata_topic_by_name(image, slice_str(topic)), 0)->leader;
}

START_TEST(a_broker_is_fenced_for_as_long_as_its_syncs_hang)
{
    struct house w;
    house_init(&w, 25, 1, 3);
    HOUSE_UNTIL(&w, 30, house_all_unfenced(&w));
    struct wire_create_topics_request_topics_assignments assignment = {0, (int32_t[]){1, 2, 3}, 3};
    struct wire_create_topics_request_topics_configs config = {slice_str("flush.messages"),
                                                               slice_str("1")};
    w.disk_hangs_until_us = sim_net_now_us(w.net) + 40 * HOUSE_SECOND_US;
    sim_disk_set_sync_time(broker_of(&w, 1)->disk, 1);
    house_create(&w, &(struct wire_create_topics_request_topics){.name = slice_str("wide"),
                                                                 .num_partitions = -1,
                                                                 .replication_factor = -1,
                                                                 .assignments = &assignment,
                                                                 .assignments_count = 1,
                                                                 .configs = &config,
                                                                 .configs_count = 1});
    house_run_for(&w, 15 * HOUSE_SECOND_US); /* the flush of the new log's names hangs */
    ck_assert(!is_fenced(&w));
    produce_wide(&w, 1);
    HOUSE_UNTIL(&w, 11, leader_of(&w, "wide") == 2);
    HOUSE_UNTIL(&w, 40, !is_fenced(&w));
    ck_assert_int_ge(sim_net_now_us(w.net), w.disk_hangs_until_us);
    house_fini(&w);
}
END_TEST

static bool is_segment_of(const void *partition, const char *path)
{
    return strstr(path, partition) != NULL && strstr(path, ".log") != NULL;
}

START_TEST(checkpoints_and_flushes_begin_by_age)
{
    struct house w;
    static struct stream plain;
    static struct stream synced;
    start_unsynced(&w, 24, 1, 3);
    HOUSE_UNTIL(&w, 30, house_all_unfenced(&w));
    stream_start(&plain, &w, "plain", (int32_t[]){1, 2, 3}, false);
    stream_start(&synced, &w, "synced", (int32_t[]){1, 2, 3}, true);
    house_run_for(&w, HOUSE_SECOND_US);
    stream_end(&plain);
    stream_end(&synced);
    const struct sim_disk *disk = broker_of(&w, 1)->disk;
    house_run_for(&w, 20 * HOUSE_SECOND_US);
    ck_assert(sim_disk_any_unsynced(disk, is_segment_of, "/synced-0/"));
    HOUSE_UNTIL(&w, 11, !sim_disk_any_unsynced(disk, is_segment_of, "/synced-0/"));
    ck_assert(sim_disk_any_unsynced(disk, is_segment_of, "/plain-0/"));
    HOUSE_UNTIL(&w, 40, !sim_disk_any_unsynced(disk, is_segment_of, "/plain-0/"));
    house_fini(&w);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("disks");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, a_follower_that_cuts_its_logs_stays_there);
    tcase_add_test(tc, the_last_broker_is_not_fenced_for_its_disk);
    tcase_add_test(tc, a_slow_disk_keeps_its_partitions_and_one_that_hangs_only_its_own);
    tcase_add_test(tc, a_disk_that_hangs_silences_nobody);
    tcase_add_test(tc, a_cluster_goes_on_while_a_disk_hangs);
    tcase_add_test(tc, a_broker_is_fenced_for_as_long_as_its_syncs_hang);
    tcase_add_test(tc, checkpoints_and_flushes_begin_by_age);
    return unit_run(suite_create("disks"), tc);
}
