/* Settings of brokers, users, quotas, ACLs, tokens and producer ids, from ZooKeeper into the log.
 * They change seldom, so each kind is read as a whole and compared. */
#include "base/text.h"
#include "migrate/rolling/private.h"

struct comparing {
    struct migrate_step *step;
    const struct reading *read;
};

/* ---- settings ---- */

static struct slice value_in(const struct metadata_config_resource *resource, struct slice name)
{
    for (size_t i = 0; resource != NULL && i < resource->count; i++) {
        if (slice_cmp(resource->entries[i].name, name) == 0) {
            return resource->entries[i].value;
        }
    }
    return SLICE_NULL;
}

static void set(struct migrate_step *step, struct metadata_config_key key, struct slice name,
                struct slice value)
{
    step_add(step, (struct metadata_record){.type = METADATA_RECORD_CONFIG,
                                            .config = {key.type, key.name, name, value}});
}

void bridge_copy_settings(struct migrate_step *step, const struct metadata_config_resource *before,
                          const struct metadata_config_resource *after)
{
    for (size_t i = 0; after != NULL && i < after->count; i++) {
        const struct metadata_config_entry *entry = &after->entries[i];
        struct slice old = value_in(before, entry->name);
        if (slice_is_null(old) || slice_cmp(entry->value, old) != 0) {
            set(step, after->key, entry->name, entry->value);
        }
    }
    for (size_t i = 0; before != NULL && i < before->count; i++) {
        if (slice_is_null(value_in(after, before->entries[i].name))) {
            set(step, before->key, before->entries[i].name, SLICE_NULL);
        }
    }
}

/* Nothing is removed while a znode cannot be read, since the defaults might delete records. */
static void on_config(void *arg, const struct metadata_config_resource *before,
                      const struct metadata_config_resource *after)
{
    const struct comparing *c = arg;
    if (after != NULL || before->key.type == METADATA_CONFIG_BROKER) {
        bridge_copy_settings(c->step, c->read->findings->stops > 0 ? NULL : before, after);
    }
}

/* ---- the rest ---- */

static void on_scram(void *arg, const struct metadata_scram *before,
                     const struct metadata_scram *after)
{
    const struct comparing *c = arg;
    if (after != NULL) {
        step_add(c->step, metadata_record_of_scram(after));
        return;
    }
    step_add(c->step, (struct metadata_record){.type = METADATA_RECORD_REMOVE_USER_SCRAM_CREDENTIAL,
                                               .remove_user_scram_credential = {
                                                   before->key.user, before->key.mechanism}});
}

static void on_quotas(void *arg, const struct metadata_quotas *before,
                      const struct metadata_quotas *after)
{
    const struct comparing *c = arg;
    const struct metadata_quotas *either = after == NULL ? before : after;
    ASSERT(either != NULL);
    for (int key = 0; key < METADATA_QUOTA_KEYS; key++) {
        struct slice name = slice_str(metadata_quota_key_name((enum metadata_quota_key)key));
        double value = after == NULL ? 0 : after->values[key];
        if (value != (before == NULL ? 0 : before->values[key])) {
            step_add(c->step, (struct metadata_record){.type = METADATA_RECORD_CLIENT_QUOTA,
                                                       .client_quota = {either->entity, name, value,
                                                                        .remove = value == 0}});
        }
    }
}

/* By content, since an ACL that the quorum has created has another id. */
static void on_acl(void *arg, const struct metadata_stored_acl *before,
                   const struct metadata_stored_acl *after)
{
    const struct comparing *c = arg;
    if (before != NULL && metadata_acl_find(c->read->image, &before->acl) == NULL) {
        step_add(c->step,
                 (struct metadata_record){.type = METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY,
                                          .remove_access_control_entry = {before->id}});
    }
    if (after != NULL && metadata_acl_find(c->step->image, &after->acl) == NULL) {
        step_add(c->step,
                 (struct metadata_record){.type = METADATA_RECORD_ACCESS_CONTROL_ENTRY,
                                          .access_control_entry = {after->id, after->acl}});
    }
}

static void on_token(void *arg, const struct metadata_token *before,
                     const struct metadata_token *after)
{
    const struct comparing *c = arg;
    if (after != NULL) {
        step_add(c->step, metadata_record_of_token(after));
        return;
    }
    step_add(c->step,
             (struct metadata_record){.type = METADATA_RECORD_REMOVE_DELEGATION_TOKEN,
                                      .remove_delegation_token = {before->record.token_id}});
}

static void on_producer_ids(void *arg, int64_t before, int64_t after)
{
    const struct comparing *c = arg;
    if (after > before) {
        step_add(c->step, (struct metadata_record){.type = METADATA_RECORD_PRODUCER_IDS,
                                                   .producer_ids = {-1, -1, after}});
    }
}

static const struct part {
    const char *prefixes[4]; /* of its paths; NULL at the end */
    void (*read)(struct reading *r);
    struct metadata_visitor visitor;
} parts[] = {
    {{"/config/brokers"}, reading_broker_settings, {.config = on_config}},
    {{"/config/users", "/config/clients", "/config/ips"},
     reading_quotas,
     {.scram = on_scram, .quotas = on_quotas}},
    {{"/kafka-acl"}, reading_acls, {.acl = on_acl}},
    {{"/delegation_token"}, reading_tokens, {.token = on_token}},
    {{"/latest_producer_id_block"}, reading_producer_ids, {.producer_ids = on_producer_ids}},
};

unsigned bridge_parts_at(struct slice path)
{
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        for (const char *const *prefix = parts[i].prefixes; *prefix != NULL; prefix++) {
            if (!slice_is_null(text_behind(path, *prefix))) {
                return 1U << i;
            }
        }
    }
    return 0;
}

void bridge_copy_parts(struct migrate_bridge *b, struct migrate_step *step)
{
    unsigned due = (b->all_changed ? ~0U : b->changed_parts) & ~b->unlisted_parts;
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        if ((due & 1U << i) != 0) {
            struct reading *r = step_reading(step, b);
            struct metadata_visitor visitor = parts[i].visitor;
            visitor.arg = &(struct comparing){step, r};
            parts[i].read(r);
            metadata_diff(step->image, r->image, &visitor);
            bridge_note(&b->problems, slice_str(parts[i].prefixes[0]), r->findings);
        }
    }
}
