/* A consumer: it chooses its keys, or a group does, and knows how far it has read each.
 *
 * Who chooses uses librdkafka's simple consumer: rd_kafka_assign() does not wait for the end of
 * what it takes away, and fails an assertion when that is given back and taken again meanwhile.
 * One thread uses a consumer. */
#ifndef JEPSEN_CLIENT_CONSUMER_H
#define JEPSEN_CLIENT_CONSUMER_H

#include "base/buf.h"
#include "jepsen/client/history.h"
#include "jepsen/client/kafka.h"
#include "jepsen/client/keys.h"

struct record {
    int key;
    int64_t offset;
    int64_t value;
};

/* librdkafka postpones a change of the subscription that comes during a rebalance. It has surely
 * applied it once partitions were revoked and then assigned again. */
enum subscription { SUBSCRIPTION_APPLIED, SUBSCRIPTION_CHANGED, SUBSCRIPTION_AWAITS_JOIN };

struct consumer {
    rd_kafka_t *rk;
    const struct options *options;
    bool assigned;            /* or subscribed: there is something to poll */
    bool grouped;             /* a group chooses */
    rd_kafka_queue_t *queue;  /* what it reads of the keys that it has chosen */
    rd_kafka_topic_t **parts; /* by key: chosen */
    int64_t *next;            /* by key: where it goes on, -1: unknown */
    struct record *records;
    size_t count; /* records since consumer_forget() */
    size_t capacity;
    bool moved;            /* the group took or gave partitions after the first of them */
    struct buf rebalances; /* EDN of what the group did since then */
    int64_t drained_ns;    /* when it last had polled all that librdkafka had received */
    bool is_damaged;       /* it must be replaced: librdkafka skips a batch that fails its CRC */
    struct damage damage;
    enum subscription subscription;
};

/* `consumer` must stay where it is. `instance`: of a static member, or NULL. */
void consumer_open(struct consumer *consumer, const struct options *options, const char *group,
                   const char *instance);

/* Ends it as a crash does: it does not leave its group. */
void consumer_crash(struct consumer *consumer);

struct start {
    int key;
    int64_t offset;
};

/* Reads these keys and no others from now on. Those that it has already go on where they are. */
void consumer_assign(struct consumer *consumer, const struct start *starts, int count);

/* Lets the group say which partitions of the keys' topics it reads. */
bool consumer_subscribe(struct consumer *consumer, const int *keys, int count);

/* Forgets the records and rebalances of the operation before. */
void consumer_forget(struct consumer *consumer);

/* Waits for a record, takes up to `max` and appends them to `records`. False: the consumer cannot
 * go on. */
bool consumer_poll(struct consumer *consumer, int timeout_ms, size_t max);

/* Goes back to where the operation began. False: that cannot be. */
bool consumer_rewind(struct consumer *consumer);

/* The offsets behind what was read since consumer_forget(); the caller destroys the list. */
rd_kafka_topic_partition_list_t *consumer_offsets(const struct consumer *consumer);

#endif
