/* Bytes that a structure owns. */
#include <stdlib.h>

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

void group_disown_array(struct slice **items, size_t *count)
{
    for (size_t i = 0; i < *count; i++) {
        group_disown(&(*items)[i]);
    }
    mem_free(*items);
    *items = NULL;
    *count = 0;
}

void group_own_replace(struct slice *field, struct slice value)
{
    struct slice copy = group_own(value);
    group_disown(field);
    *field = copy;
}

static int by_bytes(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

bool group_own_names(struct slice **items, size_t *items_count, const struct slice *names,
                     size_t count)
{
    struct slice *sorted = mem_zalloc(count, sizeof *sorted);
    for (size_t i = 0; i < count; i++) {
        sorted[i] = names[i];
    }
    if (count > 1) {
        qsort(sorted, count, sizeof *sorted, by_bytes);
    }
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || !slice_eq(sorted[kept - 1], sorted[i])) {
            sorted[kept++] = sorted[i];
        }
    }
    bool same = kept == *items_count;
    for (size_t i = 0; i < kept && same; i++) {
        same = slice_eq(sorted[i], (*items)[i]);
    }
    if (same) {
        mem_free(sorted);
        return false;
    }
    for (size_t i = 0; i < kept; i++) {
        sorted[i] = group_own(sorted[i]);
    }
    group_disown_array(items, items_count);
    *items = sorted;
    *items_count = kept;
    return true;
}
