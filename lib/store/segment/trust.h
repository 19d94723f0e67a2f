/* Which bytes of a segment may go to a consumer without a check of their CRCs.
 *
 * A check costs more than half as much CPU time as sending, so only what may have come from the
 * disk gets one. That bytes are cached does not tell: a read also brings in what follows it. So a
 * range is trusted if this process has appended or verified it, and no read has since missed the
 * page cache at or before it. Private to store/. */
#ifndef STORE_TRUST_H
#define STORE_TRUST_H

#include "store/log/view.h"

/* A zeroed structure trusts nothing. */
struct trust {
    uint32_t appended; /* so many bytes at the end of the segment */
    uint32_t from;     /* verified whole batches */
    uint32_t to;
    uint32_t missed; /* for a view: 1 + the lowest position that was not cached; 0: none */
};

struct segment;

static inline void trust_note_miss(struct trust *trust, uint32_t position)
{
    trust->appended = 0;
    trust->to = (uint32_t)min_size(trust->to, position);
    if (trust->missed == 0 || position < trust->missed) {
        trust->missed = position + 1;
    }
}

/* Checks what is not trusted of a span, and shortens that to end before damage. ERR_CORRUPT: its
 * first batch is damaged. ERR_WOULD_BLOCK: the log may not wait, or that is too much for a loop. */
enum err trust_verify(struct store_log *log, struct segment *seg, bool is_at_end,
                      struct store_span *span) MUST_USE;

/* Takes the result of that, which may be from a view. */
void trust_note_verified(struct trust *trust, const struct store_span *span);

#endif
