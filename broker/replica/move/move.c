/* Moves between log directories: the copying, and the swap at its end. */
#include "broker/replica/move/move.h"

#include "base/mem.h"
#include "base/system.h"
#include "broker/clock.h"
#include "broker/replica/log/damage.h"
#include "broker/replica/log/job.h"
#include "broker/replica/log/log.h"
#include "broker/replica/logdir/watchdog.h"
#include "broker/replica/move/private.h"
#include "broker/replica/replica_place.h"
#include "broker/replica/log/compact.h"
#include "broker/replica/log/producers.h"
#include "broker/replica/log/remote.h"

static void step(void *arg);
static const struct replica_op_type swap_type;

/* ---- life ---- */

static size_t count_running(const struct broker *broker)
{
    size_t count = 0;
    LIST_EACH(node, &broker->replicas->moves)
    {
        count += LIST_ENTRY(node, struct replica_move, node)->state > MOVE_WAITING;
    }
    return count;
}

static void start_waiting(struct broker *broker)
{
    size_t running = count_running(broker);
    LIST_EACH(node, &broker->replicas->moves)
    {
        struct replica_move *move = LIST_ENTRY(node, struct replica_move, node);
        if (running < REPLICA_MOVES_MAX && move->state == MOVE_WAITING && move->replica != NULL) {
            move->state = MOVE_COPYING;
            running++;
            move_step_soon(move);
        }
    }
}

void move_note_log(struct replica_move *move)
{
    move->view.start_offset = store_log_start_offset(move->log);
    move->view.end_offset = store_log_end_offset(move->log);
    move->view.recovery_point = store_log_recovery_point(move->log);
    move->view.size = store_log_size(move->log);
}

/* Its entry for compaction comes with the log itself. */
static struct checkpoint_entry entry_of(const struct hosted_log *h)
{
    const struct replica_move *move = container_of(h, struct replica_move, hosted);
    return (struct checkpoint_entry){
        .high_watermark = min_i64(move->view.end_offset, move->replica->part.high_watermark),
        .recovery_point = move->view.recovery_point,
        .log_start = min_i64(move->view.start_offset, move->replica->part.unconfirmed_from),
        .compacted = -1,
        .gaps_unsafe_below = -1};
}

static void start_synced(struct hosted_log *h)
{
    replica_move_changed(container_of(h, struct replica_move, hosted)->replica);
}

static void checkpoints_lowered(struct replicas_checkpoint_wait *wait)
{
    move_step_soon(container_of(wait, struct replica_move, lowered));
}

struct replica_move *move_new(struct replica *r, struct broker_dir *to)
{
    static const struct hosted_owner owner = {entry_of, start_synced};
    struct broker *broker = r->broker;
    struct replica_move *move = MEM_NEW(struct replica_move);
    move->broker = broker;
    move->replica = r;
    move->view.to = to;
    replica_op_init(&move->swap, &swap_type);
    net_timer_init(&move->timer, broker->loop, step, move);
    list_add_tail(&broker->replicas->moves, &move->node);
    hosted_log_init(&move->hosted, &owner, r->topic, r->index);
    hosted_log_enter(&move->hosted, to);
    list_init(&move->lowered.node);
    move->lowered.written = checkpoints_lowered;
    r->move = move;
    r->future = &move->view;
    struct uuid assigned = replica_assigned_dir(r);
    r->assign.moved |= uuid_eq(assigned, r->dir->id) || uuid_eq(assigned, to->id);
    return move;
}

static void lower_priority(void *arg)
{
    (void)arg;
    system_lower_thread_priority();
}

void move_begin(struct replica_move *move, struct store_log *take_log)
{
    struct broker *broker = move->broker;
    const struct replica *r = move->replica;
    move->state = MOVE_WAITING;
    move->log = take_log;
    move->hosted.state = HOSTED_OPEN;
    move->cut_to = INT64_MAX;
    move->end_seen = INT64_MAX;
    move->aborted_to = store_log_base_offset(take_log);
    if (broker->replicas->move_queue == NULL) {
        broker->replicas->move_queue = net_work_queue_new(broker->loop, "craft-move", 1);
        net_work_on(broker->replicas->move_queue, lower_priority, NULL, NULL);
    }
    move_note_log(move);
    log_info(broker->log, "move", "begun", "partition=%s-%d from=%s to=%s", r->topic, r->index,
             r->dir->path, move->view.to->path);
    move_end_wait(move);
    start_waiting(broker);
}

