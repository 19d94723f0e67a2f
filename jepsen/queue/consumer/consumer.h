/* A share consumer that tests a cluster, and reports all that it is told as events of
 * queue/history.h. It runs on a loop of net/, so it serves real clusters and simulated ones.
 *
 * It accepts, releases, rejects and renews records at random, is late with some and silent about
 * others, and now and then ends a session in one of the three possible ways. Each broker is asked
 * for the partitions that it claims to lead, so a deposed leader is asked too. */
#ifndef JEPSEN_QUEUE_CONSUMER_CONSUMER_H
#define JEPSEN_QUEUE_CONSUMER_CONSUMER_H

#include "jepsen/queue/history.h"
#include "net/net.h"
#include "proto/kafka/batch.h"

enum { QUEUE_KEYS_MAX = 16 };

struct queue_consumer;

/* What the pointers refer to must outlive the consumer. */
struct queue_consumer_options {
    struct net_loop *loop;
    struct net_client_options connection; /* without host and port */
    const char *bootstrap;                /* HOST:PORT,… */
    const char *group;
    const char *const *settings; /* of the group, set first: name, value, …, NULL. May be NULL */
    const char *const *topics;
    int topic_count; /* 0: it only sets `settings` */
    int partitions;  /* of each topic. Key k is partition k % partitions of topic k / partitions */
    const char *letters; /* the dead-letter topic, with one partition; may be NULL */
    int64_t member;      /* unique in the history */
    uint64_t seed;
    bool only_watches; /* it does not join the group, and emits its start offsets as they rise */

    void *arg;
    int64_t (*now_us)(void *arg); /* the history's clock */
    /* The number that a record, or its copy in a dead letter, carries; or QUEUE_NO_VALUE. */
    int64_t (*value_of)(void *arg, int key, const struct wire_record *record, bool is_copy);
    void (*emit)(void *arg, const struct queue_event *event);
    /* The records of that fetch are damaged; it is emitted as lost, too. May be NULL. */
    void (*damaged)(void *arg, const struct queue_event *fetch);
};

struct queue_consumer *queue_consumer_new(const struct queue_consumer_options *options);

/* As a crash: it does not leave the group. Emits what is in flight as unknown. */
void queue_consumer_free(struct queue_consumer *consumer);

bool queue_consumer_has_configured(const struct queue_consumer *consumer);

/* The last error that the group's coordinator or a setting met, for messages; or ERR_NONE. */
enum err queue_consumer_error(const struct queue_consumer *consumer) MUST_USE;

/* From now on it accepts every record at once. */
void queue_consumer_hurry(struct queue_consumer *consumer);

/* Hurries, and waits until the group has no lag in any key but the `ignored` ones (bit k for key
 * k). Then it reads all dead letters. Call it until it returns true. */
bool queue_consumer_drain(struct queue_consumer *consumer, uint32_t ignored);

/* Leaves the group, so that it can be deleted. Call it until it returns true. */
bool queue_consumer_leave(struct queue_consumer *consumer);

#endif
