/* Bringing one remote segment back: see recall_segment.h. */
#include "broker/tiered/recall_segment.h"

#include "base/mem.h"
#include "broker/replica/log/compact.h"
#include "broker/replica/log/trim.h"
#include "broker/replica/logdir/dirs.h"
#include "broker/tiered/private.h"
#include "objects/objects.h"
#include "store/log/prefix.h"

/* So many times the segment must fit on the disk. What is left is for appends, which would all stop
 * on a full disk. */
enum { SPACE_FACTOR = 4 };

struct recall_segment {
    struct broker *broker;
    struct net_work_queue *threads;
    struct replica *replica; /* NULL: freed by its owner while a thread has it */
    recall_segment_fn *done;
    void *arg;
    struct remote_key key;
    struct objects_op *download;
    struct replica_claim *claim; /* not NULL: a thread may have files in the log's directory */
    bool running;

    /* The thread's while it is running. */
    const char *dir_path;
    struct arena arena;
    const struct remote_block *blocks;
    size_t block_count;
    struct buf batches;
    struct store_prepend_source source;
    struct store_prepend *prepend;
    enum err result;
};

static void release(struct recall_segment *s)
{
    objects_cancel(s->download);
    store_prepend_free(s->prepend);
    if (s->claim != NULL) {
        replica_claim_end(s->claim);
    }
    buf_fini(&s->batches);
    arena_fini(&s->arena);
    mem_free(s);
}

void recall_segment_free(struct recall_segment *s)
{
    if (s != NULL && s->running) {
        s->replica = NULL;
    } else if (s != NULL) {
        release(s);
    }
}

/* ---- on a thread ---- */

static enum err check_and_write(struct recall_segment *s)
{
    for (size_t i = 0; i < s->block_count; i++) {
        const struct remote_block *block = &s->blocks[i];
        if (!remote_block_is_intact(block,
                                    slice_of(s->batches.data + block->position, block->size))) {
            return ERR_CORRUPT;
        }
    }
    s->source.batches = buf_slice(&s->batches);
    return store_prepend_write(s->prepend, &s->source);
}

static void write_files(void *arg)
{
    struct recall_segment *s = arg;
    s->result = check_and_write(s);
}

static void discard_files(void *arg)
{
    store_prepend_discard(((struct recall_segment *)arg)->prepend);
}

/* ---- on the loop ---- */

static void run(struct recall_segment *s, net_fn *work, net_fn *done)
{
    s->running = true;
    net_work_on(s->threads, work, done, s);
}

static void ended(void *arg)
{
    struct recall_segment *s = arg;
    s->running = false;
    if (s->replica == NULL) {
        release(s);
    } else {
        s->done(s->arg, s->result);
    }
}

/* False: the files are of no use. */
static bool commit(struct recall_segment *s)
{
    struct replica *r = s->replica;
    if (!replica_may_lower_start(r) || replica_local_start(r) != store_log_base_offset(r->log)) {
        return false;
    }
    uint64_t size = store_log_size(r->log);
    enum err e = store_prepend_commit(s->prepend, r->log);
    if (e == ERR_NONE) {
        r->traffic->counts.recalled_bytes += (int64_t)(store_log_size(r->log) - size);
        replica_lower_start(r, r->remote->pointer.start_offset);
    } else if (e == ERR_IO) {
        replica_offline(r, store_failure("a segment cannot be added to a log", e).text);
    }
    s->result = e == ERR_NOT_FOUND ? ERR_NONE : e;
    return e == ERR_NONE;
}

static void on_written(void *arg)
{
    struct recall_segment *s = arg;
    if (s->broker->tiered->stopped) {
        ended(s); /* opening the log removes the files */
        return;
    }
    if (s->result == ERR_CORRUPT) {
        objects_report_damage(s->broker->objects, s->key.text);
    }
    if (s->replica != NULL && s->result == ERR_NONE && commit(s)) {
        ended(s);
    } else {
        run(s, discard_files, ended);
    }
}

static void on_downloaded(void *arg, struct objects_result *result)
{
    struct recall_segment *s = arg;
    s->download = NULL;
    if (result->error != ERR_NONE) {
        s->done(s->arg, result->error);
        return;
    }
    s->batches = result->body;
    result->body = (struct buf){0};
    run(s, write_files, on_written);
}

static uint64_t length_of(const struct recall_segment *s)
{
    const struct remote_block *last = s->block_count == 0 ? NULL : &s->blocks[s->block_count - 1];
    return last == NULL ? 0 : (uint64_t)last->position + last->size;
}

/* On a thread. */
static void check_space(void *arg)
{
    struct recall_segment *s = arg;
    struct store_space space;
    s->result = store_fs_space(s->broker->fs, s->dir_path, &space);
    if (s->result == ERR_NONE && space.free_bytes < SPACE_FACTOR * length_of(s)) {
        s->result = ERR_NO_SPACE;
    }
}

static void on_space_checked(void *arg)
{
    struct recall_segment *s = arg;
    s->running = false;
    if (s->replica == NULL || s->result != ERR_NONE) {
        ended(s);
    } else if (length_of(s) == 0) { /* compaction has left nothing */
        run(s, write_files, on_written);
    } else {
        struct objects_range range = {.length = length_of(s)};
        s->download = objects_get(s->broker->objects, s->key.text, range, on_downloaded, s);
    }
}

static const void *copy_of(struct arena *arena, const void *items, size_t count, size_t size)
{
    return count == 0 ? NULL : memcpy(arena_array(arena, count, size), items, count * size);
}

static void copy_source(struct recall_segment *s, const struct recall_source *from, int64_t end)
{
    const struct remote_footer *footer = from->footer;
    s->block_count = min_size(remote_footer_find(footer, end - 1) + 1, footer->block_count);
    s->blocks = copy_of(&s->arena, footer->blocks, s->block_count, sizeof *s->blocks);
    s->source = (struct store_prepend_source){.base_offset = from->segment.base_offset,
                                              .aborted = copy_of(&s->arena, footer->state.aborted,
                                                                 footer->state.aborted_count,
                                                                 sizeof *footer->state.aborted),
                                              .aborted_count = footer->state.aborted_count,
                                              .modified_ms = from->segment.copied_ms};
    if (from->footer_before != NULL) {
        const struct remote_state *state = &from->footer_before->state;
        s->source.producers =
            copy_of(&s->arena, state->producers, state->producer_count, sizeof *state->producers);
        s->source.producer_count = state->producer_count;
    }
}

struct recall_segment *recall_segment_new(struct replica *r, const struct recall_source *source,
                                          recall_segment_fn *done, void *arg)
{
    struct remote_object object = {tiered_partition(r), REMOTE_SEGMENT, source->segment.id};
    struct recall_segment *s = MEM_NEW(struct recall_segment);
    *s = (struct recall_segment){.broker = r->broker,
                                 .threads = r->broker->tiered->threads,
                                 .replica = r,
                                 .done = done,
                                 .arg = arg,
                                 .key = remote_key(&object),
                                 .claim = replica_claim(r, r->dir),
                                 .dir_path = r->dir->path,
                                 .prepend = store_prepend_new(r->log)};
    copy_source(s, source, store_log_base_offset(r->log));
    run(s, check_space, on_space_checked);
    return s;
}
