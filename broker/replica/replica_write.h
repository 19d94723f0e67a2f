/* Batches go into a replica's log: on the loop, or by a thread of its log directory.
 *
 * The copy into the page cache is most of what an append costs, and it stands still now and then
 * while the system writes to the disk. So a broker with several loops leaves large writes to
 * threads, and smaller ones, too, while the loop that decides is busy. Nothing is decided there:
 * the log, the producers and the partition are as they were until the loop hears that the bytes are
 * written.
 *
 * A replica has one such write at a time. It is read, flushed and trimmed meanwhile; who wants to
 * append to it, or to change its role, calls replica_write_finish() first.
 *
 * So does the loop when a write has taken two seconds. A broker whose disk hangs then falls silent
 * and is fenced, where it would go on leading partitions to which nothing can be appended. */
#ifndef BROKER_REPLICA_WRITE_H
#define BROKER_REPLICA_WRITE_H

#include "broker/replica/replica.h"

struct replica_writer {
    /* `e` is what store_log_append() would have returned, or what the write was given up with. */
    void (*written)(struct replica_writer *writer, struct replica *r, enum err e);
};

/* Appends as store_log_append() does, and tells the writer once: before it returns, or later on the
 * loop. The bytes stay until then. No write is under way (asserted). */
void replica_write(struct replica *r, struct slice batches, int64_t now_ms,
                   struct replica_writer *writer);

static inline bool replica_is_writing(const struct replica *r)
{
    return r->write != NULL;
}

/* A write under way is over when this returns, and its writer told. The loop makes it itself unless
 * a thread has begun; then it waits as long as its own write would take. */
void replica_write_finish(struct replica *r);

/* The same for a log that is about to be abandoned: nothing is noted, the writer is told `e`. */
void replica_write_give_up(struct replica *r, enum err e);

/* The threads of a directory, if the broker has several loops. When they are stopped, their writes
 * are finished and all further ones are made on the loop. */
void replica_writes_start(struct broker_dir *dir);
void replica_writes_stop(struct broker_dir *dir);

#endif
