/* Whether the beginning of a log was deleted, or is missing.
 *
 * Retention and DeleteRecords raise the log start, and a checkpoint records it. A log that is
 * opened with a later first segment has either crashed just before that checkpoint, or lost files.
 * Its disk cannot tell which, so its start is *unconfirmed* until a peer decides:
 *
 *     a peer's confirmed start is as high     the records were deleted
 *     a peer has them                         they are a damaged range, which is repaired
 *     no assigned replica has any of them     they are gone
 *
 * Until then the replica counts as damaged in elections, and only the confirmed start reaches
 * checkpoints and followers. So a log start spreads only if retention or DeleteRecords has set it.
 * The next of those that passes the missing range confirms the start too. */
#ifndef BROKER_REPLICA_LOG_START_H
#define BROKER_REPLICA_LOG_START_H

#include "broker/replica/log/remote.h"
#include "proto/kafka/messages.h"

/* Local records below it are known to be deleted. At most the local start. */
static inline int64_t replica_confirmed_start(const struct replica *r)
{
    return min_i64(replica_local_start(r), r->part.unconfirmed_from);
}

/* The log, which is online, lacks the records from `offset` up to its start for no known reason. */
void replica_doubt_start(struct replica *r, int64_t offset);

/* The records below `offset` were deleted. */
void replica_confirm_start(struct replica *r, int64_t offset);

/* What a fetch, or the response to one, says of the other replica's log. */
struct replica_peer_range {
    int32_t id;
    int64_t confirmed_start;
    int64_t start;
    int64_t end;
};
void replica_note_peer_range(struct replica *r, struct replica_peer_range peer);

/* Is a new leader still waiting for its followers to decide? Then readers must not be told its
 * start, or they would skip records. It waits 10 s for a follower that does not fetch. */
bool replica_start_is_awaited(const struct replica *r);

/* The replica goes. */
void replica_start_free(struct replica *r);

/* Adds the replicas whose start is unconfirmed to the damaged ones. */
void broker_unconfirmed_starts_report(const struct broker *broker, struct arena *arena,
                                      struct wire_broker_heartbeat_request *request);

#endif
