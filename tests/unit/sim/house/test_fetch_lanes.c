/* Bulk and catch-ups have lanes of their own, and a catch-up yields to in-sync replicas. Broker 1
 * leads "t", which is in sync, and "old", of which broker 2 gets one batch in each round trip. All
 * times are simulated. */
#include <stdio.h>

#include "tests/unit/sim/house/lanes_fixture.h"

/* Of "old" at broker 2. */
static struct {
    const struct fetch_source *source;
    uint64_t requests;
    int lane_changes;
} seen;

/* Whatever the old lane has in flight after a change must have been sent without the partition. */
static void watch_lanes(void)
{
    const struct fetch_source *old = seen.source;
    seen.source = lane_of("old");
    if (old != NULL && old != seen.source) {
        seen.lane_changes++;
        ck_assert(!old->in_flight || (old->requests > seen.requests && !old->hurried));
    }
    seen.requests = seen.source == NULL ? 0 : seen.source->requests;
}

#define WATCH_UNTIL(condition) HOUSE_UNTIL(&w, 120, (watch_lanes(), (condition)))

static bool has_own_lane(void)
{
    return lane_of("old") != NULL && lane_of("old") != lane_of("t");
}

static void configure_follower(void)
{
    restart(broker(2), "replica.fetch.max.bytes=1500");
}

static void configure_without_sessions(void)
{
    configure_follower();
    restart(broker(1), "max.incremental.fetch.session.cache.slots=0");
}

/* A write takes one round trip. In the lane of a backlog it would take two. */
static void expect_quick_writes_beside_the_backlog(const char *topic)
{
    int64_t began_us = sim_net_now_us(w.net);
    for (int i = 0; i < WRITES; i++) {
        produce(topic, -1, SMALL);
    }
    ck_assert_int_lt((sim_net_now_us(w.net) - began_us) / WRITES, (int64_t)3 * ONE_WAY_US);
    ck_assert_int_lt(copied_of("old"), BACKLOG_BATCHES);
}

static void wait_for_the_copy_to_begin(void)
{
    WATCH_UNTIL(lane_of("old") != NULL && copied_of("old") > 0);
}

/* In the end there is one connection again, and no link was ever in doubt. */
static void end_in_one_lane(int lane_changes)
{
    WATCH_UNTIL(is_in_sync() && !has_own_lane());
    WATCH_UNTIL(!net_client_is_open(lane_of("t")->lanes[FETCH_BULK]->client) &&
                !net_client_is_open(lane_of("t")->lanes[FETCH_CATCH_UP]->client));
    produce("old", -1, SMALL);
    ck_assert_int_eq(copied_of("old"), BACKLOG_BATCHES + 1);
    ck_assert_int_eq(seen.lane_changes, lane_changes);
    ck_assert(!has_words(&warnings[2], "unreachable"));
    end();
}

START_TEST(a_new_replica_delays_no_write)
{
    begin_with_backlog(configure_follower, 1);
    add_replica("old");
    wait_for_the_copy_to_begin();
    expect_quick_writes_beside_the_backlog("t");
    end_in_one_lane(1);
}
END_TEST

START_TEST(an_idle_replica_that_joins_the_isr_leaves_the_backlog_behind)
{
    begin_with_backlog(configure_follower, 1);
    create("empty", 1);
    add_replica("old");
    wait_for_the_copy_to_begin();
    add_replica("empty");
    WATCH_UNTIL(lane_of("empty") == lane_of("t"));
    expect_quick_writes_beside_the_backlog("empty");
    end_in_one_lane(1);
}
END_TEST

static void leave_the_isr_and_return(void)
{
    WATCH_UNTIL(has_own_lane());
    ck_assert(is_in_sync());
    expect_quick_writes_beside_the_backlog("t");
    WATCH_UNTIL(!is_in_sync());
    end_in_one_lane(4); /* through the bulk lane, on both ways */
}

