/* A partition with a million aborted transactions in one segment, or with 100,000 producers that
 * each have an open transaction. Opening, recovery, truncation and compaction run on threads in a
 * broker; they are measured as well, as the partition waits for them. */
#include "broker/link/assign.h"
#include "broker/replica/move/move.h"
#include "broker/replica/log/producers.h"
#include "store/cleaning/cleaning.h"
#include "tests/bench/growth/growth.h"
#include "tests/lib/txn_batches.h"
#include "tests/unit/broker/test_replica_fixture.h"

enum { ABORTS = 1000000, PRODUCERS = 100000, OPERATIONS = 100, NOW_MS = 1000, OPEN_FILES_MAX = 64 };

/* The log and the producer state of a replica. */
struct part {
    struct store_files *files;
    struct store_log *log;
    struct producers producers;
    int32_t sequence; /* of the next batch of producer 0 */
};

static void open_log(struct part *p, bool clean)
{
    struct store_log_options options = {
        .files = p->files, .dir = "./topic-0", .config = STORE_LOG_CONFIG_DEFAULT, .clean = clean};
    ck_assert_int_eq(store_log_open(&options, &p->log, NULL), ERR_NONE);
}

static int64_t end_of(const struct part *p)
{
    return store_log_end_offset(p->log);
}

static void append(struct part *p, enum txn_batch_kind kind, int64_t producer_id, int32_t sequence)
{
    struct buf bytes = {0};
    txn_batch_put(
        &bytes, (struct txn_batch){kind, end_of(p), producer_id, sequence, FIXTURE_EPOCH, NOW_MS});
    struct replica_appended appended = {
        .batches = buf_slice(&bytes), .previous_end = end_of(p), .now_ms = NOW_MS};
    ASSERT(store_log_append(p->log, &appended.batches, 1, NOW_MS) == ERR_NONE);
    ASSERT(replica_producers_note(&p->producers, p->log, &appended) == ERR_NONE);
    buf_fini(&bytes);
}

/* Nothing is replicated meanwhile, as when a follower is slow. */
static void fill_aborts(struct part *p, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        append(p, TXN_BATCH_DATA, 0, p->sequence++);
        append(p, TXN_BATCH_ABORT, 0, 0);
    }
}

/* A transaction that is open all the while makes every entry a candidate for each fetch. */
static void fill_aborts_within_a_long_one(struct part *p, uint32_t size)
{
    append(p, TXN_BATCH_DATA, 1, 0);
    fill_aborts(p, size);
    append(p, TXN_BATCH_ABORT, 1, 0);
}

/* The transactions open in the reverse order of their producers' first batches. */
static void fill_producers(struct part *p, uint32_t size)
{
    for (uint32_t id = 1; id <= size; id++) {
        append(p, TXN_BATCH_IDEMPOTENT, id, 0);
    }
    for (uint32_t id = size; id > 0; id--) {
        append(p, TXN_BATCH_DATA, id, 1);
    }
}

static void end_open_transactions(struct part *p, uint32_t size)
{
    for (uint32_t id = size; id > 0; id--) {
        append(p, TXN_BATCH_ABORT, id, 0);
    }
}

static void save(struct part *p)
{
    struct store_snapshot snapshot = replica_producers_snapshot(&p->producers, end_of(p), false);
    ASSERT(replica_snapshot_write(&snapshot, store_fs_posix(), p->log) == ERR_NONE);
    mem_free(snapshot.entries);
}

static void load(struct part *p)
{
    ASSERT(replica_producers_load(&p->producers, store_fs_posix(), p->log, NOW_MS) == ERR_NONE);
}

/* ---- operations ---- */

static void op_append(struct part *p, uint32_t size)
{
    (void)size;
    growth_begin();
    fill_aborts(p, OPERATIONS);
    growth_end();
}

static void op_markers(struct part *p, uint32_t size)
{
    growth_begin();
    end_open_transactions(p, size);
    producers_replicated(&p->producers, end_of(p));
    growth_end();
    ck_assert_int_eq(producers_first_unstable(&p->producers), INT64_MAX);
}

static void count_one(void *arg, const struct store_aborted_txn *txn)
{
    (void)txn;
    ++*(size_t *)arg;
}

