/* The two changes that every way back makes: to ZooKeeper, and to the brokers' directories. */
#ifndef CLI_COMMANDS_MIGRATE_GIVE_BACK_H
#define CLI_COMMANDS_MIGRATE_GIVE_BACK_H

#include "cli/commands/migrate/migration.h"

#define GIVE_BACK_RAISED \
    "the level of a feature was raised, and Apache Kafka on ZooKeeper cannot read what is " \
    "written since; there is no way back"

/* Writes what differs from the tree that was read, reads it again and compares; or the command
 * ends. The guard must be there, and stays. */
void give_back_metadata(struct migration *m, const struct metadata_image *quorum);

/* Removes what Apache Kafka must not find in the directories of this machine's brokers, and
 * replays the journal of one that crashed. The caller has locked them. A failure is reported by
 * cli_complain(). */
void give_back_dirs(struct migration *m);
void give_back_dir(struct migration *m, const char *dir); /* one of them */

#endif