START_TEST(a_backlog_in_the_isr_delays_no_write)
{
    begin_with_backlog(configure_follower, 2);
    leave_the_isr_and_return();
}
END_TEST

START_TEST(a_replica_changes_lanes_without_fetch_sessions)
{
    begin_with_backlog(configure_without_sessions, 2);
    leave_the_isr_and_return();
}
END_TEST

/* It is paused whenever its lane is between two fetches. */
START_TEST(a_throttled_replica_changes_lanes_and_keeps_its_rate)
{
    begin_with_backlog(configure_follower, 2);
    set_config(METADATA_CONFIG_TOPIC, "old", "follower.replication.throttled.replicas", "*");
    set_config(METADATA_CONFIG_BROKER, "2", "follower.replication.throttled.rate", "1000");
    WATCH_UNTIL(has_own_lane() && !is_in_sync());
    int64_t before = copied_of("old");
    run_s(10);
    ck_assert_int_le(copied_of("old"), before + 11);
    end_in_one_lane(3);
}
END_TEST

START_TEST(a_replica_stays_in_its_lane_if_the_other_cannot_connect)
{
    begin_with_backlog(configure_follower, 2);
    sim_net_link(w.net, broker(2)->host, broker(1)->host)->refuse = true;
    WATCH_UNTIL(!is_in_sync());
    end_in_one_lane(0);
}
END_TEST

START_TEST(a_new_replica_shares_the_connection_if_the_leader_accepts_no_more)
{
    begin_with_backlog(configure_follower, 1);
    sim_host_fail_accepts(broker(1)->host, UINT32_MAX);
    add_replica("old");
    end_in_one_lane(1);
}
END_TEST

/* No fetch fails there, since none is sent before the epoch has been checked. */
START_TEST(it_shares_the_connection_also_in_the_protocol_of_a_leader_on_zookeeper)
{
    begin_with_backlog(configure_follower, 1);
    lane_of("t")->lanes[FETCH_CATCH_UP]->by_name = true;
    sim_host_fail_accepts(broker(1)->host, UINT32_MAX);
    add_replica("old");
    end_in_one_lane(1);
}
END_TEST

/* ---- what is bulk ---- */

static void watch_for_ms(int64_t ms)
{
    int64_t until_us = sim_net_now_us(w.net) + ms * 1000;
    WATCH_UNTIL(sim_net_now_us(w.net) >= until_us);
}

/* For a minute, bursts of so many large writes to "old". Returns how often it has changed lanes. */
static int lane_changes_with(void (*configure)(void), int burst, int64_t pause_ms)
{
    begin(configure);
    create("old", 2);
    for (int64_t ms = 0; ms < 60000; ms += pause_ms) {
        for (int i = 0; i < burst; i++) {
            produce("old", -1, LARGE);
            watch_lanes();
        }
        watch_for_ms(pause_ms);
    }
    end();
    return seen.lane_changes;
}

START_TEST(lone_large_batches_are_no_bulk)
{
    ck_assert_int_eq(lane_changes_with(configure_follower, 1, 12000), 0);
}
END_TEST

START_TEST(bursts_do_not_make_a_partition_flap)
{
    ck_assert_int_eq(lane_changes_with(configure_follower, 3, 6000), 1);
}
END_TEST

START_TEST(the_same_bursts_are_no_bulk_with_larger_fetches)
{
    ck_assert_int_eq(lane_changes_with(NULL, 3, 6000), 0);
}
END_TEST

/* ---- a catch-up on a slow link ---- */

/* Writes so many percent of the link to "t" until the catch-up ends. Returns the seconds. */
static int64_t write_beside_catch_up(int64_t percent)
{
    int64_t began_us = sim_net_now_us(w.net);
    int64_t ms = 0;
    for (int64_t written = 0; !has_caught_up(); ms = (sim_net_now_us(w.net) - began_us) / 1000) {
        for (; written < ms * LINK_BYTES / 1000 * percent / 100; written += LARGE + 70) {
            produce("t", 1, LARGE);
        }
        house_run_for(&w, 10000);
        ck_assert(partition_in_isr(&replica_at(1, "t")->part, 2));
        ck_assert_int_lt(ms, 100000);
    }
    return ms / 1000;
}

