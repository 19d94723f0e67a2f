/* Compares every replica of a compacted partition with its model. */
#include "base/grow.h"
#include "tests/sim/cluster/check/model.h"

/* ---- stale copies ---- */

bool check_is_past_delete_retention(const struct sim_world *world, const struct check_partition *p,
                                    int64_t seen_us)
{
    uint32_t clocks = check_clocks(p, CHECK_REPLICA, seen_us);
    return sim_readings_since(world, clocks, seen_us).age_ms >= p->delete_retention_ms;
}

struct marker_search {
    int64_t offset;
    bool found;
    struct buf bytes;
};

static bool match_marker(void *arg, const struct store_batch *batch)
{
    struct marker_search *s = arg;
    struct wire_batch whole;
    s->found = batch->base_offset == s->offset &&
               check_read_batch(batch, &s->bytes, &whole) == ERR_NONE && whole.record_count > 0;
    return batch->last_offset < s->offset;
}

static bool has_marker(struct sim_machine *m, struct store_log *log, int64_t offset)
{
    struct marker_search s = {.offset = offset};
    check_look(m);
    enum err e = store_log_scan(log, offset, match_marker, &s);
    check_look_done(m);
    buf_fini(&s.bytes);
    return e == ERR_NONE && s.found;
}

/* Has a stale copy just gone past the marker of a transaction whose records it had kept, because
 * compaction has removed that marker? */
static bool skips_marker(struct sim_machine *m, struct check_partition *p, struct store_log *log)
{
    struct check_replica *replica = &p->replicas[m->index];
    const struct entry *entries = p->model->entries;
    int64_t from = replica->markers_checked_to;
    int64_t end = store_log_end_offset(log);
    replica->markers_checked_to = end;
    for (int64_t i = 0; from < end && i < min_i64(replica->kept_to, p->model->count); i++) {
        int64_t marker = entries[i].marker;
        if (marker >= max_i64(from, replica->kept_to) && marker < end &&
            check_is_past_delete_retention(m->world, p, entries[marker].seen_us) &&
            !has_marker(m, log, marker)) {
            return true;
        }
    }
    return false;
}

/* An empty log is not stale. If its process ends before it appends, the old one may be back. */
static void note_emptied(const struct sim_machine *m, struct check_replica *replica,
                         const struct store_log *log)
{
    if (store_log_start_offset(log) == store_log_end_offset(log)) {
        replica->was_stale_below = max_i64(replica->was_stale_below, replica->stale_below);
        replica->stale_below = 0;
        replica->kept_to = 0;
        return;
    }
    if (replica->life != m->life) {
        replica->stale_below = max_i64(replica->stale_below, replica->was_stale_below);
        replica->kept_to = max_i64(replica->kept_to, replica->was_stale_below);
    }
    replica->was_stale_below = 0;
}

/* X-STALE-COPY: a lossy replica restarts with a part of a compacted log, and others may have
 * removed tombstones or markers from the part that it lacks. */
static bool starts_stale(const struct sim_machine *m, const struct check_partition *p,
                         const struct store_log *log)
{
    const struct check_replica *replica = &p->replicas[m->index];
    int64_t end = store_log_end_offset(log);
    if (!p->compacted || !check_is_lossy(p, m) || replica->life == m->life ||
        end == store_log_start_offset(log) || end >= replica->held) {
        return false;
    }
    const struct check_batch *next = check_log_find(&p->log, end);
    return next != NULL && check_is_past_delete_retention(m->world, p, next->seen_us);
}

