/* The znode /craft_migration, by which the machines of `craft migrate run` and of its rollback
 * agree.
 *
 *     GATHERING --> STOPPING --> COMMITTED --> LEAVING --> ROLLED_BACK
 *                      |
 *                      +--> RETURNING --> ABORTED
 *
 * Where unclean elections are enabled, LEAVING reaches ROLLED_BACK by way of RETURNING.
 *
 * Each write is a compare and set, so STOPPING ends in one way for all machines: the controllers
 * are started only after COMMITTED, and Apache Kafka only after RETURNING or ROLLED_BACK. The guard
 * (guard.h) exists from STOPPING until ABORTED or ROLLED_BACK, and changes with the phase in one
 * transaction. The znode is never deleted, so its version never repeats. */
#ifndef MIGRATE_CUTOVER_H
#define MIGRATE_CUTOVER_H

#include "migrate/guard.h"

enum migrate_phase {
    MIGRATE_PHASE_NONE, /* there is no znode */
    MIGRATE_PHASE_GATHERING,
    MIGRATE_PHASE_STOPPING,
    MIGRATE_PHASE_COMMITTED, /* the machines of a rollback gather in this phase */
    MIGRATE_PHASE_RETURNING,
    MIGRATE_PHASE_ABORTED,
    MIGRATE_PHASE_LEAVING,
    MIGRATE_PHASE_ROLLED_BACK,
};

const char *migrate_phase_name(enum migrate_phase phase);
bool migrate_phase_is_guarded(enum migrate_phase phase);

/* Zeroed before the first reading. Everything is in tree.arena, until the next one. */
struct migrate_cutover {
    enum migrate_phase phase;
    struct slice attempt;        /* the last one that reached STOPPING, or null */
    struct slice quorum;         /* controller.quorum.voters of the machine that joined last */
    struct slice reason;         /* of the last abort, or null */
    struct migrate_ids ready;    /* brokers whose machines wait for the others */
    struct migrate_ids members;  /* those that take part in STOPPING or LEAVING */
    struct migrate_ids stopped;  /* of these, those whose old process has exited */
    struct migrate_ids prepared; /* and whose craft-broker runs and only lacks the controllers */
    struct migrate_ids stale; /* brokers that missed a rollback, and still have its metadata log */
    struct migrate_guard guard; /* of any migration */
    struct migrate_tree tree;
};

/* Errors: those of zookeeper.h; CORRUPT (the znode is of no release that is known). */
enum err migrate_cutover_read(struct migrate_zookeeper *zookeeper, struct migrate_cutover *cutover,
                              struct buf *why) MUST_USE;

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