/* The backlogs alone would take 13 s, and 37 s at the 35 % that are left. */
static void catch_up_beside_in_sync_writes(void (*configure)(void))
{
    begin_catch_up(configure, LINK_BACKLOG_BATCHES);
    ck_assert_int_lt(write_beside_catch_up(65), 75);
    end();
}

START_TEST(a_catch_up_pushes_no_replica_out_of_the_isr)
{
    catch_up_beside_in_sync_writes(configure_slow_link);
}
END_TEST

START_TEST(it_pushes_none_out_without_fetch_sessions)
{
    catch_up_beside_in_sync_writes(configure_slow_link_without_sessions);
}
END_TEST

START_TEST(it_pushes_none_out_of_another_fetchers_lanes)
{
    catch_up_beside_in_sync_writes(configure_slow_link_with_four_fetchers);
}
END_TEST

START_TEST(it_pushes_none_out_on_a_single_connection)
{
    begin_with_backlogs(configure_slow_link, LINK_BACKLOG_BATCHES);
    sim_host_fail_accepts(broker(1)->host, UINT32_MAX);
    add_replicas();
    ck_assert_int_lt(write_beside_catch_up(65), 75);
    ck_assert(!net_client_is_open(lane_of("t")->lanes[FETCH_CATCH_UP]->client));
    end();
}
END_TEST

START_TEST(a_catch_up_takes_what_small_writes_leave)
{
    begin_catch_up(configure_slow_link, LINK_BACKLOG_BATCHES);
    ck_assert_int_lt(write_beside_catch_up(5), 18);
    end();
}
END_TEST

static void configure_endless_lag(void)
{
    configure_slow_link();
    restart(broker(1), "replica.lag.time.max.ms=3600000");
}

/* These backlogs would take 3 s alone, and 30 s at a ninth of the link. */
START_TEST(a_catch_up_ends_although_in_sync_replicas_fill_the_link)
{
    begin_catch_up(configure_endless_lag, LINK_BACKLOG_BATCHES / 4);
    int64_t seconds = write_beside_catch_up(100);
    ck_assert_int_gt(seconds, 15);
    ck_assert_int_lt(seconds, 45);
    end();
}
END_TEST

/* For a minute "t" takes so many percent of the link, and the backlogs so many together. */
static void overload_the_link(int64_t in_sync_percent, int64_t backlog_percent)
{
    int64_t began_us = sim_net_now_us(w.net);
    int64_t to_t = 0;
    int64_t to_backlogs = 0;
    for (int64_t ms = 0; ms < 60000; ms = (sim_net_now_us(w.net) - began_us) / 1000) {
        int64_t batches = ms * LINK_BYTES / 1000 / (LARGE + 70);
        for (; to_t < batches * in_sync_percent / 100; to_t++) {
            produce("t", 1, LARGE);
        }
        for (; to_backlogs < batches * backlog_percent / 100; to_backlogs++) {
            produce(backlogs[to_backlogs % BACKLOGS], 1, LARGE);
        }
        house_run_for(&w, 10000);
        ck_assert(partition_in_isr(&replica_at(1, "t")->part, 2));
    }
}

START_TEST(it_pushes_none_out_if_it_is_written_to_beyond_the_link)
{
    begin_catch_up(configure_slow_link, LINK_BACKLOG_BATCHES);
    overload_the_link(65, 50);
    end();
}
END_TEST

/* A response has seven batches each of three of them, and five of the fourth. One may be added too
 * late for the first response. */