/* Of a move without replica; its log is closed already or is given up here. */
static void move_free(struct replica_move *move)
{
    struct broker *broker = move->broker;
    ASSERT(!move->busy);
    move_end_wait(move);
    if (move->log != NULL && move->hosted.state == HOSTED_OPEN) {
        /* Durably, or a restart could not tell it from the next copy in that directory. */
        replica_job_retire(move->view.to, move->log, move->view.to);
    } else {
        store_log_abandon(move->log);
    }
    net_timer_stop(&move->timer);
    list_remove(&move->node);
    replica_lookup_free(move->lookup);
    mem_free(move);
    start_waiting(broker);
}

void move_end_swap(struct replica_move *move)
{
    struct replica_claim *claim = move->renaming;
    move->renaming = NULL;
    mem_free(move->path);
    move->path = NULL;
    mem_free(move->snapshots_dir);
    move->snapshots_dir = NULL;
    mem_free(move->snapshot.entries);
    move->snapshot.entries = NULL;
    if (replica_op_is_queued(&move->swap)) {
        replica_queue_remove(move->replica, &move->swap);
    }
    if (claim != NULL) {
        move->replica->hosted.state = HOSTED_OPEN;
        replica_claim_end(claim);
    }
}

void move_detach(struct replica_move *move)
{
    move_end_swap(move);
    hosted_log_leave(&move->hosted);
    list_remove(&move->lowered.node);
    if (move->replica != NULL) {
        move->replica->move = NULL;
        move->replica->future = NULL;
        move->replica = NULL;
    }
}

void replica_move_give_up(struct replica *r, bool keep)
{
    struct replica_move *move = r->move;
    if (move == NULL || move->renaming != NULL) {
        return; /* renamed() looks at the directories again */
    }
    log_info(r->broker->log, "move", "given up", "partition=%s-%d to=%s", r->topic, r->index,
             move->view.to->path);
    move_detach(move);
    if (keep) {
        hosted_log_abandon(&move->hosted);
    }
    if (!move->busy) {
        move_free(move);
    }
    move_discard_copies(r);
}

struct uuid replica_move_wanted_dir(const struct replica *r)
{
    bool almost = r->move != NULL && r->move->state == MOVE_TELLING;
    return (almost ? r->move->view.to : r->dir)->id;
}

/* ---- following the log ---- */

void replica_move_changed(struct replica *r)
{
    if (r->copies != NULL) {
        move_discard_copies(r);
    }
    if (r->move != NULL && r->move->state != MOVE_WAITING && !r->move->busy) {
        move_step_soon(r->move);
    }
}

void replica_move_cut(struct replica *r)
{
    if (r->move != NULL) {
        /* After a rebuild nothing that was copied is of use, not even what lies below the end. */
        int64_t end = r->part.suspended ? -1 : r->part.log_end_offset;
        r->move->cut_to = min_i64(r->move->cut_to, end);
        replica_move_changed(r);
    }
}

static enum err follow_start(struct replica_move *move)
{
    int64_t start = replica_local_start(move->replica);
    if (start <= store_log_start_offset(move->log) || start > store_log_end_offset(move->log)) {
        return ERR_NONE;
    }
    enum err e = store_log_set_start(move->log, start);
    replicas_empty_later(move->broker, store_log_take_trash(move->log), 0);
    return e;
}

/* ---- copying ---- */

/* Up to the first that is cut off or damaged. */
static struct slice whole_batches(struct slice bytes)
{
    size_t end = 0;
    while (end < bytes.len) {
        struct store_batch batch;
        enum err e = store_batch_parse(slice_of(bytes.data + end, bytes.len - end), &batch);
        if (e != ERR_NONE || batch.size > bytes.len - end ||
            !store_batch_is_intact(&batch, bytes.data + end)) {
            break;
        }
        end += batch.size;
    }
    return slice_of(bytes.data, end);
}

static enum err copy_records(struct replica_move *move)
{
    uint8_t *bytes = mem_alloc(move->read.length);
    enum err e = store_read_copy(&move->read, bytes);
    move->read_failed = e != ERR_NONE;
    if (e == ERR_NONE) {
        struct slice whole = whole_batches(slice_of(bytes, move->read.length));
        move->read_failed = whole.len == 0;
        e = whole.len == 0 ? ERR_CORRUPT : store_log_append(move->log, &whole, 1, move->now_ms);
    }
    mem_free(bytes);
    return e;
}

