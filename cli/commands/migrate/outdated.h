/* Apache Kafka's settings file on the way back. craft's may have been edited since it was made. */
#ifndef CLI_COMMANDS_MIGRATE_OUTDATED_H
#define CLI_COMMANDS_MIGRATE_OUTDATED_H

#include "cli/commands/migrate/migration.h"

/* Compares the log directories, retention and cleanup policy of the first broker with craft's file,
 * if this machine has it. The command ends if a difference would cost records of a topic in
 * `image`, unless --ignore names the setting. Other differences get a warning.
 * It also ends if Apache Kafka would refuse to load the log directories of any of the brokers. */
void outdated_check(struct migration *m, const struct metadata_image *image);

#endif
