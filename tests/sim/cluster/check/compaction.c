/* Compares every replica of a compacted partition with its model. */
#include "base/grow.h"
#include "tests/sim/cluster/check/model.h"

/* ---- replicas ---- */

bool check_model_misses_marker(const struct sim_world *world, const struct check_partition *p,
                               int64_t end)
{
    const struct entry *entries = p->model->entries;
    for (int64_t i = 0; i < min_i64(end, p->model->count); i++) {
        int64_t marker = entries[i].marker;
        if (marker >= end && sim_age_ms(world, entries[marker].seen_us) >= p->delete_retention_ms) {
            return true;
        }
    }
    return false;
}

/* Before a gap that compaction has left, a batch may be older than its arrival. */
static int64_t expiry_base_ms(const struct broker_server_partition *view, const struct producer *p)
{
    bool is_before_gap = p->batches_count > 0 && p->batches[p->batches_count - 1].last_offset <
                                                     view->producers->compacted_below;
    return is_before_gap ? min_i64(p->last_used_ms, p->timestamp_ms) : p->last_used_ms;
}

/* It may have forgotten a producer (X-FORGOTTEN-PRODUCER), but not know it by an older batch. A
 * follower that has copied such a batch forgets the producer, by its age, before it leads. If
 * producers expire, that takes clocks that agree, and a log without a gap (X-STALE-COPY). */
void check_model_producers(struct sim_machine *m, const struct check_partition *p,
                           const struct broker_server_partition *view)
{
    bool expires = m->world->producer_expiration_ms > 0;
    if (expires && (m->world->jumps_ms > 0 || p->has_stale_copy)) {
        return;
    }
    int64_t expired_before_ms = net_wall_ms(m->loop) - m->world->producer_expiration_ms;
    bool may_expire = expires && view->state->role != PARTITION_ROLE_LEADER;
    for (int i = 0; i < p->model->producer_count; i++) {
        const struct producer_batch *last = &p->model->producers[i];
        const struct producer *known = producers_find(view->producers, last->producer_id);
        if (known == NULL || (may_expire && expiry_base_ms(view, known) < expired_before_ms)) {
            continue;
        }
        if (known->batches_count > 0 &&
            known->batches[known->batches_count - 1].last_offset < last->last_offset) {
            sim_fail(m->world, "ProducerIsCurrent: a replica knows a producer by an old batch",
                     "%s %s-%d producer %" PRId64 ", whose last batch ends at %" PRId64, m->name,
                     view->topic, view->index, last->producer_id, last->last_offset);
        }
    }
}

struct scan {
    const struct check_model *model;
    struct arena arena;
    struct buf bytes;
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

/* The invariant that the replica breaks at this offset, or NULL. */
static const char *judge(const struct sim_world *world, const struct check_partition *p,
                         const bool *present, int64_t offset)
{
    const struct entry *e = &p->model->entries[offset];
    if (e->kind == KIND_MARKER) {
        return NULL;
    }
    if (present[offset] && e->marker > 0 && !present[e->marker]) {
        return "CompactionForgets: a record has outlived the marker of its transaction";
    }
    int64_t newest = p->model->newest[e->record.key];
    if (e->kind != KIND_COMMITTED || present[newest]) {
        return NULL;
    }
    if (present[offset] && p->model->entries[newest].record.tombstone) {
        return p->has_stale_copy ? NULL : "CompactionForgets: a deleted key is back";
    }
    /* X-COMPACTED: the last record of a key goes only if it is a tombstone that has had its time.
     */
    bool may_go = e->record.tombstone && sim_age_ms(world, e->seen_us) >= p->delete_retention_ms;
    return offset != newest || may_go ? NULL
                                      : "CompactionKeeps: the newest record of a key is gone";
}

void check_model_compare(struct sim_machine *m, const struct check_partition *p,
                         const struct broker_server_partition *view)
{
    struct scan s = {.model = p->model, .wrong = -1};
    s.present = ARENA_ARRAY(&s.arena, (size_t)p->model->count + 1, bool);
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
        broken = judge(m->world, p, s.present, offset);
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
