/* A follower moves its log, and truncates it meanwhile. The machine stops at every change of the
 * disk, and starts again with each directory offline in turn. Time and threads are simulated. */
#include "broker/replica/log/cut.h"
#include "store/log/unopened.h"
#include "tests/sim/net/sim_net.h"
#include "tests/unit/broker/test_move_fixture.h"

#define SYNCED "log.flush.interval.messages=1"

/* Three batches. The first stays, the others are replaced by ones of the same size. */
enum { KEPT_EPOCH = 1, OLD_EPOCH = 2, NEW_EPOCH = FIXTURE_EPOCH, END = 3 * RECORDS };
enum { NONE_OFFLINE = THIRD, CHANGES_MAX = 1000 };

struct trial {
    uint32_t changes; /* the machine stops in this one */
    enum sim_disk_crash crash;
    int offline;
    bool is_told_first; /* the metadata name the new directory before the truncation */
};

/* What was so when the machine stopped. */
static struct history {
    bool halted;
    int assigned;
    bool is_truncated;
    int64_t reported; /* the end that the leader may count on */
} h;

static char context[128];

#define EXPECT(condition) \
    do { \
        if (!(condition)) { \
            ck_abort_msg("%s: %s", context, #condition); \
        } \
    } while (0)

/* Returns from the caller when the machine has stopped. */
#define RUN_UNTIL(condition) \
    for (int turns = 0; h.halted || !(condition); turns++) { \
        if (h.halted) { \
            return; \
        } \
        EXPECT(turns < TURNS_MAX); \
        net_loop_step(f.broker.loop, 10); \
    }

static void on_halted(void *arg)
{
    (void)arg;
    h.halted = true;
}

static void on_failed(void *arg, const char *what)
{
    (void)arg;
    (void)what;
    EXPECT(h.halted);
}

static void boot(struct sim_disk *disk, int offline)
{
    fixture_make_on(&f, disk, FIXTURE_OTHER, SYNCED);
    add_dirs();
    f.broker.failed = on_failed;
    dir(offline)->online = offline == NONE_OFFLINE;
    open_assigned_to(h.assigned, FIXTURE_OTHER);
}

static void crash(enum sim_disk_crash how)
{
    sim_disk_halt(f.disk);
    kill_broker();
    sim_disk_crash(f.disk, how);
}

static void assign(int i)
{
    const struct metadata_image *before = f.broker.image;
    h.assigned = i;
    f.broker.image = fixture_image_in(FIXTURE_OTHER, dir(i)->id);
    broker_replicas_apply(&f.broker, before, f.broker.image);
    metadata_image_unref(before);
}

static void replicate(int64_t offset, int32_t epoch)
{
    RUN_UNTIL(replica_is_online(f.r) && f.r->fetcher_state != NULL)
    struct buf bytes = {0};
    struct wire_fetch_response_responses_partitions response;
    wire_init(&wire_msg_fetch_response_responses_partitions, &response);
    response.records = fixture_batch(&bytes, (int32_t)offset, RECORDS);
    wire_batch_stamp(bytes.data, offset, epoch);
    response.high_watermark = epoch == OLD_EPOCH ? RECORDS : offset + RECORDS;
    fixture_answer(&f, &response);
    buf_fini(&bytes);
    RUN_UNTIL(f.r->part.log_end_offset == offset + RECORDS)
    h.reported = epoch == OLD_EPOCH ? h.reported : offset + RECORDS;
}

static void move_with_a_truncation(bool is_told_first)
{
    enum err e = replica_move_to(f.r, dir(SECOND), NULL);
    EXPECT(e == ERR_NONE || h.halted);
    RUN_UNTIL(wants(SECOND) && f.r->future->recovery_point == END)
    replicas_checkpoints_hurry(&f.broker);
    RUN_UNTIL(f.r->move->hosted.written.recovery_point == END && !dir(SECOND)->checkpoint_job)
    if (is_told_first) {
        assign(SECOND);
    }
    EXPECT(replica_cut(f.r, RECORDS));
    RUN_UNTIL(!replica_is_busy(f.r))
    h.is_truncated = true;
    replicate(RECORDS, NEW_EPOCH);
    RUN_UNTIL(f.r->move == NULL || f.r->future->end_offset == 2 * RECORDS)
    assign(SECOND);
    RUN_UNTIL(f.r->move == NULL)
    replicate(2 * RECORDS, NEW_EPOCH);
    RUN_UNTIL(list_empty(&f.broker.replicas->jobs_left) && !dir(FIRST)->checkpoint_job)
}

/* It is the old log or the new one or a beginning of either, and never a mixture. Returns the epoch
 * of all that follows the first batch. */
static int32_t expect_one_history(void)
{
    int64_t end = store_log_end_offset(f.r->log);
    int32_t tail_epoch = store_log_latest_epoch(f.r->log);
    EXPECT(store_log_damage(f.r->log, 0).count == 0 && store_log_start_offset(f.r->log) == 0);
    for (int64_t offset = 0; offset < end; offset += RECORDS) {
        struct store_read_query query = {
            .offset = offset, .end_offset = end, .max_bytes = 1, .min_one = true};
        struct store_read read;
        struct store_batch batch;
        uint8_t bytes[256];
        EXPECT(store_log_read(f.r->log, &query, &read) == ERR_NONE && read.length <= sizeof bytes);
        EXPECT(store_read_copy(&read, bytes) == ERR_NONE);
        EXPECT(store_batch_parse(slice_of(bytes, read.length), &batch) == ERR_NONE);
        store_read_done(&read);
        EXPECT(store_batch_is_intact(&batch, bytes) && batch.base_offset == offset);
        EXPECT(batch.leader_epoch == (offset == 0 ? KEPT_EPOCH : tail_epoch));
    }
    EXPECT(tail_epoch != OLD_EPOCH || f.r->part.high_watermark <= RECORDS);
    return tail_epoch;
}

static void expect_all_records(void)
{
    EXPECT(replica_is_online(f.r));
    EXPECT(expect_one_history() != OLD_EPOCH || !h.is_truncated);
    EXPECT(store_log_end_offset(f.r->log) >= h.reported);
}

/* Returns whether a future log has replaced the log. It may lack the last records. */
static bool start_with_one_offline(int offline)
{
    bool was_renamed = store_fs_exists(sim_disk_store(f.disk), "/second/t-0");
    bool is_promoted = offline == FIRST && h.assigned == SECOND && !was_renamed;
    boot(f.disk, offline);
    if (offline == h.assigned) {
        EXPECT(!replica_is_online(f.r));
    } else if (is_promoted) {
        EXPECT(replica_is_online(f.r));
        expect_one_history();
    } else {
        expect_all_records();
    }
    for (int turns = 0; turns < IDLE_TURNS; turns++) {
        net_loop_step(f.broker.loop, 10);
    }
    crash(SIM_DISK_KILL);
    return is_promoted;
}

/* A stray ends in a batch that the log lacks. The log has all that was reported, or the stray has.
 */
static void expect_nothing_lost_or_left(bool is_promoted)
{
    struct found_dirs strays = find_dirs(STORE_DIR_STRAY);
    struct store_extent stray = {0};
    int64_t end = store_log_end_offset(f.r->log);
    int32_t epoch = expect_one_history();
    EXPECT(find_dirs(STORE_DIR_PARTITION).count == 1 && find_dirs(STORE_DIR_FUTURE).count == 0);
    EXPECT(strays.count <= 1);
    if (strays.count > 0) {
        EXPECT(store_extent_read(f.broker.fs, strays.path, true, &stray) == ERR_NONE);
        EXPECT(stray.end_offset > end || (stray.end_offset > RECORDS && stray.epoch != epoch));
    }
    if (is_promoted) {
        EXPECT((end >= h.reported && (epoch != OLD_EPOCH || h.reported == RECORDS)) ||
               stray.end_offset >= h.reported);
    } else {
        expect_all_records();
    }
}

static void start_with_both(bool is_promoted)
{
    boot(f.disk, NONE_OFFLINE);
    bool goes_on = h.assigned == SECOND || find_dirs(STORE_DIR_FUTURE).count > 0;
    for (int turns = 0;
         f.r->move != NULL || f.r->copies != NULL || !list_empty(&f.broker.replicas->jobs_left);
         turns++) {
        EXPECT(turns < TURNS_MAX);
        net_loop_step(f.broker.loop, 10);
        assign(wants(SECOND) ? SECOND : FIRST);
    }
    EXPECT(f.r->dir == dir(goes_on ? SECOND : FIRST));
    expect_nothing_lost_or_left(is_promoted);
    kill_broker();
}

/* False: the move has ended before that many changes. */
static bool run(struct trial t)
{
    snprintf(context, sizeof context, "change %u, crash %d, offline %d, told first %d", t.changes,
             t.crash, t.offline, t.is_told_first);
    struct sim_net *net = sim_net_new(&(struct sim_net_options){.seed = 1});
    sim_host_enter(sim_host_new(net, &(struct sim_host_options){.name = "broker"}));
    struct sim_disk *disk = sim_disk_new_standalone(t.changes);
    const struct store_fs *fs = sim_disk_store(disk);
    EXPECT(!store_fs_mkdir(fs, "/data") && !store_fs_mkdir(fs, "/second") &&
           !store_fs_mkdir(fs, "/third") && !store_fs_sync_dir(fs, "/"));
    h = (struct history){.assigned = FIRST};
    boot(disk, NONE_OFFLINE);
    replicate(0, KEPT_EPOCH);
    replicate(RECORDS, OLD_EPOCH);
    replicate(2 * RECORDS, OLD_EPOCH);
    sim_disk_halt_after(disk, t.changes, on_halted, NULL);
    move_with_a_truncation(t.is_told_first);
    bool halted = h.halted;
    crash(t.crash);
    h.halted = false;
    start_with_both(t.offline != NONE_OFFLINE && start_with_one_offline(t.offline));
    sim_disk_free(disk);
    sim_host_leave();
    sim_net_free(net);
    return halted;
}

static void stop_at_every_change(enum sim_disk_crash how)
{
    for (int variant = 0; variant < 2 * (NONE_OFFLINE + 1); variant++) {
        struct trial t = {1, how, variant / 2, variant % 2 == 1};
        for (; run(t); t.changes++) {
            ck_assert_uint_lt(t.changes, CHANGES_MAX);
        }
        ck_assert_uint_gt(t.changes, 50);
    }
}

START_TEST(only_what_was_synced_survives)
{
    stop_at_every_change(SIM_DISK_LOSE);
}
END_TEST

START_TEST(a_part_of_the_rest_survives)
{
    stop_at_every_change(SIM_DISK_POWER);
}
END_TEST

START_TEST(names_survive_without_their_data)
{
    stop_at_every_change(SIM_DISK_NAMES);
}
END_TEST

START_TEST(only_the_process_is_killed)
{
    stop_at_every_change(SIM_DISK_KILL);
}
END_TEST

UNIT_MAIN("move_power_cuts", only_what_was_synced_survives, a_part_of_the_rest_survives,
          names_survive_without_their_data, only_the_process_is_killed)
