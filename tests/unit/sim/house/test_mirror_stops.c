/* Promote, failover and reverse between two simulated clusters, with each fault at each step.
 *
 * A drill runs without a fault. Its steps are the start of a command, each change of the mirror's
 * records in either cluster, and two points after each of those. At a step the process forks once
 * for each case: a kill, power cut or shutdown, of a broker or the active controller, on either
 * side. The child runs the rest of the drill.
 *
 * CRAFT_SIZE=full runs all cases instead of a sample; CRAFT_CASE=n only that one of each drill. */
#include "tests/unit/sim/house/mirror_fixture.h"

#include <sys/wait.h>
#include <unistd.h>

enum { VICTIMS = BROKERS + 1, CASES_PER_STEP = SITES * VICTIMS * FAULTS };
enum { SAMPLE_EVERY = 101 /* coprime to CASES_PER_STEP */, QUICK_RESTART_MS = 300 };

/* Brokers have yet to learn of a change, have just learned of it, and are acting on it. */
static const int64_t step_delays_ms[] = {0, 2, 100};

static struct {
    const struct metadata_image *images[SITES];
    int64_t changed_ms;
    size_t next_delay;
    uint64_t cases;
    uint64_t run;
    uint64_t failed;
    bool is_child;
} search;

/* ---- the enumeration ---- */

static void end_steps(void)
{
    for (enum site site = PRIMARY; world.after_event != NULL && site < SITES; site++) {
        metadata_image_unref(search.images[site]);
    }
    world.after_event = NULL;
}

/* The seed decides whether the node is back before its session ends. */
static void inject(uint64_t number)
{
    enum site site = (enum site)(number % SITES);
    int32_t id = (int32_t)(number / SITES % VICTIMS);
    struct prng prng;
    prng_init(&prng, world.seed << 32 | number);
    end_steps();
    strike(id == 0 ? house_active(&sites[site]) : broker(site, id),
           (enum fault)(number / SITES / VICTIMS % FAULTS),
           prng_chance(&prng, 1, 2) ? QUICK_RESTART_MS : 2 * SESSION_MS);
}

static void fork_case(uint64_t number)
{
    int status = 0;
    fflush(stdout);
    pid_t child = fork();
    if (child == 0) {
        search.is_child = true;
        inject(number);
        return;
    }
    ck_assert(child > 0 && waitpid(child, &status, 0) == child);
    search.run++;
    if (status != 0) {
        search.failed++;
        printf("%s fails: CRAFT_SEED=%" PRIu64 " CRAFT_CASE=%" PRIu64 " repeats it\n", tcase_name(),
               world.seed, number);
    }
}

static void take_step(void)
{
    uint64_t only = number_from("CRAFT_CASE", 0);
    const char *size = getenv("CRAFT_SIZE");
    uint64_t every = size != NULL && strcmp(size, "full") == 0 ? 1 : SAMPLE_EVERY;
    for (int i = 0; i < CASES_PER_STEP && world.after_event != NULL; i++) {
        if (++search.cases == only) {
            search.run++;
            inject(only);
        } else if (only == 0 && (search.cases + world.seed) % every == 0) {
            fork_case(search.cases);
        }
    }
}

/* Images of one controller share the entries that have not changed. */
static bool mirrors_differ(const struct metadata_image *a, const struct metadata_image *b)
{
    struct metadata_iter in_a = metadata_mirrors(a);
    struct metadata_iter in_b = metadata_mirrors(b);
    for (const struct metadata_mirror_entry *e; (e = metadata_mirror_entry_next(&in_a)) != NULL;) {
        if (e != metadata_mirror_entry_next(&in_b)) {
            return true;
        }
    }
    return metadata_mirror_entry_next(&in_b) != NULL;
}

static const struct metadata_image *take_image(enum site site)
{
    return metadata_image_ref(controller_server_image(house_active(&sites[site])->controller));
}

static void maybe_take_step(void)
{
    for (enum site site = PRIMARY; site < SITES; site++) {
        const struct metadata_image *before = search.images[site];
        search.images[site] = take_image(site);
        if (mirrors_differ(before, search.images[site])) {
            search.changed_ms = now_ms();
            search.next_delay = 0;
        }
        metadata_image_unref(before);
    }
    if (search.next_delay < ARRAY_LEN(step_delays_ms) &&
        now_ms() >= search.changed_ms + step_delays_ms[search.next_delay]) {
        search.next_delay++;
        take_step();
    }
}

