/* A replica's recall, step by step: see recall.h.
 *
 * A segment comes with its indexes, the aborts whose markers it holds, and the producer snapshot of
 * the footer before. The flush and checkpoint before it keep recovery from scanning a recalled
 * segment, whose gaps it would take for a loss.
 *
 * A follower says for which pointer it has everything (the tagged fields Recalled and
 * PointerVersion). The leader drops the remote part only on top of the pointer that all replicas
 * have named. That commit may arrive late, so they keep their copy until the pointer changes; if
 * tiering is switched on again, the leader commits a new version. */
#include "broker/tiered/recall.h"

#include "base/mem.h"
#include "broker/fetcher/fetcher.h"
#include "broker/replica/log/compact.h"
#include "broker/replica/log/flush.h"
#include "broker/replica/log/journal.h"
#include "broker/replica/log/trim.h"
#include "broker/replica/logdir/checkpoint.h"
#include "broker/replica/logdir/dirs.h"
#include "broker/tiered/change.h"
#include "broker/tiered/private.h"
#include "broker/tiered/recall_segment.h"
#include "store/log/prefix.h"

enum {
    POLL_MS = 250,   /* for the log to be fit, and for the followers */
    FLUSH_MS = 10,   /* for a flush */
    RETRY_MS = 2000, /* after a failure */
    REPORT_MS = 60000
};

struct tiered_recall {
    struct broker_tiered *tiered;
    struct replica *replica;
    struct net_timer timer;
    struct tiered_wait wait;
    struct replicas_checkpoint_wait checkpoint;
    bool settled;                   /* see is_settled() */
    bool complete;                  /* the remote part is durable in the local log */
    int64_t first_version;          /* of the pointer when it began */
    int64_t end_offset;             /* of the pointer */
    struct list in_queue;           /* the first one of the broker's queue may download */
    struct recall_segment *segment; /* being brought back, or NULL */
    struct tiered_change *drop;     /* being committed, or NULL */
    enum err failing;               /* which is logged once */
    int64_t report_ms;              /* when to log the next time what it waits for */
};

static void step_in(struct tiered_recall *rc, int64_t delay_ms)
{
    net_timer_set(&rc->timer, delay_ms);
}

static bool is_wanted(const struct replica *r)
{
    const struct replica_remote_config *config = &r->remote->config;
    return (config->recall || config->discard) && !config->enabled &&
           replica_remote_part(r) != NULL;
}

int64_t tiered_recall_lag(const struct replica *r)
{
    return r->recall.state == NULL ? 0 : replica_local_start(r) - replica_log_start(r);
}

static bool is_time_to_report(struct tiered_recall *rc)
{
    return log_is_due(&rc->report_ms, net_now_ms(rc->tiered->broker->loop), REPORT_MS);
}

/* ---- taking turns ---- */

static bool has_turn(struct tiered_recall *rc)
{
    struct list *queue = &rc->tiered->recalls;
    if (list_empty(&rc->in_queue)) {
        list_add_tail(queue, &rc->in_queue);
    }
    return queue->next == &rc->in_queue;
}

static void leave_queue(struct tiered_recall *rc)
{
    struct list *queue = &rc->tiered->recalls;
    bool was_first = queue->next == &rc->in_queue;
    list_remove(&rc->in_queue);
    if (was_first && !list_empty(queue)) {
        step_in(LIST_ENTRY(queue->next, struct tiered_recall, in_queue), 0);
    }
}

static void failed(struct tiered_recall *rc, enum err e)
{
    const struct replica *r = rc->replica;
    if (e != rc->failing) {
        log_warn(r->broker->log, "tiered", "recall stalls; the records stay in the store",
                 "partition=%s-%d offsets_left=%" PRId64 " dir=%s reason=\"%s\"", r->topic,
                 r->index, tiered_recall_lag(r), r->dir->path,
                 e == ERR_NO_SPACE ? "the disk is too full" : err_text(e));
    }
    rc->failing = e;
    leave_queue(rc);
    step_in(rc, RETRY_MS);
}

