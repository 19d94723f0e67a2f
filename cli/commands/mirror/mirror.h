/* What the commands `craft mirror` share. Their first word is the mirror's name. */
#ifndef CLI_COMMANDS_MIRROR_MIRROR_H
#define CLI_COMMANDS_MIRROR_MIRROR_H

#include "cli/client/cluster.h"
#include "metadata/mirror.h"
#include "proto/kafka/mirror.h"

#define MIRROR_STATUS struct wire_describe_mirror_response
#define MIRROR_DRY_RUN ARGS_FLAG("dry-run", "show what would happen, and change nothing")
#define MIRROR_WAIT \
    ARGS_NUMBER("wait", "SECONDS", 0, 86400, "how long to wait for the result; default: 300")

/* ---- calls.c; a call that fails ends the command ---- */

/* From its coordinator if that responds, else without the progress. Null: of the cluster. */
const MIRROR_STATUS *mirror_status(struct cli *cli, struct slice name);

/* The same after the coordinator has read its groups again, and the source too if `with_source`.
 * NULL: it has not within --timeout. */
const MIRROR_STATUS *mirror_fresh_status(struct cli *cli, bool with_source);

/* Polls for --wait until `awaited` returns null, and says what else it returns. NULL: time is up.
 */
const MIRROR_STATUS *
mirror_wait(struct cli *cli, struct slice (*awaited)(struct cli *cli, const MIRROR_STATUS *status));

struct wire_alter_mirror_request *mirror_request(struct cli *cli, enum wire_mirror_action action);
void mirror_send(struct cli *cli, const struct wire_alter_mirror_request *request);

/* The same, but topics that are in the way are only complained about. After an earlier complaint
 * the request is only validated, so that a refusal lists all its reasons. False: there was a
 * complaint. */
bool mirror_try(struct cli *cli, const struct wire_alter_mirror_request *request);

const struct wire_probe_mirror_response *
mirror_send_probe(struct cli *cli, const struct wire_probe_mirror_request *request);

/* A new mirror that replaces a stopped one takes over the ACLs that this one has copied. */
void mirror_inherit_acls(struct cli *cli, struct wire_alter_mirror_request *request);

bool mirror_matches(struct cli *cli, struct slice regex, struct slice name);

/* The effective value; null if it cannot be read. */
struct slice mirror_topic_setting(struct cli *cli, struct slice topic, const char *name);

/* Its retention.ms or retention.bytes; -1: no limit applies, or it cannot be read. */
int64_t mirror_retention(struct cli *cli, struct slice topic, const char *name);

/* ---- report.c: fields and tables, for people or as one JSON object; TSV has the first table ----
 */

struct mirror_report {
    struct cli *cli;
    json_t *json;
    struct buf text;
    bool has_table;
};

struct mirror_report mirror_report_new(struct cli *cli);

/* `value` is a cell, or an array of them, and is taken over. People see none that is null or empty,
 * or has no title. */
void mirror_report_field(struct mirror_report *report, const char *title, const char *name,
                         json_t *value);
#define MIRROR_FIELD(report, title, name, value) \
    mirror_report_field(report, title, name, TABLE_CELL(value))

/* Sorts them, and makes them the value of a field. */
json_t *mirror_texts(struct slice *texts, int32_t count);

/* Frees the table. People see none without rows. */
void mirror_report_table(struct mirror_report *report, const char *title, const char *name,
                         struct table *table);
void mirror_report_print(struct mirror_report *report);

/* The name, state, source and checkpoint; and what will keep clients out. */
void mirror_report_head(struct mirror_report *report, const MIRROR_STATUS *status);
void mirror_report_access(struct mirror_report *report, const MIRROR_STATUS *status);

/* An empty table for rows of a topic, a partition, the first and the last offset. */
struct table mirror_ranges(void);

/* The tails that a reverse keeps, as such ranges. */
struct table mirror_tails(const MIRROR_STATUS *status);
void mirror_report_tails(struct mirror_report *report, struct table take_tails);

/* Before retention begins here: without --accept-loss, complains about each tail that the source's
 * log start has passed. */
void mirror_check_old_tails(struct cli *cli, const MIRROR_STATUS *status);

/* The topics outside of the checkpoint; and the groups that a stop would move past records. */
void mirror_report_uncovered(struct mirror_report *report, const MIRROR_STATUS *status);
void mirror_report_skips(struct mirror_report *report, const struct wire_mirror_skip *skips,
                         int32_t count);

/* ---- reverse_check.c ---- */

struct mirror_reverse_check {
    struct table tails;
    struct table deleted; /* ranges that the source lacks, and that following it deletes here */
    json_t *copied_whole; /* names of topics */
    json_t *shortened;    /* texts about limits of retention that become lower */
    bool has_obstacle;    /* that no option overcomes */
};

/* Compares this cluster's logs with the source's, and complains about all that stops the reverse.
 */
void mirror_check_reverse(struct cli *cli, const struct wire_mirror_options *options,
                          const struct wire_probe_mirror_response *probed,
                          struct mirror_reverse_check *out);

/* ---- reverse_compare.c ---- */

struct mirror_compared_log {
    struct wire_mirror_log log; /* without its batch */
    int64_t last_offset;        /* that both clusters should have */
};

/* Has a broker compare these logs with the source's, and complains about each that would fail.
 * False: one would. */
bool mirror_compare_logs(struct cli *cli, const struct wire_mirror_options *options,
                         const struct mirror_compared_log *logs, int32_t count);

/* ---- source_config.c ---- */

/* The security settings of --source-config as a properties text, with its files' contents. */
struct slice mirror_client_settings(struct cli *cli);

/* ---- torn.c ---- */

/* Reads the records behind the checkpoint, and lists the transactions that a failover may tear. */
void mirror_report_transactions(struct mirror_report *report, const MIRROR_STATUS *status);

#endif