static void begin_steps(void)
{
    search.images[PRIMARY] = take_image(PRIMARY);
    search.images[STANDBY] = take_image(STANDBY);
    search.changed_ms = now_ms();
    world.after_event = maybe_take_step;
}

/* The site that has taken over bears the load, and neither has lost anything. */
static void end_drill(enum site site)
{
    move_load_to(site);
    run_load(2, true);
    expect_ledger(site);
    expect_ledger(other(site));
    sites_fini();
    if (search.is_child) {
        exit(EXIT_SUCCESS);
    }
    printf("%s: %" PRIu64 " steps, %" PRIu64 " of %" PRIu64 " cases run\n", tcase_name(),
           search.cases / CASES_PER_STEP, search.run, search.cases);
    ck_assert_uint_eq(search.failed, 0);
}

/* ---- the drills ---- */

/* The producer writes until it is refused, and a transaction commits only after that. */
static void promote_under_load(enum site site)
{
    EXPECT(begin_transform(&transformer), "a transaction is refused");
    command(site, WIRE_MIRROR_PROMOTE);
    UNTIL(try_write(&producer, TABLE, 0) == NULL && try_write(&producer, IN, 0) == NULL)
    run_ms(CHECKPOINT_MS);
    end_txn(&transformer, true);
    await_stop(site);
    run_ms(ROUND_MS);
    end_steps();
    expect_promoted(site);
}

/* First one partition of the output falls behind, while the coordinator still reads the group.
 * Then the other gets half of a transaction, which stays open. */
static void lose_primary(void)
{
    int32_t coordinator = metadata_mirror_home(image_of(STANDBY), mirror_at(STANDBY))->leader;
    enum part behind = state_of(STANDBY, OUT_0)->leader == coordinator ? OUT_1 : OUT_0;
    run_load(6, true);
    set_cut(broker(STANDBY, state_of(STANDBY, behind)->leader), PRIMARY, NODES, true);
    run_load(10, false);
    EXPECT(begin_transform(&transformer), "a transaction is refused");
    run_ms(ROUND_MS);
    set_sites_cut(true);
    write_one(&producer, IN, 0);
}

static void lead_back(void)
{
    run_load(2, true);
    await_checkpoint(PRIMARY);
    expect_read_only(PRIMARY);
    promote_under_load(PRIMARY);
    end_drill(PRIMARY);
}

START_TEST(promotion)
{
    begin_mirror();
    begin_steps();
    promote_under_load(STANDBY);
    end_drill(STANDBY);
}
END_TEST

/* The twin has the id, the epoch and the sequences of a producer of the source. */
START_TEST(failover)
{
    begin_mirror();
    struct writer original = writer_new(PRIMARY, NULL);
    original.id += MARGIN / 2; /* the standby gives it to no other writer of the drill */
    struct writer twin = original;
    twin.site = STANDBY;
    write_one(&original, OUT_0, 0);
    write_one(&original, OUT_1, 0);
    lose_primary();
    begin_steps();
    fail_over();
    write_one(&twin, OUT_0, 0);
    run_ms(ROUND_MS);
    end_steps();
    expect_failed_over();
    restart_brokers(STANDBY);
    write_one(&twin, OUT_1, 0);
    end_txn(&transformer, false);
    end_drill(STANDBY);
}
END_TEST

/* The old logs keep their tails, in which a transaction commits only after the command. */
START_TEST(reverse_after_failover)
{
    begin_mirror();
    struct writer late = writer_new(PRIMARY, "late");
    lose_primary();
    write_one(&late, OUT_0, 0);
    write_one(&late, OUT_1, 0);
    fail_over();
    expect_failed_over();
    end_txn(&transformer, false);
    move_load_to(STANDBY);
    run_load(6, true);
    set_sites_cut(false);
    begin_steps();
    create_mirror(PRIMARY, NO_THROTTLE);
    run_load(3, true);
    end_txn(&late, true);
    lead_back();
}
END_TEST

START_TEST(reverse_after_promotion)
{
    begin_mirror();
    promote(STANDBY);
    move_load_to(STANDBY);
    run_load(6, true);
    begin_steps();
    create_mirror(PRIMARY, NO_THROTTLE);
    lead_back();
}
END_TEST

UNIT_MAIN("mirror_stops", promotion, failover, reverse_after_failover, reverse_after_promotion)