/* ---- making the log durable ---- */

static void on_checkpointed(struct replicas_checkpoint_wait *wait)
{
    struct tiered_recall *rc = container_of(wait, struct tiered_recall, checkpoint);
    rc->settled = true;
    step_in(rc, 0);
}

static void unsettle(struct tiered_recall *rc)
{
    list_remove(&rc->checkpoint.node);
    rc->settled = false;
}

/* Is the log durable up to the pointer's end, and would a restart know that, and its start?
 * Recovery must not scan a recalled segment: it would take a gap that compaction has left for a
 * loss. If not, another step follows. */
static bool is_settled(struct tiered_recall *rc)
{
    struct replica *r = rc->replica;
    if (rc->settled || !list_empty(&rc->checkpoint.node)) {
        return rc->settled;
    }
    if (store_log_is_synced(r->log, rc->end_offset)) {
        replicas_checkpoint_wait(r->dir, &rc->checkpoint);
        return false;
    }
    if (r->flush.running == NULL) {
        replica_flush_directly(r);
    }
    step_in(rc, FLUSH_MS);
    return false;
}

/* ---- the next segment ---- */

static void on_segment(void *arg, enum err e)
{
    struct tiered_recall *rc = arg;
    struct replica *r = rc->replica;
    recall_segment_free(rc->segment);
    rc->segment = NULL;
    unsettle(rc);
    if (e != ERR_NONE) {
        failed(rc, e);
        return;
    }
    rc->failing = ERR_NONE;
    if (is_time_to_report(rc)) {
        log_info(r->broker->log, "tiered", "recalling", "partition=%s-%d offsets_left=%" PRId64,
                 r->topic, r->index, tiered_recall_lag(r));
    }
    leave_queue(rc);
    step_in(rc, 0);
}

static enum err footer_at(struct tiered_recall *rc, int64_t offset, struct remote_segment *segment,
                          const struct remote_footer **footer)
{
    const struct replica *r = rc->replica;
    struct tiered_position position = {.partition = tiered_partition(r),
                                       .manifest = r->remote->pointer.manifest,
                                       .offset = offset};
    TRY(tiered_cache_find(rc->tiered->cache, &position, &rc->wait, segment));
    return tiered_cache_footer(rc->tiered->cache, &position.partition, segment, &rc->wait, footer);
}

/* ERR_WOULD_BLOCK: another step follows. */
static enum err begin_segment(struct tiered_recall *rc)
{
    struct replica *r = rc->replica;
    int64_t base = store_log_base_offset(r->log);
    struct recall_source source = {0};
    if (rc->tiered->cache == NULL) {
        return ERR_CONFIG;
    }
    if (replica_lacks_space(r)) {
        return ERR_NO_SPACE;
    }
    if (store_log_has_journaled_prefix(r->log)) {
        broker_journal_release(r->dir, r->log);
        step_in(rc, POLL_MS);
        return ERR_WOULD_BLOCK;
    }
    if (!has_turn(rc)) {
        return ERR_WOULD_BLOCK;
    }
    TRY(footer_at(rc, base - 1, &source.segment, &source.footer));
    if (source.segment.base_offset > r->remote->pointer.start_offset) {
        struct remote_segment before;
        TRY(footer_at(rc, source.segment.base_offset - 1, &before, &source.footer_before));
    }
    /* The epochs first: recovery would not find those of a segment that it does not scan. */
    for (size_t i = source.footer->state.epoch_count; i-- > 0;) {
        const struct remote_epoch *epoch = &source.footer->state.epochs[i];
        if (store_log_prepend_epoch(r->log, epoch->epoch, epoch->start_offset)) {
            unsettle(rc);
        }
    }
    if (!is_settled(rc)) {
        leave_queue(rc); /* a slow or full disk must not hold up the others */
        return ERR_WOULD_BLOCK;
    }
    rc->segment = recall_segment_new(r, &source, on_segment, rc);
    return ERR_NONE;
}

