/* How long a coordinator that begins to lead a partition reads before it serves its groups.
 *
 *     build/opt/tests/takeover [COMMITS [GROUPS]]     1,000,000 commits of 10,000 groups
 *
 * The log was not compacted: each commit is a batch of its own, as the broker writes them. The disk
 * is memory. CRAFT_SIZE=small has a twentieth of the commits. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "broker/coordinator/groups.h"
#include "broker/group/records.h"
#include "tests/bench/size.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

static double seconds(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void commit(struct replica_fixture *f, int64_t n, int64_t groups)
{
    char name[32];
    struct arena arena = {0};
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    struct group_key key = {.group =
                                slice_of(name, (size_t)snprintf(name, sizeof name, "group-%lld",
                                                                (long long)(n % groups))),
                            .topic = slice_str("t")};
    struct group_offset_value value = {
        .offset = n, .leader_epoch = -1, .metadata = slice_str(""), .expire_ms = -1};
    struct shard_record made = group_records_offset(&key, &value, &arena);
    wire_builder_init(&builder, &options, &bytes);
    wire_builder_add(&builder, &(struct wire_record){.timestamp = net_wall_ms(f->broker.loop),
                                                     .key = made.key,
                                                     .value = made.value});
    struct replica_append append = {
        .kind = REPLICA_APPEND_COORDINATOR, .batches = wire_builder_finish(&builder), .acks = 1};
    ck_assert_int_eq(append_and_wait(f->r, &append), ERR_NONE);
    buf_fini(&bytes);
    arena_fini(&arena);
}

static int64_t commits = 1000000;
static int64_t group_count = 10000;

START_TEST(measure)
{
    struct replica_fixture f;
    fixture_start(&f, FIXTURE_ME, "replica.lag.time.max.ms=3600000");
    for (int64_t n = 0; n < commits; n++) {
        commit(&f, n, group_count);
    }
    f.r->part.high_watermark = commits;
    f.r->part.epoch_start_offset = commits;
    struct broker_groups *groups = broker_groups_new(&f.broker);
    double wall = seconds(CLOCK_MONOTONIC);
    double cpu = seconds(CLOCK_PROCESS_CPUTIME_ID);
    broker_groups_elected(groups, f.r);
    while (!group_shard_is_active(broker_groups_shard_of(groups, 0))) {
        net_loop_step(f.broker.loop, 10);
    }
    printf("%lld commits of %lld groups, %.0f MB: %.3f s, %.3f s of CPU\n", (long long)commits,
           (long long)group_count, (double)store_log_size(f.r->log) / 1e6,
           seconds(CLOCK_MONOTONIC) - wall, seconds(CLOCK_PROCESS_CPUTIME_ID) - cpu);
    broker_groups_free(groups);
    fixture_stop(&f);
}
END_TEST

/* The broker comes from a fixture of unit tests, so this is one for Check. */
int main(int argc, char **argv)
{
    commits = bench_is_small() ? commits / 20 : commits;
    commits = argc > 1 ? strtoll(argv[1], NULL, 10) : commits;
    group_count = argc > 2 ? strtoll(argv[2], NULL, 10) : group_count;
    return unit_run_alone("takeover", measure);
}
