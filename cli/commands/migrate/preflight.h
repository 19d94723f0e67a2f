/* What `craft migrate run` checks while Apache Kafka still serves, so that a mistake costs no
 * pause. Either function ends the command if it finds one. */
#ifndef CLI_COMMANDS_MIGRATE_PREFLIGHT_H
#define CLI_COMMANDS_MIGRATE_PREFLIGHT_H

#include "cli/commands/migrate/machine.h"

/* The new settings are those of this broker, and craft's user could start with them. */
void preflight_settings(struct machine *machine);

/* The tree can be copied, the log directories agree with it, and all controllers wait and accept
 * each other. */
void preflight_cluster(struct machine *machine);

#endif
