/* Broker 1 has more load than the others, and the longest syncs. It stays until that load ends. */
#include "daemon/format/format.h"
#include "tests/unit/sim/house/links_fixture.h"

enum load { APPENDS, MOVE, COMPACTION };

enum {
    STEP_MS = 20,     /* a large record in each is 25 MB/s */
    BUILD_UP_S = 7,   /* the measured rate is smoothed; the throttled loads need less */
    LOADED_S = 4,     /* twice the limit of the waits */
    LOG_RECORDS = 440 /* to move or compact */
};

/* The waits add up to 2 s, and the second directory is for the move. */
static void configure(void)
{
    struct buf why = {0};
    struct house_node *node = broker(1);
    house_node_crash(node, SIM_CRASH_KILL);
    const char *settings = "broker.session.timeout.ms=1000\nbroker.heartbeat.interval.ms=200\n"
                           "log.dirs=/data,/other\nlog.cleaner.backoff.ms=100\n"
                           "replica.alter.log.dirs.io.max.bytes.per.second=40000000\n"
                           "log.cleaner.io.max.bytes.per.second=40000000\n";
    ck_assert_int_eq(settings_parse(node->settings, slice_str(settings), "test", &why), ERR_NONE);
    sim_host_boot(node->host);
    sim_host_enter(node->host);
    struct daemon_format_options options = {.fs = sim_disk_store(node->disk),
                                            .settings = node->settings,
                                            .cluster_id = slice_str(HOUSE_CLUSTER_ID)};
    ck_assert_int_eq(daemon_format(&options, &why), ERR_NONE);
    sim_host_leave();
    house_node_start(node, true);
}

static void write_to(const char *topic, size_t bytes)
{
    written_topic = topic;
    record_bytes = bytes;
    start_writing(false);
}

static void write_for(int64_t seconds, int large_records)
{
    for (int64_t ms = 0; ms < seconds * 1000; ms += STEP_MS) {
        for (int i = 0; i < large_records; i++) {
            write_to("large", LARGE_RECORD_BYTES);
        }
        if (ms % 200 == 0) {
            write_to("t", 100);
        }
        house_run_for(&w, STEP_MS * 1000L);
    }
}

static void move_to_data(void)
{
    int32_t index = 0;
    struct wire_alter_replica_log_dirs_request_dirs_topics topic = {slice_str("large"), &index, 1};
    struct wire_alter_replica_log_dirs_request_dirs dir = {slice_str("/data"), &topic, 1};
    call(WIRE_API_ALTER_REPLICA_LOG_DIRS, 2,
         &(struct wire_alter_replica_log_dirs_request){&dir, 1});
}

/* On broker 1 alone, in the directory of the other topic unless it is to be moved there. */
static void prepare(enum load load)
{
    int32_t id = 1;
    struct wire_create_topics_request_topics_assignments assignment = {0, &id, 1};
    house_create(&w, &(struct wire_create_topics_request_topics){.name = slice_str("large"),
                                                                 .num_partitions = -1,
                                                                 .replication_factor = -1,
                                                                 .assignments = &assignment,
                                                                 .assignments_count = 1});
    set_config(METADATA_CONFIG_TOPIC, "large", "flush.messages", "9223372036854775807");
    set_config(METADATA_CONFIG_TOPIC, "t", "flush.messages", "1");
    if (load != MOVE) {
        move_to_data();
    }
    write_for(5, 0);
    for (int i = 0; load != APPENDS && i < LOG_RECORDS / (load == MOVE ? 1 : 2); i++) {
        write_to("large", LARGE_RECORD_BYTES);
        house_run_for(&w, 5L * STEP_MS * 1000);
    }
    if (load == COMPACTION) { /* it leaves out the active segment */
        set_config(METADATA_CONFIG_TOPIC, "large", "segment.bytes", "1048576");
        run_s(1);
        write_to("large", LARGE_RECORD_BYTES);
        run_s(10);
    }
}

START_TEST(a_broker_with_more_load_stays_until_that_ends)
{
    enum load load = (enum load)_i;
    begin(configure);
    prepare(load);
    int32_t before = partition_at(2)->state.partition_epoch;
    if (load == MOVE) {
        move_to_data();
    } else if (load == COMPACTION) {
        set_config(METADATA_CONFIG_TOPIC, "large", "cleanup.policy", "compact");
    }
    write_for(load == APPENDS ? BUILD_UP_S : 2, load == APPENDS);
    for (int32_t id = 1; id <= BROKERS; id++) {
        sim_disk_set_sync_time(broker(id)->disk, id == 1 ? 600000 : 100000);
    }
    write_for(LOADED_S, load == APPENDS);
    ck_assert(!has_words(&warnings[1], "disk is slow"));
    ck_assert_int_eq(partition_at(2)->state.partition_epoch, before);
    write_for(30, 0);
    ck_assert(!partition_in_isr(partition_at(2), 1));
    end();
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("saturated_disk");
    tcase_set_timeout(tc, 120);
    tcase_add_loop_test(tc, a_broker_with_more_load_stays_until_that_ends, APPENDS, COMPACTION + 1);
    return unit_run(suite_create("saturated_disk"), tc);
}
