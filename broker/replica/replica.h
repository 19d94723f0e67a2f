/* The room of the replicas: one partition hosted here, its log, its replication state
 * (broker/partition/), and who waits. Beside this header there are
 *
 *   replicas.h       all of them, opened and changed as the metadata say
 *   dirs.h           the log directories, each of which may fail alone
 *   replica_place.h  in which directory a replica is, and should be
 *   broker/replica/move/move.h   moving it to another one
 *   broker/replica/log/trim.h   the beginning of its log: DeleteRecords, the low watermark
 *   broker/replica/log/read.h   reading its log without waiting for a disk
 *   broker/replica/log/txn.h    transactions in its log
 *   broker/replica/log/compact.h  its compaction
 *   broker/replica/log/cut.h    for the fetchers: cutting a log that has other records than its
 * leader's, broker/replica/log/log.h    what goes with appended batches, broker/replica/log/write.h
 * who writes them, broker/replica/log/flush.h  and when they count broker/replica/log/submit.h
 * appends of clients; inspect.h, validate.h and codecs.h for what comes before traffic.h what is
 * counted of it
 *
 * Produce, Fetch, the replica fetchers and the group coordinator work on this. Everything happens
 * on the broker's loop. A replica lives as long as the metadata says that this broker hosts it;
 * who waits on it is told before it goes.
 *
 * The hot path: replica_submit() stamps offset and epoch into the caller's bytes and makes one
 * write of them; replica_read() names a range of the segment file, which the connection sends. */
#ifndef BROKER_REPLICA_H
#define BROKER_REPLICA_H

#include "base/list.h"
#include "broker/broker.h"
#include "broker/partition/partition.h"
#include "broker/partition/producer.h"
#include "broker/replica/traffic.h"

enum { REPLICA_KEY_LEN = 20 };

/* The log is as this process found it; it has reached a leader's high watermark since. */
enum { REPLICA_COPY_UNKNOWN = -1, REPLICA_COPY_DONE = -2 };

/* Topic settings that the hot path needs, resolved once per change. */
struct replica_config {
    int32_t max_message_bytes;
    bool compact;         /* cleanup.policy has "compact": records need keys */
    bool delete;          /* cleanup.policy has "delete": records may be deleted */
    int64_t flush_ms;     /* flush.ms, INT64_MAX: never */
    bool log_append_time; /* message.timestamp.type */
    int64_t timestamp_before_max_ms;
    int64_t timestamp_after_max_ms;
    bool leader_throttled;   /* what followers that are not in sync get is limited */
    bool follower_throttled; /* what this follower fetches is, until it is in sync */
    int compression;         /* enum wire_compression of compression.type, −1: producer's */
    bool check_compressed;   /* craft.produce.check.compressed */
};

struct broker_dir;
struct replica_flush;
struct replica_job;
struct replica_move;
struct replica_write;

struct replica {
    struct broker *broker;
    struct uuid topic_id;
    char *topic; /* name */
    int32_t index;
    uint8_t key[REPLICA_KEY_LEN]; /* topic id and index, the key in the map of replicas */

    struct partition part;
    struct broker_dir *dir; /* where the log is; NULL: nowhere, its directory is offline */
    struct store_log *log;  /* NULL while there is none that works: ERR_KAFKA_STORAGE_ERROR */
    struct replica_job
        *job; /* a thread has the log, or will open it: see broker/replica/log/job.h */
    struct replica_move *move;              /* on its way to another directory, or NULL */
    const struct replica_move_view *future; /* the log that grows there, or NULL */
    struct producers producers;
    struct replica_config config;
    struct topic_traffic *traffic; /* its topic's: counts are added there */
    int isr_counted;               /* size of the ISR that the last change was counted from */

