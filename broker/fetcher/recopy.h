/* When a follower of a compacted partition must truncate fully and copy the log again.
 *
 * A follower continues from its own log end. If it has a record whose tombstone or transaction
 * marker its leader has removed, it would show a deleted key or an aborted record for good. The
 * cleaner keeps both for replicas that are out of the ISR. That does not help a new replica, nor
 * one that has lost what it once had: by a power cut, by damage, or with its disk. */
#ifndef BROKER_FETCHER_RECOPY_H
#define BROKER_FETCHER_RECOPY_H

#include "broker/fetcher/fetcher_private.h"

/* Before the records of a response are appended. Never true for a log that has every committed
 * offset. */
bool fetch_must_copy_again(struct replica *r,
                           const struct wire_fetch_response_responses_partitions *response);

/* After they were appended. */
void fetch_note_copied(struct replica *r,
                       const struct wire_fetch_response_responses_partitions *response);

/* Truncates the log fully, to copy it from `offset` on. Its records are set aside meanwhile, unless
 * it is itself an unfinished copy, on which no acknowledgement relies. */
void fetch_copy_again(struct replica *r, int64_t offset);

#endif
