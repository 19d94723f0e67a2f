/* craft migrate rollback after `craft migrate run`: one command on each broker's machine, while
 * the cluster serves.
 *
 * When all machines are ready, they stop craft. The one with the lowest broker id then has the
 * quorum commit the stage "rolling back", after which it refuses every change; writes the
 * committed metadata to ZooKeeper; and removes the guard. Then all start Apache Kafka. */
#ifndef CLI_COMMANDS_MIGRATE_LEAVE_H
#define CLI_COMMANDS_MIGRATE_LEAVE_H

#include "cli/commands/migrate/migration.h"

/* After migration_read(): whether this is the way back for that machine. */
bool leave_applies(struct migration *m);

void leave_run(struct migration *m);

#endif
