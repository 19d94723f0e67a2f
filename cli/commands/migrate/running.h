/* Asks the brokers of Apache Kafka on this machine for their settings (migrate/running.h), and
 * checks craft's file against them. Both add to m->findings, and need the option --ignore. */
#ifndef CLI_COMMANDS_MIGRATE_RUNNING_H
#define CLI_COMMANDS_MIGRATE_RUNNING_H

#include "cli/commands/migrate/remote.h"

/* After migration_read(). Changes `broker`. It connects as another broker would. Hidden values may
 * come from craft's settings in `file`, which need not exist. False: the broker was not asked. */
bool running_adopt(struct migration *m, struct migrate_broker *broker, const char *file);

/* After that: compares the first broker with craft's settings in `file`, or with NULL those that
 * `plan --write` would write. Unless `deleted_bytes` is NULL, it gets what the first retention pass
 * would delete. */
void running_compare(struct migration *m, const char *file, uint64_t *deleted_bytes);

/* The settings with which that broker connects to the others; settings_free() them. */
struct settings *running_credentials(struct migration *m, const struct migrate_broker *broker);

/* remote_security_init() with those settings, for the inter-broker listener. */
enum err running_security(struct migration *m, const struct migrate_broker *broker,
                          struct remote_security *out, struct buf *why) MUST_USE;

/* The same by the last file of Apache Kafka that the command has, or else by craft's. */
enum err running_security_here(struct remote *remote, struct remote_security *out,
                               struct buf *why) MUST_USE;

/* migrate_broker_check() of directories that craft has not used, and that Apache Kafka may run on.
 * Not for a command that holds their locks. */
void running_check_dirs(struct migration *m, const struct migrate_broker *broker);

#endif
