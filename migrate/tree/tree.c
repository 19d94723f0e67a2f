/* Znodes by path. */
#include "migrate/tree/tree.h"

#include <stdio.h>

enum { PATH_BYTES_MAX = 1024 };

void migrate_tree_fini(struct migrate_tree *tree)
{
    map_fini(&tree->znodes);
    arena_fini(&tree->arena);
}

static struct migrate_znode *make(struct migrate_tree *tree, struct slice path)
{
    struct migrate_znode *znode = ARENA_NEW(&tree->arena, struct migrate_znode);
    const uint8_t *slash = memrchr(path.data, '/', path.len);
    size_t parent_len = (size_t)(slash - path.data);
    znode->path = arena_dup(&tree->arena, path);
    znode->name = slice_of(znode->path.data + parent_len + 1, path.len - parent_len - 1);
    map_put(&tree->znodes, znode->path, znode);
    struct migrate_znode *parent = migrate_tree_put(tree, slice_of(path.data, parent_len));
    if (parent != NULL) {
        if (parent->last_child == NULL) {
            parent->first_child = znode;
        } else {
            parent->last_child->next = znode;
        }
        parent->last_child = znode;
    }
    return znode;
}

struct migrate_znode *migrate_tree_put(struct migrate_tree *tree, struct slice path)
{
    if (path.len < 2 || path.data[0] != '/') {
        return NULL;
    }
    struct migrate_znode *znode = map_get(&tree->znodes, path);
    return znode != NULL ? znode : make(tree, path);
}

const struct migrate_znode *migrate_tree_at(const struct migrate_tree *tree, const char *path)
{
    return map_get(&tree->znodes, slice_str(path));
}

const struct migrate_znode *migrate_tree_broker(const struct migrate_tree *tree, int32_t id)
{
    char path[sizeof "/brokers/ids/-2147483648"];
    (void)snprintf(path, sizeof path, "/brokers/ids/%" PRId32, id);
    return migrate_tree_at(tree, path);
}

const struct migrate_znode *migrate_tree_child(const struct migrate_tree *tree,
                                               const struct migrate_znode *parent,
                                               struct slice name)
{
    uint8_t path[PATH_BYTES_MAX];
    if (parent == NULL || parent->path.len + 1 + name.len > sizeof path) {
        return NULL;
    }
    memcpy(path, parent->path.data, parent->path.len);
    path[parent->path.len] = '/';
    memcpy(path + parent->path.len + 1, name.data, name.len);
    return map_get(&tree->znodes, slice_of(path, parent->path.len + 1 + name.len));
}

int64_t migrate_tree_modified_ms(const struct migrate_tree *tree)
{
    const struct migrate_znode *znode;
    int64_t newest = 0;
    for (size_t at = 0; (znode = map_next(&tree->znodes, &at)) != NULL;) {
        newest = max_i64(newest, znode->modified_ms);
    }
    return newest;
}
