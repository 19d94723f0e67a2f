/* Logs and their journal on a file system that fails on purpose. */
#ifndef TESTS_UNIT_STORE_TEST_JOURNAL_FIXTURE_H
#define TESTS_UNIT_STORE_TEST_JOURNAL_FIXTURE_H

#include "store/journal/journal.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/prng.h"
#include "store/journal/journal_checkpoint.h"
#include "store/journal/journal_file.h"
#include "store/store.h"
#include "tests/lib/batches.h"
#include "tests/sim/fs/sim_fs.h"

#define ROOT "/data"
#define JOURNAL ROOT "/" STORE_JOURNAL_FILE
#define TOPIC_ID ((struct uuid){7, 7})
#define SEGMENT ROOT "/topic-0/00000000000000000000.log"
#define OK(call) ck_assert_int_eq((call), ERR_NONE)

enum {
    LOGS = 3,
    JOURNAL_BYTES = 100 << 10,
    OFFSETS_MAX = 2000,
    FAR = 1 << 30,
    CHANGES = SIM_OP_WRITE | SIM_OP_SYNC | SIM_OP_TRUNCATE | SIM_OP_RENAME | SIM_OP_UNLINK |
              SIM_OP_MKDIR | SIM_OP_SYNC_DIR | SIM_OP_OPEN,
};

/* A log, and what its owner knows of it. Every batch has one record. */
struct partition {
    char dir[32];
    struct store_log *log;
    int32_t epoch;
    int32_t epochs[OFFSETS_MAX]; /* of the record that was last written at that offset */
    int64_t start;               /* records below it may be gone */
    int64_t acked;               /* records below it must survive */
    int64_t recovery_point;      /* as a checkpoint file would have it */
    struct store_restored restored;
    bool is_changing; /* truncated at `acked`; a crash may undo that until the next ack */
};

struct world {
    struct sim_disk *disk;
    const struct store_fs *fs;
    struct store_files *files;
    struct store_journal *journal;
    struct partition at[LOGS];
    struct store_replay replay;
    struct store_error why;
    int32_t segment_bytes;
};

/* ---- the owner's part ---- */

static inline enum err open_log(struct world *w, struct partition *p)
{
    struct store_log_options options = {.files = w->files,
                                        .dir = p->dir,
                                        .config = STORE_LOG_CONFIG_DEFAULT,
                                        .recovery_point = p->recovery_point,
                                        .restored = p->restored,
                                        .gapless = true};
    p->restored.bytes = 0;
    options.config.segment_bytes = w->segment_bytes;
    options.config.index_bytes_max = 4096;
    options.config.flush_messages = 1;
    return store_log_open(&options, &p->log, &w->why);
}

static inline void note_restored(void *arg, const char *name, struct store_restored end)
{
    ((struct world *)arg)->at[strtol(name + strlen("topic-"), NULL, 10)].restored = end;
}

static inline enum err start(struct world *w)
{
    w->replay.checked = false;
    w->replay.restored = note_restored;
    w->replay.arg = w;
    TRY(store_journal_replay(w->fs, ROOT, &w->replay, &w->why));
    w->journal = store_journal_new(w->fs, ROOT, JOURNAL_BYTES, NULL);
    for (int i = 0; i < LOGS; i++) {
        TRY(open_log(w, &w->at[i]));
    }
    return ERR_NONE;
}

static inline void drop_all(struct world *w)
{
    store_journal_free(w->journal);
    w->journal = NULL;
    for (int i = 0; i < LOGS; i++) {
        store_log_abandon(w->at[i].log);
        w->at[i].log = NULL;
    }
    store_files_free(w->files);
}

static inline void crash(struct world *w, enum sim_disk_crash how)
{
    drop_all(w);
    sim_disk_crash(w->disk, how);
    w->files = store_files_new(w->fs, 8);
}

static inline void note_acked(struct world *w)
{
    for (int i = 0; i < LOGS; i++) {
        struct partition *p = &w->at[i];
        if (p->log != NULL && store_log_durable_offset(p->log) > p->acked) {
            p->is_changing = false;
            p->acked = store_log_durable_offset(p->log);
            p->recovery_point = store_log_recovery_point(p->log);
        }
    }
}

