/* An item of an outbox (link/outbox.h). It has its own header because replicas, which lie below the
 * links, embed items. */
#ifndef BROKER_OUTBOX_ITEM_H
#define BROKER_OUTBOX_ITEM_H

#include "base/list.h"
#include "net/net.h"

/* A zeroed item is idle. Only the outbox writes the fields. */
struct outbox_item {
    struct outbox *outbox;  /* NULL: idle */
    struct list node;       /* in a queue, in a batch, or among the items that back off */
    struct net_timer timer; /* ends the backoff */
    int64_t added_ms;
};

static inline bool outbox_item_is_idle(const struct outbox_item *item)
{
    return item->outbox == NULL;
}

#endif
