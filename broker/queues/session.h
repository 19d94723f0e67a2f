/* Share sessions: what a broker remembers of a member between its requests. A session ends with a
 * request of epoch -1, or with the connection that opened it; then its locks are released. */
#ifndef BROKER_QUEUES_SESSION_H
#define BROKER_QUEUES_SESSION_H

#include "broker/queues/partition.h"

enum { QUEUE_EPOCH_OPEN = 0, QUEUE_EPOCH_CLOSE = -1 };

/* Partitions of one session, and of all sessions of a broker: each takes about 200 bytes. */
enum { QUEUE_SESSION_PARTITIONS_MAX = 10000, QUEUE_ENTRIES_MAX = 1000000 };

/* A partition of a session. */
struct queue_entry {
    struct queue_use use;
    struct queue_session *session;
    struct list in_order;
    bool fetches;   /* false: it was forgotten, and stays for the sake of its locks */
    bool had_error; /* in the last response that named it */
    void *result;   /* for the request that is fetching */
    struct {
        struct uuid topic_id;
        int32_t index;
    } __attribute__((packed)) id;
};

/* The request that is fetching in a session, or is going to. */
struct queue_fetcher {
    void (*wake)(struct queue_fetcher *fetcher);
    /* The next request has come, or the session ends. It must call queue_session_unpark(). */
    void (*evict)(struct queue_fetcher *fetcher);
};

struct queue_session {
    struct broker_queues *queues;
    struct slice group;
    uint64_t owner;
    int32_t next_epoch;
    struct net_conn *conn;
    struct map entries;
    struct list order; /* in which the entries are served */
    struct queue_fetcher *fetcher;
    int32_t lock_ms;
    int64_t settings_offset;
    size_t id_len;
    uint8_t id[];
};

struct queue_session_request {
    struct slice group;
    struct slice member;
    int32_t epoch;
    struct net_conn *conn;
};

/* Finds the session and advances its epoch. Epoch 0 opens one; the member's earlier session passes
 * its locks on to it. Errors: SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH,
 * SHARE_SESSION_LIMIT_REACHED. */
enum err queue_session_get(struct broker_queues *queues,
                           const struct queue_session_request *request,
                           struct queue_session **out) MUST_USE;

void queue_session_close(struct queue_session *session);

/* The entry, which fetches from now on. NULL: there are too many. */
struct queue_entry *queue_session_add(struct queue_session *session, struct uuid topic_id,
                                      int32_t index);
void queue_session_forget(struct queue_session *session, struct uuid topic_id, int32_t index);

/* Frees the forgotten entries that have no locks. */
void queue_session_prune(struct queue_session *session);

/* The fetcher waits for the session's partitions no more, and leaves the session. */
void queue_session_unpark(struct queue_session *session);

/* share.record.lock.duration.ms of its group. */
int32_t queue_session_lock_ms(struct queue_session *session);

#endif
