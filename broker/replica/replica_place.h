/* In which log directory a replica is, and in which it should be (KIP-112, KIP-858). */
#ifndef BROKER_REPLICA_PLACE_H
#define BROKER_REPLICA_PLACE_H

#include "broker/replica/logdir/dirs.h"
#include "broker/replica/replica.h"

/* Where the log is, or where it is to be made: where it was found; else where the metadata want it;
 * else where an admin wanted it (replica_place_prefer()); else where the fewest logs are. Sets
 * r->copies.
 * Errors: KAFKA_STORAGE_ERROR: it may be in a directory that has failed, and must not be begun anew
 * in another one, nor be replaced by an older copy. */
enum err replica_place(struct replica *r, struct broker_dir **out) MUST_USE;

/* "<topic>-<partition>" in that directory (mem_free()). */
char *replica_path_in(const struct replica *r, const struct broker_dir *dir);

/* replica_dir_of() for this broker. */
struct uuid replica_assigned_dir(const struct replica *r);

/* Does the controller have this directory for the replica? The image alone may be older than what
 * it was told last (broker/link/assign.h). */
bool replica_is_assigned_to(const struct replica *r, struct uuid dir);

/* Could the controller have it, now or when a request under way arrives? */
bool replica_may_be_assigned_to(const struct replica *r, struct uuid dir);

/* A partition that is not here yet goes to `dir` if it comes without an assignment. */
void replica_place_prefer(struct broker *broker, struct slice topic, int32_t index,
                          struct broker_dir *dir);

#endif
