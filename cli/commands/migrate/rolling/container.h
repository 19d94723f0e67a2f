/* The option --container: the variables of `craft run` stand in for the settings files. */
#ifndef CLI_COMMANDS_MIGRATE_ROLLING_CONTAINER_H
#define CLI_COMMANDS_MIGRATE_ROLLING_CONTAINER_H

#include "cli/frame/cli.h"

#define CONTAINER_OPTION \
    ARGS_FLAG("container", "take this container's KAFKA_* variables for --broker and --config")

/* For a verb's `check`. With --container they add --config, and --broker or, for a controller,
 * --zookeeper-config. The second also adds craft.ignored.settings as --ignore. */
void container_add_files(struct cli *cli);
void container_add_files_and_ignored(struct cli *cli);

#endif
