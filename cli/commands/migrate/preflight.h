/* What `craft migrate run` checks while Apache Kafka still serves, so that a mistake costs no
 * pause. */
#ifndef CLI_COMMANDS_MIGRATE_PREFLIGHT_H
#define CLI_COMMANDS_MIGRATE_PREFLIGHT_H

#include "cli/commands/migrate/machine.h"

/* The new settings are those of this broker, and craft's user could start with them. Errors
 * have a sentence in cli->why. */
enum err preflight_settings(struct machine *machine) MUST_USE;

/* The tree can be copied, the log directories agree with it, and all controllers wait and accept
 * each other. Otherwise the command ends, so this is for the time before the barrier. */
void preflight_cluster(struct machine *machine);

#endif
