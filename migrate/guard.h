/* The guard: a znode /controller that belongs to no session, like that of a KRaft controller.
 *
 * It keeps Apache Kafka's brokers from going on with a cluster that craft has. A broker that is
 * started by mistake finds a controller, and waits for its requests.
 *
 * Its JSON also holds what all machines of a migration must agree on. It is changed by compare and
 * set: read it, change the value, migrate_guard_update(), and again while that says ERR_BUSY. */
#ifndef MIGRATE_GUARD_H
#define MIGRATE_GUARD_H

#include "base/uuid.h"
#include "migrate/protocol/agreement.h"
#include "migrate/state.h"
#include "migrate/zookeeper.h"

/* Where the metadata log of a controller ends. */
struct migrate_log_end {
    int32_t id;
    struct uuid directory_id;
    int32_t epoch;  /* of the last record */
    int64_t offset; /* behind the last record */
};

struct migrate_guard {
    struct slice attempt;     /* null: there is no guard, and the rest is empty */
    enum migrate_stage stage; /* COPIED, ROLLING_BACK or FINALIZED; of `run` also COPYING */
    int32_t controller_id;    /* shown to Apache Kafka as its controller */
    int64_t since_ms;
    /* How the first voters were named. Null in a guard of release cf807b4, whose `copied` is not
     * complete. */
    struct slice quorum;
    struct migrate_ids copied;       /* controllers that were, or are being, formatted */
    struct migrate_ids checked;      /* brokers whose log directories were compared */
    struct migrate_log_end *retired; /* controllers that cannot be started */
    size_t retired_count;
    bool is_run;                /* it was put by `craft migrate run`, and belongs to cutover.h */
    bool keeps_time_difference; /* as in tree/image.h: an older release has put it */
};

/* The guard of that tree, in the arena. A stage of a later release reads as FINALIZED. */
struct migrate_guard migrate_guard_read(const struct migrate_tree *tree, struct arena *arena);

/* Adds the controller to `retired`, in place of an earlier entry with its id; or removes that. */
void migrate_guard_retire(struct migrate_guard *guard, const struct migrate_log_end *end,
                          struct arena *arena);
void migrate_guard_reinstate(struct migrate_guard *guard, int32_t id);

/* Errors: EXISTS (a broker or somebody else controls the cluster), and those of writing. */
enum err migrate_guard_put(struct migrate_zookeeper *zookeeper, const struct migrate_guard *guard,
                           struct buf *why) MUST_USE;

/* `tree` is the one that the guard was read from. Errors: of migrate_zookeeper_replace(). */
enum err migrate_guard_update(struct migrate_zookeeper *zookeeper, const struct migrate_tree *tree,
                              const struct migrate_guard *guard, struct buf *why) MUST_USE;

/* Errors: those of writing. */
enum err migrate_guard_remove(struct migrate_zookeeper *zookeeper, struct buf *why) MUST_USE;

#endif
