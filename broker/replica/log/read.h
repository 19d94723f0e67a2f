/* Reading a replica's log without making the main loop wait for a disk.
 *
 * What is not cached is looked up by a thread on a view of the log (store/log/view.h), while the
 * replica goes on serving. A thread never refers to the replica, which may go meanwhile. */
#ifndef BROKER_REPLICA_LOG_READ_H
#define BROKER_REPLICA_LOG_READ_H

#include "broker/replica/replica.h"
#include "store/log/view.h"

/* ---- any work on a view ---- */

/* Each class has its own threads, so that a job queues only behind its like. */
enum replica_lookup_class {
    REPLICA_LOOKUP_CLIENT,  /* indexes and batch headers */
    REPLICA_LOOKUP_URGENT,  /* the same for replication or a coordinator */
    REPLICA_LOOKUP_CACHED,  /* checks a consumer's records, and reads nothing from the disk */
    REPLICA_LOOKUP_BACKLOG, /* reads a consumer's records from the disk, and checks them */
    REPLICA_LOOKUP_CLASSES
};

/* Embedded in its owner, who sets the first three members and keeps it until `done`. */
struct replica_view_job {
    store_view_fn *read; /* on a thread; its argument is the job */
    /* On the loop, always. `r` is NULL if the result is void: the log has changed or is gone. */
    void (*done)(struct replica_view_job *job, struct replica *r);
    enum replica_lookup_class cls;

    struct broker *broker;
    struct uuid topic_id;
    int32_t index;
    struct store_view *view; /* replaced by the next start; the owner frees the last one */
};

/* Segments of a view for work that goes through a log: tens of microseconds to copy. */
enum { REPLICA_VIEW_SEGMENTS = 32 };

/* The replica is online. The view begins with the segment of `offset`. */
void replica_view_start(struct replica *r, struct replica_view_job *job, int64_t offset,
                        uint32_t segments_max);

/* ---- reading at an offset ---- */

struct replica_lookup;

struct replica_read {
    struct store_read_query query;
    /* Out, unless NULL: the struct store_aborted_txn that a read_committed consumer needs. */
    struct buf *aborted;
    bool avoids_placeholders; /* store/log/placeholders.h, with the next three */
    bool is_gapless;
    bool needs_record;
    unsigned fails_on; /* enum store_empty */
    bool is_cut;       /* out: the piece ends at a placeholder, although more could be read */
    bool verifies;     /* store_log_read_verified() */
    bool urgent;
    net_fn *ready;
    void *arg;
    struct replica_lookup *lookup; /* NULL at first */
};

/* store_log_read(), or ERR_WOULD_BLOCK: `read->lookup` is set, and ready(arg) is called when a
 * thread has done its part. The caller then repeats the read with that lookup, and in the end frees
 * it. The result reaches no further than the query that the lookup was started for. */
enum err replica_read(struct replica *r, struct replica_read *read,
                      struct store_read *out) MUST_USE;

/* At any time; `ready` is not called afterwards. NULL is allowed. */
void replica_lookup_free(struct replica_lookup *lookup);

/* Runs work(arg) on a thread that may wait for a disk, then done(arg) on the loop: for pieces that
 * are pinned. */
void replica_read_on_thread(struct broker *broker, net_fn *work, net_fn *done, void *arg);

/* ---- timestamps of segments ---- */

/* Has threads load them as store_log_load_timestamps() does, from the segment of `offset` on,
 * unless that is under way. loaded(r), which may be NULL, is called after every few segments. */
void replica_preload(struct replica *r, int64_t offset, int64_t until_ms,
                     void (*loaded)(struct replica *r));

/* ---- start and end ---- */

void replica_reads_start(struct broker *broker);

/* Waits for the threads; every `done` is called. */
void replica_reads_stop(struct broker *broker);

#endif