void check_note_stale_copy(struct sim_machine *m, struct check_partition *p,
                           const struct broker_server_partition *view)
{
    struct sim_world *world = m->world;
    struct check_replica *replica = &p->replicas[m->index];
    const struct sim_machine *leader = sim_machine_of_node(world, view->state->state.leader);
    int64_t end = store_log_end_offset(view->log);
    note_emptied(m, replica, view->log);
    if (leader != NULL && end < p->replicas[leader->index].stale_below) { /* it will copy them */
        replica->stale_below =
            max_i64(replica->stale_below, p->replicas[leader->index].stale_below);
    }
    if (starts_stale(m, p, view->log)) {
        sim_tally(world->report, "stale copies", 1);
        replica->stale_below = max_i64(replica->stale_below, end);
        replica->kept_to = end;
        replica->markers_checked_to = end;
    }
    /* Without the marker, the records of a transaction get another outcome, or none. A
     * coordinator's log has no model, and is read only where it leads (X-LOST-COORDINATOR). */
    bool is_loaded = replica->stale_below > 0 && view->state->role == PARTITION_ROLE_LEADER;
    if (p->model == NULL ? is_loaded : skips_marker(m, p, view->log)) {
        check_give_up(world->checks, p, CHECK_LOST, "X-STALE-COPY");
    }
}

/* Every replica serves the remote part, and may recall it. */
static int64_t stale_below(const struct sim_machine *m, const struct check_partition *p)
{
    return max_i64(p->replicas[m->index].stale_below, p->tiering.stale_below);
}

/* ---- producers ---- */

/* Before a gap that compaction has left, a batch may be older than its arrival. */
static int64_t expiry_base_ms(const struct broker_server_partition *view, const struct producer *p)
{
    bool is_before_gap = p->batches_count > 0 && p->batches[p->batches_count - 1].last_offset <
                                                     view->producers->compacted_below;
    return is_before_gap ? min_i64(p->last_used_ms, p->timestamp_ms) : p->last_used_ms;
}

static struct sim_readings readings_since_sent(const struct sim_world *world,
                                               const struct check_partition *p, int64_t offset)
{
    int64_t sent_us = p->model->entries[offset].record.sent_us;
    return sim_readings_in(world, sim_check_idle_since(p, sent_us));
}

/* X-FORGOTTEN-PRODUCER: clocks disagree, so that this replica may have found the old batch too
 * young to expire when it began to lead, or does so now. */
static bool may_seem_active(const struct sim_machine *m, const struct check_partition *p,
                            const struct producer *known, int64_t known_offset)
{
    const struct sim_world *world = m->world;
    struct sim_readings own =
        sim_readings_since(world, sim_clock_of(m), p->replicas[m->index].followed_us);
    return !readings_since_sent(world, p, known_offset).agree &&
           own.earliest_ms - known->timestamp_ms <= world->producer_expiration_ms;
}

/* It may have forgotten a producer (X-FORGOTTEN-PRODUCER), but not know it by an older batch. A
 * follower that has copied such a batch forgets the producer, by its age, before it leads. That
 * takes clocks that agree, and a batch that is not of a stale copy (X-STALE-COPY). */
void check_model_producers(struct sim_machine *m, const struct check_partition *p,
                           const struct broker_server_partition *view)
{
    struct sim_world *world = m->world;
    int64_t expired_before_ms = net_wall_ms(m->loop) - world->producer_expiration_ms;
    bool follows = view->state->role != PARTITION_ROLE_LEADER;
    for (int i = 0; i < p->model->producer_count; i++) {
        const struct producer_batch *last = &p->model->producers[i];
        const struct producer *known = producers_find(view->producers, last->producer_id);
        if (known == NULL || known->batches_count == 0 ||
            (follows && expiry_base_ms(view, known) < expired_before_ms)) {
            continue;
        }
        int64_t known_offset = known->batches[known->batches_count - 1].last_offset;
        if (known_offset >= last->last_offset) {
            continue;
        }
        if (readings_since_sent(world, p, last->last_offset).age_ms <
                world->producer_expiration_ms ||
            (known_offset >= stale_below(m, p) && !may_seem_active(m, p, known, known_offset))) {
            sim_fail(world, "ProducerIsCurrent: a replica knows a producer by an old batch",
                     "%s %s-%d producer %" PRId64 ", whose last batch ends at %" PRId64, m->name,
                     view->topic, view->index, last->producer_id, last->last_offset);
        }
    }
}

