/* Reads the log of a partition that may have lost records (X-UNCLEAN, X-ALL-LOSSY), for the ledger
 * and for producers. Whatever is left, its leader must know each transaction as the markers in
 * that log have ended it (G-ISOLATED). */
#include "base/grow.h"
#include "broker/partition/producer.h"
#include "tests/sim/cluster/check/state.h"

/* ---- when records were stored ---- */

void check_note_log_end(struct sim_world *world, struct check_partition *p,
                        const struct store_log *log)
{
    int64_t end = store_log_end_offset(log);
    struct check_log_end seen = {store_log_epoch_at(log, end - 1), end, sim_now_us(world)};
    for (int i = p->end_count - 1; i >= 0; i--) {
        if (p->ends[i].epoch == seen.epoch && p->ends[i].offset >= seen.offset) {
            return;
        }
    }
    p->ends = GROW(&world->arena, p->ends, p->end_count);
    p->ends[p->end_count++] = seen;
}

/* NULL: the batch was not seen committed before the partition was given up. */
static const struct check_batch *find_before_loss(const struct check_partition *p,
                                                  const struct wire_batch *batch)
{
    const struct check_batch *known = check_log_find(&p->log, batch->base_offset);
    return known != NULL && known->epoch == batch->leader_epoch ? known : NULL;
}

/* Offset and leader epoch identify a batch. */
static int64_t stored_us(const struct check_partition *p, const struct wire_batch *batch)
{
    const struct check_batch *known = find_before_loss(p, batch);
    for (int i = 0; known == NULL && i < p->end_count; i++) {
        if (p->ends[i].epoch == batch->leader_epoch && p->ends[i].offset > batch->base_offset) {
            return p->ends[i].seen_us;
        }
    }
    return known == NULL ? INT64_MAX : known->seen_us;
}

/* ---- a producer's last batch ---- */

struct search {
    const struct sim_next_batch *next;
    bool found;
};

static bool match_predecessor(void *arg, const struct store_batch *batch)
{
    struct search *s = arg;
    s->found = batch->producer_id == s->next->producer_id &&
               batch->producer_epoch == s->next->producer_epoch &&
               batch->last_sequence == s->next->sequence - 1;
    return !s->found;
}

bool sim_check_may_lack_predecessor(struct sim_machine *m, const struct check_partition *p,
                                    const struct sim_next_batch *next)
{
    struct broker_server_partition view;
    struct search s = {.next = next};
    if (p->standing == CHECK_KEPT || next->sequence == 0) {
        return false;
    }
    if (m->broker == NULL ||
        !broker_server_partition_find(m->broker, p->topic_id, p->index, &view) ||
        view.log == NULL || view.state->state.leader_epoch != next->leader_epoch) {
        return true; /* its log may have changed since */
    }
    check_look(m);
    enum err e = store_log_scan(view.log, store_log_start_offset(view.log), match_predecessor, &s);
    check_look_done(m);
    return e != ERR_NONE || !s.found;
}

/* ---- the final log ---- */

struct marker {
    int64_t producer_id;
    int64_t offset;
    bool aborts;
    bool precedes_loss;
};

struct walk {
    struct sim_checks *checks;
    const struct check_partition *partition;
    struct sim_machine *leader;
    struct broker_server_partition view;
    int64_t local_from;
    void (*each)(void *arg, const struct sim_remaining *found);
    void *arg;
    enum err (*visit)(struct walk *w, const struct wire_batch *batch);
    enum err error;
    struct arena arena;
    struct buf bytes;
    struct marker *markers;
    int marker_count;
    struct store_aborted_txn *aborted; /* by the leader's index */
    int aborted_count;
};

static void note_aborted(void *arg, const struct store_aborted_txn *txn)
{
    struct walk *w = arg;
    w->aborted = GROW(&w->arena, w->aborted, w->aborted_count);
    w->aborted[w->aborted_count++] = *txn;
}

static enum err note_marker(struct walk *w, const struct wire_batch *batch)
{
    if (!wire_batch_has(batch, WIRE_BATCH_CONTROL)) {
        return ERR_NONE;
    }
    w->markers = GROW(&w->arena, w->markers, w->marker_count);
    struct marker *marker = &w->markers[w->marker_count++];
    *marker = (struct marker){.producer_id = batch->producer_id,
                              .offset = batch->base_offset,
                              .precedes_loss = find_before_loss(w->partition, batch) != NULL};
    return sim_batch_is_abort(batch, &marker->aborts);
}

/* NULL: the batch's transaction is open. */
static const struct marker *marker_of(const struct walk *w, const struct wire_batch *batch)
{
    for (int i = 0; i < w->marker_count; i++) {
        if (w->markers[i].producer_id == batch->producer_id &&
            w->markers[i].offset > batch->base_offset) {
            return &w->markers[i];
        }
    }
    return NULL;
}