static inline enum err commit(struct world *w)
{
    if (!store_journal_commit_begin(w->journal)) {
        return ERR_NONE;
    }
    store_journal_commit_run(w->journal);
    enum err e = store_journal_commit_done(w->journal);
    note_acked(w);
    return e;
}

/* All flushes are under way together, and end in the reverse order. */
static inline enum err checkpoint_step(struct world *w)
{
    struct store_journal_flush flushes[LOGS];
    bool runs[LOGS];
    int count = 0;
    enum err e = ERR_NONE;
    for (; count < LOGS && store_journal_flush_take(w->journal, &flushes[count]); count++) {
        runs[count] = store_journal_flush_begin(&flushes[count]);
    }
    while (count-- > 0) {
        if (runs[count]) {
            store_flush_run(&flushes[count].flush);
        }
        enum err done = store_journal_flush_done(w->journal, &flushes[count]);
        e = done != ERR_NONE ? done : e;
    }
    note_acked(w);
    return e;
}

static inline enum err release(struct world *w, const struct partition *p)
{
    for (int i = 0; store_log_is_journaled(p->log); i++) {
        ck_assert_int_lt(i, 10);
        store_journal_request_release(w->journal, p->log);
        TRY(checkpoint_step(w));
        TRY(commit(w));
    }
    return ERR_NONE;
}

/* Checkpoints until the log has no entries. */
static inline enum err retire(struct world *w, const struct partition *p)
{
    for (int i = 0; store_log_is_journaled(p->log); i++) {
        ck_assert_int_lt(i, 10);
        store_journal_request_checkpoint(w->journal);
        TRY(checkpoint_step(w));
        TRY(commit(w));
    }
    return ERR_NONE;
}

static inline void put_record(struct buf *out, int64_t offset, int32_t epoch, uint32_t value_bytes)
{
    batch_put(out, &(struct batch_spec){offset, 1, epoch, 1000, value_bytes});
}

static inline enum err append_sized(struct partition *p, uint32_t value_bytes)
{
    struct buf bytes = {0};
    int64_t offset = store_log_end_offset(p->log);
    ck_assert_int_lt(offset, OFFSETS_MAX);
    put_record(&bytes, offset, p->epoch, value_bytes);
    p->epochs[offset] = p->epoch;
    struct slice part = buf_slice(&bytes);
    enum err e = store_log_append(p->log, &part, 1, 1000);
    buf_fini(&bytes);
    return e;
}

/* All records have one size, so that a stale entry fits over a later record and only its epoch
 * shows it. */
static inline enum err append(struct partition *p)
{
    return append_sized(p, 300);
}

static inline enum err flush(struct world *w, struct partition *p)
{
    TRY(store_log_flush(p->log));
    note_acked(w);
    return ERR_NONE;
}

static inline enum err stage(struct world *w, struct partition *p)
{
    enum err e;
    while ((e = store_journal_stage(w->journal, p->log, TOPIC_ID)) == ERR_WOULD_BLOCK) {
        TRY(checkpoint_step(w));
        TRY(commit(w));
    }
    return e == ERR_NONE ? e : flush(w, p);
}

static inline enum err append_to_all(struct world *w)
{
    for (int i = 0; i < LOGS; i++) {
        TRY(append(&w->at[i]));
        TRY(stage(w, &w->at[i]));
    }
    return commit(w);
}

static inline enum err create_file(struct world *w)
{
    store_journal_request_file(w->journal);
    return commit(w);
}

