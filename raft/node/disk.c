/* What a worker does on the disk, and how the node goes on when it is through. Meanwhile the
 * effects that have to wait for it do; everything else goes on.
 *
 * The log's worker saves, names, cuts and syncs in the order in which it was asked.
 *
 * An operation that finds no free file descriptor is retried every 100 ms. A follower with a slow
 * disk does not mistake its own delay for a silent leader. Observers do not sync, because they
 * acknowledge nothing. */
#include <stdio.h>

#include "base/mem.h"
#include "raft/node/private.h"
#include "raft/node/snapshot.h"
#include "store/fs/progress.h"

bool node_disk_busy(const struct node *node)
{
    return node->saving || node->log.flushing || node->log.cutting;
}

void node_try_again(void *arg)
{
    struct node *node = arg;
    node_pump(node);
    node_disk_sync(node);
    node_notify(node);
}

/* ---- the log's worker ---- */

struct task {
    struct node_log *log;
    net_fn *run;
    net_fn *finish;
    void *arg;
};

static void run_task(void *arg)
{
    struct task *task = arg;
    store_run_counted(&task->log->steps, task->run, task->arg);
}

static void finish_task(void *arg)
{
    struct task *task = arg;
    task->finish(task->arg);
    mem_free(task);
}

static void submit(struct node *node, net_fn *run, net_fn *finish, void *arg)
{
    struct task *task = MEM_NEW(struct task);
    *task = (struct task){&node->log, run, finish, arg};
    net_work_on(node->log.queue, run_task, finish_task, task);
}

bool node_disk_progress(const struct node *node, unsigned *steps)
{
    *steps = atomic_load_explicit(&node->log.steps, memory_order_relaxed);
    return node_disk_busy(node) || node->snapshots.naming;
}

/* ---- quorum-state ---- */

struct save {
    struct node *node;
    struct node_state_save file;
};

static void run_save(void *arg)
{
    struct save *save = arg;
    node_state_run(&save->file);
}

static void finish_save(void *arg)
{
    struct save *save = arg;
    struct node *node = save->node;
    enum err result = save->file.result;
    if (node->returns && !save->file.state.is_recovering) {
        node_own_entry_poke(node);
    }
    node->saved = result == ERR_NONE ? save->file.state : node->saved;
    mem_free(save);
    node->saving = false;
    if (!node->closed && node_succeeded(node, result, "quorum-state cannot be written")) {
        struct node_effect *effect = node_effect_first(node);
        ASSERT(effect->update.save);
        effect->update.save = false;
        node_pump(node);
    }
    node_unref(node);
}

void node_disk_save(struct node *node, const struct raft_hard_state *state)
{
    ASSERT(!node->saving);
    node->saving = true;
    struct save *save = MEM_NEW(struct save);
    save->node = node;
    node_state_begin(node, state, &save->file);
    node_ref(node);
    submit(node, run_save, finish_save, save);
}

/* ---- a downloaded snapshot ---- */

struct inspection {
    struct node *node;
    struct node_check check;
};

static void run_inspection(void *arg)
{
    struct inspection *work = arg;
    node_check_run(&work->check);
}

static void finish_inspection(void *arg)
{
    struct inspection *work = arg;
    struct node *node = work->node;
    struct raft_event event;
    if (!node->closed && node_check_done(node, &work->check, &event)) {
        node_step(node, &event, SLICE_NULL);
    }
    node_check_fini(&work->check);
    mem_free(work);
    node_unref(node);
}

void node_disk_check(struct node *node)
{
    struct inspection *work = MEM_NEW(struct inspection);
    work->node = node;
    node_check_begin(node, &work->check);
    node_ref(node);
    net_work_on(node->snapshots.queue, run_inspection, finish_inspection, work);
}

struct naming {
    struct node *node;
    const struct store_fs *fs;
    char dir[NODE_PATH_MAX];
    char part[NODE_PATH_MAX];
    char path[NODE_PATH_MAX];
    enum err result;
};

static void run_name(void *arg)
{
    struct naming *work = arg;
    work->result = node_snapshot_name_part(work->fs, work->dir, work->part, work->path);
}

static void finish_name(void *arg)
{
    struct naming *work = arg;
    struct node *node = work->node;
    enum err result = work->result;
    mem_free(work);
    node->snapshots.naming = false;
    if (!node->closed &&
        node_succeeded(node, result, "a snapshot of the leader cannot be given its name")) {
        struct node_effect *effect = node_effect_first(node);
        ASSERT(effect->update.install);
        node->snapshots.download.open = false;
        effect->named = true;
        node_pump(node);
    }
    node_unref(node);
}

void node_disk_name(struct node *node)
{
    struct node_download *download = &node->snapshots.download;
    ASSERT(!node->snapshots.naming);
    ASSERT(download->open);
    node->snapshots.naming = true;
    struct naming *work = MEM_NEW(struct naming);
    work->node = node;
    work->fs = node->options.fs;
    snprintf(work->dir, sizeof work->dir, "%s", node->log_dir);
    snprintf(work->part, sizeof work->part, "%s", download->part);
    node_snapshot_path(node, download->place, work->path, NULL);
    node_ref(node);
    /* Not behind a snapshot of this node's own, which may take long. */
    submit(node, run_name, finish_name, work);
}

