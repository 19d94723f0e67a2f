/* When the writes of a connection wait for more, so that they share a sync. Pure.
 *
 * A saturated producer keeps a fixed number of requests in flight, its *window*, and replaces each
 * as soon as it has the response. The first replacement would begin a commit and a fetch, which the
 * others just miss. So the window splits into two groups that take turns, and each request waits
 * for two syncs.
 *
 * A connection that had the same number of requests open in several rounds in a row is taken for
 * such a producer. Its requests are then held until that many are there: for about one sync after
 * the last response, and for four behind an open request. If they are too few or too many, they go
 * on, and the next attempt comes twice as late. Other connections never wait for this. */
#ifndef BROKER_CLIENTS_WINDOW_H
#define BROKER_CLIENTS_WINDOW_H

#include "base/base.h"

enum {
    PRODUCER_WINDOW_MAX = 8,
    /* Larger requests keep a disk busy anyway. */
    PRODUCER_WINDOW_REQUEST_BYTES_MAX = 32 << 10,
};

/* Zeroed, it holds nothing. */
struct producer_window {
    int size;
    int full_rounds; /* in a row */
    int penalty;     /* rises with a miss, and falls with a hit */
    bool has_news;   /* a request has arrived since the last response */
    int64_t sync_ms;
    int64_t not_before_ms;
};

/* Before a response, whose request counts in `open`. `sync_ms` is the usual time of the syncs that
 * it has waited for; 0 if they are fast, or if it was not worth holding. */
void producer_window_note_response(struct producer_window *w, int open, int64_t sync_ms,
                                   int64_t now_ms);

/* A request has arrived, and counts in `open` and `held`. False: all held ones go on now. */
bool producer_window_holds(struct producer_window *w, int open, int held, int64_t now_ms);

/* For how long, from the first held request on, and again from the last response on. */
int64_t producer_window_hold_ms(const struct producer_window *w, int open, int held);

/* That time is over. */
void producer_window_note_miss(struct producer_window *w, int64_t now_ms);

#endif
