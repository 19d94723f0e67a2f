/* Compares the replicas of a compacted partition that may have lost records, and those of a
 * coordinator's (G-RECOVER).
 *
 * No model says what is left, and each replica has compacted at its own time (X-COMPACTED). Where
 * two have a batch or a record at an offset, it must be the same. Unless records may be lost, each
 * has the newest committed record of every key (G-COMPACT). After a loss too, they agree on the
 * last value of each key. */
#include "base/crc32c.h"
#include "base/grow.h"
#include "base/map.h"
#include "tests/sim/cluster/check/state.h"

/* ---- the newest record of each key ---- */

struct check_key {
    struct slice key;
    int64_t newest; /* its offset; INT64_MAX: a tombstone or of a transaction, so it may go */
};

static struct check_key *find_key(struct sim_world *world, struct check_partition *p,
                                  struct slice key)
{
    for (int i = 0; i < p->key_count; i++) {
        if (slice_eq(p->keys[i].key, key)) {
            return &p->keys[i];
        }
    }
    p->keys = GROW(&world->arena, p->keys, p->key_count);
    p->keys[p->key_count].key = arena_dup(&world->arena, key);
    return &p->keys[p->key_count++];
}

enum err check_keys_add(struct sim_world *world, struct check_partition *p,
                        const struct wire_batch *batch)
{
    struct arena arena = {0};
    struct wire_records records;
    if (wire_batch_has(batch, WIRE_BATCH_CONTROL)) {
        return ERR_NONE;
    }
    enum err e = wire_records_open(&records, batch, SIM_BATCH_BYTES_MAX, &arena);
    for (int32_t i = 0; e == ERR_NONE && i < batch->record_count; i++) {
        struct wire_record record = {0};
        bool got;
        e = wire_record_next(&records, &record, &got);
        if (e == ERR_NONE && !slice_is_null(record.key)) {
            bool may_go =
                slice_is_null(record.value) || wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL);
            find_key(world, p, record.key)->newest = may_go ? INT64_MAX : record.offset;
        }
    }
    arena_fini(&arena);
    return e;
}

/* ---- the comparison ---- */

/* What the replicas so far have at an offset. */
struct remain {
    bool has_batch;
    uint32_t holders; /* the machines with a record there, as bits */
    struct slice key;
    bool is_tombstone;
    bool is_transactional;
    struct check_batch batch;
    uint32_t record_crc; /* of its key and value */
};

struct comparison {
    const struct check_partition *partition;
    struct arena arena;
    struct buf bytes;
    struct remain *remains; /* by offset */
    int64_t count;
    const struct sim_machine *m;    /* whose replica is read */
    int64_t to;                     /* its high watermark */
    uint32_t compared;              /* the machines so far */
    int64_t common_from, common_to; /* the committed offsets that all their logs span */
    int64_t wrong; /* the offset of a batch that differs or cannot be read; −1: none */
};

static enum err compare_place(struct comparison *c, const struct store_batch *batch)
{
    while (c->count <= batch->last_offset) {
        c->remains = GROW(&c->arena, c->remains, c->count);
        c->remains[c->count++] = (struct remain){0};
    }
    for (int64_t i = batch->base_offset; i <= batch->last_offset; i++) {
        struct remain *r = &c->remains[i];
        if (r->has_batch &&
            (r->batch.base_offset != batch->base_offset ||
             r->batch.last_offset != batch->last_offset || r->batch.epoch != batch->leader_epoch)) {
            return ERR_CORRUPT;
        }
        r->has_batch = true;
        r->batch = check_batch_of(batch);
    }
    return check_log_matches(&c->partition->copied, batch, true) ? ERR_NONE : ERR_CORRUPT;
}

static enum err compare_records(struct comparison *c, const struct store_batch *batch)
{
    struct wire_batch whole;
    struct wire_records records;
    TRY(check_read_batch(batch, &c->bytes, &whole));
    TRY(wire_records_open(&records, &whole, SIM_BATCH_BYTES_MAX, &c->arena));
    for (int32_t i = 0; i < whole.record_count; i++) {
        struct wire_record record;
        bool got;
        TRY(wire_record_next(&records, &record, &got));
        struct remain *r = &c->remains[record.offset];
        uint32_t crc =
            crc32c(crc32c(0, record.key.data, record.key.len), record.value.data, record.value.len);
        if (r->holders != 0 && r->record_crc != crc) {
            return ERR_CORRUPT;
        }
        r->holders |= 1U << c->m->index;
        r->key = arena_dup(&c->arena, record.key);
        r->is_tombstone = slice_is_null(record.value);
        r->is_transactional = wire_batch_has(&whole, WIRE_BATCH_TRANSACTIONAL);
        r->record_crc = crc;
    }
    return ERR_NONE;
}

