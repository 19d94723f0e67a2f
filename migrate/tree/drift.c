/* See drift.h. */
#include "migrate/tree/drift.h"

#include "metadata/settings/rows.h"
#include "migrate/tree/writing.h"

struct metadata_record migrate_drift_start_record(int64_t zxid, struct arena *arena)
{
    return (struct metadata_record){.type = METADATA_RECORD_CONFIG,
                                    .config = {METADATA_CONFIG_MIGRATION, slice_str("guard"),
                                               slice_str("czxid"),
                                               slice_str(arena_printf(arena, "%" PRId64, zxid))}};
}

int64_t migrate_drift_start(const struct migrate_tree *tree, const struct metadata_image *quorum)
{
    const struct migrate_znode *guard = migrate_tree_at(tree, "/controller");
    struct slice text = metadata_config_get(quorum, METADATA_CONFIG_MIGRATION, slice_str("guard"),
                                            slice_str("czxid"));
    int64_t zxid;
    return text.len > 0 && settings_parse_long(text, &zxid) ? zxid
           : guard == NULL                                  ? 0
                                                            : guard->czxid;
}

static struct slice text_of(const json_t *root, const char *name)
{
    return slice_str(json_string_value(json_object_get(root, name)));
}

/* Each returns the znode that a notification names, or NULL. */

static const char *config_path(struct slice data, const json_t *root, struct arena *arena)
{
    (void)data;
    struct slice entity = text_of(root, "entity_path");
    struct slice type = text_of(root, "entity_type"); /* version 1, which CMAK writes */
    struct slice name = text_of(root, "entity_name");
    if (entity.len == 0 && type.len > 0 && name.len > 0) {
        return arena_printf(arena, "/config/%.*s/%.*s", SLICE_ARG(type), SLICE_ARG(name));
    }
    return entity.len == 0 ? NULL : arena_printf(arena, "/config/%.*s", SLICE_ARG(entity));
}

static const char *acl_path(struct slice type, struct slice name, int8_t pattern,
                            struct arena *arena)
{
    if (type.len == 0) {
        return NULL;
    }
    struct metadata_acl acl = {.resource_type = metadata_acl_resource_parse(type),
                               .pattern_type = pattern,
                               .resource_name = name};
    return acl.resource_type <= METADATA_RESOURCE_ANY ? NULL : writing_acl_path(&acl, arena);
}

/* "Topic:orders" */
static const char *literal_path(struct slice data, const json_t *root, struct arena *arena)
{
    (void)root;
    const uint8_t *colon = memchr(data.data, ':', data.len);
    if (colon == NULL) {
        return NULL;
    }
    size_t at = (size_t)(colon - data.data);
    return acl_path(slice_of(data.data, at), slice_of(colon + 1, data.len - at - 1),
                    METADATA_PATTERN_LITERAL, arena);
}

static const char *prefixed_path(struct slice data, const json_t *root, struct arena *arena)
{
    (void)data;
    return acl_path(text_of(root, "resourceType"), text_of(root, "name"), METADATA_PATTERN_PREFIXED,
                    arena);
}

void migrate_find_drift(const struct migrate_tree *notifications, int64_t since_zxid,
                        const struct migrate_changes *back, struct migrate_findings *findings)
{
    static const struct {
        const char *parent;
        const char *(*path_of)(struct slice data, const json_t *root, struct arena *arena);
    } kinds[] = {{"/config/changes", config_path},
                 {"/kafka-acl-changes", literal_path},
                 {"/kafka-acl-extended-changes", prefixed_path}};
    struct arena arena = {0};
    struct map named = {0};
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        const struct migrate_znode *parent = migrate_tree_at(notifications, kinds[i].parent);
        for (const struct migrate_znode *z = migrate_first(parent); z != NULL; z = z->next) {
            if (z->czxid <= since_zxid || z->data.len == 0) {
                continue;
            }
            json_t *root = json_loadb((const char *)z->data.data, z->data.len, 0, NULL);
            const char *path = kinds[i].path_of(z->data, root, &arena);
            json_decref(root);
            if (path != NULL) {
                (void)map_put(&named, slice_str(path), (void *)z);
            }
        }
    }
    for (size_t i = 0; i < back->count; i++) {
        const struct migrate_znode *notification = map_remove(&named, back->items[i].path);
        if (notification != NULL) {
            migrate_find(
                findings, MIGRATE_STOP, back->items[i].path,
                "a tool has changed it in ZooKeeper since the cutover. That has no effect on "
                "craft, and a rollback undoes it: repeat the change with --bootstrap-server, "
                "and delete the znode %.*s",
                SLICE_ARG(notification->path));
        }
    }
    map_fini(&named);
    arena_fini(&arena);
}
