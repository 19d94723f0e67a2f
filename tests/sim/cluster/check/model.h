/* The model of a compacted partition, which model.c builds and compaction.c compares replicas with.
 *
 * The model has every committed record: it reads a batch as soon as one replica's high watermark
 * has passed it, which is before any cleaner may touch it. */
#ifndef TESTS_SIM_CLUSTER_CHECK_MODEL_H
#define TESTS_SIM_CLUSTER_CHECK_MODEL_H

#include "broker/partition/producer.h"
#include "tests/sim/cluster/check/state.h"

enum kind { KIND_COMMITTED, KIND_OPEN, KIND_ABORTED, KIND_MARKER };

struct entry {
    enum kind kind;
    struct sim_record record;
    int64_t producer_id;
    int64_t marker; /* the offset of the one that ended its transaction; 0: none */
    int64_t seen_us;
};

struct check_model {
    struct entry *entries; /* by offset */
    int64_t count;
    struct producer_batch *producers; /* the last batch of each that makes no transactions */
    int producer_count;
    int64_t newest[SIM_KEYS]; /* the offset of the newest committed record; −1: none */
};

#endif
