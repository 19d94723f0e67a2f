/* The parts of kafka-streams-groups that it does not share with kafka-consumer-groups. */
#ifndef CLI_KAFKA_STREAMS_GROUPS_TOOL_H
#define CLI_KAFKA_STREAMS_GROUPS_TOOL_H

#include "cli/kafka/consumer_groups/tool.h"

/* describe.c */
void streams_groups_describe(struct cli *cli);

/* change.c: the actions, and their steps in `struct groups_tool`. */
void streams_groups_delete(struct cli *cli);
void streams_groups_delete_offsets(struct cli *cli);
enum err streams_groups_check_deletable(struct cli *cli, struct part *name);
bool streams_groups_before_reset(struct cli *cli, struct group *group);
void streams_groups_after_reset(struct cli *cli, const struct group *group);

#endif
