/* See agreement.h. */
#include "migrate/protocol/agreement.h"

#include "base/search.h"

bool migrate_ids_have(const struct migrate_ids *ids, int32_t id)
{
    return ids_contain(ids->items, (int32_t)ids->count, id);
}

void migrate_ids_add(struct migrate_ids *ids, int32_t id, struct arena *arena)
{
    if (migrate_ids_have(ids, id)) {
        return;
    }
    int32_t *items = ARENA_ARRAY(arena, ids->count + 1, int32_t);
    size_t place = 0;
    for (size_t i = 0; i < ids->count; i++) {
        place += ids->items[i] < id;
        items[i + (ids->items[i] > id)] = ids->items[i];
    }
    items[place] = id;
    *ids = (struct migrate_ids){items, ids->count + 1};
}

void migrate_ids_remove(struct migrate_ids *ids, int32_t id)
{
    size_t kept = 0;
    for (size_t i = 0; i < ids->count; i++) {
        if (ids->items[i] != id) {
            ids->items[kept++] = ids->items[i];
        }
    }
    ids->count = kept;
}

const char *migrate_ids_text(const struct migrate_ids *ids, struct arena *arena)
{
    const char *text = "";
    for (size_t i = 0; i < ids->count; i++) {
        const char *between = i + 1 == ids->count ? " and " : ", ";
        text = arena_printf(arena, "%s%s%" PRId32, text, i == 0 ? "" : between, ids->items[i]);
    }
    return text;
}

struct migrate_ids migrate_ids_without(const struct migrate_ids *all,
                                       const struct migrate_ids *some, struct arena *arena)
{
    struct migrate_ids rest = {ARENA_ARRAY(arena, all->count + 1, int32_t), 0};
    for (size_t i = 0; i < all->count; i++) {
        if (!migrate_ids_have(some, all->items[i])) {
            rest.items[rest.count++] = all->items[i];
        }
    }
    return rest;
}

bool migrate_phase_is_guarded(enum migrate_phase phase)
{
    return phase == MIGRATE_PHASE_STOPPING || phase == MIGRATE_PHASE_COMMITTED ||
           phase == MIGRATE_PHASE_RETURNING || phase == MIGRATE_PHASE_LEAVING;
}

bool migrate_phase_is_for_craft(enum migrate_phase phase)
{
    return phase == MIGRATE_PHASE_COMMITTED || phase == MIGRATE_PHASE_LEAVING;
}
