/* Replicas of a compacted topic have the same last record of each key. */
#include "base/arena.h"
#include "base/map.h"
#include "jepsen/check/array.h"
#include "jepsen/check/replicas/replica.h"
#include "jepsen/check/replicas/replicas.h"

struct entry {
    struct slice key;
    struct slice value;
    int64_t offset;
    int64_t producer_id;
    int64_t ended_at; /* the offset of its transaction's marker, or its own; INT64_MAX: open */
    bool aborted;
    struct entry *earlier; /* in its open transaction */
};

/* The records of a replica, and what they amount to at the offset where the comparison ends. */
struct content {
    struct arena arena;
    struct entry **records; /* by offset */
    uint32_t count;
    uint32_t compared;   /* the first so many are below the end */
    struct map open;     /* by producer id: the newest record of its open transaction */
    struct map last;     /* by key: the last committed record */
    struct map replaced; /* by key: a record committed between the end and the high watermark */
};

static void add(struct content *content, const struct wire_batch *batch,
                const struct wire_record *record)
{
    struct entry *entry = ARENA_NEW(&content->arena, struct entry);
    *entry = (struct entry){.key = arena_dup(&content->arena, record->key),
                            .value = arena_dup(&content->arena, record->value),
                            .offset = record->offset,
                            .producer_id = batch->producer_id,
                            .ended_at = record->offset};
    if (wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL)) {
        entry->ended_at = INT64_MAX;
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
        entry->ended_at = marker->offset;
        entry->aborted = type == WIRE_CONTROL_ABORT;
    }
}

static void evaluate(struct content *content, int64_t end, int64_t high_watermark)
{
    map_fini(&content->open);
    content->open = (struct map){0};
    for (uint32_t i = 0; i < content->count; i++) {
        struct entry *entry = content->records[i];
        bool counts = !entry->aborted && !slice_is_null(entry->key);
        content->compared += entry->offset < end;
        if (entry->offset < end && entry->ended_at >= end) {
            map_put(&content->open, MAP_KEY(entry->producer_id), entry);
        }
        if (counts && entry->ended_at < end) {
            map_put(&content->last, entry->key, entry);
        } else if (counts && entry->ended_at < high_watermark) {
            map_put(&content->replaced, entry->key, entry);
        }
    }
}

static void read_all(struct content *content, const struct replica *replica, int64_t end)
{
    struct replica_log log;
    replica_log_open(&log, replica->dir);
    while (replica_log_next(&log)) {
        struct wire_records records;
        struct wire_record record;
        bool got = wire_records_open(&records, &log.batch, REPLICA_BATCH_BYTES_MAX,
                                     &content->arena) == ERR_NONE;
        while (got && wire_record_next(&records, &record, &got) == ERR_NONE && got) {
            if (!wire_batch_has(&log.batch, WIRE_BATCH_CONTROL)) {
                add(content, &log.batch, &record);
            } else {
                end_transaction(content, log.batch.producer_id, &record);
            }
        }
    }
    replica_log_close(&log);
    evaluate(content, end, replica->high_watermark);
}

static void content_fini(struct content *content)
{
    map_fini(&content->open);
    map_fini(&content->last);
    map_fini(&content->replaced);
    mem_free(content->records);
    arena_fini(&content->arena);
}

static void compare_offsets(struct report *report, const struct replica *replicas[2],
                            const struct content contents[2])
{
    uint32_t at[2] = {0, 0};
    while (at[0] < contents[0].compared && at[1] < contents[1].compared) {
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
 * record at all are the same. The one that lacks the newer of the two records may have replaced it
 * by one that is committed beyond the end (X-COMPACTED). */
static void compare_keys(struct report *report, const struct replica *replicas[2],
                         const struct content *first, const struct content *second)
{
    size_t at = 0;
    const struct entry *entry;
    while ((entry = map_next(&first->last, &at)) != NULL) {
        const struct entry *other = map_get(&second->last, entry->key);
        const struct content *lacks =
            other != NULL && other->offset > entry->offset ? first : second;
        if (!slice_is_null(entry->value) && (other == NULL || other->offset != entry->offset) &&
            map_get(&lacks->replaced, entry->key) == NULL) {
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
