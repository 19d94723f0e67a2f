/* The search for a record by its time, and for leader epochs, over both tiers of a log. For a
 * replica without a remote part it is the local search of time_search.h. */
#ifndef BROKER_TIERED_SEARCH_H
#define BROKER_TIERED_SEARCH_H

#include "broker/replica/log/time_search.h"
#include "broker/tiered/cache.h"

/* ---- by time ---- */

struct tiered_search;

/* For the first record at or after `timestamp`, or WIRE_OFFSETS_MAX_TIMESTAMP. */
struct tiered_search *tiered_search_new(struct net_loop *loop, int64_t timestamp, net_fn *ready,
                                        void *arg);

/* Goes on with the search in the log of an online replica. ERR_WOULD_BLOCK: ready(arg) will be
 * called, and then this is to be called again. It waits for the store until the caller gives up,
 * as few clients repeat a failed search. Else as time_search_step(). */
enum err tiered_search_step(struct tiered_search *search, struct replica *r,
                            struct time_found *out) MUST_USE;

/* After ERR_WOULD_BLOCK: does it wait for the store, and not for a thread? */
bool tiered_search_is_downloading(const struct tiered_search *search);

/* After it has found nothing: the offset up to which it has searched. */
int64_t tiered_search_end(const struct tiered_search *search);

/* Returns for how long threads have searched, for request_percentage. None may be searching. */
int64_t tiered_search_thread_us(const struct tiered_search *search);

/* At any time; `ready` is not called afterwards. NULL is allowed. */
void tiered_search_free(struct tiered_search *search);

/* ---- offsets and leader epochs (epochs.c) ---- */

/* The first offset that is read from the local log. */
int64_t tiered_local_start(const struct replica *r);

/* store_log_epoch_at() and store_log_epoch_end() for the whole log: below the local start, footers
 * tell the epochs. ERR_WOULD_BLOCK: as the getters of cache.h. ERR_KAFKA_STORAGE_ERROR: a download
 * has failed. */
enum err tiered_epoch_at(const struct replica *r, int64_t offset, struct tiered_wait *wait,
                         int32_t *out) MUST_USE;
enum err tiered_epoch_end(const struct replica *r, int32_t epoch, struct tiered_wait *wait,
                          struct store_epoch_end *out) MUST_USE;

#endif
