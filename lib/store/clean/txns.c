/* See txns.h. */
#include "store/clean/txns.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/search.h"

static int compare(const void *a, const void *b)
{
    const struct store_aborted_txn *x = a;
    const struct store_aborted_txn *y = b;
    if (x->producer_id != y->producer_id) {
        return x->producer_id < y->producer_id ? -1 : 1;
    }
    return x->first_offset == y->first_offset ? 0 : x->first_offset < y->first_offset ? -1 : 1;
}

void clean_txns_init(struct clean_txns *txns, struct store_aborted_txn *take, size_t count)
{
    *txns = (struct clean_txns){.aborted = take, .aborted_count = count};
    if (count > 0) {
        qsort(take, count, sizeof *take, compare);
    }
}

void clean_txns_fini(struct clean_txns *txns)
{
    map_free_values(&txns->seen);
    mem_free(txns->aborted);
    txns->aborted = NULL;
}

/* The producer's last one that began at or below `offset`, if it had not ended by then. */
static const struct store_aborted_txn *find(const struct clean_txns *txns, int64_t producer_id,
                                            int64_t offset)
{
    const struct store_aborted_txn *all = txns->aborted;
    size_t low = BISECT(i, txns->aborted_count,
                        all[i].producer_id < producer_id ||
                            (all[i].producer_id == producer_id && all[i].first_offset <= offset));
    const struct store_aborted_txn *txn = low == 0 ? NULL : &all[low - 1];
    return txn != NULL && txn->producer_id == producer_id && txn->last_offset >= offset ? txn
                                                                                        : NULL;
}

bool clean_txns_is_aborted(const struct clean_txns *txns, const struct wire_batch *batch)
{
    return wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL) &&
           find(txns, batch->producer_id, batch->base_offset) != NULL;
}

void clean_txns_data(struct clean_txns *txns, const struct wire_batch *batch)
{
    if (wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL) &&
        map_get(&txns->seen, MAP_KEY(batch->producer_id)) == NULL) {
        int64_t *id = MEM_NEW(int64_t);
        *id = batch->producer_id;
        map_put(&txns->seen, MAP_KEY(*id), id);
    }
}

bool clean_txns_marker(struct clean_txns *txns, const struct wire_batch *batch,
                       const struct store_aborted_txn **aborted)
{
    int64_t offset = wire_batch_last_offset(batch);
    *aborted = find(txns, batch->producer_id, offset);
    if (*aborted != NULL && (*aborted)->last_offset != offset) {
        *aborted = NULL;
    }
    int64_t *id = map_remove(&txns->seen, MAP_KEY(batch->producer_id));
    bool had_data = id != NULL;
    mem_free(id);
    return had_data;
}
