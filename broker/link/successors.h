/* A broker that has lost the active controller finds out from its peers whether it was replaced.
 *
 * A timer alone would be wrong: while the whole quorum is down nobody is elected, and traffic must
 * go on. So a leadership ends only on the word of a peer with newer metadata:
 *
 *     ApiVersions            the peer's metadata offset; if that is ahead of ours:
 *     DescribeCluster        without this broker: it is fenced, and leads nothing; otherwise
 *     OffsetForLeaderEpoch   for which of our partitions the peer leads a later epoch
 *     Metadata               who leads those with a replica that does not respond
 *
 * Apache Kafka and all releases of craft respond to these. A broker on ZooKeeper has no metadata
 * offset, and gets only OffsetForLeaderEpoch.
 *
 * A broker that may be partitioned away from its successors cannot know. It goes on serving, but
 * closes its clients' connections, at doubling intervals, so that they refresh their metadata. */
#ifndef BROKER_LINK_SUCCESSORS_H
#define BROKER_LINK_SUCCESSORS_H

#include "broker/broker.h"

void broker_successors_start(struct broker *broker);
void broker_successors_stop(struct broker *broker);

/* The active controller has been silent for longer than a poll of the metadata log takes. */
bool broker_has_lost_controller(const struct broker *broker);

/* Is the quorum working, and only out of this broker's reach? That is so once a peer's metadata
 * have kept advancing for a session. Being ahead is no proof: a peer may have got the last record
 * of a quorum that is down, or the first of one that returns. */
bool broker_is_cut_off_from_quorum(const struct broker *broker);

/* Has a peer shown that this broker's metadata name wrong leaders? True until the broker follows
 * the metadata log again. Clients must not be routed by them meanwhile. */
bool broker_is_superseded(const struct broker *broker);

#endif
