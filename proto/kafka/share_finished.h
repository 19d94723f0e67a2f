/* The finished records behind a share partition's start offset, in the form in which mirrors and
 * archives copy them. A retried record holds the start offset back, so that alone would repeat
 * them.
 *
 * For each range in ascending order there are two varlongs: its distance from the end of the range
 * before (or from offset 0), and its length. Whatever is left out is delivered again, so readers
 * stop at bytes that are malformed. Results are allocated from the arena. */
#ifndef PROTO_KAFKA_SHARE_FINISHED_H
#define PROTO_KAFKA_SHARE_FINISHED_H

#include "base/arena.h"
#include "proto/kafka/share_state.h"

/* It fits an entry of an offsets backup, and holds the 10,000 scattered failures of a full queue
 * unless they are a million records apart. */
enum { SHARE_FINISHED_BYTES_MAX = 65000 };

/* Encodes the ACKNOWLEDGED and ARCHIVED ranges of a state that was read. A record that awaits its
 * dead letter is not finished. */
struct slice share_finished_of(const struct share_state *state, struct arena *arena);

/* Returns the state that SHARE_CALL_INITIALIZE takes, with a zero state epoch. */
struct share_state share_finished_state(int64_t start_offset, struct slice finished,
                                        struct arena *arena);

/* Drops the offsets from `end_offset` on, which a copy of the log will give to other records. */
struct slice share_finished_below(struct slice finished, int64_t end_offset, struct arena *arena);

#endif