/* ---- the end ---- */

static void on_dropped(void *arg, enum err e)
{
    struct tiered_recall *rc = arg;
    tiered_change_free(rc->drop);
    rc->drop = NULL;
    step_in(rc, e == ERR_NONE ? 0 : RETRY_MS);
}

/* A report from before a restart does not count: the disk may have been replaced. Nor does one for
 * another pointer: see replica_keeps_recalled(). */
static bool has_recalled(const struct replica *r, const struct partition_remote *follower)
{
    const struct metadata_broker *known = metadata_broker(r->broker->image, follower->id);
    return follower->recalled && follower->pointer_version == replica_pointer_version(r) &&
           (known == NULL || follower->broker_epoch < 0 || follower->broker_epoch >= known->epoch);
}

bool tiered_recall_stalls(const struct replica *r)
{
    const struct tiered_recall *rc = r->recall.state;
    if (rc == NULL) {
        return false;
    }
    const struct tiered_leader *leader = r->remote->leader;
    bool waits = leader != NULL && tiered_discard_is_late(leader);
    for (int i = 0; leader != NULL && rc->complete && i < r->part.remotes_count; i++) {
        const struct partition_remote *follower = &r->part.remotes[i];
        waits |= !has_recalled(r, follower) && !partition_in_maximal_isr(&r->part, follower->id);
    }
    return waits || (rc->failing != ERR_NONE && tiered_recall_lag(r) > 0);
}

static void maybe_drop(struct tiered_recall *rc)
{
    struct replica *r = rc->replica;
    step_in(rc, POLL_MS);
    if (r->remote->committing || !list_empty(&r->remote->leader->changes.queue)) {
        return; /* the drop must follow the pointer that the replicas have recalled */
    }
    for (int i = 0; i < r->part.remotes_count; i++) {
        if (has_recalled(r, &r->part.remotes[i])) {
            continue;
        }
        if (is_time_to_report(rc)) {
            log_info(r->broker->log, "tiered", "recall waits for a replica",
                     "partition=%s-%d broker=%d", r->topic, r->index, r->part.remotes[i].id);
        }
        return;
    }
    r->remote->committing = true; /* from now on a new replica does not join the ISR (gap.h) */
    rc->drop = tiered_change_new(r, on_dropped, rc);
    tiered_change_commit(rc->drop, &(struct tiered_edit){.kind = TIERED_EDIT_DROP_ALL});
}

/* discard.c decides by the followers' fetches, which wake no leader. */
static void await_discard(struct tiered_recall *rc)
{
    struct replica *r = rc->replica;
    leave_queue(rc);
    broker_fetcher_tell_leader(r);
    if (r->remote->leader != NULL) {
        tiered_leader_wake(r->remote->leader);
        step_in(rc, POLL_MS);
    }
}

static void finish(struct tiered_recall *rc)
{
    struct replica *r = rc->replica;
    if (r->remote->config.discard) {
        await_discard(rc);
        return;
    }
    leave_queue(rc);
    if (!rc->complete && is_settled(rc)) {
        log_info(r->broker->log, "tiered", "recalled", "partition=%s-%d start=%" PRId64, r->topic,
                 r->index, replica_local_start(r));
        rc->report_ms = 0;
        rc->complete = true;
    }
    if (rc->complete && r->recall.version != replica_pointer_version(r)) {
        r->recall.version = replica_pointer_version(r);
        broker_fetcher_tell_leader(r);
    }
    if (rc->complete && r->remote->leader != NULL) {
        maybe_drop(rc);
    }
}

/* ---- steps ---- */

/* Segments wholly below the local start go first: a crash may have brought only some of them back.
 */
static bool is_fit(struct replica *r)
{
    if (replica_is_online(r) && store_log_needs_trim(r->log)) {
        replica_retain(r);
        return false;
    }
    /* A follower may learn of a deletion before the pointer, and must not undo it. */
    bool is_current =
        r->remote->leader != NULL || r->remote->wanted_start <= r->remote->pointer.start_offset;
    return is_current && replica_may_lower_start(r) && replica_matches_pointer(r);
}

