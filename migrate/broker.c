/* server.properties of Apache Kafka on ZooKeeper, line by line. */
#include "migrate/broker.h"

#include <stdlib.h>

#include "base/text.h"
#include "daemon/settings/jvm_options.h"
#include "daemon/settings/providers.h"
#include "metadata/settings/rows.h"
#include "store/store.h"

enum { FILE_BYTES_MAX = 1 << 20 };

/* Settings whose meaning ended with ZooKeeper. A name that ends with a dot stands for all that
 * begin with it. */
static const char *const ended[] = {"zookeeper.",
                                    "broker.id.generation.enable",
                                    "reserved.broker.max.id",
                                    "password.encoder.",
                                    "inter.broker.protocol.version",
                                    "log.message.format.version",
                                    "control.plane.listener.name"};

struct reading_file {
    struct migrate_broker *broker;
    struct migrate_findings *findings;
    enum settings_encoding encoding;
};

static bool is_named(struct slice key, const char *name)
{
    return text_ends(slice_str(name), ".") ? text_behind(key, name).len > 0
                                           : slice_eq_str(key, name);
}

struct slice migrate_broker_about(const struct migrate_broker *broker, const char *name,
                                  struct migrate_findings *findings)
{
    ASSERT(broker->file != NULL);
    return slice_str(arena_printf(&findings->arena, "%s: %s", broker->file, name));
}

static void find_change(const struct reading_file *r, const char *name, const char *what)
{
    migrate_find(r->findings, MIGRATE_CHANGE, migrate_broker_about(r->broker, name, r->findings),
                 "%s", what);
}

bool migrate_setting_has_ended(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(ended); i++) {
        if (is_named(slice_str(name), ended[i])) {
            return true;
        }
    }
    return false;
}

bool migrate_is_kafka_authorizer(const char *class_name)
{
    return strcmp(class_name, "kafka.security.auth.SimpleAclAuthorizer") == 0 ||
           strcmp(class_name, "kafka.security.authorizer.AclAuthorizer") == 0 ||
           strcmp(class_name, MIGRATE_STANDARD_AUTHORIZER) == 0;
}

/* Java takes a byte-order mark as a part of the first name, so Apache Kafka ignores that line. */
static void add_line(const struct reading_file *r, const struct settings_line *line)
{
    struct slice key = slice_str(line->name);
    if (text_begins(key, "\u00ef\u00bb\u00bf")) {
        return;
    }
    struct settings_line *added =
        settings_lines_add(&r->broker->lines, key, settings_trim(slice_str(line->value)));
    added->origin = r->broker->file;
    added->line = line->line;
    if (slice_eq_str(key, "authorizer.class.name") && migrate_is_kafka_authorizer(added->value) &&
        strcmp(added->value, MIGRATE_STANDARD_AUTHORIZER) != 0) {
        find_change(r, line->name,
                    "set it to " MIGRATE_STANDARD_AUTHORIZER
                    ", on all brokers and controllers; the ACLs are migrated");
    }
}

/* What a migration itself reads. The broker's other secrets need not be on this machine. */
static bool is_needed(const char *name)
{
    return is_named(slice_str(name), "zookeeper.") ||
           strncmp(name, "log.dir", strlen("log.dir")) == 0;
}

/* A provider that craft does not have is no error unless a needed line has a placeholder. */
static enum err apply_lines(const struct reading_file *r, struct buf *why)
{
    struct migrate_broker *broker = r->broker;
    struct settings_lines lines = {.arena = &broker->arena};
    struct providers_options options = {.jvm_options =
                                            jvm_options_of_environment(JVM_OF_NODE, &broker->arena),
                                        .is_needed = is_needed};
    for (size_t i = 0; i < broker->lines.count; i++) {
        const struct settings_line *line = &broker->lines.items[i];
        *settings_lines_add(&lines, slice_str(line->name), slice_str(line->value)) = *line;
    }
    TRY(providers_resolve(&lines, &options, why));
    for (size_t i = 0; i < lines.count; i++) {
        struct buf problem = {0};
        if (settings_set_line(broker->settings, &lines.items[i], &problem) != ERR_NONE) {
            find_change(r, lines.items[i].name, arena_str(&broker->arena, buf_slice(&problem)));
        }
        buf_fini(&problem);
    }
    return ERR_NONE;
}

/* False: there is a finding instead. */
static bool parse(const struct reading_file *r, struct slice text)
{
    struct settings_lines lines = {.arena = &r->broker->arena, .encoding = r->encoding};
    struct buf problem = {0};
    enum err e = settings_lines_parse(&lines, text, r->broker->file, &problem);
    for (size_t i = 0; i < lines.count; i++) {
        add_line(r, &lines.items[i]);
    }
    if (e != ERR_NONE) {
        migrate_find(r->findings, MIGRATE_STOP, slice_str("settings"), "%.*s",
                     SLICE_ARG(buf_slice(&problem)));
    }
    buf_fini(&problem);
    return e == ERR_NONE;
}

