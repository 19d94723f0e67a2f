/* Aborted transactions; see aborted.h. */
#include "proto/kafka/aborted.h"

#include <stdlib.h>

/* A marker is a record of a few bytes. */
enum { MARKER_BYTES_MAX = 1 << 20 };

static int compare(const void *a, const void *b)
{
    const WIRE_ABORTED_TRANSACTION *x = a;
    const WIRE_ABORTED_TRANSACTION *y = b;
    return x->first_offset == y->first_offset ? 0 : x->first_offset < y->first_offset ? -1 : 1;
}

/* Brokers name them in the order in which they end. */
void wire_aborted_init(struct wire_aborted *aborted,
                       const struct wire_fetch_response_responses_partitions *of)
{
    size_t count = (size_t)max_i64(of->aborted_transactions_count, 0);
    *aborted = (struct wire_aborted){.transactions_count = (int32_t)count};
    aborted->producers = ARENA_ARRAY(&aborted->arena, count + 1, int64_t);
    aborted->transactions = ARENA_ARRAY(&aborted->arena, count + 1, WIRE_ABORTED_TRANSACTION);
    for (size_t i = 0; i < count; i++) {
        aborted->transactions[i] = of->aborted_transactions[i];
    }
    qsort(aborted->transactions, count, sizeof *aborted->transactions, compare);
}

void wire_aborted_fini(struct wire_aborted *aborted)
{
    arena_fini(&aborted->arena);
}

static bool is_aborted(const struct wire_aborted *aborted, int64_t producer)
{
    for (int32_t i = 0; i < aborted->count; i++) {
        if (aborted->producers[i] == producer) {
            return true;
        }
    }
    return false;
}

static void forget_producer(struct wire_aborted *aborted, int64_t producer)
{
    for (int32_t i = 0; i < aborted->count; i++) {
        if (aborted->producers[i] == producer) {
            aborted->producers[i--] = aborted->producers[--aborted->count];
        }
    }
}

enum err wire_marker_aborts(const struct wire_batch *batch, bool *aborts)
{
    struct arena arena = {0};
    struct wire_records records;
    struct wire_record record;
    int16_t type = -1;
    bool got = false;
    enum err e = wire_records_open(&records, batch, MARKER_BYTES_MAX, &arena);
    if (e == ERR_NONE) {
        e = wire_record_next(&records, &record, &got);
    }
    if (e == ERR_NONE && got) {
        e = wire_control_key_decode(record.key, &type);
    }
    *aborts = type == WIRE_CONTROL_ABORT;
    arena_fini(&arena);
    return e;
}

/* An abort marker ends the transaction of its producer. */
static enum err take_marker(struct wire_aborted *aborted, const struct wire_batch *batch)
{
    bool aborts = false;
    TRY(wire_marker_aborts(batch, &aborts));
    if (aborts) {
        forget_producer(aborted, batch->producer_id);
    }
    return ERR_NONE;
}

enum err wire_aborted_hides(struct wire_aborted *aborted, const struct wire_batch *batch,
                            bool *hidden)
{
    while (aborted->next < aborted->transactions_count &&
           aborted->transactions[aborted->next].first_offset <= wire_batch_last_offset(batch)) {
        aborted->producers[aborted->count++] = aborted->transactions[aborted->next++].producer_id;
    }
    *hidden = true;
    if (wire_batch_has(batch, WIRE_BATCH_CONTROL)) { /* it tells of transactions */
        return aborted->count > 0 ? take_marker(aborted, batch) : ERR_NONE;
    }
    *hidden =
        wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL) && is_aborted(aborted, batch->producer_id);
    return ERR_NONE;
}
