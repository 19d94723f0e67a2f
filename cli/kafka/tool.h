/* What Kafka's tools have in common: how they complain, how they reach a cluster, how they print.
 *
 * What is wrong with the command line is told with a hint to --help while `check` of the tool runs.
 * From then on it is a failure like any other, which each tool tells in its own way: that is its
 * `complain`, for which `e` is ERR_NONE if `text` is a sentence of ours. */
#ifndef CLI_KAFKA_TOOL_H
#define CLI_KAFKA_TOOL_H

#include "cli/client/client.h"
#include "metadata/pattern.h"

/* ---- complaints ---- */

/* Something that is given makes no sense, or cannot be done: see above. */
noreturn void tool_fail(struct cli *cli, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* The sentence alone on stderr; the exit code stays. */
void tool_say(const char *fmt, ...) PRINTF_LIKE(1, 2);

/* For `complain`: the sentence alone on stderr. */
void tool_complain(struct cli *cli, const char *about, enum err e, const char *text);

/* The same with the exception of Java's client in front of it, if the cluster refused:
 * "org.apache.kafka.common.errors.…: …". `text` NULL: what Kafka says of the error. */
const char *tool_exception(struct cli *cli, enum err e, const char *text);

/* What Kafka's client says of an error, and the name of its exception. */
const char *tool_error_text(enum err e);
const char *tool_error_class(enum err e);

/* ---- the command line ---- */

/* Is the name in a list, "list,create"? */
bool tool_lists(const char *list, struct slice name);

/* How many of the options ("list,create") were given. */
int tool_count(const struct cli *cli, const char *options);

/* Misuse: `option` was given and so was one of `others`; one of the options is missing. */
void tool_allow(struct cli *cli, const char *option, const char *others);
void tool_require(struct cli *cli, const char *options);

/* Misuse unless exactly one of the two options was given. */
void tool_require_either(struct cli *cli, const char *one, const char *other);

/* The numbers of 32 or 64 bits that an option has; tool_fail() if it is none. */
int32_t tool_int(struct cli *cli, const char *option, int32_t usual);
int64_t tool_long(struct cli *cli, const char *option, int64_t usual);

/* "a,b" is the expression "a|b"; blanks and quotes around it do not count. NULL: it is none. */
struct metadata_pattern *tool_pattern(struct slice text);

/* Sorts ids and keeps each once; returns how many there are then. */
int32_t tool_unique(int32_t *ids, int32_t count);

/* ---- the cluster ---- */

/* Reads --bootstrap-server, --bootstrap-controller (if the tool has it) and the properties file of
 * --command-config. Tools with `ask` find it done. */
void tool_open(struct cli *cli);

/* ---- output ---- */

/* Begins a table: cli->out. See table_print_plain(). */
void tool_table(struct cli *cli, const struct table_column *columns);
void tool_print_table(struct cli *cli, bool with_tabs, const char *null);

/* "1,2,3" */
const char *tool_ids(struct cli *cli, const int32_t *ids, int32_t count);

/* ---- the tools ---- */

extern const struct cli_verb kafka_topics;
extern const struct cli_verb kafka_consumer_groups;
extern const struct cli_verb kafka_configs;
extern const struct cli_verb kafka_reassign_partitions;
extern const struct cli_verb kafka_leader_election;
extern const struct cli_verb kafka_delete_records;
extern const struct cli_verb kafka_log_dirs;
extern const struct cli_verb kafka_get_offsets;
extern const struct cli_verb kafka_console_producer;
extern const struct cli_verb kafka_console_consumer;
extern const struct cli_verb kafka_metadata_quorum;
extern const struct cli_verb kafka_dump_log;
extern const struct cli_verb kafka_transactions;
extern const struct cli_verb kafka_features;
extern const struct cli_verb kafka_acls;
extern const struct cli_verb kafka_delegation_tokens;
extern const struct cli_verb kafka_storage;
extern const struct cli_verb kafka_server_start;
extern const struct cli_verb kafka_server_stop;
extern const struct cli_verb kafka_broker_api_versions;
extern const struct cli_verb kafka_cluster;
extern const struct cli_verb kafka_groups;
extern const struct cli_verb kafka_client_metrics;
extern const struct cli_verb kafka_producer_perf_test;
extern const struct cli_verb kafka_consumer_perf_test;
extern const struct cli_verb kafka_e2e_latency;
extern const struct cli_verb kafka_console_share_consumer;
extern const struct cli_verb kafka_share_groups;
extern const struct cli_verb kafka_streams_groups;

#endif
