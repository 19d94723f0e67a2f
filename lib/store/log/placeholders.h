/* Keeping placeholders from consumers.
 *
 * Compaction keeps the first batch of each leader epoch, without records if need be, because
 * followers learn from it where the epoch begins. Consumers have no use for it, and kafka-go
 * panics if two empty batches follow a record. */
#ifndef STORE_PLACEHOLDERS_H
#define STORE_PLACEHOLDERS_H

#include "store/log/log.h"

/* Narrows a consumer's query, on a log or on a view: `offset` moves past empty batches, and
 * `end_offset` to the first placeholder after them. If only empty batches are left, the last one
 * is read, which moves the consumer to the end. A view leaves that to the next segment's.
 *
 * `needs_record`: the client fails on a piece without records, so empty batches at the end stay
 * with the records before them. Errors as store_log_read(), but damage is left for that to find. */
enum err store_log_avoid_placeholders(struct store_log *log, bool needs_record,
                                      struct store_read_query *query) MUST_USE;

/* The same for a log that was never compacted. Its only empty batches cover lost offsets, one for
 * each leader epoch (loss.h). So this looks at no batch unless an epoch begins later in the
 * segment. `offset` stays in its segment, because a reader of such a log takes a jump for damage.
 */
enum err store_log_avoid_fillers(struct store_log *log, bool needs_record,
                                 struct store_read_query *query) MUST_USE;

/* Compaction also keeps empty batches for their producers' state. They may be anywhere, and there
 * may be thousands, so only a client that would fail on them gets shorter pieces. */
enum store_empty {
    STORE_EMPTY_RUN = 1 << 0,    /* two in a row: kafka-go */
    STORE_EMPTY_MARKER = 1 << 1, /* aiokafka and kafka-python, with read_committed */
};

/* Ends a verified piece, which store_log_avoid_placeholders() has chosen, before the first of these
 * kinds that follows its first batch. False: it has none. This reads nothing. */
bool store_log_avoid_empty(const struct store_log *log, unsigned kinds, struct store_read *piece);

#endif
