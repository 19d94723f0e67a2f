/* See state_records.h. */
#include "broker/coordinator/state_records.h"

#include "base/mem.h"
#include "proto/kafka/legacy.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

/* After so many looks a record counts as the only one of its key. It is replayed then, in vain at
 * worst, and nobody can make the search long by choosing names. */
enum { LOOKS_MAX = 16, UNFOLDED_BYTES_MAX = 128 << 20, ROOM_MIN = 64, WINDOW = 16 };

/* Records whose keys the processor fetches, while the next ones are read. */
struct window {
    struct state_record records[WINDOW];
    uint64_t hashes[WINDOW];
    int count;
};

struct reading {
    struct state_records *out;
    int64_t from;
    int16_t alone_max;
    struct slice *keys; /* of the records that are kept; null: the slot is free */
    size_t mask;
    struct buf records;     /* struct wire_record, of one batch */
    struct arena converted; /* batches made of messages of the old formats */
    struct window window;
};

static bool stands_alone(const struct reading *reading, const struct wire_batch *batch,
                         const struct wire_record *record)
{
    return (batch->attributes & (WIRE_BATCH_TRANSACTIONAL | WIRE_BATCH_CONTROL)) == 0 &&
           record->key.len >= sizeof(int16_t) &&
           (int16_t)load_u16(record->key.data) <= reading->alone_max;
}

/* Notes the key; true: a newer record has it. */
static bool is_replaced(struct reading *reading, struct slice key, uint64_t at)
{
    for (int looks = 0; looks < LOOKS_MAX; looks++, at++) {
        struct slice *slot = &reading->keys[at & reading->mask];
        if (slice_is_null(*slot)) {
            *slot = key;
            return false;
        }
        if (slice_eq(*slot, key)) {
            return true;
        }
    }
    return false;
}

static void keep(struct state_records *out, const struct state_record *record)
{
    MEM_GROW(out->list, out->count, out->room);
    struct state_record *kept = &out->list[out->count++];
    *kept = *record;
    kept->batch.bytes = SLICE_NULL;
    if (wire_batch_compression(&record->batch) == WIRE_COMPRESSION_NONE) {
        kept->record.key = arena_dup(&out->arena, record->record.key);
        kept->record.value = arena_dup(&out->arena, record->record.value);
        kept->record.headers = arena_dup(&out->arena, record->record.headers);
    }
}

static void empty_window(struct reading *reading)
{
    struct window *w = &reading->window;
    for (int i = 0; i < w->count; i++) {
        const struct state_record *next = &w->records[i];
        if (!stands_alone(reading, &next->batch, &next->record) ||
            !is_replaced(reading, next->record.key, w->hashes[i])) {
            keep(reading->out, next);
        }
    }
    w->count = 0;
}

static void add(struct reading *reading, const struct wire_batch *batch,
                const struct wire_record *record)
{
    struct window *w = &reading->window;
    uint64_t hash = XXH3_64bits(record->key.data, record->key.len);
    __builtin_prefetch(&reading->keys[hash & reading->mask], 1);
    w->hashes[w->count] = hash;
    w->records[w->count++] = (struct state_record){*record, *batch};
    if (w->count == WINDOW) {
        empty_window(reading);
    }
}

/* Its records, from the last to the first. */
static enum err read_batch(struct reading *reading, const struct wire_batch *batch)
{
    struct wire_records it;
    struct wire_record record;
    bool got = true;
    buf_reset(&reading->records);
    TRY(wire_records_open(&it, batch, UNFOLDED_BYTES_MAX, &reading->out->arena));
    for (;;) {
        TRY(wire_record_next(&it, &record, &got));
        if (!got) {
            break;
        }
        if (record.offset >= reading->from) {
            buf_put(&reading->records, &record, sizeof record);
        }
    }
    const struct wire_record *records = (const void *)reading->records.data;
    for (size_t i = reading->records.len / sizeof record; i > 0; i--) {
        add(reading, batch, &records[i - 1]);
    }
    return ERR_NONE;
}

/* Batches can only be found from the first to the last: notes where they are. */
static enum err find_batches(struct reading *reading, struct slice bytes, struct buf *starts)
{
    struct wire_batches it = wire_batches_of(bytes);
    for (;;) {
        struct wire_batch batch;
        bool got;
        TRY(wire_any_batch_next(&it, UNFOLDED_BYTES_MAX, &reading->converted, &batch, &got));
        if (!got) {
            return ERR_NONE;
        }
        TRY(wire_batch_check_crc(&batch));
        if (starts->len > 0 && batch.base_offset < reading->out->end) {
            return ERR_CORRUPT;
        }
        buf_put(starts, &batch.bytes, sizeof batch.bytes);
        reading->out->end = wire_batch_last_offset(&batch) + 1;
    }
}

static enum err read_all(struct reading *reading, struct slice bytes, struct buf *starts)
{
    TRY(find_batches(reading, bytes, starts));
    const struct slice *batches = (const void *)starts->data;
    for (size_t i = starts->len / sizeof *batches; i > 0; i--) {
        struct wire_batch batch;
        TRY(wire_batch_parse(batches[i - 1], &batch));
        TRY(read_batch(reading, &batch));
    }
    empty_window(reading);
    return ERR_NONE;
}

static void turn_around(struct state_records *records)
{
    for (size_t i = 0; i < records->count / 2; i++) {
        struct state_record *other = &records->list[records->count - 1 - i];
        struct state_record first = records->list[i];
        records->list[i] = *other;
        *other = first;
    }
}

enum err state_records_read(struct state_records *records, struct slice bytes, int64_t from,
                            int16_t alone_max)
{
    struct reading reading = {
        .out = records, .from = from, .alone_max = alone_max, .mask = ROOM_MIN - 1};
    struct buf starts = {0};
    *records = (struct state_records){.end = from};
    /* A commit takes a hundred bytes, so that most slots are free. */
    while (reading.mask < bytes.len / 64) {
        reading.mask = reading.mask * 2 + 1;
    }
    reading.keys = mem_zalloc(reading.mask + 1, sizeof *reading.keys);
    enum err e = read_all(&reading, bytes, &starts);
    mem_free(reading.keys);
    buf_fini(&reading.records);
    arena_fini(&reading.converted);
    buf_fini(&starts);
    turn_around(records);
    return e;
}

void state_records_fini(struct state_records *records)
{
    mem_free(records->list);
    records->list = NULL;
    arena_fini(&records->arena);
}
