/* The list of changes. */
#include "migrate/tree/change.h"

#include "base/mem.h"

void migrate_changes_fini(struct migrate_changes *changes)
{
    mem_free(changes->items);
    arena_fini(&changes->arena);
    *changes = (struct migrate_changes){.items = NULL};
}

void migrate_changes_add(struct migrate_changes *changes, enum migrate_change_kind kind,
                         struct slice path, struct slice data)
{
    MEM_GROW(changes->items, changes->count, changes->capacity);
    changes->items[changes->count++] = (struct migrate_change){
        kind, arena_dup(&changes->arena, path), arena_dup(&changes->arena, data)};
}

void migrate_tree_change(const struct migrate_tree *tree, const struct migrate_changes *changes,
                         struct migrate_tree *out)
{
    struct map removed = {0};
    for (size_t i = 0; i < changes->count; i++) {
        if (changes->items[i].kind == MIGRATE_REMOVE) {
            (void)map_put(&removed, changes->items[i].path, &changes->items[i]);
        }
    }
    const struct migrate_znode *old;
    for (size_t at = 0; (old = map_next(&tree->znodes, &at)) != NULL;) {
        if (map_get(&removed, old->path) == NULL) {
            struct migrate_znode *kept = migrate_tree_put(out, old->path);
            kept->data = old->data;
            kept->version = old->version;
            kept->czxid = old->czxid;
            kept->modified_ms = old->modified_ms;
            kept->owner = old->owner;
            kept->is_seen = old->is_seen;
        }
    }
    for (size_t i = 0; i < changes->count; i++) {
        struct migrate_znode *put = changes->items[i].kind == MIGRATE_REMOVE
                                        ? NULL
                                        : migrate_tree_put(out, changes->items[i].path);
        if (put != NULL) {
            put->data = changes->items[i].data;
            put->version += put->is_seen;
            put->is_seen = true;
        }
    }
    map_fini(&removed);
}
