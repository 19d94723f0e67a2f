/* The health check of a container whose listeners may need credentials that the check lacks. */
#ifndef CLI_COMMANDS_RUN_HEALTH_H
#define CLI_COMMANDS_RUN_HEALTH_H

#include "cli/frame/cli.h"
#include "metadata/settings/settings.h"

/* Fails the command unless each listener of the broker, or else of the controller, accepts a
 * connection. A broker accepts none until it serves. */
void run_health_check(struct cli *cli, const struct settings *settings);

#endif
