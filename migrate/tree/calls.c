/* See calls.h. */
#include "migrate/tree/calls.h"

#include "base/mem.h"

enum { OP_OVERHEAD_BYTES = 256 }; /* its header, the chroot and an ACL */

void migrate_calls_fini(struct migrate_calls *calls)
{
    mem_free(calls->items);
    mem_free(calls->ops);
    buf_fini(&calls->fired);
    arena_fini(&calls->arena);
    *calls = (struct migrate_calls){.items = NULL};
}

void migrate_calls_add(struct migrate_calls *calls, enum migrate_call_kind kind, struct slice path)
{
    MEM_GROW(calls->items, calls->count, calls->capacity);
    calls->items[calls->count++] = (struct migrate_call){
        .kind = kind, .path = arena_dup(&calls->arena, path), .first_op = calls->op_count};
}

void migrate_calls_add_op(struct migrate_calls *calls, struct migrate_op op)
{
    ASSERT(calls->count > 0);
    struct migrate_call *multi = &calls->items[calls->count - 1];
    ASSERT(multi->kind == MIGRATE_CALL_MULTI);
    MEM_GROW(calls->ops, calls->op_count, calls->op_capacity);
    op.path = arena_dup(&calls->arena, op.path);
    op.data = arena_dup(&calls->arena, op.data);
    calls->ops[calls->op_count++] = op;
    multi->op_count++;
    multi->bytes += op.path.len + op.data.len + OP_OVERHEAD_BYTES;
}
