/* A share partition: one group's window over one partition that is led here.
 *
 * It is loaded when a session first uses it, and dropped when the leader epoch changes or the share
 * coordinator fences it. Without sessions it stays, for its dead letters and its metrics. As an
 * administrator may then reset or delete its offsets, it is read again before the next use.
 *
 * A session may outlive its member, and state epochs repeat when a group is deleted and created
 * again, so fencing is not enough. It is compared with the stored state before it serves a new
 * session, before it writes without sessions, and every minute; and dropped if they differ.
 *
 * The acknowledgements of one request for it succeed or fail together. Waiting fetches are served
 * in their order of arrival. An idle share partition takes 4 KiB of memory. */
#ifndef BROKER_QUEUES_PARTITION_H
#define BROKER_QUEUES_PARTITION_H

#include "broker/queues/queues.h"

/* A fetch takes at most so many bytes of one partition, or one batch. */
enum { QUEUE_READ_BYTES_MAX = 4 << 20 };

struct queue_partition;

/* Moves all nodes of `from` to the end of `to`. */
static inline void list_move_all(struct list *to, struct list *from)
{
    while (!list_empty(from)) {
        struct list *node = from->next;
        list_remove(node);
        list_add_tail(to, node);
    }
}

/* A session's use of a share partition. Its owner sets the first three members and calls
 * queue_use_init(). */
struct queue_use {
    struct share_key key;
    uint64_t owner;
    /* It waits, and there may be records or an error now. It goes on waiting. */
    void (*wake)(struct queue_use *use);

    struct queue_partition *partition; /* NULL: none is attached */
    enum err dropped;                  /* why not, until a fetch has been told */
    bool awaits_check;                 /* it is new, and the state has not been compared since */
    struct list in_uses;
    struct list in_waiting;
};

void queue_use_init(struct queue_use *use);

/* Releases its locks. */
void queue_use_fini(struct queue_use *use);

bool queue_use_has_locks(const struct queue_use *use);

/* Uses are woken in the order in which they began to wait, for as long as there are records. */
void queue_use_wait(struct queue_use *use);
void queue_use_stop_waiting(struct queue_use *use);

/* ---- fetching ---- */

/* Checks that the partition is led here, and begins to load it if need be. Errors: those of
 * broker_replica_find_id(), NOT_LEADER_OR_FOLLOWER, and once why the share partition was dropped.
 */
enum err queue_use_attach(struct broker_queues *queues, struct queue_use *use) MUST_USE;

struct queue_records {
    struct store_read piece; /* pinned; whole batches */
    struct share_acquired acquired;
};

/* After queue_use_attach(). `demand` needs no owner, end offset and time. The caller sets
 * `out->acquired.ranges`. Acquires nothing while the partition loads, or its records are
 * downloaded. Errors: WOULD_BLOCK: a thread reads, and then all that wait are woken; those of the
 * log. */
enum err queue_use_acquire(struct queue_use *use, struct share_demand demand,
                           struct queue_records *out) MUST_USE;

/* After queue_use_attach(): about how many bytes could be acquired. QUEUE_READ_BYTES_MAX if
 * waiting would not add to them, or if counting them would need a disk or the object store. */
int64_t queue_use_ready_bytes(struct queue_use *use, struct share_demand demand);

/* ---- acknowledging ---- */

/* The caller sets `done`, and may stop waiting with list_remove(&node). */
struct queue_ack {
    struct list node;
    void (*done)(struct queue_ack *ack);
    enum err error;
    const char *why; /* may be NULL */
};

/* True: `done` is called when the acknowledgements are stored, or have failed. False: `error` has
 * the outcome already. `acks` needs no time. */
bool queue_acknowledge(struct broker_queues *queues, const struct share_key *key,
                       struct share_acks acks, struct queue_ack *ack);

#endif
