/* Which records of a partition of __share_group_state are still needed. */
#include "base/grow.h"
#include "broker/share_state/shard.h"
#include "tests/sim/cluster/check/state.h"

struct share_key_state {
    struct slice key;
    int64_t snapshot; /* the offset of its newest one; INT64_MAX: it is deleted */
};

struct check_share_state {
    struct share_key_state *keys;
    int count;
};

struct check_share_state *check_share_state_new(struct sim_world *world)
{
    return ARENA_NEW(&world->arena, struct check_share_state);
}

static void note_snapshot(struct sim_world *world, struct check_share_state *state,
                          const struct wire_record *record)
{
    int i = 0;
    while (i < state->count && !slice_eq(state->keys[i].key, record->key)) {
        i++;
    }
    if (i == state->count) {
        state->keys = GROW(&world->arena, state->keys, state->count);
        state->keys[state->count++].key = arena_dup(&world->arena, record->key);
    }
    state->keys[i].snapshot = slice_is_null(record->value) ? INT64_MAX : record->offset;
}

enum err check_share_state_add(struct sim_world *world, struct check_share_state *state,
                               const struct wire_batch *batch)
{
    struct arena arena = {0};
    struct wire_records records;
    enum err e = wire_records_open(&records, batch, SIM_BATCH_BYTES_MAX, &arena);
    for (int32_t i = 0; e == ERR_NONE && i < batch->record_count; i++) {
        struct wire_record record = {0};
        bool got;
        e = wire_record_next(&records, &record, &got);
        struct reader key = reader_of(record.key);
        if (!slice_is_null(record.key) && reader_i16(&key) == SHARE_STATE_SNAPSHOT) {
            note_snapshot(world, state, &record);
        }
    }
    arena_fini(&arena);
    return e;
}

int64_t check_share_state_needed(const struct check_share_state *state)
{
    int64_t needed = INT64_MAX;
    for (int i = 0; i < state->count; i++) {
        needed = min_i64(needed, state->keys[i].snapshot);
    }
    return needed;
}
