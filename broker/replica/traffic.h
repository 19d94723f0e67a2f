/* What went in and out of the partitions here, by topic, since the broker started. Plain counters:
 * whoever does the work adds to those of its replica. They outlive a replica that goes while the
 * topic has others here, as a sum that falls would look like a restart. */
#ifndef BROKER_TRAFFIC_H
#define BROKER_TRAFFIC_H

#include "base/map.h"
#include "base/uuid.h"

struct traffic_counts {
    int64_t bytes_in; /* appended by this broker as the leader, internal topics too */
    int64_t messages_in;
    int64_t bytes_out;       /* to consumers */
    int64_t produces;        /* partitions of requests */
    int64_t failed_produces; /* for reasons that are not the client's */
    int64_t fetches;         /* partitions that were looked at for one; followers' too */
    int64_t failed_fetches;
    int64_t replicated_in;  /* bytes, as a follower */
    int64_t replicated_out; /* to followers */
    int64_t remote_fetches; /* pieces that consumers got from the object store */
    int64_t remote_fetch_bytes;
    int64_t remote_fetch_errors;
    int64_t remote_copies;     /* segments that were put */
    int64_t remote_copy_bytes; /* of batches that were committed */
    int64_t remote_copy_errors;
    int64_t remote_deletes; /* segments */
    int64_t remote_delete_errors;
    int64_t isr_shrinks; /* of partitions led here */
    int64_t isr_expands;
    int64_t rebuilds; /* attempts to rebuild a log from the remote part */
    int64_t rebuild_errors;
    int64_t recalled_bytes; /* brought back from the object store */
};

struct topic_traffic {
    struct uuid topic_id;
    char *topic;
    int replicas; /* here */
    struct traffic_counts counts;
};

struct traffic {
    struct map topics;          /* struct topic_traffic by id */
    struct traffic_counts gone; /* of topics that are not here any more */
};

/* A replica of the topic comes: the counters that it adds to. */
struct topic_traffic *traffic_join(struct traffic *traffic, struct uuid topic_id,
                                   const char *topic);

/* It goes. */
void traffic_leave(struct traffic *traffic, struct topic_traffic *topic);

void traffic_add(struct traffic_counts *to, const struct traffic_counts *counts);

void traffic_fini(struct traffic *traffic);

#endif