/* ---- records ---- */

struct scan {
    const struct check_model *model;
    struct arena arena;
    struct buf bytes;
    int64_t to;         /* batches from there on are not read */
    int64_t local_from; /* below it the replica serves the remote part */
    bool *present;      /* by offset */
    int64_t wrong;      /* the offset of a batch that the model does not have so; −1: none */
};

static enum err note_present(struct scan *s, const struct wire_batch *batch)
{
    struct wire_records records;
    TRY(wire_records_open(&records, batch, SIM_BATCH_BYTES_MAX, &s->arena));
    for (int32_t i = 0; i < batch->record_count; i++) {
        struct wire_record record;
        struct sim_record found;
        bool got;
        TRY(wire_record_next(&records, &record, &got));
        if (record.offset >= s->model->count) {
            return ERR_CORRUPT;
        }
        const struct entry *e = &s->model->entries[record.offset];
        s->present[record.offset] = true;
        if (e->kind != KIND_MARKER) {
            TRY(sim_record_decode(&record, &found));
            TRY(found.value == e->record.value && found.key == e->record.key ? ERR_NONE
                                                                             : ERR_CORRUPT);
        }
    }
    return ERR_NONE;
}

static bool each_batch(void *arg, const struct store_batch *batch)
{
    struct scan *s = arg;
    struct wire_batch whole;
    if (batch->last_offset >= s->to) {
        return false;
    }
    if (check_read_batch(batch, &s->bytes, &whole) != ERR_NONE ||
        note_present(s, &whole) != ERR_NONE) {
        s->wrong = batch->base_offset;
    }
    return s->wrong < 0;
}

static void each_remote_batch(void *arg, const struct wire_batch *batch)
{
    struct scan *s = arg;
    if (batch->base_offset < s->local_from && note_present(s, batch) != ERR_NONE) {
        s->wrong = batch->base_offset;
    }
}

/* X-COMPACTED: a marker or the newest record of a key goes only if it is a tombstone or marker that
 * has had its time. */
static const char *judge_absent(const struct sim_world *world, const struct check_partition *p,
                                int64_t offset)
{
    const struct entry *e = &p->model->entries[offset];
    if (e->kind == KIND_MARKER) {
        return check_is_past_delete_retention(world, p, e->seen_us)
                   ? NULL
                   : "CompactionKeeps: a marker is gone before its time";
    }
    if (e->kind == KIND_OPEN) {
        return "CompactionKeeps: a record of an open transaction is gone";
    }
    bool may_go = e->kind == KIND_ABORTED || offset != p->model->newest[e->record.key] ||
                  (e->record.tombstone && check_is_past_delete_retention(world, p, e->seen_us));
    return may_go ? NULL : "CompactionKeeps: the newest record of a key is gone";
}

bool sim_check_may_be_compacted(const struct sim_world *world, const struct check_partition *p,
                                int64_t offset)
{
    return p->model != NULL && offset < p->model->count && judge_absent(world, p, offset) == NULL;
}

/* A record may go once the next one of its key is committed. */
static int64_t compacted_us(const struct check_model *model, int64_t offset)
{
    const struct entry *e = &model->entries[offset];
    for (int64_t i = offset + 1; !e->record.tombstone && i < model->count; i++) {
        if (model->entries[i].kind == KIND_COMMITTED &&
            model->entries[i].record.key == e->record.key) {
            return model->entries[i].seen_us;
        }
    }
    return e->seen_us;
}

int64_t sim_check_removed_us(const struct sim_world *world, const struct check_partition *p,
                             int64_t offset)
{
    bool is_compacted =
        sim_check_need(p, offset) == CHECK_OBSOLETE && sim_check_may_be_compacted(world, p, offset);
    return min_i64(is_compacted ? compacted_us(p->model, offset) : INT64_MAX,
                   sim_check_deleted_us(p, offset));
}

