/* Tiered storage: its feature, and the commits of pointers (metadata/remote.h). */
#ifndef CONTROLLER_DECIDE_REMOTE_H
#define CONTROLLER_DECIDE_REMOTE_H

#include "controller/decide/features.h"

/* To be called before the first archive record. Raises METADATA_REMOTE_FEATURE from 0 as far as
 * all nodes support it; of `quorum` only the voters are read. It never ends a migration's way back:
 * the operator must. Errors: ERR_INVALID_UPDATE_VERSION, with a sentence in `why`; nothing is added
 * then. */
enum err MUST_USE decide_remote_enable(const struct decide_input *in,
                                       const struct decide_quorum *quorum, struct decision *out,
                                       struct slice *why);

/* CommitRemote. A pointer that equals the current one is a retry, and succeeds without a record.
 *
 * Of the request: STALE_BROKER_EPOCH; INVALID_REQUEST (too many partitions). Of a partition:
 *   POLICY_VIOLATION          there is no archive, or it is superseded
 *   UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION
 *   FENCED_LEADER_EPOCH       not the current leader epoch
 *   NOT_LEADER_OR_FOLLOWER    not from the leader
 *   INVALID_UPDATE_VERSION    not on top of the current pointer
 *   INVALID_REQUEST           an impossible pointer, an offset that goes back, a new manifest of
 *                             another epoch or generation, a partition that is named twice */
void decide_commit_remote(const struct decide_input *in,
                          const struct wire_commit_remote_request *request, struct decision *out);

#endif
