/* The plan of this process's own container, and its settings as a file. Errors end the command. */
#ifndef CLI_COMMANDS_RUN_ENVIRONMENT_H
#define CLI_COMMANDS_RUN_ENVIRONMENT_H

#include "cli/commands/run/plan.h"
#include "cli/frame/cli.h"

/* Prints cli->why. Like the daemons, with an exit code that tells a supervisor not to restart. */
noreturn void run_refuse(struct cli *cli);

void run_environment_read(struct cli *cli, struct run_plan *plan);

/* `path` is for messages. */
void run_environment_write(struct cli *cli, const struct run_plan *plan, int fd, const char *path);

/* The path of a file in memory, which survives exec: the root may be read-only, and arguments are
 * public. */
const char *run_environment_file(struct cli *cli, const struct run_plan *plan);

#endif
