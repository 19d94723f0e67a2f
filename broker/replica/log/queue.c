/* A replica's queue of operations; see queue.h. */
#include "broker/replica/log/queue.h"

#include "broker/replica/replica.h"
#include "broker/replica/verify.h"

void replica_op_init(struct replica_op *op, const struct replica_op_type *type)
{
    op->type = type;
    list_init(&op->node);
}

struct replica_op *replica_queue_first(const struct replica *r)
{
    return list_empty(&r->queue) ? NULL : LIST_ENTRY(r->queue.next, struct replica_op, node);
}

struct replica_op *replica_queue_last(const struct replica *r)
{
    return list_empty(&r->queue) ? NULL : LIST_ENTRY(r->queue.prev, struct replica_op, node);
}

void replica_queue_add(struct replica *r, struct replica_op *op)
{
    ASSERT(!replica_op_is_queued(op));
    list_add_tail(&r->queue, &op->node);
    if (replica_queue_first(r) == op) {
        op->type->start(op, r);
    }
}

void replica_queue_remove(struct replica *r, struct replica_op *op)
{
    bool was_running = r->queue.next == &op->node;
    list_remove(&op->node);
#ifdef CRAFT_VERIFY
    if (was_running) {
        replica_verify(r);
    }
#endif
    struct replica_op *next = replica_queue_first(r);
    if (was_running && next != NULL) {
        next->type->start(next, r);
    }
}

/* Backwards, so that none starts because the one before it is cancelled. */
void replica_queue_cancel(struct replica *r, enum err e)
{
    struct list *node = r->queue.prev;
    while (node != &r->queue) {
        struct replica_op *op = LIST_ENTRY(node, struct replica_op, node);
        node = node->prev;
        if (op->type->cancel != NULL) {
            op->type->cancel(op, r, e);
        }
    }
}