/* As the leader serves the batch to a read_committed consumer. */
static enum sim_outcome served_outcome(const struct walk *w, const struct wire_batch *batch)
{
    const struct producer *producer = producers_find(w->view.producers, batch->producer_id);
    if (producer != NULL && producer->txn != NULL &&
        producer->txn->first_offset <= batch->base_offset) {
        return SIM_OUTCOME_NONE;
    }
    for (int i = 0; i < w->aborted_count; i++) {
        const struct store_aborted_txn *txn = &w->aborted[i];
        if (txn->producer_id == batch->producer_id && txn->first_offset <= batch->base_offset &&
            batch->base_offset < txn->last_offset) {
            return SIM_OUTCOME_ABORTED;
        }
    }
    return SIM_OUTCOME_COMMITTED;
}

static enum err find_outcome(const struct walk *w, const struct wire_batch *batch,
                             struct sim_remaining *out)
{
    struct sim_world *world = w->checks->world;
    int64_t sent_us;
    TRY(check_read_sent_us(batch, &sent_us));
    if (w->partition->compacted && check_is_past_delete_retention(world, w->partition, sent_us)) {
        return ERR_NONE; /* X-UNCLEAN, X-ALL-LOSSY: it may have outlived its marker */
    }
    const struct marker *marker = marker_of(w, batch);
    if (marker != NULL) {
        out->outcome = marker->aborts ? SIM_OUTCOME_ABORTED : SIM_OUTCOME_COMMITTED;
        out->ended_before_loss = marker->precedes_loss;
    }
    if (batch->base_offset >= w->local_from && served_outcome(w, batch) != out->outcome) {
        sim_fail(world, "MarkersDecide: a loss has left a leader wrong about a transaction",
                 "%s %s-%d at offset %" PRId64, w->leader->name, w->view.topic, w->view.index,
                 batch->base_offset);
    }
    return ERR_NONE;
}

static enum err report_records(struct walk *w, const struct wire_batch *batch)
{
    struct wire_records records;
    struct sim_remaining found = {.stored_us = stored_us(w->partition, batch)};
    if (wire_batch_has(batch, WIRE_BATCH_CONTROL) || batch->record_count == 0) {
        return ERR_NONE;
    }
    if (wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL)) {
        TRY(find_outcome(w, batch, &found));
    }
    TRY(wire_records_open(&records, batch, SIM_BATCH_BYTES_MAX, &w->arena));
    for (int32_t i = 0; i < batch->record_count; i++) {
        bool got;
        TRY(wire_record_next(&records, &found.record, &got));
        w->each(w->arg, &found);
    }
    return ERR_NONE;
}

static void visit_batch(void *arg, const struct wire_batch *batch)
{
    struct walk *w = arg;
    w->error = w->error == ERR_NONE ? w->visit(w, batch) : w->error;
}

static bool visit_stored(void *arg, const struct store_batch *batch)
{
    struct walk *w = arg;
    struct wire_batch whole;
    w->error = w->error == ERR_NONE ? check_read_batch(batch, &w->bytes, &whole) : w->error;
    visit_batch(w, &whole);
    return w->error == ERR_NONE;
}

/* The remote part, then the rest of the leader's log. */
static enum err visit_all(struct walk *w,
                          enum err (*visit)(struct walk *w, const struct wire_batch *batch))
{
    w->visit = visit;
    if (check_remote_end(w->partition) > 0) {
        check_remote_scan(w->checks, w->partition, visit_batch, w);
    }
    if (w->local_from < store_log_end_offset(w->view.log)) {
        TRY(store_log_scan(w->view.log, w->local_from, visit_stored, w));
    }
    return w->error;
}

static enum err walk_log(struct walk *w)
{
    struct store_log *log = w->view.log;
    w->local_from = max_i64(check_remote_end(w->partition), store_log_start_offset(log));
    TRY(store_log_aborted(log, w->local_from, store_log_end_offset(log), note_aborted, w));
    TRY(visit_all(w, note_marker));
    return visit_all(w, report_records);
}

void sim_check_each_remaining(struct sim_checks *checks, const struct check_partition *p,
                              void (*each)(void *arg, const struct sim_remaining *found), void *arg)
{
    const struct metadata_partition *state = check_state_of(checks, p);
    struct sim_machine *m =
        state == NULL ? NULL : sim_machine_of_node(checks->world, state->leader);
    struct walk w = {.checks = checks, .partition = p, .leader = m, .each = each, .arg = arg};
    if (p->standing != CHECK_LOST || p->writer_clocks == 0 || m == NULL || m->broker == NULL ||
        !broker_server_partition_find(m->broker, p->topic_id, p->index, &w.view) ||
        w.view.log == NULL ||
        sim_is_log_damaged(m, slice_str(w.view.topic), p->index) /* X-DAMAGE */) {
        return;
    }
    check_look(m);
    enum err e = walk_log(&w);
    check_look_done(m);
    buf_fini(&w.bytes);
    arena_fini(&w.arena);
    if (e != ERR_NONE) {
        sim_fail(checks->world, "LogMatching: committed records cannot be read", "%s %s-%d",
                 m->name, w.view.topic, p->index);
    }
}
