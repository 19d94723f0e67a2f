/* The parts of kafka-consumer-groups. */
#ifndef CLI_KAFKA_CONSUMER_GROUPS_TOOL_H
#define CLI_KAFKA_CONSUMER_GROUPS_TOOL_H

#include "cli/client/admin/groups.h"
#include "cli/kafka/tool.h"
#include "cli/client/admin/reset.h"

/* What cli->state is. */
struct groups_tool {
    struct slice *names; /* of --group or --all-groups, sorted */
    int32_t count;
    struct reset reset;          /* of --reset-offsets and --delete-offsets */
    struct slice filters[2][16]; /* of --list: states, types */
    int32_t filter_counts[2];
};

/* "\nError: <text>" on stdout. That is no failure for Kafka's tool. */
void groups_error(const char *fmt, ...) PRINTF_LIKE(1, 2);

/* Finds the groups that are meant. */
void groups_find(struct cli *cli);

/* ---- the actions ---- */

void groups_describe(struct cli *cli);
void groups_reset(struct cli *cli);
void groups_delete(struct cli *cli);
void groups_delete_offsets(struct cli *cli);

/* Checks what goes with --reset-offsets. */
void groups_check_reset(struct cli *cli);

#endif