/* The invariant that the replica breaks at this offset, or NULL. */
static const char *judge(const struct sim_machine *m, const struct check_partition *p,
                         const bool *present, int64_t offset)
{
    const struct entry *e = &p->model->entries[offset];
    if (!present[offset]) {
        return judge_absent(m->world, p, offset);
    }
    if (e->marker > 0 && !present[e->marker]) {
        return "CompactionForgets: a record has outlived the marker of its transaction";
    }
    if (e->kind != KIND_COMMITTED || offset < stale_below(m, p)) {
        return NULL;
    }
    int64_t newest = p->model->newest[e->record.key];
    bool is_back = !present[newest] && p->model->entries[newest].record.tombstone;
    return is_back ? "CompactionForgets: a deleted key is back" : NULL;
}

/* Ends the scan. A log that cannot be read is judged by the checks that compare it. */
static void judge_cleaned(struct sim_world *world, const struct check_partition *p, struct scan *s,
                          int64_t from, const char *where)
{
    for (int64_t i = from; s->wrong < 0 && i < s->to && !world->failed; i++) {
        const char *broken = s->present[i] ? NULL : judge_absent(world, p, i);
        if (broken != NULL) {
            sim_fail(world, broken, "%s, partition %d of topic %s at offset %" PRId64, where,
                     p->index, uuid_text(p->topic_id).text, i);
        }
    }
    buf_fini(&s->bytes);
    arena_fini(&s->arena);
}

static void scan_init(struct scan *s, const struct check_model *model, int64_t to)
{
    *s = (struct scan){.model = model, .to = to, .wrong = -1};
    s->present = ARENA_ARRAY(&s->arena, (size_t)model->count + 1, bool);
}

void check_model_cleaned(struct sim_machine *m, const struct check_partition *p,
                         const struct broker_server_partition *view)
{
    struct scan s;
    scan_init(&s, p->model, min_i64(view->state->high_watermark, p->model->count));
    int64_t from = max_i64(store_log_start_offset(view->log), p->pointer.remote.cleaned_offset);
    check_look(m);
    if (store_log_scan(view->log, from, each_batch, &s) != ERR_NONE) {
        s.wrong = from;
    }
    check_look_done(m);
    judge_cleaned(m->world, p, &s, from, m->name);
}

void check_model_remote_cleaned(const struct sim_checks *checks, const struct check_partition *p)
{
    struct scan s;
    scan_init(&s, p->model, min_i64(check_remote_end(p), p->model->count));
    s.local_from = s.to;
    check_remote_scan(checks, p, each_remote_batch, &s);
    judge_cleaned(checks->world, p, &s, p->pointer.remote.start_offset, "the remote part");
}

void check_model_compare(struct sim_machine *m, const struct check_partition *p,
                         const struct broker_server_partition *view)
{
    struct scan s;
    scan_init(&s, p->model, INT64_MAX);
    s.local_from = store_log_start_offset(view->log);
    if (check_remote_end(p) > 0) {
        s.local_from = max_i64(s.local_from, p->pointer.remote.cleaned_offset);
        check_remote_scan(m->world->checks, p, each_remote_batch, &s);
    }
    check_look(m);
    enum err e = store_log_scan(view->log, s.local_from, each_batch, &s);
    check_look_done(m);
    const char *broken =
        e != ERR_NONE || s.wrong >= 0 ? "LogMatching: a compacted log has other records" : NULL;
    int64_t offset = s.wrong;
    while (broken == NULL && ++offset < p->model->count) {
        broken = judge(m, p, s.present, offset);
    }
    if (broken != NULL) {
        sim_fail(m->world, broken, "%s %s-%d at offset %" PRId64, m->name, view->topic, view->index,
                 offset);
    }
    for (int64_t i = 0; i < p->model->count; i++) {
        if (!s.present[i] && p->model->entries[i].record.tombstone) {
            sim_tally(m->world->report, "tombstones compacted away", 1);
        }
    }
    buf_fini(&s.bytes);
    arena_fini(&s.arena);
}
