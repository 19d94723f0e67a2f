/* The records that simulated clients write. Each carries a number of its own, its value in the
 * ledger, so that a reader or a check can tell which one it is. Private to tests/sim/cluster/. */
#ifndef TESTS_SIM_CLUSTER_RECORD_H
#define TESTS_SIM_CLUSTER_RECORD_H

#include "base/prng.h"
#include "proto/kafka/batch.h"

enum {
    SIM_VALUE_MIN = 12,
    SIM_KEYS = 256,
    SIM_NO_KEY = -1,
    SIM_BATCH_BYTES_MAX = 2 << 20, /* decompressed */
};

struct sim_record {
    int64_t value;
    int32_t key;
    bool tombstone;
    size_t size;       /* of the value, at least SIM_VALUE_MIN */
    int64_t timestamp; /* −1: none */
    int64_t sent_us;   /* kept only in tombstones and in records without a timestamp */
};

/* Gives it a key, hot or cold, and makes some records tombstones. */
void sim_record_draw_key(struct sim_record *record, struct prng *prng);

void sim_record_add(struct wire_builder *builder, const struct sim_record *record);

/* ERR_CORRUPT: no simulated client wrote it. */
enum err sim_record_decode(const struct wire_record *from, struct sim_record *out) MUST_USE;

/* Is the control batch an abort marker? False also for one that compaction has emptied. */
enum err sim_batch_is_abort(const struct wire_batch *batch, bool *out) MUST_USE;

#endif
