/* Builds the model of a compacted partition; see model.h. */
#include "tests/sim/cluster/check/model.h"

#include "base/grow.h"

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
