/* The parts of kafka-reassign-partitions. */
#ifndef CLI_KAFKA_REASSIGN_TOOL_H
#define CLI_KAFKA_REASSIGN_TOOL_H

#include "cli/kafka/tool.h"
#include "cli/client/admin/log_dirs.h"
#include "cli/client/admin/reassignments.h"

/* What cli->state is. */
struct reassign_tool {
    struct parts file; /* of --reassignment-json-file, sorted */
    const struct wire_list_partition_reassignments_response *moves; /* under way */
};

/* Reads the file of --reassignment-json-file, and what the cluster knows of its topics. */
void reassign_load(struct cli *cli);

/* Fills in the directories that the replicas are in, "any" where the broker does not tell: it may
 * be dead. */
void reassign_find_dirs(struct cli *cli, struct parts *parts);

/* {"version":1,"partitions":[…]} as Kafka's tool prints it. */
void reassign_print_json(const struct parts *parts);

/* The replicas of the file that name a directory. */
struct log_dir_move *reassign_dir_moves(struct cli *cli, int32_t *count);

/* ---- the actions ---- */

void reassign_generate(struct cli *cli);
void reassign_execute(struct cli *cli);
void reassign_verify(struct cli *cli);
void reassign_cancel(struct cli *cli);

/* ---- moves between directories ---- */

struct reassign_dir_state {
    struct log_dir_move move; /* as the file wants it */
    struct slice now;         /* where the replica is; null: in no directory that lives */
    struct slice future;      /* where it is on its way to; null: nowhere */
};

/* Of the replicas of the file that name a directory, by broker. */
struct reassign_dir_state *reassign_dir_states(struct cli *cli, int32_t *count);

/* Sends the replicas of the file that are on their way back to where they are. */
void reassign_cancel_dirs(struct cli *cli);

/* Starts moves between directories until all are begun or --timeout is over. */
void reassign_move_dirs(struct cli *cli, const struct log_dir_move *moves, int32_t count);

/* ---- throttles, which are settings of brokers and topics ---- */

void reassign_set_throttles(struct cli *cli);
void reassign_clear_throttles(struct cli *cli);

#endif