START_TEST(catch_ups_that_yield_take_turns)
{
    begin_catch_up(configure_endless_lag, LINK_BACKLOG_BATCHES);
    overload_the_link(100, 0);
    for (int t = 0; t < BACKLOGS; t++) {
        ck_assert_int_ge(copied_of(backlogs[t]) / 5 + 1,
                         copied_of(backlogs[(t + 1) % BACKLOGS]) / 7);
    }
    end();
}
END_TEST

/* ---- every writer beside every load ---- */

enum batches { SMALL_BATCHES, LARGE_BATCHES, MIXED_BATCHES, BATCH_KINDS };
enum load { NO_LOAD, BACKFILL, STREAM, LOADS };
enum {
    CELLS = LOADS * BATCH_KINDS << 4,
    CELL_BACKLOG_BATCHES = 75,
    BACKLOG_MS = BACKLOGS * CELL_BACKLOG_BATCHES * (LARGE + 70) / (LINK_BYTES / 1000),
    CELL_MS_MIN = 8000,
    BULKY = 2400,    /* as 300 kB are to the default fetch size */
    BULKY_MS = 4000, /* between those of mixed batches */
    PACE_MS = 150,
    STREAM_MS = 90,     /* between its bulky batches, which take 55 % of the link */
    BACKFILL_LAG = 10,  /* batches of each topic: more than a response has */
    RESPONSE_MS = 600,  /* of the greatest size, on the whole link */
    PARTITION_MS = 160, /* of one partition's share in it */
};

static const char *const backfills[] = {"fill", "fill1", "fill2", "fill3"};

static struct cell {
    int16_t acks;
    enum batches batches;
    bool has_backfill;
    bool has_stream;
    bool has_catch_up;
    bool is_distant;
    bool is_throttled; /* to half of the link, for every replica outside the ISR */
} cell;

/* It writes to "t" on a connection of its own, one batch at a time. */
static struct {
    struct net_client *client;
    bool waits;
    int64_t sent_ms;
    int64_t bulky_ms;
    int64_t writes;
    int64_t waited_ms;
} writer;

static int64_t stream_due_ms;

static int64_t now_ms(void)
{
    return sim_net_now_us(w.net) / 1000;
}

static void on_acknowledged(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)arg;
    (void)raw;
    struct slice message;
    ck_assert_int_eq(e, ERR_NONE);
    ck_assert_int_eq(wire_error(wire_response(WIRE_API_PRODUCE), response, true, &message),
                     ERR_NONE);
    writer.waits = false;
    writer.writes++;
    writer.waited_ms += now_ms() - writer.sent_ms;
}

static void send_as_writer(int16_t api, int16_t version, const void *request)
{
    writer.waits = true;
    writer.sent_ms = now_ms();
    sim_host_enter(w.client_host);
    net_call(writer.client,
             &(struct net_call_args){
                 .api = api, .version = version, .request = request, .done = on_acknowledged});
    sim_host_leave();
}

/* Large batches take a third of the link. Beside a backfill "t" is one of five busy partitions, and
 * would fall behind at that pace whatever the lanes do. Beside the stream, little would be left. */
static int64_t pace_ms(void)
{
    return cell.batches == LARGE_BATCHES && (cell.has_backfill || cell.has_stream) ? 4 * PACE_MS
                                                                                   : PACE_MS;
}

static void run_loads(void)
{
    if (!writer.waits && now_ms() >= writer.sent_ms + pace_ms()) {
        bool is_bulky = cell.batches == LARGE_BATCHES ||
                        (cell.batches == MIXED_BATCHES && now_ms() >= writer.bulky_ms + BULKY_MS);
        writer.bulky_ms = is_bulky ? now_ms() : writer.bulky_ms;
        produce_by(send_as_writer, "t", cell.acks, is_bulky ? BULKY : SMALL);
    }
    while (cell.has_stream && now_ms() >= stream_due_ms) {
        produce("stream", 1, BULKY);
        /* On the long link, the fetch size limits one partition to less. */
        stream_due_ms += cell.is_distant ? 2 * STREAM_MS : STREAM_MS;
    }
    bool are_in_sync = !cell.has_stream || partition_in_isr(&replica_at(1, "stream")->part, 2);
    for (size_t i = 0; cell.has_backfill && i < ARRAY_LEN(backfills); i++) {
        const struct partition *leader = &replica_at(1, backfills[i])->part;
        if (leader->log_end_offset - leader->high_watermark < BACKFILL_LAG) {
            produce(backfills[i], 1, LARGE);
        }
        are_in_sync &= partition_in_isr(leader, 2);
    }
    house_run_for(&w, 10000);
    ck_assert(are_in_sync && partition_in_isr(&replica_at(1, "t")->part, 2));
}

