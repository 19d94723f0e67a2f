/* Blocks of producer ids for brokers (KIP-730).
 *
 * If two producers have the same id, one's batch is acknowledged as a retry of the other's, and is
 * not stored. A controller cannot tell whether its log was restored from a backup, and so lacks
 * blocks that are in use. Each leadership but a new cluster's first therefore skips ids. */
#ifndef CONTROLLER_DECIDE_PRODUCER_IDS_H
#define CONTROLLER_DECIDE_PRODUCER_IDS_H

#include "controller/decide/decision.h"
#include "proto/kafka/messages.h"

enum { DECIDE_PRODUCER_ID_BLOCK = 1000 };

/* An id some 2^32 to 2^40 above `next_id`. The distance is random, so that two histories that begin
 * with the same log differ, whatever their clocks show. It shrinks with the ids that are left. */
int64_t decide_skip_producer_ids(int64_t next_id, struct prng *prng);

/* Errors in the response: STALE_BROKER_EPOCH, UNKNOWN_SERVER_ERROR (all 2^63 are given out). */
void decide_allocate_producer_ids(const struct decide_input *in,
                                  const struct wire_allocate_producer_ids_request *request,
                                  struct decision *out);

#endif
