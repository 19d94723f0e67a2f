/* A replica on the disk of a broker that does not run, batch by batch. Nothing is written.
 *
 * `struct replica_log log; replica_log_open(&log, dir); while (replica_log_next(&log)) …;
 * replica_log_close(&log);` */
#ifndef JEPSEN_CHECK_REPLICAS_REPLICA_H
#define JEPSEN_CHECK_REPLICAS_REPLICA_H

#include "store/store.h"
#include "proto/kafka/batch.h"

#define REPLICA_BATCH_BYTES_MAX (256u << 20) /* decompressed */

struct replica_log {
    const char *dir;
    struct store_names names; /* of the directory, sorted */
    size_t next;              /* the name to look at next */
    struct buf content;       /* of a segment */
    struct arena converted;   /* the batch, if it was made of an old message */
    struct wire_batches rest;
    struct wire_batch batch;
};

/* A directory that cannot be read ends the program, here and below. */
void replica_log_open(struct replica_log *log, const char *dir);
void replica_log_close(struct replica_log *log);

/* The base offset of its first segment. */
int64_t replica_log_start(const struct replica_log *log);

/* The next batch; false: the log ends, or what comes is no batch (a write that was cut off, or room
 * written ahead). */
bool replica_log_next(struct replica_log *log);

#endif
