/* A model of each compacted partition, and the comparison of every replica with it.
 *
 * The model has every committed record: it reads a batch as soon as one replica's high watermark
 * has passed it, which is before any cleaner may touch it. */
#include "base/grow.h"
#include "broker/partition/producer.h"
#include "tests/sim/cluster/check/state.h"

enum kind { KIND_COMMITTED, KIND_OPEN, KIND_ABORTED, KIND_MARKER };

struct entry {
    enum kind kind;
    struct sim_record record;
    int64_t producer_id;
    int64_t marker; /* the offset of the one that ended its transaction; 0: none */
    int64_t seen_us;
};

struct check_model {
    struct entry *entries; /* by offset */
    int64_t count;
    struct producer_batch *producers; /* the last batch of each that makes no transactions */
    int producer_count;
    int64_t newest[SIM_KEYS]; /* the offset of the newest committed record; −1: none */
};

/* ---- the model ---- */

static void commit_entry(struct check_model *model, int64_t offset)
{
    struct entry *e = &model->entries[offset];
    e->kind = KIND_COMMITTED;
    model->newest[e->record.key] = max_i64(model->newest[e->record.key], offset);
}

static void end_transaction(struct check_model *model, int64_t marker, bool abort)
{
    for (int64_t i = marker - 1; i >= 0; i--) {
        struct entry *e = &model->entries[i];
        if (e->producer_id != model->entries[marker].producer_id) {
            continue;
        }
        if (e->kind != KIND_OPEN) {
            return;
        }
        e->marker = marker;
        e->kind = KIND_ABORTED;
        if (!abort) {
            commit_entry(model, i);
        }
    }
}

static enum err add_entry(struct sim_world *world, struct check_model *model,
                          const struct wire_batch *batch, const struct wire_record *record)
{
    if (record->offset != model->count) {
        return ERR_CORRUPT;
    }
    model->entries = GROW(&world->arena, model->entries, model->count);
    struct entry *e = &model->entries[model->count++];
    *e = (struct entry){
        .kind = KIND_MARKER, .producer_id = batch->producer_id, .seen_us = sim_now_us(world)};
    if (wire_batch_has(batch, WIRE_BATCH_CONTROL)) {
        bool abort;
        TRY(sim_batch_is_abort(batch, &abort));
        end_transaction(model, record->offset, abort);
        return ERR_NONE;
    }
    TRY(sim_record_decode(record, &e->record));
    if (e->record.key < 0) {
        return ERR_CORRUPT;
    }
    e->kind = KIND_OPEN;
    if (!wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL)) {
        commit_entry(model, record->offset);
    }
    return ERR_NONE;
}

static void note_producer(struct sim_world *world, struct check_model *model,
                          const struct wire_batch *batch)
{
    int i = 0;
    while (i < model->producer_count && model->producers[i].producer_id != batch->producer_id) {
        i++;
    }
    if (i == model->producer_count) {
        model->producers = GROW(&world->arena, model->producers, model->producer_count);
        model->producer_count++;
    }
    model->producers[i] = (struct producer_batch){.producer_id = batch->producer_id,
                                                  .last_offset = wire_batch_last_offset(batch)};
}

struct check_model *check_model_new(struct sim_world *world)
{
    struct check_model *model = ARENA_NEW(&world->arena, struct check_model);
    memset(model->newest, -1, sizeof model->newest);
    return model;
}

enum err check_model_add(struct sim_world *world, struct check_model *model,
                         const struct wire_batch *batch)
{
    struct arena arena = {0};
    struct wire_records records;
    struct wire_record record;
    enum err e = wire_records_open(&records, batch, SIM_BATCH_BYTES_MAX, &arena);
    for (int32_t i = 0; e == ERR_NONE && i < batch->record_count; i++) {
        bool got;
        e = wire_record_next(&records, &record, &got);
        e = e == ERR_NONE ? add_entry(world, model, batch, &record) : e;
    }
    if (!wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL)) {
        note_producer(world, model, batch);
    }
    arena_fini(&arena);
    return e;
}

bool sim_check_is_compacted(const struct check_partition *p)
{
    return p->model != NULL;
}

enum check_need sim_check_need(const struct check_partition *p, int64_t offset)
{
    if (p->model == NULL || offset < 0 || offset >= p->model->count) {
        return CHECK_NEEDED;
    }
    const struct entry *e = &p->model->entries[offset];
    if (e->kind == KIND_ABORTED || e->kind == KIND_MARKER) {
        return CHECK_HIDDEN;
    }
    bool obsolete = e->record.tombstone || p->model->newest[e->record.key] > offset;
    return obsolete ? CHECK_OBSOLETE : CHECK_NEEDED;
}

/* ---- replicas ---- */

/* Before a gap that compaction has left, a batch may be older than its arrival. */
static int64_t expiry_base_ms(const struct broker_server_partition *view, const struct producer *p)
{
    bool is_before_gap = p->batches_count > 0 && p->batches[p->batches_count - 1].last_offset <
                                                     view->producers->compacted_below;
    return is_before_gap ? min_i64(p->last_used_ms, p->timestamp_ms) : p->last_used_ms;
}

/* It may have forgotten a producer (X-FORGOTTEN-PRODUCER), but not know it by an older batch. A
 * follower that has copied such a batch forgets the producer, by its age, before it leads. */
void check_model_producers(struct sim_machine *m, const struct check_partition *p,
                           const struct broker_server_partition *view)
{
    int64_t expired_before_ms = net_wall_ms(m->loop) - m->world->producer_expiration_ms;
    bool may_expire =
        m->world->producer_expiration_ms > 0 && view->state->role != PARTITION_ROLE_LEADER;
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
        return "CompactionForgets: a deleted key is back";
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
