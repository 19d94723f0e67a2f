/* What a cluster says about topics: who leads a partition, where logs begin and end. It is kept in
 * cli->metadata, as of the last question. */
#ifndef CLI_CLIENT_CLUSTER_H
#define CLI_CLIENT_CLUSTER_H

#include "cli/client/ask.h"
#include "cli/client/parts.h"

enum { CLUSTER_METADATA_VERSION = 12 };

/* The request that asks for topics (NULL: all of them). */
struct wire_metadata_request *cluster_question(const struct slice *topics, int32_t count,
                                               struct arena *arena);

/* Asks for topics (NULL: all of them; a name may be there twice) and makes the brokers known to the
 * client. Errors: of client_call(); those of single topics are in the answer. */
enum err cluster_refresh(struct cli *cli, const struct slice *topics, int32_t count) MUST_USE;

/* The same of one broker, and without a second attempt. */
enum err cluster_refresh_from(struct cli *cli, int32_t broker, const struct slice *topics,
                              int32_t count) MUST_USE;

/* cluster_refresh(), or the command ends. */
void cluster_ask(struct cli *cli, const struct slice *topics, int32_t count);

/* The same for no topic: who the brokers are. */
void cluster_ask_brokers(struct cli *cli);

/* The same for all topics, with the operations that are allowed on each. */
void cluster_ask_operations(struct cli *cli);

/* Makes the brokers known to the client, or the controllers where controllers are asked. Errors: of
 * client_call(). */
enum err cluster_learn_nodes(struct cli *cli) MUST_USE;

/* Sends a call to all brokers of cli->metadata together, with retries. `*out` has a query for each,
 * in any order. Returns the error of one of them, cli->node, and prints refusals that differ. */
enum err cluster_query_brokers(struct cli *cli, const struct client_call *call,
                               struct client_query **out) MUST_USE;

/* Was it a live broker in the last metadata? */
bool cluster_has_broker(const struct cli *cli, int64_t id);

/* What was answered last; NULL: it was not asked for, or there is none. */
const struct wire_metadata_response_topics *cluster_find(const struct cli *cli, struct slice name);
const struct wire_metadata_response_topics_partitions *
cluster_find_partition(const struct cli *cli, struct slice name, int32_t number);

/* One topic, with or without leaders. Errors: of client_call(), UNKNOWN_TOPIC… */
enum err cluster_describe(struct cli *cli, struct slice name,
                          const struct wire_metadata_response_topics **out) MUST_USE;

/* Asks for one topic until its partitions have leaders or the client's time is over. A topic with
 * some leaders missing is a success in the end. Errors: of client_call(), UNKNOWN_TOPIC… */
enum err cluster_wait_for(struct cli *cli, struct slice name,
                          const struct wire_metadata_response_topics **out) MUST_USE;

/* The same, or the command ends; also if `partition`, unless it is −1, is none of its own. */
const struct wire_metadata_response_topics *cluster_need(struct cli *cli, struct slice name,
                                                         int64_t partition);

/* Complains about a topic that could not be found. */
void cluster_complain_topic(struct cli *cli, struct slice topic, enum err e);

/* Makes a list of partitions of one in which topics stand for all that they have. Errors: of
 * cluster_describe(), with the topic in `*missing`. */
enum err cluster_expand(struct cli *cli, const struct parts *topics, struct parts *out,
                        struct slice *missing) MUST_USE;

/* The same, or the command ends. */
void cluster_expand_all(struct cli *cli, const struct parts *topics, struct parts *out);

/* The partitions that the words of the command name, or the command ends. */
struct parts cluster_parts_of_words(struct cli *cli);

/* The same for each --topic, without asking: a topic without numbers is added to `topics`. */
void cluster_parts_of_option(struct cli *cli, struct parts *out, struct parts *topics);

/* ---- leaders ---- */

/* The broker that leads a partition of a topic that was asked for; −1, with the reason in `*why`:
 * none that is known. */
int32_t cluster_leader(const struct cli *cli, struct slice name, int32_t number, enum err *why);

/* ---- offsets ---- */

enum {
    CLUSTER_LATEST = -1,
    CLUSTER_EARLIEST = -2,
    CLUSTER_MAX_TIMESTAMP = -3, /* the record with the highest timestamp */
    CLUSTER_EARLIEST_LOCAL = -4,
    CLUSTER_LATEST_TIERED = -5,
    CLUSTER_EARLIEST_PENDING_UPLOAD = -6,
};

/* Where in each partition `timestamp` is (milliseconds since 1970, or CLUSTER_LATEST, …): offset
 * −1: no record has that timestamp or a later one. What is not answered
 * has its error. Errors: of client_call(). */
enum err cluster_offsets(struct cli *cli, struct parts *parts, int64_t timestamp) MUST_USE;

/* The same; an error of any partition ends the command. */
void cluster_need_offsets(struct cli *cli, struct parts *parts, int64_t timestamp);

/* The same for figures that may stay empty. It prints the first error, except a node's silence. */
void cluster_try_offsets(struct cli *cli, struct parts *parts, int64_t timestamp);

/* Deletes the records in front of each offset (CLUSTER_LATEST: all there are), which becomes that
 * where the log begins now (KIP-107). A partition with an error has a message if its records may
 * have been deleted. Errors: of client_call(). */
enum err cluster_delete_records(struct cli *cli, struct parts *parts) MUST_USE;

/* ---- lists ---- */

/* How the partitions of cli->metadata are. */
struct cluster_health {
    int64_t partitions;
    int64_t replicas;
    int64_t under_replicated;
    int64_t without_leader;
};
struct cluster_health cluster_health(const struct cli *cli);

/* Is it one of Kafka's own? */
bool cluster_is_internal(struct slice name);

/* The topics that are known by name, NULL at the end; those without a name are left out. */
const struct wire_metadata_response_topics **cluster_topics(struct cli *cli);

/* By number, NULL at the end. */
const struct wire_metadata_response_topics_partitions **
cluster_partitions(struct cli *cli, const struct wire_metadata_response_topics *topic);

#endif