/* The simulated link is one queue. With windows that just fill it, connections take turns. */
static void configure_shared_link(void)
{
    configure_slow_link();
    restart(broker(1),
            cell.is_distant ? "socket.send.buffer.bytes=2500" : "socket.send.buffer.bytes=500");
}

static void begin_cell(void)
{
    begin_with_backlogs(configure_shared_link, cell.has_catch_up ? CELL_BACKLOG_BATCHES : 0);
    for (size_t i = 0; cell.has_backfill && i < ARRAY_LEN(backfills); i++) {
        create(backfills[i], 2);
    }
    if (cell.has_stream) {
        create("stream", 2);
    }
    if (cell.is_distant) {
        lengthen_the_link();
    }
    if (cell.is_throttled) {
        for (int t = 0; t < BACKLOGS; t++) {
            set_config(METADATA_CONFIG_TOPIC, backlogs[t],
                       "follower.replication.throttled.replicas", "*");
        }
        set_config(METADATA_CONFIG_BROKER, "2", "follower.replication.throttled.rate", "25000");
    }
    sim_host_enter(w.client_host);
    writer.client = net_client_new(
        w.client_loop, &(struct net_client_options){.host = "b1", .port = HOUSE_BROKER_PORT});
    sim_host_leave();
    stream_due_ms = now_ms();
    for (int64_t until_ms = now_ms() + BULKY_MS + 1000; now_ms() < until_ms;) {
        run_loads(); /* until each partition is in its lane */
    }
    writer.writes = writer.waited_ms = 0;
}

/* Of the mean. A lane has half of the link while another is busy. */
static int64_t latency_ms_max(void)
{
    enum { HANDLING_MS = 10, SHORT_WINDOW_MS = 20 };
    int64_t trip_ms = cell.is_distant ? 2 * ONE_WAY_US / 1000 : 0;
    int64_t batch_ms = cell.batches == LARGE_BATCHES ? BULKY * 1000 / LINK_BYTES : 0;
    if (cell.acks == 1) {
        return HANDLING_MS;
    }
    bool has_bulk = cell.has_backfill || cell.has_stream;
    int64_t busy_lanes = has_bulk + cell.has_catch_up;
    if (has_bulk && cell.batches != SMALL_BATCHES) {
        /* In the bulk lane: the response under way, and its own. */
        return 2 * ((cell.has_backfill ? RESPONSE_MS : PARTITION_MS) * busy_lanes + 2 * trip_ms);
    }
    if (busy_lanes > 0) {
        return HANDLING_MS + trip_ms + 2 * batch_ms +
               max_i64(trip_ms, busy_lanes * SHORT_WINDOW_MS);
    }
    return HANDLING_MS + trip_ms + batch_ms;
}

/* Half of the link with a margin, or a ninth of the backfill's rate, which round trips lower. */
static int64_t catch_up_ms_max(void)
{
    int64_t fetch_ms = RESPONSE_MS + (cell.is_distant ? 4 * ONE_WAY_US / 1000 : 0);
    if (cell.has_stream) {
        return 4 * (int64_t)BACKLOG_MS; /* the stream and the writer leave over a third */
    }
    return cell.has_backfill ? fetch_ms * 9 * BACKLOG_MS / RESPONSE_MS : 5 * BACKLOG_MS / 2;
}

