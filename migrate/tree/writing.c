/* How the parts of the way back write znodes; see writing.h. */
#include "migrate/tree/writing.h"

#include "base/mem.h"
#include "metadata/way_back.h"
#include "migrate/tree/doc.h"

static void put(struct writing *w, const char *path, struct slice data)
{
    const char *slash = strrchr(path, '/');
    const char *parent = arena_str(&w->arena, slice_of(path, (size_t)(slash - path)));
    bool is_in_tree =
        migrate_tree_at(w->tree, parent) != NULL && map_get(&w->removed, slice_str(parent)) == NULL;
    if (parent[0] != '\0' && !is_in_tree && map_get(&w->made, slice_str(parent)) == NULL) {
        put(w, parent, SLICE_NULL);
    }
    const char *key = arena_str(&w->arena, slice_str(path));
    (void)map_put(&w->made, slice_str(key), w);
    migrate_changes_add(w->changes, MIGRATE_PUT, slice_str(path), data);
}

void writing_refuse_text(const struct writing *w, const char *path)
{
    migrate_find(w->findings, MIGRATE_STOP, slice_str(path),
                 "ZooKeeper cannot hold text that is not UTF-8, or has a NUL");
}

void writing_refuse_unreadable(const struct writing *w, const char *path)
{
    migrate_find(w->findings, MIGRATE_STOP, slice_str(path),
                 "the znode cannot be read, and a change would erase what it holds. Repair or "
                 "delete it first");
}

void writing_put(struct writing *w, const char *path, json_t *take_value)
{
    char *text = json_dumps(take_value, JSON_COMPACT);
    if (text == NULL) {
        writing_refuse_text(w, path);
    } else {
        put(w, path, slice_str(text));
    }
    json_decref(take_value);
    mem_free(text);
}

static void remove_below(struct writing *w, const struct migrate_znode *znode)
{
    for (const struct migrate_znode *z = migrate_first(znode); z != NULL; z = z->next) {
        remove_below(w, z);
    }
    (void)map_put(&w->removed, znode->path, w);
    migrate_changes_add(w->changes, MIGRATE_REMOVE, znode->path, SLICE_NULL);
}

void writing_remove(struct writing *w, const char *path)
{
    const struct migrate_znode *znode = migrate_tree_at(w->tree, path);
    if (znode != NULL && map_get(&w->removed, znode->path) == NULL) {
        remove_below(w, znode);
    }
}

json_t *writing_config(const struct writing *w, const char *path)
{
    const struct migrate_znode *znode = migrate_tree_at(w->tree, path);
    json_t *root = doc_parse(znode);
    const json_t *config = json_object_get(root, "config");
    if (!json_is_object(config) && znode != NULL && (znode->data.len > 0 || znode->is_denied) &&
        metadata_follows_zookeeper(w->before)) {
        writing_refuse_unreadable(w, path);
    }
    json_t *copy = json_is_object(config) ? json_copy((json_t *)config) : json_object();
    json_decref(root);
    return copy;
}

const char *writing_escape(struct writing *w, struct slice name)
{
    static const char plain[] = "-._";
    struct buf text = {0};
    if (slice_is_null(name)) {
        return "<default>";
    }
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        bool is_plain = (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') ||
                        (c >= 'a' && c <= 'z') || (c != '\0' && strchr(plain, c) != NULL);
        buf_printf(&text, is_plain ? "%c" : "%%%02X", c);
    }
    return arena_take_str(&w->arena, &text);
}
