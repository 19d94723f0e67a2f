/* Where the ZooKeeper of a migration is and how to authenticate there: by the options, the state,
 * the brokers' settings and their JAAS file, in that order. */
#ifndef CLI_COMMANDS_MIGRATE_ACCESS_H
#define CLI_COMMANDS_MIGRATE_ACCESS_H

#include "cli/commands/migrate/migration.h"

/* Connects, unless --tree is given. The state gets the address and the names of the files. */
void migration_connect(struct migration *m);
enum err migration_try_connect(struct migration *m) MUST_USE; /* errors: a sentence in cli->why */

/* The brokers' JAAS file: of --jaas, of the state, or of KAFKA_OPTS. NULL: there is none. */
const char *migration_jaas_path(struct migration *m);

#endif