/* The first one also finds that everything has been replicated. */
static void op_fetch(struct part *p, uint32_t size)
{
    size_t found = 0;
    (void)size;
    fill_aborts(p, OPERATIONS);
    growth_begin();
    for (int64_t i = 1; i <= OPERATIONS; i++) {
        int64_t to = end_of(p) / OPERATIONS * i;
        producers_replicated(&p->producers, end_of(p));
        ASSERT(producers_first_unstable(&p->producers) > 0);
        ASSERT(store_log_aborted(p->log, to - 1000, to, count_one, &found) == ERR_NONE);
    }
    growth_end();
    ck_assert_uint_gt(found, 0);
}

static void op_expiry(struct part *p, uint32_t size)
{
    end_open_transactions(p, size);
    growth_begin();
    producers_expire(&p->producers, NOW_MS + 1);
    growth_end();
    ck_assert_uint_eq(p->producers.by_id.count, 0);
}

static void op_roll(struct part *p, uint32_t size)
{
    (void)size;
    growth_begin();
    ASSERT(store_log_roll(p->log, NOW_MS) == ERR_NONE);
    save(p);
    growth_end();
}

static void reopen(struct part *p, bool clean)
{
    int64_t end = end_of(p);
    producers_fini(&p->producers);
    p->producers = (struct producers){0};
    ck_assert_int_eq(store_log_close(p->log), ERR_NONE);
    growth_begin();
    open_log(p, clean);
    load(p);
    growth_end();
    ck_assert_int_eq(end_of(p), end);
}

static void op_open(struct part *p, uint32_t size)
{
    (void)size;
    save(p);
    reopen(p, true);
}

static void op_recovery(struct part *p, uint32_t size)
{
    (void)size;
    reopen(p, false);
}

static void op_truncation(struct part *p, uint32_t size)
{
    (void)size;
    growth_begin();
    ASSERT(store_log_truncate_to(p->log, end_of(p) - 3) == ERR_NONE);
    ASSERT(!producers_cut(&p->producers, end_of(p)));
    load(p);
    growth_end();
    ASSERT(store_log_sync_truncation(p->log) == ERR_NONE);
}

static void op_compaction(struct part *p, uint32_t size)
{
    if (p->producers.by_id.count == size) {
        end_open_transactions(p, size);
    }
    struct store_clean_options options = {
        .range = {.from = 0, .to = end_of(p)},
        .high_watermark = end_of(p),
        .now_ms = NOW_MS,
        .take_producers = mem_zalloc(p->producers.by_id.count, sizeof(struct clean_producer)),
        .map_bytes = 32 << 20,
        .map_load = 0.9,
        .buffer_bytes = 512 << 10};
    size_t at = 0;
    for (const struct producer *each; (each = producers_next(&p->producers, &at)) != NULL;) {
        options.take_producers[options.producers_count++] = (struct clean_producer){
            each->id, each->batches[each->batches_count - 1].last_offset, each->epoch};
    }
    ASSERT(store_log_roll(p->log, NOW_MS) == ERR_NONE);
    growth_begin();
    struct store_cleaning *c = store_cleaning_new(p->log, &options);
    while (store_cleaning_state(c) == STORE_CLEANING_WORKS) {
        store_cleaning_run(c, 1 << 20);
        if (store_cleaning_state(c) == STORE_CLEANING_SWAPS) {
            store_cleaning_swap(c, p->log);
        }
    }
    growth_end();
    ck_assert_int_eq(store_cleaning_state(c), STORE_CLEANING_DONE);
    store_cleaning_free(c);
}

typedef void part_fn(struct part *p, uint32_t size);

static void run(part_fn *fill, part_fn *operation, uint32_t size)
{
    struct part p = {.files = store_files_new(store_fs_posix(), OPEN_FILES_MAX)};
    open_log(&p, true);
    fill(&p, size);
    operation(&p, size);
    producers_fini(&p.producers);
    store_log_abandon(p.log);
    store_files_free(p.files);
}

/* ---- a move between log directories ---- */

static void name_dir(struct replica_fixture *f, struct uuid id)
{
    const struct metadata_image *before = f->broker.image;
    f->broker.image = fixture_image_in(FIXTURE_ME, id);
    broker_replicas_apply(&f->broker, before, f->broker.image);
    metadata_image_unref(before);
}

