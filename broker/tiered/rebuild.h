/* Downloads what a suspended replica needs to rebuild its log: the last footer of the remote part
 * (broker/replica/log/rebuild.h). The log is not touched before that has arrived, so a store that
 * is away only delays the rebuild. */
#ifndef BROKER_TIERED_REBUILD_H
#define BROKER_TIERED_REBUILD_H

#include "broker/replica/replica.h"

/* Every event about a replica with `r->remote`. BROKER_NEWS_GOES frees what it has here. */
void tiered_rebuild_notify(struct replica *r, enum broker_news news);

#endif
