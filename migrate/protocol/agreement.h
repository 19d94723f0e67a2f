/* What the machines of `craft migrate run` and of its rollback agree on.
 *
 *     GATHERING --> STOPPING --> COMMITTED <--> LEAVING --> ROLLED_BACK
 *                      |
 *                      +--> RETURNING --> ABORTED
 *
 * Where unclean elections are enabled, LEAVING reaches ROLLED_BACK by way of RETURNING.
 *
 * Each change is a compare and set, so STOPPING and LEAVING end in one way for all machines: the
 * controllers are started only after COMMITTED, and Apache Kafka only after RETURNING or
 * ROLLED_BACK. The guard, which keeps Apache Kafka from electing a controller, exists from STOPPING
 * until ABORTED or ROLLED_BACK. */
#ifndef MIGRATE_PROTOCOL_AGREEMENT_H
#define MIGRATE_PROTOCOL_AGREEMENT_H

#include "base/arena.h"

/* A set of node ids. */
struct migrate_ids {
    int32_t *items; /* ascending */
    size_t count;
};

bool migrate_ids_have(const struct migrate_ids *ids, int32_t id);
void migrate_ids_add(struct migrate_ids *ids, int32_t id, struct arena *arena);
void migrate_ids_remove(struct migrate_ids *ids, int32_t id);
const char *migrate_ids_text(const struct migrate_ids *ids, struct arena *arena); /* "1, 2 and 3" */
struct migrate_ids migrate_ids_without(const struct migrate_ids *all,
                                       const struct migrate_ids *some, struct arena *arena);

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

bool migrate_phase_is_guarded(enum migrate_phase phase);
bool migrate_phase_is_for_craft(enum migrate_phase phase); /* the quorum has the metadata */

struct migrate_agreement {
    enum migrate_phase phase;
    struct migrate_ids ready;    /* brokers whose machines wait for the others */
    struct migrate_ids members;  /* those that take part in STOPPING or LEAVING */
    struct migrate_ids stopped;  /* of these, those whose old process has exited */
    struct migrate_ids prepared; /* and whose craft-broker runs and only lacks the controllers */
    struct migrate_ids stale; /* brokers that missed a rollback, and still have its metadata log */
};

#endif
