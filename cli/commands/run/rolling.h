/* A container in a migration off ZooKeeper keeps the variables of Apache Kafka's broker, and a
 * controller gets the same ones. They are converted as `craft migrate plan --write` converts a
 * file. */
#ifndef CLI_COMMANDS_RUN_ROLLING_H
#define CLI_COMMANDS_RUN_ROLLING_H

#include "cli/commands/run/container.h"
#include "cli/frame/cli.h"

bool run_rolling_is_controller(const struct run_plan *plan);

/* Replaces the settings by those of craft's node, sets `volume`, and adds notes. If the node
 * `starts`, a setting that cannot be migrated ends the command. */
void run_rolling_convert(struct cli *cli, struct run_plan *plan, bool starts);

#endif
