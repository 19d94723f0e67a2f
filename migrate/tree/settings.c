/* /config/topics and /config/brokers: settings that were changed while the cluster ran. */
#include "base/text.h"
#include "migrate/tree/reading.h"

#include "metadata/record/redact.h"
#include "metadata/settings/rows.h"

struct source {
    const struct migrate_znode *znode;
    enum metadata_config_type type;
    struct slice name; /* of the topic or broker; empty: all brokers */
};

/* Encrypted passwords are lists of key:value. */
static bool is_encrypted(struct slice value)
{
    return text_has(value, "encryptedPassword:");
}

static bool decrypt(struct reading *r, const struct source *from, const char *name,
                    struct slice *value)
{
    struct buf plain = {0};
    struct buf why = {0};
    enum err e = ERR_CONFIG;
    if (r->options->decrypt == NULL) {
        buf_put_str(&why, "password.encoder.secret is not known: name the brokers' settings");
    } else {
        e = r->options->decrypt(r->options->arg, *value, &plain, &why);
    }
    if (e == ERR_NONE) {
        *value = arena_dup(&r->arena, buf_slice(&plain));
    } else {
        migrate_find(r->findings, MIGRATE_STOP, from->znode->path,
                     "the password in %s cannot be decrypted: %.*s", name,
                     SLICE_ARG(buf_slice(&why)));
    }
    buf_fini(&plain);
    buf_fini(&why);
    return e == ERR_NONE;
}

static enum err check_topic(struct slice name, struct slice value, struct buf *why)
{
    const struct setting *row = settings_find(SETTINGS_TOPIC, name);
    return row != NULL && settings_value_counts(row, value)
               ? ERR_NONE
               : settings_validate(SETTINGS_TOPIC, name, value, why);
}

static enum err check_broker(struct slice name, struct slice value, struct buf *why)
{
    struct settings *settings = settings_new();
    enum err e = settings_set(settings, name, value, "", why);
    settings_free(settings);
    return e;
}

/* Does craft take that value? A name that is gone since Apache Kafka 4 would be in the way whenever
 * another setting of the topic is changed. */
static bool is_good(struct reading *r, const struct source *from, const char *name,
                    struct slice value)
{
    struct buf why = {0};
    enum err e = (from->type == METADATA_CONFIG_TOPIC ? check_topic : check_broker)(slice_str(name),
                                                                                    value, &why);
    if (e != ERR_NONE) {
        /* A running broker must not fall back to the default. */
        const struct setting *row =
            settings_find(from->type == METADATA_CONFIG_TOPIC ? SETTINGS_TOPIC : SETTINGS_SERVER,
                          slice_str(name));
        bool stops = (r->is_live || r->options->plans_rolling) && row != NULL && row->has_effect &&
                     (from->type == METADATA_CONFIG_TOPIC ||
                      settings_applies_if_stored(row, from->name.len == 0));
        migrate_find(r->findings, stops ? MIGRATE_STOP : MIGRATE_LOSS, from->znode->path,
                     "%s is not moved: %.*s%s", name, SLICE_ARG(buf_slice(&why)),
                     stops ? ". Change or delete it under Apache Kafka" : "");
    }
    buf_fini(&why);
    return e == ERR_NONE;
}

const struct migrate_time_limits *migrate_time_limits(bool of_topic)
{
    static const struct migrate_time_limits names[] = {
        {"log.message.timestamp.difference.max.ms",
         {"log.message.timestamp.before.max.ms", "log.message.timestamp.after.max.ms"}},
        {"message.timestamp.difference.max.ms",
         {"message.timestamp.before.max.ms", "message.timestamp.after.max.ms"}}};
    return &names[of_topic];
}

static void convert_time_difference(json_t *config, const struct migrate_time_limits *names)
{
    json_t *difference = json_object_get(config, names->difference);
    for (size_t i = 0; difference != NULL && i < ARRAY_LEN(names->bounds); i++) {
        if (json_object_get(config, names->bounds[i]) == NULL) {
            json_object_set(config, names->bounds[i], difference);
        }
    }
    json_object_del(config, names->difference);
}

static void read_settings(struct reading *r, const struct source *from)
{
    struct doc doc;
    json_t *config = reading_config(r, &doc, from->znode);
    const char *name;
    json_t *text;
    if (!r->options->keeps_time_difference) {
        convert_time_difference(config, migrate_time_limits(from->type == METADATA_CONFIG_TOPIC));
    }
    struct metadata_record *records =
        ARENA_ARRAY(&r->arena, json_object_size(config) + 1, struct metadata_record);
    size_t count = 0;
    json_object_foreach(config, name, text)
    {
        if (!json_is_string(text)) {
            doc_refuse(&doc, "the value of %s is not a string", name);
            break;
        }
        struct slice value = doc_slice(text);
        if (from->type == METADATA_CONFIG_BROKER && is_encrypted(value) &&
            metadata_config_is_sensitive(METADATA_CONFIG_BROKER, slice_str(name)) &&
            !decrypt(r, from, name, &value)) {
            continue;
        }
        if (is_good(r, from, name, value)) {
            records[count].type = METADATA_RECORD_CONFIG;
            records[count++].config =
                (struct metadata_config_record){.resource_type = (int8_t)from->type,
                                                .resource_name = from->name,
                                                .name = slice_str(name),
                                                .value = value};
        }
    }
    if (!doc.bad) {
        (void)reading_add(r, from->znode->path, records, count);
    }
    doc_close(&doc);
}

void reading_settings_of_topic(struct reading *r, const struct migrate_znode *znode)
{
    read_settings(r, &(struct source){znode, METADATA_CONFIG_TOPIC, znode->name});
}

void reading_topic_settings(struct reading *r)
{
    const struct migrate_znode *all = migrate_tree_at(r->tree, "/config/topics");
    const struct migrate_znode *topics = migrate_tree_at(r->tree, "/brokers/topics");
    for (const struct migrate_znode *z = migrate_first(all); z != NULL; z = z->next) {
        bool exists = migrate_tree_child(r->tree, topics, z->name) != NULL;
        /* The bridge follows a topic until its deletion is complete. */
        if (metadata_topic_by_name(r->image, z->name) != NULL ||
            (exists && r->options->plans_rolling)) {
            reading_settings_of_topic(r, z);
        } else if (!exists) {
            migrate_find(r->findings, MIGRATE_NOTE, z->path,
                         "these settings belong to no topic, and are not migrated");
        }
        arena_reset(&r->arena);
    }
}

void reading_broker_settings(struct reading *r)
{
    const struct migrate_znode *all = migrate_tree_at(r->tree, "/config/brokers");
    for (const struct migrate_znode *z = migrate_first(all); z != NULL; z = z->next) {
        bool of_all = slice_eq_str(z->name, READING_DEFAULT);
        read_settings(
            r, &(struct source){z, METADATA_CONFIG_BROKER, of_all ? slice_str("") : z->name});
        arena_reset(&r->arena);
    }
}