/* Those whose markers the future log has by now. */
static enum err copy_aborted(struct replica_move *move)
{
    struct buf list = {0};
    int64_t end = min_i64(move->aborted.to, store_log_end_offset(move->log));
    enum err e = store_aborted_piece_read(&move->aborted, end, &list);
    move->read_failed = e != ERR_NONE;
    const struct store_aborted_txn *txns = (const void *)list.data;
    for (size_t i = 0; e == ERR_NONE && i < list.len / sizeof *txns; i++) {
        VERIFY(txns[i].last_offset >= store_log_recovery_point(move->log));
        e = store_log_add_aborted(move->log, &txns[i]);
    }
    buf_fini(&list);
    if (e == ERR_NONE) {
        move->aborted_to = max_i64(move->aborted.from, end);
    }
    return e;
}

/* On a thread. */
static void copy_piece(void *arg)
{
    struct replica_move *move = arg;
    move->result = move->read.length > 0 ? copy_records(move) : ERR_NONE;
    if (move->result == ERR_NONE) {
        move->result = copy_aborted(move);
    }
    store_read_done(&move->read);
    store_aborted_piece_done(&move->aborted);
}

static void lookup_done(void *arg)
{
    struct replica_move *move = arg;
    if (move->replica != NULL) {
        move_step_soon(move);
    }
}

/* ERR_WOULD_BLOCK: the next step comes when a thread has found the position. */
static enum err read_nowait(struct replica_move *move, const struct store_read_query *query)
{
    struct replica_read read = {
        .query = *query, .ready = lookup_done, .arg = move, .lookup = move->lookup};
    move->lookup_end = move->lookup == NULL ? query->end_offset : move->lookup_end;
    enum err e = replica_read(move->replica, &read, &move->read);
    move->lookup = read.lookup;
    if (e != ERR_WOULD_BLOCK) {
        move->end_seen = min_i64(move->end_seen, move->lookup_end);
        replica_lookup_free(move->lookup);
        move->lookup = NULL;
    }
    return e;
}

/* Records that wait for a flush to count are copied like others: there may never be a moment
 * without them. */
static enum err find_records(struct replica_move *move)
{
    struct replica *r = move->replica;
    struct store_read_query query = {.offset =
                                         max_i64(move->view.end_offset, replica_local_start(r)),
                                     .end_offset = move->end_seen,
                                     .max_bytes = MOVE_PIECE_BYTES,
                                     .min_one = true};
    move->read = (struct store_read){0};
    if (move->view.end_offset == move->end_seen) {
        return ERR_NONE; /* only aborted transactions are missing */
    }
    TRY(read_nowait(move, &query));
    move->unflushed_bytes += move->read.length;
    /* There is something between here and the log end. */
    return move->read.length == 0 ? ERR_CORRUPT : ERR_NONE;
}

/* The next piece of the log, into move->read and move->aborted. */
static enum err read_piece(struct replica_move *move)
{
    struct store_log *log = move->replica->log;
    move->end_seen = store_log_end_offset(log);
    move->now_ms = broker_clock_latest_ms(move->broker);
    int64_t from = max_i64(move->aborted_to, store_log_base_offset(move->log));
    enum err e = store_log_aborted_piece(log, from, &move->aborted);
    if (e == ERR_NONE) {
        e = find_records(move);
    }
    move->read_failed = e != ERR_NONE;
    if (move->read_failed) {
        store_aborted_piece_done(&move->aborted);
    }
    return e;
}

static void failed(struct replica_move *move, enum err e, bool reading)
{
    struct replica *r = move->replica;
    struct broker_dir *dir = reading ? r->dir : move->view.to;
    log_error(move->broker->log, "move", "failed",
              "partition=%s-%d to=%s %s=%s error=%s reason=\"%s\"", r->topic, r->index,
              move->view.to->path, reading ? "reading" : "writing", dir->path, err_name(e),
              store_cause(e));
    bool disk = e == ERR_IO || e == ERR_NOT_FOUND;
    int64_t offset = move->view.end_offset;
    if ((reading && replica_suspect_damage(r, offset, offset + 1, e)) || !disk) {
        replica_move_give_up(r, false); /* no room, or a log that cannot be copied */
        replica_tell(r, BROKER_NEWS_PLACE);
    } else {
        broker_dir_fail(dir, store_failure("a replica cannot be moved", e).text);
    }
}