START_TEST(a_writer_keeps_its_share)
{
    cell = (struct cell){.is_throttled = _i & 1,
                         .is_distant = _i & 2,
                         .has_catch_up = _i & 4,
                         .acks = _i & 8 ? -1 : 1,
                         .has_backfill = (_i >> 4) % LOADS == BACKFILL,
                         .has_stream = (_i >> 4) % LOADS == STREAM,
                         .batches = (enum batches)((_i >> 4) / LOADS)};
    begin_cell();
    int64_t began_ms = now_ms();
    int64_t copied = copied_of("t");
    if (cell.has_catch_up) {
        add_replicas();
    }
    while (cell.has_catch_up ? !has_caught_up() : now_ms() < began_ms + CELL_MS_MIN) {
        run_loads();
        ck_assert_int_lt(now_ms() - began_ms, catch_up_ms_max());
    }
    int64_t ms = now_ms() - began_ms;
    ck_assert_int_le(writer.waited_ms, writer.writes * latency_ms_max());
    ck_assert_int_ge(copied_of("t") - copied, ms * 4 / 5 / max_i64(pace_ms(), latency_ms_max()));
    ck_assert(!(cell.has_catch_up && cell.is_throttled) || ms > 3 * BACKLOG_MS / 2);
    HOUSE_UNTIL(&w, 10, !writer.waits);
    sim_host_enter(w.client_host);
    net_client_free(writer.client);
    sim_host_leave();
    end();
}
END_TEST

static void configure_shared_link_with_four_fetchers(void)
{
    configure_shared_link();
    restart(broker(1), "replica.lag.time.max.ms=30000");
    restart(broker(2), "num.replica.fetchers=4");
}

START_TEST(full_responses_of_four_fetchers_push_no_replica_out)
{
    char names[32][16];
    begin(configure_shared_link_with_four_fetchers);
    for (size_t t = 0; t < ARRAY_LEN(names); t++) {
        snprintf(names[t], sizeof names[t], "m%zu", t);
        create(names[t], 1);
        for (int i = 0; i < BACKLOG_BATCHES / 2; i++) {
            produce(names[t], 1, LARGE);
        }
    }
    sim_net_link(w.net, broker(1)->host, broker(2)->host)->bytes_per_second = LINK_BYTES;
    for (size_t t = 0; t < ARRAY_LEN(names); t++) {
        add_replica(names[t]);
    }
    overload_the_link(70, 0);
    end();
}
END_TEST

/* A seventh of the default fetch sizes on a link of 0.8 MB/s, in proportion. */
static void configure_queued_link(void)
{
    restart(broker(1), "replica.lag.time.max.ms=12000\nsocket.send.buffer.bytes=250");
    restart(broker(2), "replica.lag.time.max.ms=12000");
    restart(broker(2), "replica.fetch.max.bytes=9400\nreplica.fetch.response.max.bytes=94000");
}

/* Ten partitions take 70 % of the link, of which the catch-up's connection could get a half, three
 * quarters or nine tenths. The backlog needs 54 s at the rate that is left. */
START_TEST(a_catch_up_that_wins_the_queue_pushes_no_replica_out)
{
    static const size_t windows[] = {500, 1500, 4500};
    char names[10][16];
    begin(configure_queued_link);
    create("old", 1);
    for (int i = 0; i < 5 * LINK_BACKLOG_BATCHES; i++) {
        produce("old", 1, LARGE);
    }
    for (size_t t = 0; t < ARRAY_LEN(names); t++) {
        snprintf(names[t], sizeof names[t], "s%zu", t);
        create(names[t], 2);
    }
    sim_net_link(w.net, broker(1)->host, broker(2)->host)->bytes_per_second = LINK_BYTES;
    add_replica("old");
    wait_for_the_copy_to_begin();
    sim_net_set_newest_window(w.net, broker(1)->host, broker(2)->host, windows[_i]);
    int64_t began_ms = now_ms();
    for (int64_t written = 0; !is_in_sync(); house_run_for(&w, 10000)) {
        int64_t ms = now_ms() - began_ms;
        for (; written < ms * LINK_BYTES / 1000 * 70 / 100 / (LARGE + 70); written++) {
            const char *name = names[written % (int64_t)ARRAY_LEN(names)];
            produce(name, 1, LARGE);
            ck_assert(partition_in_isr(&replica_at(1, name)->part, 2));
        }
        ck_assert_int_lt(ms, 60000);
    }
    end();
}
END_TEST

