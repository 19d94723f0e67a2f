/* /kafka-acl and /kafka-acl-extended: who may do what. */
#include "migrate/tree/reading.h"

#include <stdio.h>

/* The same ACL has the same id whoever reads it. */
static struct uuid id_of(struct reading *r, const struct metadata_acl *acl)
{
    const char *text = arena_printf(
        &r->arena, "%d %d %d %d %zu %zu %.*s %.*s %.*s", acl->resource_type, acl->pattern_type,
        acl->operation, acl->permission, acl->resource_name.len, acl->principal.len,
        SLICE_ARG(acl->resource_name), SLICE_ARG(acl->principal), SLICE_ARG(acl->host));
    return reading_id(slice_str(text));
}

static void add_entry(struct reading *r, struct slice path, const struct metadata_acl *acl)
{
    if (metadata_acl_find(r->image, acl) == NULL) {
        struct metadata_record record = {.type = METADATA_RECORD_ACCESS_CONTROL_ENTRY,
                                         .access_control_entry = {id_of(r, acl), *acl}};
        (void)reading_add(r, path, &record, 1);
    }
}

static void read_entry(struct reading *r, struct doc *doc, const json_t *entry,
                       struct metadata_acl acl)
{
    struct slice operation = doc_text(doc, entry, "operation");
    struct slice permission = doc_text(doc, entry, "permissionType");
    acl.principal = doc_text(doc, entry, "principal");
    acl.host = doc_text(doc, entry, "host");
    if (doc->bad) {
        return;
    }
    acl.operation = metadata_acl_operation_parse(operation);
    acl.permission = metadata_acl_permission_parse(permission);
    if (acl.operation <= METADATA_OPERATION_ANY || acl.permission <= METADATA_PERMISSION_ANY) {
        doc_refuse(doc, "%.*s %.*s is not a permission of Apache Kafka", SLICE_ARG(permission),
                   SLICE_ARG(operation));
        return;
    }
    add_entry(r, doc->path, &acl);
}

/* What the quorum has in place of a resource's ACLs that cannot be read. */
static struct metadata_acl stand_in_for(struct metadata_acl acl)
{
    acl.principal = slice_str("User:*");
    acl.host = slice_str("*");
    acl.operation = METADATA_OPERATION_ALL;
    acl.permission = METADATA_PERMISSION_DENY;
    return acl;
}

static void read_resource(struct reading *r, const struct migrate_znode *znode,
                          struct metadata_acl acl)
{
    struct doc doc;
    acl.resource_name = znode->name;
    size_t stops = r->findings->stops;
    if (doc_open(&doc, znode, 1, r->findings)) {
        const json_t *acls = doc_array(&doc, doc.root, "acls");
        for (size_t i = 0; i < json_array_size(acls) && !doc.bad; i++) {
            read_entry(r, &doc, json_array_get(acls, i), acl);
        }
    }
    if (r->findings->stops > stops && r->options->quorum != NULL) {
        acl = stand_in_for(acl);
        add_entry(r, znode->path, &acl);
    }
    doc_close(&doc);
    arena_reset(&r->arena);
}

/* The same ACL is genuine if a client has created it, which gives it another id, or the znode has
 * it. */
bool reading_has_stand_in(const struct metadata_image *image, const struct metadata_acl *resource,
                          const struct migrate_znode *znode)
{
    struct metadata_acl acl = stand_in_for(*resource);
    const struct metadata_stored_acl *stored = metadata_acl_find(image, &acl);
    if (stored == NULL) {
        return false;
    }
    struct migrate_findings findings = {.items = NULL};
    struct reading r = {.options = &(struct migrate_image_options){.quorum = NULL},
                        .findings = &findings,
                        .image = metadata_image_new(metadata_image_cluster_id(image))};
    if (znode != NULL) {
        read_resource(&r, znode, acl);
    }
    bool is_in_znode = findings.stops == 0 && metadata_acl_find(r.image, &acl) != NULL;
    bool is_stand_in = !is_in_znode && uuid_eq(stored->id, id_of(&r, &acl));
    metadata_image_unref(r.image);
    arena_fini(&r.arena);
    migrate_findings_fini(&findings);
    return is_stand_in;
}

static void read_types(struct reading *r, const struct migrate_znode *types, int8_t pattern)
{
    for (const struct migrate_znode *t = migrate_first(types); t != NULL; t = t->next) {
        struct metadata_acl acl = {.resource_type = metadata_acl_resource_parse(t->name),
                                   .pattern_type = pattern};
        if (acl.resource_type <= METADATA_RESOURCE_ANY) {
            migrate_find(r->findings, MIGRATE_STOP, t->path, "unknown resource type");
            continue;
        }
        for (const struct migrate_znode *z = migrate_first(t); z != NULL; z = z->next) {
            read_resource(r, z, acl);
        }
    }
}

void reading_acls(struct reading *r)
{
    read_types(r, migrate_tree_at(r->tree, "/kafka-acl"), METADATA_PATTERN_LITERAL);
    read_types(r, migrate_tree_at(r->tree, "/kafka-acl-extended/prefixed"),
               METADATA_PATTERN_PREFIXED);
}