/* False: the move is over, or the broker is. */
static bool take_log_back(struct replica_move *move)
{
    move->busy = false;
    if (move->broker->replicas->ending) {
        return false;
    }
    if (move->replica == NULL) {
        move_free(move);
        return false;
    }
    move_note_log(move);
    bool stopped = move->broker->replicas->stopped;
    if (stopped && move->result != ERR_NONE) {
        hosted_log_abandon(&move->hosted);
    }
    return !stopped;
}

static void work_done(void *arg)
{
    struct replica_move *move = arg;
    if (!take_log_back(move)) {
        return;
    }
    /* If the log was cut while it was read, what was read is nothing, and is cut in the next step.
     * The truncation may still be running on its thread. */
    bool was_cut = move->cut_to != INT64_MAX || replica_is_busy(move->replica);
    bool of_disk = move->result == ERR_IO && !move->read_failed;
    if (move->result != ERR_NONE && (!was_cut || of_disk)) {
        failed(move, move->result, move->read_failed);
    } else {
        move_step_soon(move);
    }
}

static bool is_swap_awaited(const void *arg)
{
    const struct replica_move *move = arg;
    return move->replica != NULL && replica_op_is_queued(&move->swap) &&
           replica_queue_last(move->replica) != &move->swap;
}

/* Appends that wait for the swap must not wait for other moves, too. */
static void work(struct replica_move *move, net_fn *run, net_fn *done)
{
    move->busy = true;
    move->read_failed = false;
    if (replica_op_is_queued(&move->swap)) {
        struct disk_op_type type = {"swap", run, done, is_swap_awaited};
        disk_watchdog_run(move->view.to, move->view.to->log_queue, type, move);
    } else {
        net_work_on(move->broker->replicas->move_queue, run, done, move);
    }
}

static void flush_piece(void *arg)
{
    store_flush_run(&((struct replica_move *)arg)->flush);
}

static void flush_done(void *arg)
{
    struct replica_move *move = arg;
    move->result = store_log_flush_done(move->log, &move->flush);
    work_done(move);
}

/* ---- truncating ---- */

static void truncate_log(void *arg)
{
    struct replica_move *move = arg;
    move->result = hosted_log_truncate(move->log, move->truncate_to);
}

static void truncate_log_fully(void *arg)
{
    struct replica_move *move = arg;
    move->result = hosted_log_truncate_fully(move->broker->fs, move->log, move->truncate_to, true);
}

static void truncated(void *arg)
{
    struct replica_move *move = arg;
    if (!take_log_back(move)) {
        return;
    }
    if (move->result != ERR_NONE) {
        failed(move, move->result, false);
        return;
    }
    move->aborted_to = min_i64(move->aborted_to, move->view.end_offset);
    checkpointed_start_limit(&move->hosted.start, move->view.start_offset);
    if (hosted_log_is_overstated(&move->hosted, move->view.end_offset)) {
        list_remove(&move->lowered.node);
        replicas_checkpoint_wait(move->view.to, &move->lowered);
    }
    move_step_soon(move);
}

/* Does to the future log what was done to the log. False: that has begun on a thread, or failed.
 *
 * The future log restarts if all of it was truncated, or if it ends below the log's first batch.
 * That batch begins below the log start offset if the start lies inside of it. */
static bool follow_log(struct replica_move *move)
{
    int64_t cut_to = move->cut_to;
    bool restarts = cut_to < move->view.start_offset;
    enum err e = ERR_NONE;
    if (restarts || move->view.end_offset < replica_local_start(move->replica)) {
        e = move_first_offset(move->replica, &move->truncate_to);
        if (e != ERR_NONE) {
            failed(move, e, true);
            return false;
        }
        restarts |= move->view.end_offset < move->truncate_to;
    }
    move->cut_to = INT64_MAX;
    move->aborted_to = min_i64(move->aborted_to, cut_to);
    if (cut_to != INT64_MAX || restarts) {
        move->end_seen = INT64_MAX;
    }
    if (restarts) {
        move->aborted_to = move->truncate_to;
        work(move, truncate_log_fully, truncated);
    } else if (cut_to < move->view.end_offset) {
        move->truncate_to = cut_to;
        work(move, truncate_log, truncated);
    } else {
        e = follow_start(move);
        move_note_log(move);
    }
    if (e != ERR_NONE) {
        failed(move, e, false);
        return false;
    }
    return !move->busy;
}

/* ---- the swap ---- */

/* Up to where the future log has the records and their aborted transactions. */
static int64_t copied_to(const struct replica_move *move)
{
    return min_i64(move->view.end_offset, move->aborted_to);
}

static bool has_all(const struct replica_move *move)
{
    return copied_to(move) == store_log_end_offset(move->replica->log);
}

