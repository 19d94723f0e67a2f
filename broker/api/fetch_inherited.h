/* Logs whose leader epochs Apache Kafka has reset. Their list of epochs lacks the higher ones
 * before the reset, so a follower's last epoch must be compared with the batch itself. */
#ifndef BROKER_API_FETCH_INHERITED_H
#define BROKER_API_FETCH_INHERITED_H

#include "broker/replica/replica.h"

/* Whether this log has `epoch` at `offset`. `read` is the piece that begins there, or behind it.
 * One header is read, which the search for the piece has just brought into the page cache. */
bool fetch_inherited_agrees(const struct replica *r, const struct store_read *read, int64_t offset,
                            int32_t epoch);

#endif