static inline struct world *world_new(uint64_t seed, int32_t segment_bytes)
{
    struct world *w = MEM_NEW(struct world);
    w->disk = sim_disk_new_standalone(seed);
    w->fs = sim_disk_store(w->disk);
    w->files = store_files_new(w->fs, 8);
    w->segment_bytes = segment_bytes;
    struct store_meta meta = {.version = 1, .node_id = 1, .cluster_id = "c"};
    OK(store_fs_mkdir(w->fs, ROOT));
    OK(store_fs_sync_dir(w->fs, "/"));
    OK(store_meta_write(w->fs, ROOT, &meta, NULL));
    for (int i = 0; i < LOGS; i++) {
        snprintf(w->at[i].dir, sizeof w->at[i].dir, ROOT "/topic-%d", i);
    }
    OK(start(w));
    return w;
}

/* Each log has one flushed record, and `commits` more that only the journal has made durable. */
static inline struct world *world_with_commits(int commits)
{
    struct world *w = world_new(1, 1 << 20);
    OK(create_file(w));
    for (int i = 0; i <= commits; i++) {
        OK(append_to_all(w));
    }
    ck_assert_uint_eq(store_journal_stats(w->journal).commits, (uint64_t)commits);
    return w;
}

static inline void world_free(struct world *w)
{
    drop_all(w);
    ck_assert_uint_eq(sim_disk_open_count(w->disk), 0);
    sim_disk_free(w->disk);
    mem_free(w);
}

/* ---- checks ---- */

static inline bool check_batch(void *arg, const struct store_batch *batch)
{
    const struct partition *p = arg;
    if (batch->base_offset < p->acked || !p->is_changing) {
        ck_assert_msg(batch->leader_epoch == p->epochs[batch->base_offset],
                      "%s has a stale record at offset %" PRId64, p->dir, batch->base_offset);
    }
    return true;
}

static inline void check_logs(struct world *w)
{
    for (int i = 0; i < LOGS; i++) {
        struct partition *p = &w->at[i];
        ck_assert_msg(store_log_end_offset(p->log) >= p->acked || p->start >= p->acked,
                      "%s ends at %" PRId64 ", acknowledged: %" PRId64, p->dir,
                      store_log_end_offset(p->log), p->acked);
        ck_assert_int_le(store_log_start_offset(p->log), p->start);
        OK(store_log_scan(p->log, store_log_start_offset(p->log), check_batch, p));
    }
}

static inline void restart(struct world *w, enum sim_disk_crash how)
{
    crash(w, how);
    enum err e = start(w);
    ck_assert_msg(e == ERR_NONE, "%s", w->why.text);
    check_logs(w);
}

static inline bool is_marked(const struct world *w)
{
    bool marked = false;
    OK(journal_file_is_marked(w->fs, ROOT, &marked, NULL));
    return marked;
}

static inline void check_no_journal(const struct world *w)
{
    ck_assert(!store_fs_exists(w->fs, JOURNAL));
    ck_assert(!is_marked(w));
}

static inline void flip_byte(const struct world *w, uint64_t offset)
{
    int fd = -1;
    uint8_t byte = 0;
    size_t got = 0;
    OK(store_fs_open(w->fs, JOURNAL, STORE_OPEN_WRITE, &fd));
    OK(store_fs_pread(w->fs, fd, store_room(&byte, 1), offset, &got));
    byte ^= 1;
    OK(store_fs_pwrite(w->fs, fd, slice_of(&byte, 1), offset));
    OK(store_fs_sync(w->fs, fd));
    store_fs_close(w->fs, fd);
}

/* Of a commit of one block. */
static inline uint64_t commit_offset(uint64_t generation, uint32_t index)
{
    struct journal_header header = {.half_bytes = (JOURNAL_BYTES - JOURNAL_BLOCK) / 2};
    return journal_file_offset(&header, generation, index * JOURNAL_BLOCK);
}

static inline void check_refused(struct world *w, const char *reason)
{
    uint64_t writes = sim_disk_calls(w->disk, SIM_OP_WRITE);
    ck_assert_int_eq(start(w), ERR_CORRUPT);
    ck_assert_msg(strstr(w->why.text, reason) != NULL, "%s", w->why.text);
    ck_assert_uint_eq(sim_disk_calls(w->disk, SIM_OP_WRITE), writes);
    ck_assert(store_fs_exists(w->fs, JOURNAL));
}

#endif