    struct replica_write *write;    /* a thread has it, or NULL: broker/replica/log/write.h */
    bool change_waits;              /* for its end: what the metadata say by then is applied */
    struct list appends_waiting;    /* for its end: struct replica_submission */
    bool appends_go_on;             /* that is deferred */
    struct list acks_waiting;       /* struct replica_ack, by required offset */
    struct list writes_waiting;     /* the same, for this broker's own disk */
    struct list data_waiting;       /* struct replica_wait */
    struct list starts_waiting;     /* struct replica_low, see broker/replica/log/trim.h */
    void *fetcher_state;            /* the fetcher's own, NULL: not being fetched */
    struct list in_isr_queue;       /* of broker/link/isr.c; alone: not queued */
    struct list in_assign_queue;    /* of broker/link/assign.c */
    struct uuid dir_sent;           /* by that, the last time; zero: none was */
    bool dir_answered;              /* the controller has decided on it */
    struct replica_flush *flushing; /* a background flush under way, or NULL */
    struct net_timer flush_timer;
    bool flush_names_only; /* what the timer is for */
    bool flush_waits;      /* it was due while the log was busy */
    int64_t leader_hw;     /* of the leader's last answer; its records may not count yet */
    int64_t noted_end;     /* the producers of everything below are known */
    bool preloading;       /* replica_preload() is under way */
    bool append_fails;     /* the last append did; told once */
    bool open_fails;       /* for lack of space; told once */
    bool retention_fails;  /* told once */
    bool never_opened;     /* there was no log yet */
    bool no_room;          /* for want of space or descriptors: to be tried again */
    int64_t compacted_to;  /* everything below was compacted; −1: the log never was */
    int32_t copied_from;   /* the leader that a new log is copied from, or REPLICA_COPY_… */
    bool compacting;       /* a thread reads it for that */
    bool uncleanable;      /* it has bytes that are no records */
    int64_t checkpointed_recovery_point;
    int64_t checkpointed_log_start;
    int64_t checkpointed_hw; /* as last written, or read */
    int64_t checkpointed_compacted;
};

/* Tells the rooms above. */
static inline void replica_tell(struct replica *r, enum broker_news news)
{
    r->broker->tell(r->broker, news, r);
}

/* ---- finding ---- */

/* NULL: not hosted here. */
struct replica *broker_replica(struct broker *broker, struct uuid topic_id, int32_t index);

/* By name through the newest image; ERR_UNKNOWN_TOPIC_OR_PARTITION if there is no such partition in
 * the metadata, ERR_NOT_LEADER_OR_FOLLOWER if it is hosted elsewhere or busy,
 * ERR_KAFKA_STORAGE_ERROR if its log is offline. */
enum err broker_replica_find(struct broker *broker, struct slice topic, int32_t index,
                             struct replica **out) MUST_USE;

/* The same by id: ERR_UNKNOWN_TOPIC_ID, ERR_UNKNOWN_TOPIC_OR_PARTITION, … */
enum err broker_replica_find_id(struct broker *broker, struct uuid topic_id, int32_t index,
                                struct replica **out) MUST_USE;

/* Is there a log that works? */
bool replica_is_online(const struct replica *r);

/* Is the log being opened or cut? Then it is neither online nor offline. */
bool replica_is_busy(const struct replica *r);

/* Does an error of the log mean that its disk is ill? A full one is not, nor is a bad request. */
bool replica_is_disk_error(const struct replica *r, enum err e);

/* Is its disk full, so that it takes no records? Coordinators' partitions go on for as long as half
 * of the disk reserve is left. */
bool replica_lacks_space(const struct replica *r);

/* True if `e` is ERR_NO_SPACE, of a write of so many bytes: its directory is full from now on. */
bool replica_note_no_space(struct replica *r, enum err e, size_t bytes);

/* ERR_NOT_LEADER_OR_FOLLOWER unless this broker leads it now; then the epoch check of KIP-320
 * against `current_leader_epoch` (−1: none given). */
enum err replica_check_leader(const struct replica *r, int32_t current_leader_epoch) MUST_USE;

/* ---- writing as the leader (broker/replica/log/append.c) ---- */

/* A record that the topic does not take. */
struct replica_bad_record {
    int32_t index;   /* in the batch */
    const char *why; /* NULL: as the batch's message says */
};

/* Why a client's batch was refused, for the client (KIP-467). */
struct replica_refusal {
    struct arena *arena; /* given: where `records` are */
    const char *message; /* a sentence, or NULL */
    struct replica_bad_record *records;
    int32_t records_count; /* 0: it is not for single records */
};

