/* Followers pull: num.replica.fetchers fetch loops per leader, each with an incremental session.
 * Bulk and catch-ups each have as many again, so that they delay no small acks=all write.
 *
 * A partition is given to its leader's fetcher when this broker becomes its follower and taken away
 * when that ends. A response's batches are appended straight from the received frame. Divergence is
 * found by LastFetchedEpoch (Fetch v12+) and cut by partition_diverged(). */
#ifndef BROKER_FETCHER_H
#define BROKER_FETCHER_H

#include "broker/fetch_progress.h"
#include "broker/replica/replica.h"

void broker_fetchers_start(struct broker *broker);

/* Follow (or follow anew, in a newer leader epoch) the leader in r->part.state. */
void broker_fetcher_add(struct replica *r);

/* Stop following; nothing of a response under way is appended any more. Harmless when not
 * followed. */
void broker_fetcher_remove(struct replica *r);

/* Nothing is fetched for the replica, if it follows, until it goes on: its log is busy. */
void broker_fetcher_halt(struct replica *r);
void broker_fetcher_go_on(struct replica *r);

/* What a fetch says of the replica besides its position has changed: replica_lacks_space(). */
void broker_fetcher_tell_leader(struct replica *r);

/* Leaders' addresses may have changed. */
void broker_fetchers_brokers_changed(struct broker *broker);

/* Of all connections to that leader. */
enum broker_fetch_progress broker_fetchers_progress(const struct broker *broker, int32_t leader_id,
                                                    int64_t since_ms);

/* Replaces the connections to that leader that are stalled. */
void broker_fetchers_redial(struct broker *broker, int32_t leader_id);

void broker_fetchers_free(struct broker *broker);

#endif
