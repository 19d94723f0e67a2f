/* Future logs: made, discarded after a restart, closed. */
#include "base/mem.h"
#include "broker/replica/logdir/watchdog.h"
#include "broker/replica/move/private.h"
#include "broker/replica/log/job.h"
#include "broker/replica/log/open.h"
#include "broker/replica/log/remote.h"
#include "broker/replica/replica_place.h"
#include "store/segment/damage.h"

/* ---- making ---- */

enum err move_first_offset(struct replica *r, int64_t *base)
{
    struct store_read_query query = {.offset = replica_local_start(r),
                                     .end_offset = r->part.log_end_offset,
                                     .max_bytes = 1,
                                     .min_one = true};
    struct store_read read;
    enum err e = store_log_read(r->log, &query, &read);
    if (e != ERR_NONE && replica_is_disk_error(r, e)) {
        replica_offline(r, store_cause(e));
        return ERR_KAFKA_STORAGE_ERROR;
    }
    TRY(e);
    /* Of a compressed message of format 0 or 1 the read knows only the last offset. */
    *base = read.length > 0 ? min_i64(read.base_offset, query.offset) : r->part.log_end_offset;
    if (read.length > 0) {
        store_read_done(&read);
    }
    return ERR_NONE;
}

static enum err make_log(struct replica *r, const char *path, struct store_log **out)
{
    int64_t base;
    struct store_error why = {""};
    TRY(move_first_offset(r, &base));
    enum err e = replica_open_future(r, path, base, out, &why);
    if (e != ERR_NONE) {
        log_error(r->broker->log, "move", "future log could not be created",
                  "dir=%s error=%s reason=\"%s\"", path, err_name(e), why.text);
    }
    return e;
}

static char *future_path(const struct replica *r, const struct broker_dir *to)
{
    char *plain = replica_path_in(r, to);
    struct store_dir_name name;
    store_dir_parse(strrchr(plain, '/') + 1, &name);
    mem_free(plain);
    struct store_dir_text text = store_dir_format_as(&name, STORE_DIR_FUTURE, uuid_random());
    return store_path_new(to->path, text.text);
}

static char *cancel_mark_of(const char *future)
{
    return store_path_new(future, "cancelled");
}

struct cancellation {
    const struct store_fs *fs;
    char *path;
    struct replica_move_wait *wait;
};

static void write_mark(void *arg)
{
    const struct cancellation *c = arg;
    (void)!store_fs_create(c->fs, c->path);
}

static void wait_hold(struct replica_move_wait *wait)
{
    if (wait != NULL) {
        wait->pending++;
    }
}

static void wait_release(struct replica_move_wait *wait)
{
    if (wait != NULL && --wait->pending == 0) {
        wait->done(wait);
    }
}

void move_end_wait(struct replica_move *move)
{
    struct replica_move_wait *wait = move->wait;
    move->wait = NULL;
    wait_release(wait);
}

static void mark_written(void *arg)
{
    struct cancellation *c = arg;
    wait_release(c->wait);
    mem_free(c->path);
    mem_free(c);
}

/* The copy is deleted some time after the response. A broker that is killed before that must not
 * begin the move again. The mark is not synced: at worst a power cut lets the move complete. */
static void mark_cancelled(struct broker_dir *dir, const char *future,
                           struct replica_move_wait *wait)
{
    struct cancellation *c = MEM_NEW(struct cancellation);
    *c = (struct cancellation){dir->broker->fs, cancel_mark_of(future), wait};
    wait_hold(wait);
    struct disk_op_type type = {"move", write_mark, mark_written, NULL};
    disk_watchdog_run(dir, dir->log_queue, type, c);
}

/* Until the move has a future log, one from before the restart may stand for it. */
static void cancel(const struct replica_move *move, struct replica_move_wait *wait)
{
    const struct log_copies *copies = move->replica->copies;
    if (move->log != NULL) {
        mark_cancelled(move->view.to, store_log_dir(move->log), wait);
    }
    for (int i = 0; copies != NULL && i < copies->count; i++) {
        mark_cancelled(copies->items[i].dir, copies->items[i].path, wait);
    }
}

bool replica_move_is_cancelled(const struct store_fs *fs, const char *future)
{
    char *path = cancel_mark_of(future);
    bool exists = store_fs_exists(fs, path);
    mem_free(path);
    return exists;
}

/* A failure ends the move. */
static enum err create_log(struct replica_move *move)
{
    struct replica *r = move->replica;
    struct broker_dir *to = move->view.to;
    char *path = future_path(r, to);
    struct store_log *log = NULL;
    r->broker->waits = REPLICA_MOVE_WAITS;
    enum err e = make_log(r, path, &log);
    r->broker->waits = NULL;
    mem_free(path);
    if (e == ERR_NONE) {
        move_begin(move, log);
        move_discard_copies(r);
        return ERR_NONE;
    }
    store_log_abandon(log);
    replica_move_give_up(r, false);
    if (e == ERR_IO || e == ERR_NOT_FOUND) {
        broker_dir_fail(to, store_failure("a future log cannot be created", e).text);
    }
    return e == ERR_INVALID_TOPIC_EXCEPTION ? e : ERR_KAFKA_STORAGE_ERROR; /* clients retry that */
}

/* A restart takes a future log in the directory that the metadata name for one that has caught up.
 * And checkpoints do not say which log they mean. So both must forget an earlier one first. */
