/* Topics of a cluster, described, created and changed. */
#ifndef CLI_CLIENT_ADMIN_TOPICS_H
#define CLI_CLIENT_ADMIN_TOPICS_H

#include "cli/client/cluster.h"

/* Reads all pages of DescribeTopicPartitions (KIP-966). `out` maps each name to its struct
 * wire_describe_topic_partitions_response_topics. Errors: of client_call(). */
enum err topics_read_pages(struct cli *cli, const struct slice *names, int32_t count,
                           struct map *out) MUST_USE;

/* Asks for one topic; `*out` is its answer (NULL when the call itself failed) and has the error,
 * too. Errors: of ask_try(). */
enum err topics_create(struct cli *cli, struct wire_create_topics_request *request,
                       const struct wire_create_topics_response_topics **out) MUST_USE;

/* Errors: of ask_try(). */
enum err topics_delete(struct cli *cli, struct slice name) MUST_USE;

/* So many partitions for a topic; `brokers` of the new ones; NULL: the cluster chooses. */
void topics_grow(struct cli *cli, struct slice name, int32_t count, const struct parts *brokers);

/* "1:2:3,2:3:1": the brokers of each partition, as its replicas. Errors: INVALID_REQUEST with a
 * sentence in `why`. */
enum err topics_read_assignment(struct slice text, struct arena *arena, struct parts *out,
                                struct buf *why) MUST_USE;

/* The same as a part of a request. */
void topics_put_assignment(struct wire_create_topics_request_topics *topic,
                           const struct parts *brokers, struct arena *arena);

#endif
