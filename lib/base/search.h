/* Searching and sorting arrays. */
#ifndef BASE_SEARCH_H
#define BASE_SEARCH_H

#include <stdlib.h>

#include "base/slice.h"

/* Binary search: the first index below `count` for which `is_before`, an expression of the
 * variable `i`, is false; `count` if there is none. It must be false for all later ones, too. */
#define BISECT(i, count, is_before) \
    ({ \
        __typeof__((count) + 0) low_ = 0; \
        for (__typeof__(low_) high_ = (count); low_ < high_;) { \
            __typeof__(low_) i = low_ + (high_ - low_) / 2; \
            if (is_before) { \
                low_ = i + 1; \
            } else { \
                high_ = i; \
            } \
        } \
        low_; \
    })

/* Sorts the items, and keeps one of those that are equal. Returns how many are left. */
static inline size_t sort_unique(void *items, size_t count, size_t size,
                                 int (*order)(const void *, const void *))
{
    if (count < 2) {
        return count;
    }
    qsort(items, count, size, order);
    char *at = items;
    size_t kept = 1;
    for (size_t i = 1; i < count; i++) {
        if (order(at + (kept - 1) * size, at + i * size) != 0) {
            memmove(at + kept++ * size, at + i * size, size);
        }
    }
    return kept;
}

static inline bool ids_contain(const int32_t *ids, int32_t count, int32_t id)
{
    for (int32_t i = 0; i < count; i++) {
        if (ids[i] == id) {
            return true;
        }
    }
    return false;
}

static inline bool strings_contain(const char *const *strings, size_t count, struct slice text)
{
    for (size_t i = 0; i < count; i++) {
        if (slice_eq_str(text, strings[i])) {
            return true;
        }
    }
    return false;
}

static inline bool slices_contain(const struct slice *slices, size_t count, struct slice text)
{
    for (size_t i = 0; i < count; i++) {
        if (slice_eq(slices[i], text)) {
            return true;
        }
    }
    return false;
}

/* The number of strings in a list that ends with NULL. */
static inline size_t strings_count(const void *strings)
{
    size_t count = 0;
    while (((const char *const *)strings)[count] != NULL) {
        count++;
    }
    return count;
}

#endif