/* A generated id stands in the directories alone. */
void migrate_broker_locate(const struct store_fs *fs, struct migrate_broker *broker)
{
    const char *name = settings_is_set(broker->settings, "log.dirs") ? "log.dirs" : "log.dir";
    broker->log_dirs = settings_list(broker->settings, name, &broker->arena);
    broker->id = settings_int(broker->settings, "node.id");
    for (char **dir = broker->log_dirs; *dir != NULL && broker->id < 0; dir++) {
        struct store_meta meta;
        if (store_meta_read(fs, *dir, &meta, NULL) == ERR_NONE) {
            broker->id = meta.node_id;
            store_meta_fini(&meta);
        }
    }
}

/* Lines that ZooKeeper made unnecessary. */
static void find_missing(const struct reading_file *r)
{
    const struct settings *settings = r->broker->settings;
    if (settings_int(settings, "node.id") < 0) {
        find_change(r, "node.id",
                    r->broker->id < 0
                        ? "is not set, and no log directory says it"
                        : arena_printf(&r->broker->arena, "is not set: add node.id=%" PRId32,
                                       r->broker->id));
    }
    if (!settings_is_set(settings, "controller.quorum.bootstrap.servers") &&
        !settings_is_set(settings, "controller.quorum.voters")) {
        find_change(r, "controller.quorum.bootstrap.servers",
                    "add it, with the addresses of the controllers");
    }
    if (!settings_is_set(settings, "controller.listener.names")) {
        find_change(r, "controller.listener.names", "add it, as the controllers have it");
    }
}

const char *migrate_file_name(const char *path)
{
    static const char in_memory[] = "/proc/self/fd/";
    return strncmp(path, in_memory, strlen(in_memory)) == 0 ? "the container's settings" : path;
}

static enum err read_file(const struct store_fs *fs, const char *file, struct reading_file r,
                          struct buf *why)
{
    struct migrate_broker *out = r.broker;
    struct buf text = {0};
    struct store_error problem = {""};
    *out = (struct migrate_broker){
        .file = migrate_file_name(file), .id = -1, .lines = {.arena = &out->arena}};
    enum err e = (r.encoding == SETTINGS_UTF8 ? store_fs_read_text : store_fs_read_file)(
        fs, file, FILE_BYTES_MAX, &text);
    if (e != ERR_NONE) {
        (void)store_fail_errno(&problem, e, "read", file);
        buf_put_str(why, problem.text);
        buf_fini(&text);
        return e;
    }
    out->settings = settings_new();
    if (parse(&r, buf_slice(&text)) && (e = apply_lines(&r, why)) == ERR_NONE) {
        migrate_broker_locate(fs, out);
        find_missing(&r);
    } else {
        out->log_dirs = ARENA_ARRAY(&out->arena, 1, char *);
    }
    buf_fini(&text);
    return e;
}

enum err migrate_broker_read(const struct store_fs *fs, const char *file,
                             struct migrate_broker *out, struct migrate_findings *findings,
                             struct buf *why)
{
    return read_file(fs, file, (struct reading_file){out, findings, SETTINGS_UTF8}, why);
}

enum err migrate_broker_read_kafka(const struct store_fs *fs, const char *file,
                                   struct migrate_broker *out, struct migrate_findings *findings,
                                   struct buf *why)
{
    return read_file(fs, file, (struct reading_file){out, findings, SETTINGS_LATIN1}, why);
}

void migrate_broker_set(struct migrate_broker *broker, const char *name, const char *value,
                        struct migrate_findings *findings)
{
    struct settings_lines kept = {.arena = &broker->arena};
    struct buf problem = {0};
    for (size_t i = 0; i < broker->lines.count; i++) {
        const struct settings_line *line = &broker->lines.items[i];
        if (strcmp(line->name, name) != 0) {
            *settings_lines_add(&kept, slice_str(line->name), slice_str(line->value)) = *line;
        }
    }
    if (settings_find_prefixed(SETTINGS_SERVER, slice_str(name)) != NULL) {
        struct settings *none = settings_new();
        settings_copy_value(broker->settings, none, name);
        settings_free(none);
    }
    if (value != NULL &&
        settings_set_line(broker->settings,
                          settings_lines_add(&kept, slice_str(name), slice_str(value)),
                          &problem) != ERR_NONE) {
        migrate_find(findings, MIGRATE_CHANGE, slice_str(broker->file), "%.*s",
                     SLICE_ARG(buf_slice(&problem)));
    }
    broker->lines = kept;
    buf_fini(&problem);
}

const char *migrate_inter_broker_listener(const struct settings *settings)
{
    const char *name = settings_str(settings, "inter.broker.listener.name");
    return name != NULL ? name : settings_str(settings, "security.inter.broker.protocol");
}

void migrate_broker_fini(struct migrate_broker *broker)
{
    settings_free(broker->settings);
    arena_fini(&broker->arena);
    *broker = (struct migrate_broker){.id = -1};
}