START_TEST(three_kinds_share_two_connections_if_the_leader_accepts_no_more)
{
    begin_with_backlog(configure_follower, 1);
    create("stream", 2);
    for (int i = 0; !is_in_sync(); i++) {
        produce("stream", -1, LARGE);
        if (i == WRITES) {
            ck_assert_int_eq(lane_of("stream")->lane.kind, FETCH_BULK);
            sim_host_fail_accepts(broker(1)->host, UINT32_MAX);
            add_replica("old");
        }
        ck_assert(lane_of("old") != lane_of("t") || copied_of("old") == BACKLOG_BATCHES);
        ck_assert_int_lt(i, 1000);
    }
    ck_assert(!has_words(&warnings[2], "unreachable"));
    end();
}
END_TEST

/* ---- a catch-up on a long link, where the fetch size keeps "t" behind ---- */

static void fall_behind_on_a_long_link(int64_t phase_us)
{
    sim_net_link(w.net, broker(1)->host, broker(2)->host)->bytes_per_second = 0;
    lengthen_the_link();
    house_run_for(&w, phase_us);
    for (int i = 0; i < 50; i++) {
        produce("t", 1, LARGE);
    }
}

static void begin_distant_catch_up(int batches, int64_t phase_us)
{
    begin_catch_up(configure_endless_lag, batches);
    fall_behind_on_a_long_link(phase_us);
}

/* A round trip copies seven batches of a partition. */
static void write_for_a_round_trip(int to_each_backlog)
{
    for (int i = 0; i < 8; i++) {
        produce("t", 1, LARGE);
    }
    for (int i = 0; i < BACKLOGS * to_each_backlog; i++) {
        produce(backlogs[i % BACKLOGS], 1, LARGE);
    }
    house_run_for(&w, (int64_t)2 * ONE_WAY_US);
}

/* With a ninth of the bytes it would never end. Without "t" it would take 25 round trips.
 * The two lanes begin at different points of each other's round trip. */
START_TEST(a_catch_up_takes_the_room_that_a_long_round_trip_leaves)
{
    begin_distant_catch_up(LINK_BACKLOG_BATCHES, (int64_t)_i * ONE_WAY_US / 2);
    for (int trips = 0; !has_caught_up(); trips++) {
        write_for_a_round_trip(1);
        ck_assert_int_lt(trips, 150);
    }
    end();
}
END_TEST

static void configure_endless_lag_with_four_fetchers(void)
{
    configure_endless_lag();
    restart(broker(2), "num.replica.fetchers=4");
}

START_TEST(it_does_so_beside_small_writes_of_other_fetchers)
{
    begin_with_backlogs(configure_endless_lag_with_four_fetchers, LINK_BACKLOG_BATCHES);
    for (size_t i = 0; i < ARRAY_LEN(backfills); i++) {
        create(backfills[i], 2);
    }
    add_replicas();
    fall_behind_on_a_long_link(0);
    for (int trips = 0; !has_caught_up(); trips++) {
        for (size_t i = 0; i < ARRAY_LEN(backfills); i++) {
            produce(backfills[i], 1, SMALL);
        }
        write_for_a_round_trip(1);
        ck_assert_int_lt(trips, 150);
    }
    end();
}
END_TEST

