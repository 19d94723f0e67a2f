/* Compares every replica of a compacted partition with its model. */
#include "base/grow.h"
#include "tests/sim/cluster/check/model.h"

static bool has_had_its_time(const struct sim_world *world, const struct check_partition *p,
                             enum check_role role, int64_t seen_us)
{
    struct sim_readings readings =
        sim_readings_since(world, check_clocks(p, role, seen_us), seen_us);
    return min_i64(readings.age_ms, sim_confirmable_ms(world) - readings.earliest_ms) >=
           p->delete_retention_ms;
}

bool check_is_past_delete_retention(const struct sim_world *world, const struct check_partition *p,
                                    int64_t seen_us)
{
    return has_had_its_time(world, p, CHECK_REPLICA, seen_us);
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

static bool is_outdated(const struct producer *known, const struct producer_batch *last)
{
    return known != NULL && known->batches_count > 0 &&
           known->batches[known->batches_count - 1].last_offset < last->last_offset;
}

static bool may_be_outdated(const struct sim_machine *m, const struct check_partition *p,
                            const struct producer *known, const struct producer_batch *last)
{
    return readings_since_sent(m->world, p, last->last_offset).age_ms >=
               m->world->producer_expiration_ms &&
           may_seem_active(m, p, known, known->batches[known->batches_count - 1].last_offset);
}

bool sim_check_knows_by_old_batch(const struct sim_machine *m, const struct check_partition *p,
                                  int64_t producer_id)
{
    struct broker_server_partition view;
    if (p->model == NULL || m->broker == NULL ||
        !broker_server_partition_find(m->broker, p->topic_id, p->index, &view)) {
        return false;
    }
    const struct producer *known = producers_find(view.producers, producer_id);
    for (int i = 0; i < p->model->producer_count; i++) {
        const struct producer_batch *last = &p->model->producers[i];
        if (last->producer_id == producer_id) {
            return is_outdated(known, last) && may_be_outdated(m, p, known, last);
        }
    }
    return false;
}

/* It may have forgotten a producer (X-FORGOTTEN-PRODUCER), but not know it by an older batch. A
 * follower that has copied such a batch forgets the producer, by its age, before it leads. That
 * takes clocks that agree. */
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
        if (is_outdated(known, last) && !may_be_outdated(m, p, known, last)) {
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
 * has had its time; a tombstone at a leader (G-FOLLOWER). */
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
                  (e->record.tombstone && has_had_its_time(world, p, CHECK_LEADER, e->seen_us));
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
    if (e->kind != KIND_COMMITTED) {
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