/* What is durable in the old log must be durable in the new one. With flush.messages that is
 * everything: more may be acknowledged while the future log is being renamed. */
static bool is_durable(const struct replica_move *move)
{
    const struct replica *r = move->replica;
    bool syncs = replica_has_flush_messages(r);
    int64_t needed = syncs ? store_log_end_offset(r->log) : store_log_durable_offset(r->log);
    return move->view.recovery_point >= needed;
}

static void rename_log(void *arg)
{
    struct replica_move *move = arg;
    move->result = store_log_prepare_writes(move->log);
    if (move->result == ERR_NONE && move->snapshots_dir != NULL) {
        move->result = store_snapshots_copy(move->broker->fs, move->snapshots_dir,
                                            store_log_base_offset(move->log),
                                            store_log_dir(move->log), &move->read_failed);
    }
    if (move->result == ERR_NONE) {
        move->result = store_log_rename(move->log, move->path);
    }
    if (move->result == ERR_NONE) {
        move->snapshot_result =
            replica_snapshot_write(&move->snapshot, move->broker->fs, move->log);
    }
}

static void swap_logs(struct replica_move *move)
{
    struct replica *r = move->replica;
    const struct log *log = move->broker->log;
    if (move->snapshot_result != ERR_NONE) {
        log_warn(log, "replica", "producer snapshot not written", "partition=%s-%d", r->topic,
                 r->index);
    }
    log_info(log, "move", "done", "partition=%s-%d from=%s to=%s", r->topic, r->index, r->dir->path,
             move->view.to->path);
    enum err e = follow_start(move); /* it may have moved during the rename */
    replica_log_replace(r, move->log, &move->hosted);
    if (e != ERR_NONE) {
        replica_offline(r, store_cause(e));
    }
    move_detach(move);
    move->log = NULL;
    move_free(move);
    replicas_checkpoints_rewrite(r->dir);
    replica_tell(r, BROKER_NEWS_PLACE);
}

/* Once the future log has the partition's name, a restart would take it for the log. So the old one
 * gets no more appends, even if the new directory has failed meanwhile. */
static void renamed(void *arg)
{
    struct replica_move *move = arg;
    struct broker *broker = move->broker;
    const struct broker_dir *to = move->view.to;
    if (broker->replicas->ending) {
        return;
    }
    move->busy = false;
    if (move->result != ERR_NONE) {
        move_end_swap(move);
        failed(move, move->result, move->read_failed);
    } else if (replica_is_online(move->replica)) {
        swap_logs(move);
    } else {
        move_end_swap(move);
        replica_move_give_up(move->replica, true);
    }
    if (!to->online && !broker->replicas->stopped) {
        broker->tell(broker, BROKER_NEWS_DIRS_LOST, NULL);
    }
}

static void rename_on(struct replica_move *move)
{
    struct replica *r = move->replica;
    move->renaming = replica_claim(r, move->view.to);
    r->hosted.state = HOSTED_RETIRING;
    move->path = replica_path_in(r, move->view.to);
    /* The local part of a tiered log does not have all that recovery must know of producers. */
    move->snapshots_dir = r->remote == NULL ? NULL : mem_strdup(store_log_dir(r->log));
    move->snapshot = replica_log_snapshot(r);
    work(move, rename_log, renamed);
}

static void start_swap(struct replica_op *op, struct replica *r)
{
    (void)r;
    move_step_soon(container_of(op, struct replica_move, swap));
}

/* The next step queues it again. */
static void cancel_swap(struct replica_op *op, struct replica *r, enum err e)
{
    (void)r;
    (void)e;
    struct replica_move *move = container_of(op, struct replica_move, swap);
    if (move->renaming == NULL) {
        move_end_swap(move);
        move_step_soon(move);
    }
}

static const struct replica_op_type swap_type = {.start = start_swap, .cancel = cancel_swap};

/* ---- one step ---- */

static bool is_told(const struct replica_move *move)
{
    return replica_is_assigned_to(move->replica, move->view.to->id);
}

/* Is the log of before an earlier move still there under its name? After a crash only the metadata
 * would tell it from the present one (replica_place.c), so they must not change yet. */
static bool has_old_log(const struct replica *r)
{
    const struct broker_dirs *dirs = r->broker->dirs;
    struct store_dir_text name = store_dir_format(slice_str(r->topic), r->index);
    for (size_t i = 0; i < dirs->count; i++) {
        if (dirs->items[i]->online && replica_job_is_left(dirs->items[i], name.text)) {
            return true;
        }
    }
    return false;
}

