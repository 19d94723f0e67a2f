/* Arrays in an arena that grow by one: `list = GROW(arena, list, count); list[count++] = …`. They
 * begin as NULL. */
#ifndef BASE_GROW_H
#define BASE_GROW_H

#include <string.h>

#include "base/arena.h"

static inline void *grow(struct arena *arena, void *items, size_t count, size_t size)
{
    if ((count & (count - 1)) != 0) { /* no power of two: there is room */
        return items;
    }
    void *more = arena_array(arena, 2 * count + 1, size);
    return count == 0 ? more : memcpy(more, items, count * size);
}

#define GROW(arena, items, count) grow(arena, items, (size_t)(count), sizeof *(items))

#endif
