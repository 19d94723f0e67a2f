/* kafka-configs --alter. */
#ifndef CLI_KAFKA_CONFIGS_ALTER_H
#define CLI_KAFKA_CONFIGS_ALTER_H

#include "cli/frame/cli.h"

void configs_tool_alter(struct cli *cli);

#endif