struct replica_append {
    struct slice batches; /* whole v2 batches; stamped in place, so the bytes must be ours */
    int16_t acks;         /* −1: the ISR must be large enough */
    bool from_client;     /* false: written by this broker (coordinator): no client checks */
    const struct batch_facts *facts; /* of a client's, if they were found out before (inspect.h) */
    uint64_t guard; /* of a transaction that its coordinator was asked about: producer.h */
    /* Results: */
    int64_t base_offset;            /* of the first record; of the first attempt for a duplicate */
    int64_t required_offset;        /* acks=all: done when the high watermark reaches it */
    int64_t log_append_time_ms;     /* −1 with CreateTime */
    struct replica_refusal refusal; /* its arena is given when from_client */
};

/* Validates (broker/replica/ingest/validate.c) and appends, at once and on the loop. A duplicate of
 * an idempotent producer is ERR_NONE with the offsets of the first attempt. Errors are Kafka's
 * (NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS, CORRUPT_MESSAGE, MESSAGE_TOO_LARGE,
 * INVALID_TIMESTAMP, INVALID_RECORD, OUT_OF_ORDER_SEQUENCE_NUMBER, KAFKA_STORAGE_ERROR, …); nothing
 * is appended then. No write of this leader may be under way: where clients write, too, the caller
 * waits for its turn (broker/replica/log/submit.h). */
enum err replica_append(struct replica *r, struct replica_append *append) MUST_USE;

/* Does the log have records that do not count yet? With flush.messages they do when they are
 * durable; until then part.log_end_offset is lower than the log's. */
bool replica_has_uncounted(const struct replica *r);

/* Waits for a write to be replicated, or (`only_here`) to count on this broker. `done` is called
 * once, later, from the loop: ERR_NONE, ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND,
 * ERR_NOT_LEADER_OR_FOLLOWER (leadership lost, partition gone) or ERR_KAFKA_STORAGE_ERROR. The
 * owner may stop waiting (list_remove(&ack->node)), e.g. at its timeout. */
struct replica_ack {
    struct list node;
    bool only_here;
    int64_t required_offset;
    void (*done)(struct replica_ack *ack, enum err e);
};

/* True: it is acknowledged already (*e says how), `done` will not be called. */
bool replica_wait_acked(struct replica *r, struct replica_ack *ack, int64_t required_offset,
                        enum err *e);

/* ---- reading ---- */

/* Who reads from a replica and is told what happens to it. Neither function may do more than take
 * note, and ask for a turn of its own. */
struct replica_wait {
    struct list node; /* alone (list_init()): waits for nothing */
    bool for_consumer;
    /* There may be more to read: appended data or another log start (followers), a moved high
     * watermark (consumers); or leadership was lost, the replica goes. It waits no more. */
    void (*wake)(struct replica_wait *wait);
    /* Something else is not as it was that an answer tells or depends on. It goes on waiting. */
    void (*note)(struct replica_wait *wait);
};

/* The waiter leaves with list_remove(&wait->node), at any time. */
void replica_wait_data(struct replica *r, struct replica_wait *wait, bool for_consumer);

/* ---- effects (replica.c) ---- */

/* Obeys what a partition_…() call asked for: completes acks, wakes waiters, queues a proposal. */
void replica_obey(struct replica *r, const struct partition_effects *effects);

/* New data in the log of a leader: wakes the followers' fetches, ends waits for this disk. */
void replica_data_appended(struct replica *r);

/* The log of a leader begins elsewhere: wakes the followers' fetches, consumers learn it with their
 * next answers. */
void replica_log_start_moved(struct replica *r);

/* Its state is another: leader, epochs, ISR. Those who read go on. */
void replica_state_changed(struct replica *r);

/* The eligibility of brokers by the newest image, for partition_…() calls. */
struct partition_eligibility replica_eligibility(const struct replica *r);

/* Ends all waits with `e` (data waiters are woken). */
void replica_end_waits(struct replica *r, enum err e);

/* The log failed, and with it the directory that it is in (broker_dir_fail()): every request gets
 * KAFKA_STORAGE_ERROR from now on, others lead and follow for this broker. */
void replica_offline(struct replica *r, const char *why);

#endif
