/* For ListOffsets: the timestamps of the records at given offsets, from which a coordinator knows
 * the lag of its groups in time. It reads only batch headers, and never waits for a disk. */
#ifndef BROKER_API_RECORD_TIMES_H
#define BROKER_API_RECORD_TIMES_H

#include "broker/replica/replica.h"

/* Embedded in its owner, who sets the first five members and zeroes the rest. */
struct record_times {
    const int64_t *offsets;
    int64_t *times; /* out, for each offset: as Times in the schema */
    int32_t count;
    net_fn *ready;
    void *arg;

    int32_t done; /* so many of `times` are set */
    int64_t from; /* behind the batches without records that were skipped for the next */
    int skipped;
    struct queue_headers *headers;
};

/* Goes on in the log of an online replica. ERR_WOULD_BLOCK: ready(arg) will be called, and then
 * this is to be called again. There is no other error. */
enum err record_times_step(struct record_times *t, struct replica *r) MUST_USE;

/* At any time; `ready` is not called afterwards. */
void record_times_fini(struct record_times *t);

#endif
