/* Making sure that no node of craft runs, before the cluster is given back. Either function ends
 * the command if one does. */
#ifndef CLI_COMMANDS_MIGRATE_STOPPED_H
#define CLI_COMMANDS_MIGRATE_STOPPED_H

#include "cli/commands/migrate/controllers.h"

/* Locks the directories of the brokers and controllers on this machine until the process exits. */
void stopped_lock_dirs(struct migration *m);

/* Dials every controller and broker that the logs and settings name. */
void stopped_check_addresses(struct migration *m, const struct local_controllers *all);

#endif
