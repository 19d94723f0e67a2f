/* The loop of `craft migrate run` and of its rollback: it observes, asks the state machine
 * (migrate/protocol/member.h) for the next action, and performs that. */
#ifndef CLI_COMMANDS_MIGRATE_DRIVE_H
#define CLI_COMMANDS_MIGRATE_DRIVE_H

#include "cli/commands/migrate/migration.h"

/* After migration_read(). Returns when this machine's broker is where the command wants it; or the
 * command ends. */
void drive_machine(struct migration *m, enum migrate_command command);

#endif
