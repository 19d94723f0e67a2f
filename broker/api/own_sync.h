/* A request's timeout bounds its wait for other nodes. Apache Kafka syncs before that wait begins,
 * so clients that send a timeout of 0 expect a result. Here threads sync, and a partition that
 * waits for nothing else gets at least as long as clients wait by default. */
#ifndef BROKER_API_OWN_SYNC_H
#define BROKER_API_OWN_SYNC_H

#include "base/slice.h"

enum { OWN_SYNC_WAIT_MS = 30 * 1000 };

/* How much longer than the request's timeout that is. */
static inline int64_t own_sync_extra_ms(int32_t timeout_ms)
{
    return max_i64(OWN_SYNC_WAIT_MS - max_i64(timeout_ms, 0), 0);
}

#endif
