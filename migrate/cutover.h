/* The znode /craft_migration, which stores what the machines of `craft migrate run` and of its
 * rollback agree on (protocol/agreement.h). It is written in one transaction with the guard
 * (guard.h). It is never deleted, so its version never repeats and serves as a fencing token. */
#ifndef MIGRATE_CUTOVER_H
#define MIGRATE_CUTOVER_H

#include "migrate/guard.h"

const char *migrate_phase_name(enum migrate_phase phase);

/* Zeroed before the first reading. Everything is in tree.arena, until the next one. */
struct migrate_cutover {
    struct migrate_agreement agreed;
    struct slice attempt;       /* the last one that reached STOPPING, or null */
    struct slice quorum;        /* controller.quorum.voters of the machine that joined last */
    struct slice reason;        /* of the last abort or cancelled rollback, or null */
    struct migrate_guard guard; /* of any migration */
    struct migrate_tree tree;
};

/* Errors: those of zookeeper.h; CORRUPT (the znode is of no release that is known). */
enum err migrate_cutover_read(struct migrate_zookeeper *zookeeper, struct migrate_cutover *cutover,
                              struct buf *why) MUST_USE;

/* As it was read; NULL in the phase NONE. */
const struct migrate_znode *migrate_cutover_znode(const struct migrate_cutover *cutover);

/* Whether the guard is that of `attempt`. */
bool migrate_cutover_has_guard(const struct migrate_cutover *cutover);

/* Writes what the caller has changed since the reading; it must be read again afterwards.
 *
 * A new guard replaces the znode of Apache Kafka's controller and raises /controller_epoch, which
 * fences that controller's writes. In a phase without a guard, the attempt's guard is removed.
 * Further errors: BUSY (another write came first, or the response to this one was lost), EXISTS
 * (another migration has /controller). */
enum err migrate_cutover_write(struct migrate_zookeeper *zookeeper, struct migrate_cutover *cutover,
                               struct buf *why) MUST_USE;

void migrate_cutover_fini(struct migrate_cutover *cutover);

#endif
