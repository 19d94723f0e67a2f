/* kafka-configs --alter. */
#ifndef CLI_KAFKA_CONFIGS_ALTER_H
#define CLI_KAFKA_CONFIGS_ALTER_H

#include "cli/frame/cli.h"

/* Reads --add-config, --add-config-file and --delete-config into the tool's `changes`. */
void configs_tool_read_changes(struct cli *cli);

#endif
