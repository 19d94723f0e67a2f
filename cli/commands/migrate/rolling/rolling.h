/* The commands of a rolling migration (migrate/rolling/bridge.h): what they share, and their parts
 * of `plan`, `status` and `finalize`. All need migration_read() first. */
#ifndef CLI_COMMANDS_MIGRATE_ROLLING_ROLLING_H
#define CLI_COMMANDS_MIGRATE_ROLLING_ROLLING_H

#include "cli/commands/migrate/machine.h"

/* Whether controllers follow this ZooKeeper, or have done so. */
bool rolling_has_begun(const struct migration *m);

/* Reads the options and ZooKeeper. The command ends unless a rolling migration has begun, or the
 * caller `goes_back` to a cluster that Apache Kafka has. */
struct migration *rolling_open(struct cli *cli, bool goes_back);

void rolling_status(struct migration *m);
void rolling_finalize(struct migration *m);

/* Adds findings for what rules this way out. */
void rolling_check(struct migration *m);

#endif
