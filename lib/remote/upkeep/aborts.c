/* The aborted transactions that reach beyond a segment, for a lost range that may follow it. */
#include <stdlib.h>

#include "base/grow.h"
#include "remote/upkeep/private.h"

static int by_marker(const void *left, const void *right)
{
    const struct store_aborted_txn *a = left;
    const struct store_aborted_txn *b = right;
    return (a->last_offset > b->last_offset) - (a->last_offset < b->last_offset);
}

/* Without its sequence numbers, which the lost batches have advanced. */
static struct store_producer_entry producer_of(const struct remote_state *footer,
                                               const struct store_aborted_txn *txn)
{
    struct store_producer_entry open = remote_open_producer(txn);
    for (size_t i = 0; i < footer->producer_count; i++) {
        const struct store_producer_entry *known = &footer->producers[i];
        if (known->producer_id == txn->producer_id) {
            open.producer_epoch = known->producer_epoch;
            open.timestamp = known->timestamp;
        }
    }
    return open;
}

void verify_note_aborts(struct verify_findings *findings, const struct remote_segment *segment,
                        const struct remote_state *footer, struct arena *arena)
{
    struct store_aborted_txn *txns = NULL;
    size_t count = 0;
    for (size_t i = 0; i < footer->aborted_count; i++) {
        if (remote_is_open_at(&footer->aborted[i], segment->end_offset)) {
            txns = GROW(arena, txns, count);
            txns[count++] = footer->aborted[i];
        }
    }
    if (count == 0) {
        return;
    }
    qsort(txns, count, sizeof *txns, by_marker);
    struct store_producer_entry *producers = ARENA_ARRAY(arena, count, struct store_producer_entry);
    for (size_t i = 0; i < count; i++) {
        producers[i] = producer_of(footer, &txns[i]);
    }
    struct remote_state *open = ARENA_NEW(arena, struct remote_state);
    *open = (struct remote_state){NULL, 0, txns, count, producers, count};
    map_put(&findings->open_aborts, arena_dup(arena, MAP_KEY(segment->id)), open);
}
