/* What the files of broker/queues/ share. */
#ifndef BROKER_QUEUES_PRIVATE_H
#define BROKER_QUEUES_PRIVATE_H

#include "broker/coordinator/share_ask.h"
#include "broker/queues/partition.h"
#include "broker/queues/headers.h"

/* After a failure that time may fix. */
enum { QUEUE_RETRY_MS = 1000 };

struct broker_queues {
    struct broker *broker;
    struct map sessions;   /* struct queue_session */
    struct map partitions; /* struct queue_partition */
    struct broker_peers *letter_peers;
    struct queue_totals totals;
    size_t entries; /* of all sessions */
    uint64_t last_owner;
    queue_acquired_fn *acquired;
    void *acquired_arg;
    struct buf scratch; /* for keys and lists, within one call */
};

struct queue_partition {
    struct broker_queues *queues;
    struct share_key key;
    int32_t leader_epoch;
    int32_t state_epoch;
    struct share_window window;
    bool read_committed;
    int64_t settings_offset; /* of the image that the settings were taken from */

    bool loaded;
    bool stale;           /* it was unused, and serves nothing until it has been read again */
    bool unchecked;       /* it writes nothing until it has been compared with the stored state */
    bool reading;         /* the stored state */
    int64_t read_ms;      /* when that was last done */
    int64_t ask_after_ms; /* the coordinator is left alone until then */
    enum err failure;     /* it is dropped at its next step */
    struct share_ask ask;
    struct buf ranges;            /* of the write in flight */
    struct tiered_search *search; /* for the start offset */
    bool search_waits;

    struct list uses;
    struct list waiting;
    struct list acks_queued;
    struct list acks_sent;
    bool wake_all; /* a read has ended, for which some may have outstayed their time */

    struct queue_headers *cold; /* a read that has needed a thread */
    int64_t cold_until_ms;
    int64_t deliveries;

    struct queue_count {
        int64_t from;
        int64_t to;
        int64_t bytes;
    } counted; /* for the fetches that wait for min.bytes */

    struct {
        struct queue_letter_job *job;
        int64_t from; /* a round goes through the window once */
        int64_t after_ms;
        bool round_failed;
        bool untimed; /* the topic's leader has refused the time of this broker's clock */
        enum queue_letter_failure failure;
    } letters;

    struct {
        struct queue_headers *read;
        int64_t offset;
        int64_t timestamp;
    } oldest;

    struct replica_wait data;
    struct net_timer timer;
    void (*step)(void *arg);
    bool step_deferred;
    size_t id_len;
    uint8_t id[]; /* its key in the map */
};

/* Has it take a step at the end of this iteration. Only a step drops a share partition or calls
 * those who wait for it. */
static inline void queue_partition_kick(struct queue_partition *p)
{
    if (!p->step_deferred) {
        p->step_deferred = true;
        net_defer(p->queues->broker->loop, p->step, p);
    }
}

static inline int64_t queue_now_ms(const struct queue_partition *p)
{
    return net_now_ms(p->queues->broker->loop);
}

static inline bool queue_partition_serves(const struct queue_partition *p)
{
    return p->loaded && !p->stale && p->failure == ERR_NONE;
}

/* The format and the arguments with which a line of the log names it. */
#define QUEUE_FORMAT "group=\"%.*s\" partition=%s-%d"
#define QUEUE_ARG(p, r) SLICE_ARG((p)->key.group), (r)->topic, (r)->index

/* ---- partition.c ---- */

struct queue_partition *queue_partition_find(struct broker_queues *queues,
                                             const struct share_key *key);
struct queue_partition *queue_partition_new(struct broker_queues *queues,
                                            const struct share_key *key, const struct replica *r);

/* Frees it. Those who use it or wait for it are told `e`. */
void queue_partition_drop(struct queue_partition *p, enum err e);

/* ---- lookup.c ---- */

/* The partition's replica if it is led here; with `p`, in the epoch of `p`. */
enum err queue_leader(struct broker *broker, const struct share_key *key,
                      struct replica **out) MUST_USE;
enum err queue_partition_leader(const struct queue_partition *p, struct replica **out) MUST_USE;

/* Takes the group's settings from the newest image. */
void queue_partition_configure(struct queue_partition *p);

/* The group's dead-letter topic; NULL: it has none, or share.version is below 2. */
const char *queue_letter_topic(const struct queue_partition *p, struct arena *arena);

/* How far the group may read. */
int64_t queue_partition_end(const struct queue_partition *p, struct replica *r);

/* ---- state.c: the share coordinator ---- */

/* Begins the read or the write that is due. Returns when to call it again. */
int64_t queue_state_step(struct queue_partition *p, struct replica *r);
void queue_state_fini(struct queue_partition *p);

/* Calls `done` of each struct queue_ack in the list. */
void queue_acks_end(struct list *acks, enum err e);

/* ---- letters.c ---- */

/* Goes on with the dead letters. Returns when to call it again. */
int64_t queue_letters_step(struct queue_partition *p, struct replica *r);
void queue_letters_fini(struct queue_partition *p);

#endif