/* ---- cutting the log ---- */

/* That takes syncs and a look through the segment that is cut. Until it is through nobody else
 * touches the log: effects wait, and so does what was committed. */
struct cut {
    struct node *node;
    struct store_log *store;
    int64_t to;
    bool whole; /* a snapshot takes the log's place: it is empty and begins at `to` */
    struct node_synced_note note;
    enum err result;
};

/* The note comes first: it may never be ahead of the log. */
static void run_cut(void *arg)
{
    struct cut *cut = arg;
    node_synced_run(&cut->note, cut->to);
    cut->result = cut->note.result;
    if (cut->result == ERR_NONE) {
        cut->result = cut->whole ? store_log_truncate_fully(cut->store, cut->to)
                                 : store_log_truncate_to(cut->store, cut->to);
    }
    if (cut->result == ERR_NONE && !cut->whole) { /* old batches must not return among new ones */
        cut->result = store_log_sync_truncation(cut->store);
    }
}

/* A snapshot is in the place of the log, or the records behind the cut are forgotten. */
static void log_was_cut(struct node *node)
{
    struct node_effect *effect = node_effect_first(node);
    ASSERT(effect->update.install || effect->update.truncate);
    effect->cut = true;
    if (effect->update.install) {
        node_snapshots_installed(node);
    } else {
        node_voters_truncate(&node->voter_records, effect->update.truncate_to);
    }
}

static void finish_cut(void *arg)
{
    struct cut *cut = arg;
    struct node *node = cut->node;
    enum err result = cut->result;
    node->log.cutting = false;
    if (!node->closed && !node->broken) {
        node_synced_lowered(node, &cut->note);
        if (node_succeeded(node, result, "the metadata log cannot be cut")) {
            ASSERT(store_log_end_offset(node->log.store) == cut->to);
            node->log.synced = cut->to;
            log_was_cut(node);
            node_pump(node);
            node_notify(node);
        }
    }
    mem_free(cut);
    node_unref(node);
}

void node_disk_cut(struct node *node, int64_t to, bool whole)
{
    ASSERT(!node->log.flushing);
    ASSERT(!node->log.cutting);
    struct cut *cut = MEM_NEW(struct cut);
    *cut = (struct cut){.node = node, .store = node->log.store, .to = to, .whole = whole};
    node_synced_lower(node, to, &cut->note);
    /* What is cut counts no more, whatever the disk makes of it. */
    node->log.synced = min_i64(node->log.synced, to);
    node->log.cutting = true;
    node_ref(node);
    submit(node, run_cut, finish_cut, cut);
}

/* ---- syncing it ---- */

struct sync {
    struct node *node;
    int64_t since_us;
    struct store_flush flush;
    struct node_synced_note note;
};

static void run_sync(void *arg)
{
    struct sync *sync = arg;
    store_flush_run(&sync->flush);
    if (sync->flush.result == ERR_NONE) {
        node_synced_run(&sync->note, sync->flush.offset);
    }
}

static void finish_sync(void *arg)
{
    struct sync *sync = arg;
    struct node *node = sync->node;
    node->log.flushing = false;
    if (node->closed) {
        store_flush_drop(&sync->flush);
    } else {
        int64_t offset = sync->flush.offset;
        enum err e = store_log_flush_done(node->log.store, &sync->flush);
        if (node_succeeded(node, e, "the metadata log cannot be synced")) {
            histogram_add(&node->syncs, net_now_us(node->options.loop) - sync->since_us);
            node->log.synced = max_i64(node->log.synced, offset);
            node->log.unsynced_bytes -= node->log.flushing_bytes;
            node_synced_done(node, &sync->note);
            struct raft_event event = {.type = RAFT_EVENT_FLUSHED,
                                       .u.flushed = {.offset = node->log.synced}};
            node_step(node, &event, SLICE_NULL);
            node_disk_sync(node);
        }
    }
    mem_free(sync);
    node_unref(node);
}

void node_disk_sync(struct node *node)
{
    struct node_log *log = &node->log;
    if (log->flushing || log->cutting || node->broken || net_timer_is_set(&node->again) ||
        log->synced == store_log_end_offset(log->store)) {
        return;
    }
    struct sync *sync = MEM_NEW(struct sync);
    enum err e = store_log_flush_begin(log->store, &sync->flush);
    if (!node_succeeded(node, e, "the metadata log cannot be synced")) {
        mem_free(sync);
        return;
    }
    sync->node = node;
    sync->since_us = net_now_us(node->options.loop);
    node_synced_begin(node, &sync->note);
    log->flushing = true;
    log->flushing_bytes = log->unsynced_bytes;
    node_ref(node);
    submit(node, run_sync, finish_sync, sync);
}