/* The cleaner must start over: it would remove a tombstone, and leave an older value that has come
 * back. An offset that is not negative also tells recovery to expect gaps. */
static void reset_compaction(struct tiered_recall *rc)
{
    struct replica *r = rc->replica;
    const struct metadata_remote *pointer = &r->remote->pointer;
    int64_t done_to = r->compaction.done_to;
    if (replica_note_unsafe_gaps(r, pointer->cleaned_offset)) {
        unsettle(rc);
    }
    if (done_to > pointer->start_offset || (done_to < 0 && pointer->cleaned_offset >= 0)) {
        replica_compacted(r, pointer->start_offset);
        unsettle(rc);
    }
}

static void step(void *arg)
{
    struct tiered_recall *rc = arg;
    struct replica *r = rc->replica;
    list_remove(&rc->wait.node);
    if (rc->segment != NULL || rc->drop != NULL) {
        return;
    }
    if (r->remote->config.discard && replica_pointer_version(r) < rc->first_version + 2) {
        await_discard(rc); /* the log start is not final */
        return;
    }
    if (!is_fit(r)) {
        unsettle(rc);
        leave_queue(rc);
        rc->complete = false;
        step_in(rc, POLL_MS);
        return;
    }
    reset_compaction(rc);
    int64_t start = r->remote->pointer.start_offset;
    if (replica_local_start(r) > max_i64(start, store_log_base_offset(r->log))) {
        replica_lower_start(r, start);
        unsettle(rc);
    }
    if (replica_local_start(r) <= start) {
        finish(rc);
        return;
    }
    rc->complete = false;
    enum err e = begin_segment(rc);
    if (e != ERR_NONE && e != ERR_WOULD_BLOCK) {
        failed(rc, e);
    }
}

static void on_downloaded(struct tiered_wait *wait)
{
    step_in(container_of(wait, struct tiered_recall, wait), 0);
}

static void recall_new(struct replica *r)
{
    struct tiered_recall *rc = MEM_NEW(struct tiered_recall);
    rc->tiered = r->broker->tiered;
    rc->replica = r;
    rc->first_version = replica_pointer_version(r);
    rc->wait.ready = on_downloaded;
    rc->checkpoint.written = on_checkpointed;
    list_init(&rc->wait.node);
    list_init(&rc->checkpoint.node);
    list_init(&rc->in_queue);
    net_timer_init(&rc->timer, r->broker->loop, step, rc);
    r->recall.state = rc;
}

static void recall_free(struct replica *r)
{
    struct tiered_recall *rc = r->recall.state;
    if (rc == NULL) {
        return;
    }
    recall_segment_free(rc->segment);
    tiered_change_free(rc->drop);
    leave_queue(rc);
    list_remove(&rc->wait.node);
    list_remove(&rc->checkpoint.node);
    net_timer_stop(&rc->timer);
    mem_free(rc);
    r->recall.state = NULL;
}

void tiered_recall_notify(struct replica *r, enum broker_news news)
{
    if (news == BROKER_NEWS_GOES) {
        recall_free(r);
        return;
    }
    if (news != BROKER_NEWS_REMOTE && news != BROKER_NEWS_LEADS && news != BROKER_NEWS_TRUNCATED &&
        news != BROKER_NEWS_PLACE) {
        return;
    }
    if (!is_wanted(r)) {
        recall_free(r);
        return;
    }
    if (r->recall.state == NULL) {
        recall_new(r);
    }
    struct tiered_recall *rc = r->recall.state;
    if (news == BROKER_NEWS_TRUNCATED || rc->end_offset != r->remote->pointer.end_offset) {
        rc->end_offset = r->remote->pointer.end_offset;
        unsettle(rc);
        rc->complete = false;
    }
    step_in(rc, 0);
}
