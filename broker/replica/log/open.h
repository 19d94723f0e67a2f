/* Opening logs: made, or found and recovered, on a thread of their directory. */
#ifndef BROKER_REPLICA_LOG_OPEN_H
#define BROKER_REPLICA_LOG_OPEN_H

#include "broker/replica/replica.h"

/* Finds the partition's directory or has it made (replica_place.h), checks that it is of this topic
 * id (another topic's is set aside as a stray, never written), and reads the producers' state. The
 * replica is busy until that is done or has failed, or until it goes. */
void replica_open(struct replica *r);

/* Creates the future log of a move, which begins at `base` and is the caller's. The
 * directory's checkpoints must not describe an earlier log of the partition. */
enum err replica_open_future(struct replica *r, const char *path, int64_t base,
                             struct store_log **out, struct store_error *why) MUST_USE;

#endif
