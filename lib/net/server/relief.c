/* Relief of a busy loop; see relief.h. */
#include "net/server/relief.h"

#include "net/loop/loop_struct.h"

/* Shares of the time. Far apart, as what is given away is up to half of the work. */
enum { WINDOW_MS = 100, BUSY_FROM_PERCENT = 70, BUSY_UNTIL_PERCENT = 30 };

static bool is_busy(struct net_loop *loop)
{
    struct loop_strain *last = &loop->strain;
    int64_t now_ms = loop_now_ms(loop);
    if (now_ms - last->at_ms >= WINDOW_MS) {
        int64_t percent = (loop->busy_us - last->busy_us) / 10 / (now_ms - last->at_ms);
        bool busy = percent >= (last->is_busy ? BUSY_UNTIL_PERCENT : BUSY_FROM_PERCENT);
        *last = (struct loop_strain){now_ms, loop->busy_us, busy};
    }
    return last->is_busy;
}

bool net_bulk_is_due(const struct net_bulk *bulk, struct net_loop *loop, size_t bytes)
{
    return bulk != NULL && bulk->count > 0 && bytes >= bulk->from_bytes &&
           (bulk->always || is_busy(loop));
}

int relief_next(struct net_bulk *bulk)
{
    bulk->next = (bulk->next + 1) % bulk->count;
    return bulk->next;
}
