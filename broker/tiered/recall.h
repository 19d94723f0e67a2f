/* The way back to local disks: remote.storage.enable=false with craft.remote.recall=true.
 *
 * Every replica downloads the remote segments, the newest first, and puts each in front of its log
 * (store/log/prefix.h). Before each, and at the end, it flushes the log and waits for the
 * checkpoints, so that a restart goes on where it was. Then it says in its fetches that it has
 * everything. When all assigned replicas have said so, the leader drops the remote part, and its
 * sweep deletes the objects.
 *
 * Replicas also download what they lack before a remote part is discarded (discard.c).
 *
 * A broker downloads one segment at a time. The remote part is read as usual until it is dropped.
 */
#ifndef BROKER_TIERED_RECALL_H
#define BROKER_TIERED_RECALL_H

#include "broker/replica/replica.h"

/* Every event about a replica with `r->remote`. BROKER_NEWS_GOES frees what it has here. */
void tiered_recall_notify(struct replica *r, enum broker_news news);

/* How many offsets of the remote part a replica that is being recalled still lacks; else 0. */
int64_t tiered_recall_lag(const struct replica *r);

/* Do its downloads fail, or does it lead and wait for a replica that is out of sync or, before a
 * discard, late? */
bool tiered_recall_stalls(const struct replica *r);

#endif