START_TEST(it_yields_again_when_that_room_is_gone)
{
    begin_distant_catch_up(4 * LINK_BACKLOG_BATCHES, (int64_t)_i * ONE_WAY_US / 2);
    for (int trips = 0; trips < 50; trips++) {
        write_for_a_round_trip(0);
    }
    sim_net_link(w.net, broker(1)->host, broker(2)->host)->bytes_per_second = LINK_BYTES;
    int64_t in_sync_before = copied_of("t");
    int64_t catch_up_before = copied_of("old");
    for (int trips = 0; trips < 200; trips++) {
        write_for_a_round_trip(0);
    }
    ck_assert_int_lt((copied_of("old") - catch_up_before) * BACKLOGS,
                     (copied_of("t") - in_sync_before) / 3);
    end();
}
END_TEST

/* ---- mirrored partitions ---- */

static bool append_to_old_yields(void)
{
    produce("old", -1, LARGE);
    return ((const struct fetch_partition *)replica_at(2, "old")->fetcher_state)->append.yields;
}

START_TEST(a_mirrored_append_yields_only_if_no_other_partition_waits_for_it)
{
    begin(configure_follower);
    create("old", 2);
    ck_assert(!append_to_old_yields());
    ((struct replica *)(uintptr_t)replica_at(2, "old"))->mirror.is_mirrored = true;
    for (int i = 0; i < 3; i++) {
        produce("old", -1, LARGE);
        run_s(1);
    }
    ck_assert(has_own_lane() && append_to_old_yields());
    for (int i = 0; has_own_lane(); i++) {
        produce("t", -1, LARGE);
        ck_assert_int_lt(i, 10);
    }
    ck_assert(!append_to_old_yields());
    end();
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {
        three_kinds_share_two_connections_if_the_leader_accepts_no_more,
        a_new_replica_delays_no_write,
        an_idle_replica_that_joins_the_isr_leaves_the_backlog_behind,
        a_backlog_in_the_isr_delays_no_write,
        a_replica_changes_lanes_without_fetch_sessions,
        a_throttled_replica_changes_lanes_and_keeps_its_rate,
        a_replica_stays_in_its_lane_if_the_other_cannot_connect,
        a_new_replica_shares_the_connection_if_the_leader_accepts_no_more,
        it_shares_the_connection_also_in_the_protocol_of_a_leader_on_zookeeper,
        lone_large_batches_are_no_bulk,
        bursts_do_not_make_a_partition_flap,
        the_same_bursts_are_no_bulk_with_larger_fetches,
        a_catch_up_pushes_no_replica_out_of_the_isr,
        it_pushes_none_out_without_fetch_sessions,
        it_pushes_none_out_of_another_fetchers_lanes,
        it_pushes_none_out_on_a_single_connection,
        a_catch_up_takes_what_small_writes_leave,
        a_catch_up_ends_although_in_sync_replicas_fill_the_link,
        it_pushes_none_out_if_it_is_written_to_beyond_the_link,
        it_does_so_beside_small_writes_of_other_fetchers,
        full_responses_of_four_fetchers_push_no_replica_out,
        catch_ups_that_yield_take_turns,
        a_mirrored_append_yields_only_if_no_other_partition_waits_for_it};
    TCase *tc = tcase_create("fetch_lanes");
    unit_add(tc, tests, ARRAY_LEN(tests), 0);
    tcase_add_loop_test(tc, a_catch_up_takes_the_room_that_a_long_round_trip_leaves, 0, 4);
    tcase_add_loop_test(tc, it_yields_again_when_that_room_is_gone, 0, 4);
    tcase_add_loop_test(tc, a_catch_up_that_wins_the_queue_pushes_no_replica_out, 0, 3);
    const char *size = getenv("CRAFT_SIZE");
    for (int i = 0; i < CELLS; i += size != NULL && strcmp(size, "full") == 0 ? 1 : 11) {
        tcase_add_loop_test(tc, a_writer_keeps_its_share, i, i + 1);
    }
    return unit_run(suite_create("fetch_lanes"), tc);
}
