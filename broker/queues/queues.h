/* The data path of share groups (KIP-932) at the leaders of partitions. It drives the pure windows
 * of broker/share/, and stores their state through broker/coordinator/share_ask.h.
 *
 *   session.h    a member's session: its epoch, its partitions, its connection
 *   partition.h  a share partition: loading, acquiring, acknowledging, storing, fencing
 *   letters.c    its dead letters
 *   report.c     the numbers of this header
 *
 * All of it belongs to the main loop. */
#ifndef BROKER_QUEUES_QUEUES_H
#define BROKER_QUEUES_QUEUES_H

#include "broker/broker.h"
#include "broker/share/window.h"

struct broker_queues *broker_queues_new(struct broker *broker);

/* Responds to the requests that wait. NULL is allowed. */
void broker_queues_free(struct broker_queues *queues);

/* `acquired` is called for each range that a fetch acquires, within that fetch. May be NULL. */
typedef void queue_acquired_fn(void *arg, const struct share_key *key,
                               const struct share_range *range);
void broker_queues_observe(struct broker_queues *queues, queue_acquired_fn *acquired, void *arg);

/* Is share.version 1 or more? */
bool broker_queues_are_on(const struct broker *broker);

/* There is a new image. With share.version 0 all sessions and share partitions are dropped.
 * NULL is allowed. */
void broker_queues_publish(struct broker_queues *queues);

/* ---- numbers ---- */

/* Why dead letters were not written. */
enum queue_letter_failure {
    QUEUE_LETTER_OK,
    QUEUE_LETTER_TOPIC_MISSING,
    QUEUE_LETTER_TOPIC_NOT_ENABLED,
    QUEUE_LETTER_TOPIC_PREFIX,
    QUEUE_LETTER_NO_LEADER,
    QUEUE_LETTER_TOO_LARGE,
    QUEUE_LETTER_STORAGE,
    QUEUE_LETTER_PRODUCE,
    QUEUE_LETTER_READ,
    QUEUE_LETTER_FAILURES
};

/* "topic_missing" and so on. */
const char *queue_letter_failure_name(enum queue_letter_failure failure);

/* Since the broker started, but for the first two. */
struct queue_totals {
    int64_t sessions;
    int64_t partitions;
    int64_t sessions_refused;
    int64_t deliveries;
    int64_t acknowledged[SHARE_ACK_TYPES];
    int64_t locks_expired;
    int64_t writes_failed;
    int64_t letters;
    int64_t letters_without_record;
    int64_t letter_failures[QUEUE_LETTER_FAILURES];
};

struct queue_totals broker_queues_totals(const struct broker_queues *queues);

/* A share partition that is led and loaded here. The texts are valid until the loop goes on. */
struct queue_report {
    struct slice group;
    struct slice topic;
    int32_t partition;
    int64_t start_offset;
    int64_t end_offset;
    struct share_census census;
    int64_t
        oldest_age_ms; /* by the timestamp of its batch; 0: no record waits; -1: not known yet */
    int32_t sessions;
    int64_t deliveries; /* since it was loaded */
    enum queue_letter_failure letter_failure;
};

/* Start with *at = 0; false is the end. Never waits for a disk: a timestamp that is not cached is
 * read for a later call. */
bool broker_queues_next(struct broker_queues *queues, size_t *at, struct queue_report *out);

#endif