enum err move_create_log(struct replica_move *move)
{
    struct replica *r = move->replica;
    struct broker_dir *to = move->view.to;
    struct store_dir_text name = store_dir_format(slice_str(r->topic), r->index);
    const struct replicas_checkpoint *old = replicas_checkpoint_find(to, name.text);
    if (replica_may_be_assigned_to(r, to->id)) {
        /* The controller is being told the directory of the log. */
    } else if (old == NULL) {
        return create_log(move);
    } else if (old->gone == 0) {
        replicas_checkpoint_gone(to, name.text);
    } else if (to->checkpoint_lost && daemon_space_state(to->space).full) {
        log_error(r->broker->log, "move", "failed: the disk is full", "partition=%s-%d to=%s",
                  r->topic, r->index, to->path);
        replica_move_give_up(r, false);
        return ERR_KAFKA_STORAGE_ERROR;
    }
    net_timer_set(&move->timer, MOVE_POLL_MS);
    return ERR_NONE;
}

enum err replica_move_to(struct replica *r, struct broker_dir *to, struct replica_move_wait *wait)
{
    if (r->move != NULL && r->move->view.to == to) {
        return ERR_NONE;
    }
    if (r->move != NULL && r->move->renaming != NULL) {
        return ERR_REPLICA_NOT_AVAILABLE;
    }
    if (r->move != NULL) {
        cancel(r->move, wait);
    }
    replica_move_give_up(r, false);
    replica_tell(r, BROKER_NEWS_PLACE);
    if (r->dir == to) {
        return ERR_NONE;
    }
    struct replica_move *move = move_new(r, to);
    struct store_dir_text name = store_dir_format(slice_str(r->topic), r->index);
    if (replica_job_is_left(to, name.text)) {
        replicas_checkpoint_gone(to, name.text);
    }
    TRY(move_create_log(move));
    if (move->state == MOVE_CREATING) {
        wait_hold(wait);
        move->wait = wait;
    }
    return ERR_NONE;
}

/* ---- after a restart ---- */

/* A future log stays while a restart could choose it, and until a new one shows that the move is
 * still wanted. */
static bool is_needed(const struct replica *r, const struct log_copy *copy)
{
    const struct replica_move *move = r->move;
    return copy->is_future && copy->dir != r->dir &&
           (replica_may_be_assigned_to(r, copy->dir->id) ||
            (move != NULL && move->state == MOVE_CREATING && move->view.to == copy->dir));
}

void move_discard_copies(struct replica *r)
{
    struct log_copies *copies = r->copies;
    if (copies == NULL || !copies->is_judged || !replica_is_online(r)) {
        return;
    }
    for (int i = copies->count; i-- > 0;) {
        if (copies->items[i].dir->online && is_needed(r, &copies->items[i])) {
            continue;
        }
        struct log_copy copy = log_copies_take(copies, i);
        if (copy.dir->online) {
            log_info(r->broker->log, "replicas", "partition is in two directories",
                     "partition=%s-%d kept=%s other=%s redundant=%d", r->topic, r->index,
                     r->dir->path, copy.path, copy.is_redundant);
            replica_job_discard(&copy, r->dir);
        }
        mem_free(copy.path);
    }
    if (copies->count == 0) {
        log_copies_free(copies);
        r->copies = NULL;
    }
}

static bool is_redundant(const struct replica *r, const struct log_copy *copy)
{
    struct store_epoch_end own = store_log_epoch_end(r->log, copy->extent.epoch);
    bool has_epoch = copy->extent.epoch >= 0 && own.epoch == copy->extent.epoch;
    struct opened_log log = {.has_records = store_log_size(r->log) > 0,
                             .is_damaged = store_log_damage(r->log, 0).count > 0,
                             .start_offset = store_log_start_offset(r->log),
                             .checkpointed_start = r->hosted.start.synced,
                             .end_offset = store_log_end_offset(r->log),
                             .epoch_end = has_epoch ? own.end_offset : -1};
    return log_copy_is_redundant(copy, &log);
}

void replica_move_restart(struct replica *r)
{
    struct log_copies *copies = r->copies;
    if (copies == NULL || copies->is_judged || !replica_is_online(r)) {
        return;
    }
    if (copies->chosen >= 0) {
        mem_free(log_copies_take(copies, copies->chosen).path);
    }
    struct broker_dir *to = NULL;
    for (int i = 0; i < copies->count; i++) {
        struct log_copy *copy = &copies->items[i];
        copy->is_redundant = is_redundant(r, copy);
        bool is_target =
            copy->is_future && !copy->is_cancelled && copy->dir != r->dir && copy->dir->online;
        to = is_target && (to == NULL || copy->is_assigned) ? copy->dir : to;
    }
    copies->is_judged = true;
    if (to != NULL) {
        move_step_soon(move_new(r, to));
    }
    move_discard_copies(r);
}

/* ---- the end ---- */

static void end_queue(struct broker_replicas *replicas)
{
    net_work_queue_free(replicas->move_queue);
    replicas->move_queue = NULL;
}

void replica_moves_close(struct broker *broker)
{
    end_queue(broker->replicas);
    LIST_EACH(node, &broker->replicas->moves)
    {
        struct replica_move *move = LIST_ENTRY(node, struct replica_move, node);
        if (move->log != NULL && hosted_log_close(&move->hosted, move->log) == ERR_NONE) {
            move->view.recovery_point = move->view.end_offset;
        }
        move->log = NULL;
    }
}

void replica_moves_free(struct broker *broker)
{
    struct broker_replicas *replicas = broker->replicas;
    end_queue(replicas);
    while (!list_empty(&replicas->moves)) {
        struct replica_move *move = LIST_ENTRY(replicas->moves.next, struct replica_move, node);
        move_detach(move);
        move_end_wait(move);
        net_timer_stop(&move->timer);
        store_log_abandon(move->log);
        list_remove(&move->node);
        replica_lookup_free(move->lookup);
        mem_free(move);
    }
}
