/* Replicas of a compacted topic have the same last record of each key. */
#include "base/arena.h"
#include "base/map.h"
#include "jepsen/check/array.h"
#include "jepsen/check/replicas/replica.h"
#include "jepsen/check/replicas/replicas.h"

#define BATCH_BYTES_MAX (256u << 20)

enum state { COMMITTED, OPEN, ABORTED };

struct entry {
    struct slice key;
    struct slice value;
    int64_t offset;
    int64_t producer_id;
    enum state state;
    struct entry *earlier; /* in its open transaction */
};

/* All records of a replica below an offset. */
struct content {
    struct arena arena;
    struct entry **records; /* by offset */
    uint32_t count;
    struct map open;  /* by producer id: the newest record of its open transaction */
    struct map last;  /* by key: the last committed record */
    struct map later; /* by key: a record that is not below the offset */
};

static void add(struct content *content, const struct wire_batch *batch,
                const struct wire_record *record, int64_t end)
{
    struct entry *entry = ARENA_NEW(&content->arena, struct entry);
    *entry = (struct entry){.key = arena_dup(&content->arena, record->key),
                            .value = arena_dup(&content->arena, record->value),
                            .offset = record->offset,
                            .producer_id = batch->producer_id};
    if (record->offset >= end) {
        map_put(&content->later, entry->key, entry);
        return;
    }
    if (wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL)) {
        entry->state = OPEN;
        entry->earlier = map_remove(&content->open, MAP_KEY(entry->producer_id));
        map_put(&content->open, MAP_KEY(entry->producer_id), entry);
    }
    content->records = array_room(content->records, content->count, sizeof *content->records);
    content->records[content->count++] = entry;
}

static void end_transaction(struct content *content, int64_t producer_id,
                            const struct wire_record *marker)
{
    int16_t type;
    if (wire_control_key_decode(marker->key, &type) != ERR_NONE || type > WIRE_CONTROL_COMMIT) {
        return;
    }
    for (struct entry *entry = map_remove(&content->open, MAP_KEY(producer_id)); entry != NULL;
         entry = entry->earlier) {
        entry->state = type == WIRE_CONTROL_COMMIT ? COMMITTED : ABORTED;
    }
}

static void read_all(struct content *content, const struct replica *replica, int64_t end)
{
    struct replica_log log;
    replica_log_open(&log, replica->dir);
    while (replica_log_next(&log)) {
        struct wire_records records;
        struct wire_record record;
        bool got =
            wire_records_open(&records, &log.batch, BATCH_BYTES_MAX, &content->arena) == ERR_NONE;
        while (got && wire_record_next(&records, &record, &got) == ERR_NONE && got) {
            if (!wire_batch_has(&log.batch, WIRE_BATCH_CONTROL)) {
                add(content, &log.batch, &record, end);
            } else if (record.offset < end) {
                end_transaction(content, log.batch.producer_id, &record);
            }
        }
    }
    replica_log_close(&log);
    for (uint32_t i = 0; i < content->count; i++) {
        struct entry *entry = content->records[i];
        if (entry->state == COMMITTED && !slice_is_null(entry->key)) {
            map_put(&content->last, entry->key, entry);
        }
    }
}

static void content_fini(struct content *content)
{
    map_fini(&content->open);
    map_fini(&content->last);
    map_fini(&content->later);
    mem_free(content->records);
    arena_fini(&content->arena);
}

static void compare_offsets(struct report *report, const struct replica *replicas[2],
                            const struct content contents[2])
{
    uint32_t at[2] = {0, 0};
    while (at[0] < contents[0].count && at[1] < contents[1].count) {
        const struct entry *a = contents[0].records[at[0]];
        const struct entry *b = contents[1].records[at[1]];
        if (a->offset == b->offset && !(slice_eq(a->key, b->key) && slice_eq(a->value, b->value))) {
            struct finding *finding = replicas_differ(report, replicas[0], replicas[1], a->offset);
            if (finding != NULL) {
                buf_put_str(&finding->text, "two records");
            }
            return;
        }
        at[0] += a->offset <= b->offset;
        at[1] += b->offset <= a->offset;
    }
}

static void tell(struct report *report, const struct replica *replicas[2],
                 const struct entry *entry, const char *what)
{
    struct finding *finding = replicas_differ(report, replicas[0], replicas[1], entry->offset);
    if (finding != NULL) {
        buf_printf(&finding->text, "%s in the first, and not in the second", what);
    }
}

/* A key that has a value in the first has it from the same record in the second. A tombstone and no
 * record at all are the same. */
static void compare_keys(struct report *report, const struct replica *replicas[2],
                         const struct content *first, const struct content *second)
{
    size_t at = 0;
    const struct entry *entry;
    while ((entry = map_next(&first->last, &at)) != NULL) {
        const struct entry *other = map_get(&second->last, entry->key);
        if (!slice_is_null(entry->value) && (other == NULL || other->offset != entry->offset) &&
            map_get(&first->later, entry->key) == NULL &&
            map_get(&second->later, entry->key) == NULL) {
            tell(report, replicas, entry, "the last committed record of its key");
            return;
        }
    }
    for (at = 0; (entry = map_next(&first->open, &at)) != NULL;) {
        const struct entry *other = map_get(&second->open, MAP_KEY(entry->producer_id));
        if (other == NULL || other->offset != entry->offset) {
            tell(report, replicas, entry, "its transaction is open");
            return;
        }
    }
}

void replicas_compare_compacted(struct report *report, const struct replica *a,
                                const struct replica *b, int64_t end)
{
    struct content contents[2] = {0};
    read_all(&contents[0], a, end);
    read_all(&contents[1], b, end);
    const struct replica *forth[2] = {a, b};
    const struct replica *back[2] = {b, a};
    compare_offsets(report, forth, contents);
    compare_keys(report, forth, &contents[0], &contents[1]);
    compare_keys(report, back, &contents[1], &contents[0]);
    content_fini(&contents[0]);
    content_fini(&contents[1]);
}
