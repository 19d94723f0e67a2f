/* Batches go into a replica's log: on the loop, or by a thread of its log directory.
 *
 * The copy into the page cache is most of what an append costs, and it stands still now and then
 * while the system writes to the disk. So a broker with several loops leaves large writes to
 * threads, and smaller ones, too, while the loop that decides is busy. Nothing is decided there:
 * the log, the producers and the partition are as they were until the loop hears that the bytes are
 * written.
 *
 * While a directory is slow, all its writes go to threads, whatever their size and however many
 * loops there are.
 *
 * A replica has one such write at a time. It is read, flushed and trimmed meanwhile, and its ISR
 * may change. The main loop never waits for the write: further appends are queued
 * (submit.h), and a new leader epoch, a deletion or a failed directory cancels the write or
 * is applied when it has ended (`change_waits`).
 *
 * A watchdog for each directory tells a disk that hangs from one that is slow. When writes are
 * pending and none has ended for 2 s, or a single one has run for 30 s, the broker holds its
 * heartbeats back. It is then fenced, where it would go on leading partitions to which nothing can
 * be appended. */
#ifndef BROKER_REPLICA_LOG_WRITE_H
#define BROKER_REPLICA_LOG_WRITE_H

#include "broker/replica/replica.h"

struct replica_writer {
    /* `e` is what store_log_append() would have returned, or what the write was given up with. */
    void (*written)(struct replica_writer *writer, struct replica *r, enum err e);
};

/* Is it one of the errors that writes are cancelled or refused with? Those never reached the disk.
 */
static inline bool replica_write_was_refused(enum err e)
{
    return e == ERR_NOT_LEADER_OR_FOLLOWER || e == ERR_UNKNOWN_TOPIC_OR_PARTITION ||
           e == ERR_KAFKA_STORAGE_ERROR;
}

/* Appends as store_log_append() does, and tells the writer once: before it returns, or later on the
 * loop. The bytes stay until then. No write is under way (asserted). A replica that lacks space
 * refuses with ERR_KAFKA_STORAGE_ERROR. */
void replica_write(struct replica *r, struct slice batches, int64_t now_ms,
                   struct replica_writer *writer);

static inline bool replica_is_writing(const struct replica *r)
{
    return r->write != NULL;
}

/* Takes back a write that no thread has begun: the log is as it was, the writer is told `e`.
 * False: a thread is writing, and nothing has changed. Never waits. */
bool replica_write_cancel(struct replica *r, enum err e);

/* For the end of the broker, when the log is about to be abandoned: waits for a thread that is
 * writing. Nothing is noted, the writer is told `e`. */
void replica_write_give_up(struct replica *r, enum err e);

/* The replica is deleted when its write has ended. No other log of its name is opened before. */
void replica_write_claim_name(struct replica *r);

/* Does the watchdog of any directory say that its disk hangs? */
bool replica_writes_are_stalled(const struct broker *broker);

/* The threads of a directory, if the broker has `bulk`. When they are stopped, their writes are
 * finished and all further ones are made on the loop. */
void replica_writes_start(struct broker_dir *dir);
void replica_writes_stop(struct broker_dir *dir);

#endif