static bool each_batch(void *arg, const struct store_batch *batch)
{
    struct comparison *c = arg;
    if (batch->last_offset >= c->to) {
        return false;
    }
    if (compare_place(c, batch) != ERR_NONE || compare_records(c, batch) != ERR_NONE) {
        c->wrong = batch->base_offset;
    }
    return c->wrong < 0;
}

static void check_keys(const struct comparison *c, const char *topic)
{
    const struct check_partition *p = c->partition;
    for (int i = 0; i < p->key_count; i++) {
        int64_t offset = p->keys[i].newest;
        if (offset < c->to &&
            (offset >= c->count || (c->remains[offset].holders & 1U << c->m->index) == 0)) {
            sim_fail(c->m->world, "CompactionKeeps: a replica lacks the newest record of a key",
                     "%s %s-%d at offset %" PRId64, c->m->name, topic, p->index, offset);
        }
    }
}

/* A value that is the last of its key on one replica is that on all. A transaction's record may be
 * aborted, so what precedes it is not judged. */
static void check_last_values(struct sim_world *world, struct comparison *c, const char *topic)
{
    ASSERT(c->common_from >= 0);
    struct map by_key = {0}; /* the machines that have a newer record */
    for (int64_t offset = c->count - 1; offset >= c->common_from && !world->failed; offset--) {
        const struct remain *r = &c->remains[offset];
        if (r->key.len == 0) {
            continue;
        }
        uint32_t *newer = map_get(&by_key, r->key);
        if (newer == NULL) {
            newer = ARENA_NEW(&c->arena, uint32_t);
            map_put(&by_key, r->key, newer);
        }
        *newer |= r->is_transactional || offset >= c->common_to ? c->compared : 0;
        uint32_t last_on = r->is_tombstone ? 0 : r->holders & ~*newer;
        if (last_on != 0 && last_on != c->compared) {
            sim_fail(world, "SameLastValue: replicas in sync differ in the last value of a key",
                     "%s %s-%d at offset %" PRId64,
                     world->machines[__builtin_ctz(c->compared & ~last_on)].name, topic,
                     c->partition->index, offset);
        }
        *newer |= r->holders;
    }
    map_fini(&by_key);
}

void check_remains(struct sim_checks *checks, const struct check_partition *p)
{
    struct comparison c = {
        .partition = p, .common_from = check_remote_end(p), .common_to = INT64_MAX, .wrong = -1};
    const char *topic = "";
    sim_tally(checks->world->report, "compacted logs compared after a loss",
              p->standing == CHECK_LOST);
    for (int i = 0; i < checks->world->count && !checks->world->failed; i++) {
        struct sim_machine *m = &checks->world->machines[i];
        struct broker_server_partition view;
        if (m->broker == NULL ||
            !broker_server_partition_find(m->broker, p->topic_id, p->index, &view) ||
            view.log == NULL ||
            sim_is_log_damaged(m, slice_str(view.topic), view.index) /* X-DAMAGE */) {
            continue;
        }
        c.m = m;
        c.to = view.state->high_watermark;
        c.compared |= 1U << m->index;
        c.common_from = max_i64(c.common_from, store_log_start_offset(view.log));
        c.common_to = min_i64(c.common_to, c.to);
        topic = view.topic;
        check_look(m);
        enum err e = store_log_scan(view.log, store_log_start_offset(view.log), each_batch, &c);
        check_look_done(m);
        if (e != ERR_NONE || c.wrong >= 0) {
            sim_fail(checks->world, "LogMatching: compacted logs differ",
                     "%s %s-%d at offset %" PRId64, m->name, view.topic, view.index, c.wrong);
        } else if (p->standing == CHECK_KEPT) {
            check_keys(&c, view.topic);
        }
    }
    if (!p->has_allowed_unclean || p->standing != CHECK_LOST) { /* X-UNCLEAN */
        check_last_values(checks->world, &c, topic);
    }
    buf_fini(&c.bytes);
    arena_fini(&c.arena);
}
