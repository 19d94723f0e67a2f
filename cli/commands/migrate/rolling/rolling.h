/* The commands of a rolling migration (migrate/rolling/bridge.h): what they share, and their parts
 * of `plan`, `status` and `finalize`. */
#ifndef CLI_COMMANDS_MIGRATE_ROLLING_ROLLING_H
#define CLI_COMMANDS_MIGRATE_ROLLING_ROLLING_H

#include "cli/commands/migrate/machine.h"
#include "cli/commands/migrate/rolling/container.h"
#include "health/health.h"

enum { ROLLING_POLL_MS = 500 }; /* each query makes the controller count all replicas */

/* ---- rolling.c ---- */

/* A verb's `check`: --container, or --config of a node that follows ZooKeeper, is all it needs. */
void rolling_complete_options(struct cli *cli);

/* Connects to ZooKeeper and reads it. True: the migration is a rolling one. If craft's settings say
 * so, it goes on without a ZooKeeper that cannot be reached; m->image is NULL then. */
bool rolling_read(struct migration *m);

/* Reads the options and ZooKeeper. The command ends unless a rolling migration has begun, or the
 * caller `goes_back` to a cluster that Apache Kafka has. */
struct migration *rolling_open(struct cli *cli, bool goes_back);

/* The controllers of craft's settings; they live as long as the command. */
struct remote *rolling_remote(struct migration *m);

/* remote_order(), repeated for as long as an election may take. */
enum err rolling_order(struct remote *remote, enum daemon_migrate_action action,
                       const struct wire_migrate_response **out) MUST_USE;

/* The same; the command ends if it fails. */
const struct wire_migrate_response *rolling_need(struct remote *remote,
                                                 enum daemon_migrate_action action);

/* Whether a repetition would fail in the same way. */
bool rolling_is_denied(enum err e);

/* ---- may_stop.c ---- */

/* health_may_stop(), and what the migration itself needs. The reason includes its example. */
struct health_stop rolling_may_stop(struct remote *remote,
                                    const struct wire_migrate_response *progress, int32_t id);

/* The same, and the next restart is reserved for that broker. */
struct health_stop rolling_reserve(struct remote *remote, int32_t id);

/* ---- volume.c: the log directories of a broker that is stopped ---- */

/* Adds a finding if Apache Kafka has kept what craft's settings would delete. Changes the broker's
 * settings. */
void rolling_check_retention(struct machine *machine);

/* Keeps Apache Kafka from starting on them until they are given back. */
void rolling_take_dirs(struct machine *machine);

/* The command ends if they have the log of a deleted topic. */
void rolling_need_current_logs(struct machine *machine);

/* For a stopped broker. The command ends if they have committed records that a leader lacks. */
void rolling_need_records_on_leaders(struct machine *machine, const struct metadata_image *image);

/* ---- parts of other commands ---- */

void rolling_status(struct migration *m);
void rolling_finalize(struct remote *remote); /* with --dry-run it only checks */

/* Prints what tools have changed in ZooKeeper since the takeover. */
void rolling_print_drift(struct remote *remote);

/* Adds findings for what rules this way out. */
void rolling_check(struct migration *m);

#endif
