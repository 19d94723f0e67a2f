/* Cheap checks of what readers get, which decide whether a segment is worth verifying (damage.h).
 */
#ifndef STORE_SERVED_H
#define STORE_SERVED_H

#include "store/log/log.h"

/* Has this process verified the segment of `offset` since it was closed, and found it intact? */
bool store_log_is_verified(const struct store_log *log, int64_t offset);

/* A piece that was sent to a reader, and what the log knows of its batches. */
struct store_served {
    struct store_read read; /* pinned again: store_read_done() */
    int64_t base_min;       /* no batch may begin below it */
    int32_t first_epoch;
    int32_t last_epoch; /* of the log */
};
struct store_served store_log_served(const struct store_log *log, const struct store_read *read,
                                     int64_t base_min);

/* Any thread. Reads only the piece, through the page cache. ERR_CORRUPT: a reader would reject it.
 */
enum err store_served_check(const struct store_served *served) MUST_USE;

#endif
