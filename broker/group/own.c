/* Bytes that a structure owns. */
#include "broker/group/private.h"

struct slice group_own(struct slice s)
{
    return slice_of(slice_dup_str(s), s.len);
}

void group_disown(struct slice *s)
{
    mem_free((void *)(uintptr_t)s->data);
    *s = SLICE_NULL;
}

void group_own_replace(struct slice *field, struct slice value)
{
    struct slice copy = group_own(value);
    group_disown(field);
    *field = copy;
}
