/* See empties.h. */
#include "store/segment/empties.h"

#include "proto/kafka/batch.h"

size_t empties_behind(const struct empties *e, int64_t position)
{
    size_t low = 0;
    size_t high = empties_count(e);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (empties_at(e, middle).position > position) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

/* Replaces what is known between the first and the last of `found`. */
static void splice(struct empties *e, const struct empty_batch *found, size_t count)
{
    size_t from = empties_behind(e, (int64_t)found[0].position - 1) * sizeof *found;
    size_t to = empties_behind(e, found[count - 1].position) * sizeof *found;
    size_t bytes = count * sizeof *found;
    size_t rest = e->sorted.len - to;
    (void)buf_room(&e->sorted, bytes);
    memmove(e->sorted.data + from + bytes, e->sorted.data + to, rest);
    memcpy(e->sorted.data + from, found, bytes);
    e->sorted.len = from + bytes + rest;
}

void empties_note(struct empties *e, const struct store_batch *batch, uint32_t position)
{
    if (batch->record_count == 0) {
        bool is_marker = (batch->attributes & WIRE_BATCH_CONTROL) != 0;
        splice(e, &(struct empty_batch){position & INT32_MAX, is_marker}, 1);
    }
}

void empties_merge(struct empties *e, const struct empties *found)
{
    if (empties_count(found) > 0) {
        splice(e, (const void *)found->sorted.data, empties_count(found));
    }
}

void empties_clear(struct empties *e)
{
    buf_fini(&e->sorted);
}