/* A move that has caught up is not throttled, because appends will wait for its swap. */
static void copy_on(struct replica_move *move)
{
    struct broker *broker = move->broker;
    struct broker_throttle *throttle = &broker->replicas->move_throttle;
    int64_t now_ms = net_now_ms(broker->loop);
    int64_t rate =
        settings_long(broker->settings, "replica.alter.log.dirs.io.max.bytes.per.second");
    broker_throttle_set_rate(throttle, rate);
    if (move->state != MOVE_TELLING && broker_throttle_exceeded(throttle, now_ms)) {
        net_timer_set(&move->timer, MOVE_POLL_MS);
        return;
    }
    enum err e = read_piece(move);
    if (e == ERR_NONE) {
        broker_throttle_take(throttle, (int64_t)move->read.length, now_ms);
        disk_watchdog_note_copy(move->view.to, move->read.length);
        work(move, copy_piece, work_done);
    } else if (e != ERR_WOULD_BLOCK) {
        failed(move, e, true);
    }
}

static void flush_on(struct replica_move *move)
{
    enum err e = store_log_flush_begin(move->log, &move->flush);
    if (e == ERR_NONE) {
        move->unflushed_bytes = 0;
        move->end_seen = INT64_MAX;
        work(move, flush_piece, flush_done);
    } else {
        failed(move, e, false);
    }
}

/* Does a compaction of an earlier log of this name still have files in the new directory? */
static bool is_name_taken(const struct replica_move *move)
{
    const struct replica *r = move->replica;
    return replicas_is_claimed(move->view.to, store_dir_format(slice_str(r->topic), r->index).text);
}

/* Deleted records must stay deleted if the broker restarts with the future log. */
static bool is_start_synced(const struct replica_move *move)
{
    return move->hosted.start.synced >= move->replica->hosted.start.synced;
}

/* Nothing is appended meanwhile. */
static void step_of_swap(struct replica_move *move)
{
    if (!is_told(move) || is_name_taken(move)) {
        move_end_swap(move);
        net_timer_set(&move->timer, MOVE_POLL_MS);
    } else if (!has_all(move)) {
        copy_on(move);
    } else if (!is_durable(move)) {
        flush_on(move);
    } else if (!is_start_synced(move)) {
        replicas_checkpoints_hurry(move->broker);
        move_end_swap(move);
        net_timer_set(&move->timer, MOVE_POLL_MS);
    } else {
        rename_on(move);
    }
}

static void wait_for_checkpoints(struct replica_move *move)
{
    move_end_swap(move);
    if (daemon_space_state(move->view.to->space).full) {
        failed(move, ERR_NO_SPACE, false);
    } else {
        net_timer_set(&move->timer, MOVE_POLL_MS);
    }
}

static void step(void *arg)
{
    struct replica_move *move = arg;
    struct replica *r = move->replica;
    if (r == NULL || move->busy || !replica_is_online(r) || !move->view.to->online ||
        move->broker->replicas->stopped) {
        return; /* who took it offline ends the move, too */
    }
    if (move->state == MOVE_CREATING) {
        enum err logged = move_create_log(move);
        (void)logged;
        return;
    }
    if (!follow_log(move)) {
        return;
    }
    if (!list_empty(&move->lowered.node)) {
        wait_for_checkpoints(move);
        return;
    }
    if (replica_queue_first(r) == &move->swap) {
        step_of_swap(move);
        return;
    }
    bool all = has_all(move);
    /* Under a steady load it is always a little behind, in what it has and in what is durable. */
    bool caught_up = all || copied_to(move) >= move->end_seen;
    bool must_flush = !is_durable(move) && move->unflushed_bytes > MOVE_REST_UNFLUSHED_BYTES;
    move->end_seen = INT64_MAX;
    if (caught_up && must_flush) {
        flush_on(move);
        return;
    }
    if (move->state == MOVE_COPYING && caught_up) {
        if (has_old_log(r)) {
            net_timer_set(&move->timer, MOVE_POLL_MS);
            return;
        }
        move->state = MOVE_TELLING;
        replica_tell(r, BROKER_NEWS_PLACE);
    }
    if (move->state == MOVE_TELLING && is_told(move) && caught_up &&
        !replica_op_is_queued(&move->swap)) {
        replica_queue_add(r, &move->swap);
    } else if (!all) {
        copy_on(move);
    } else if (!is_durable(move)) {
        flush_on(move);
    }
}
