/* /config/users, /config/clients, /config/ips: quotas, and the passwords of users. */
#include "migrate/tree/reading.h"

#include <stdlib.h>

static const char *const mechanisms[] = {"SCRAM-SHA-256", "SCRAM-SHA-512"};

static bool is_mechanism(const char *name)
{
    return strcmp(name, mechanisms[0]) == 0 || strcmp(name, mechanisms[1]) == 0;
}

/* Whose it is, from the name of the znode. */
static bool read_part(struct reading *r, const struct migrate_znode *znode,
                      struct metadata_quota_part *part)
{
    part->is_set = true;
    part->name = SLICE_NULL;
    if (slice_eq_str(znode->name, READING_DEFAULT) ||
        migrate_unescape(znode->name, &r->arena, &part->name)) {
        return true;
    }
    migrate_find(r->findings, MIGRATE_STOP, znode->path,
                 "a percent sign in its name is not followed by two hexadecimal digits");
    return false;
}

static void read_quota(struct reading *r, struct doc *doc, const char *name, const char *text,
                       struct metadata_client_quota *out)
{
    char *end;
    double value = strtod(text, &end);
    if (end == text || *end != '\0') {
        doc_refuse(doc, "%s is \"%s\", which is not a number", name, text);
    } else if (metadata_quota_key_parse(slice_str(name)) < 0 || value <= 0) {
        migrate_find(r->findings, MIGRATE_LOSS, doc->path,
                     "%s=%s is not a valid quota in craft, and is not moved", name, text);
    } else {
        out->key = slice_str(name);
        out->value = value;
    }
}

/* The record of one key of the document; false: there is none. */
static bool read_entry(struct reading *r, struct doc *doc, const char *name,
                       const struct metadata_quota_entity *entity, struct metadata_record *out)
{
    const json_t *config = json_object_get(doc->root, "config");
    const char *text = json_string_value(json_object_get(config, name));
    bool of_user = entity->user.is_set && !entity->client_id.is_set;
    if (of_user && !slice_is_null(entity->user.name) && is_mechanism(name)) {
        return reading_scram(r, doc, entity->user.name, name, out);
    }
    out->type = METADATA_RECORD_CLIENT_QUOTA;
    out->client_quota = (struct metadata_client_quota){.entity = *entity};
    read_quota(r, doc, name, text, &out->client_quota);
    return !slice_is_null(out->client_quota.key);
}

static void read_entity(struct reading *r, const struct migrate_znode *znode,
                        const struct metadata_quota_entity *entity)
{
    struct doc doc;
    const char *name;
    json_t *text;
    json_t *config = reading_config(r, &doc, znode);
    struct metadata_record *records =
        ARENA_ARRAY(&r->arena, json_object_size(config) + 1, struct metadata_record);
    size_t count = 0;
    json_object_foreach(config, name, text)
    {
        if (!json_is_string(text)) {
            doc_refuse(&doc, "the value of %s is not a string", name);
            break;
        }
        count += read_entry(r, &doc, name, entity, &records[count]);
    }
    if (!doc.bad) {
        (void)reading_add(r, znode->path, records, count);
    }
    doc_close(&doc);
}

/* A znode with settings of its own; some stand only above others. */
static bool has_config(const struct migrate_znode *znode)
{
    return znode->first_child == NULL || znode->data.len > 0 || znode->is_denied;
}

static void read_clients_of(struct reading *r, const struct migrate_znode *user,
                            const struct metadata_quota_part *part)
{
    const struct migrate_znode *clients = migrate_tree_child(r->tree, user, slice_str("clients"));
    for (const struct migrate_znode *z = migrate_first(clients); z != NULL; z = z->next) {
        struct metadata_quota_entity entity = {.user = *part};
        if (read_part(r, z, &entity.client_id)) {
            read_entity(r, z, &entity);
        }
    }
}

static void read_users(struct reading *r)
{
    const struct migrate_znode *users = migrate_tree_at(r->tree, "/config/users");
    for (const struct migrate_znode *z = migrate_first(users); z != NULL; z = z->next) {
        struct metadata_quota_entity entity = {.user.is_set = true};
        if (read_part(r, z, &entity.user)) {
            if (has_config(z)) {
                read_entity(r, z, &entity);
            }
            read_clients_of(r, z, &entity.user);
        }
        arena_reset(&r->arena);
    }
}

void reading_quotas(struct reading *r)
{
    const struct migrate_znode *clients = migrate_tree_at(r->tree, "/config/clients");
    const struct migrate_znode *ips = migrate_tree_at(r->tree, "/config/ips");
    read_users(r);
    for (const struct migrate_znode *z = migrate_first(clients); z != NULL; z = z->next) {
        struct metadata_quota_entity entity = {.client_id.is_set = true};
        if (read_part(r, z, &entity.client_id)) {
            read_entity(r, z, &entity);
        }
        arena_reset(&r->arena);
    }
    for (const struct migrate_znode *z = migrate_first(ips); z != NULL; z = z->next) {
        struct metadata_quota_entity entity = {.ip.is_set = true};
        if (read_part(r, z, &entity.ip)) {
            read_entity(r, z, &entity);
        }
        arena_reset(&r->arena);
    }
}
