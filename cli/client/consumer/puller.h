/* Reads records of partitions: follows their leaders, tries again.
 *
 *     puller_add(puller, &(struct puller_range){topic, partition, from, to});
 *     TRY(puller_step(puller));                     again and again, between steps of the loop
 *     … until puller_is_done(puller)
 *
 * Records come in the callback: those of a partition in order, of several partitions as they
 * arrive. */
#ifndef CLI_CLIENT_CONSUMER_PULLER_H
#define CLI_CLIENT_CONSUMER_PULLER_H

#include "cli/client/cluster.h"
#include "proto/kafka/batch.h"

struct puller;

struct puller_record {
    struct slice topic;
    int32_t partition;
    bool is_append_time; /* the timestamp is the broker's, not the producer's */
    struct wire_record record;
    int16_t delivery_count; /* in a share group, from 1; else 0 */
};

/* Where to go on when the offset is not there (any more). */
enum puller_reset {
    /* With the nearest that is there; it is told. Without a committed offset, a group begins at the
     * end of a topic that is new to it, and at the start of a partition that its topic has got. */
    PULLER_NEAREST,
    PULLER_EARLIEST,
    PULLER_LATEST,
    PULLER_NONE, /* nowhere: this is an error */
};

struct puller_options {
    struct cli *cli;
    int64_t timeout_ms;   /* a partition that cannot be read for this long is an error; ≥ 0 */
    int64_t request_ms;   /* see client_attempt_ms() */
    bool reads_committed; /* leaves out what aborted transactions wrote (KIP-98) */
    enum puller_reset reset;
    int32_t partition_bytes; /* of one partition in a response; 0: 1 MiB */
    bool never_waits;        /* no long poll, which would delay other requests on the connection */
    /* False: no more records until puller_resume() or puller_clear(). */
    bool (*each)(void *arg, const struct puller_record *record);
    /* NULL, or in place of `each`, as in struct wire_fetched. */
    void (*each_batch)(void *arg, struct slice topic, int32_t partition,
                       const struct wire_batch *batch);
    void *arg;
};

/* It lives as long as the command. Sets cli->reads_committed. */
struct puller *puller_new(const struct puller_options *options);

struct puller_range {
    struct slice topic; /* copied */
    int32_t partition;
    int64_t from;
    int64_t to; /* records before this offset; INT64_MAX: on and on */
};

/* A partition that is not being read yet, which the cluster's metadata must have. Not to be called
 * by a callback. */
void puller_add(struct puller *puller, const struct puller_range *range);

/* Reads nothing any more; what is under way is dropped. Not to be called by a callback. */
void puller_clear(struct puller *puller);

/* The offset behind the last record that the callback was given (or that has nothing for it); −1:
 * not a partition that is being read. */
int64_t puller_position(const struct puller *puller, struct slice topic, int32_t partition);

/* Asks whoever is not being asked. Not to be called by a callback of the loop. Errors: whatever
 * makes it impossible to go on; the complaint is printed. */
enum err puller_step(struct puller *puller) MUST_USE;

/* Goes on after a pause without puller_step(), which does not count towards any timeout. */
void puller_resume(struct puller *puller, int64_t paused_ms);

/* Until when a quota or a response in transit has held records up, by net_now_ms(). */
int64_t puller_delayed_ms(const struct puller *puller);

/* Returns true, and says so, if a silence comes from a partition that cannot be read. A puller
 * without a timeout never does, as in Apache Kafka's tools. */
bool puller_complain_of_unread(const struct puller *puller);

/* Everything asked for has come, or the callback wants no more. */
bool puller_is_done(const struct puller *puller);

#endif