/* Counts the main loop from when the metadata name the new directory. */
static void run_move(part_fn *fill, uint32_t size)
{
    static const struct uuid second = {8, 8001};
    static struct replica_fixture f;
    fixture_make(&f, FIXTURE_ME, NULL);
    f.broker.epoch = -1; /* not registered: nothing is sent to a controller */
    f.broker.assign = broker_assign_new(&f.broker);
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/second"), ERR_NONE);
    broker_dirs_add(&f.broker, "/second", second);
    fixture_begin(&f, 0);
    struct part p = {.log = f.r->log, .producers = f.r->producers};
    fill(&p, size);
    f.r->producers = p.producers;
    f.r->part.log_end_offset = end_of(&p);
    ck_assert_int_eq(replica_move_to(f.r, f.broker.dirs->items[1], NULL), ERR_NONE);
    while (f.r->move != NULL && !uuid_eq(replica_move_wanted_dir(f.r), second)) {
        net_loop_step(f.broker.loop, 1000);
    }
    growth_begin();
    name_dir(&f, second);
    while (f.r->move != NULL) {
        net_loop_step(f.broker.loop, 1000);
    }
    growth_end();
    ck_assert_str_eq(f.r->dir->path, "/second");
    broker_assign_free(f.broker.assign);
    f.broker.assign = NULL;
    fixture_stop(&f);
}

static void aborts_move(uint32_t size)
{
    run_move(fill_aborts, size);
}

static void producers_move(uint32_t size)
{
    run_move(fill_producers, size);
}

/* ---- the cases ---- */

#define CASE(subject, operation) \
    static void run_##subject##_##operation(uint32_t size) \
    { \
        run(fill_##subject, op_##operation, size); \
    }

CASE(aborts, append)
CASE(aborts, fetch)
CASE(aborts_within_a_long_one, fetch)
CASE(aborts, roll)
CASE(aborts, open)
CASE(aborts, recovery)
CASE(aborts, truncation)
CASE(aborts, compaction)
CASE(producers, append)
CASE(producers, markers)
CASE(producers, fetch)
CASE(producers, expiry)
CASE(producers, roll)
CASE(producers, open)
CASE(producers, recovery)
CASE(producers, truncation)
CASE(producers, compaction)

const struct growth_case growth_transactions[] = {
    {"aborts/append", ABORTS, GROWTH_FLAT, run_aborts_append},
    {"aborts/fetch", ABORTS, GROWTH_FLAT, run_aborts_fetch},
    {"aborts/fetch-in-long-txn", ABORTS, GROWTH_LINEAR, run_aborts_within_a_long_one_fetch},
    {"aborts/roll", ABORTS, GROWTH_FLAT, run_aborts_roll},
    {"aborts/open", ABORTS, GROWTH_LINEAR, run_aborts_open},
    {"aborts/recovery", ABORTS, GROWTH_LINEAR, run_aborts_recovery},
    {"aborts/truncation", ABORTS, GROWTH_LINEAR, run_aborts_truncation},
    {"aborts/compaction", ABORTS, GROWTH_LINEAR, run_aborts_compaction},
    {"aborts/end-of-move", ABORTS, GROWTH_FLAT, aborts_move},
    {"producers/append", PRODUCERS, GROWTH_FLAT, run_producers_append},
    {"producers/all-markers", PRODUCERS, GROWTH_LINEAR, run_producers_markers},
    {"producers/fetch", PRODUCERS, GROWTH_FLAT, run_producers_fetch},
    {"producers/expiry", PRODUCERS, GROWTH_LINEAR, run_producers_expiry},
    {"producers/roll-and-snapshot", PRODUCERS, GROWTH_LINEAR, run_producers_roll},
    {"producers/open", PRODUCERS, GROWTH_LINEAR, run_producers_open},
    {"producers/recovery", PRODUCERS, GROWTH_LINEAR, run_producers_recovery},
    {"producers/truncation", PRODUCERS, GROWTH_LINEAR, run_producers_truncation},
    {"producers/compaction", PRODUCERS, GROWTH_LINEAR, run_producers_compaction},
    {"producers/end-of-move", PRODUCERS, GROWTH_LINEAR, producers_move},
    {0},
};
