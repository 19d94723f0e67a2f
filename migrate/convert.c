/* A broker's settings, line by line; see convert.h. */
#include "metadata/settings/rows.h"
#include "metadata/settings/unsupported.h"
#include "migrate/convert_private.h"
#include "migrate/tree/support.h"
#include "net/net.h"

#define LONG_MAX_TEXT "9223372036854775807"
#define TIMESTAMP_DIFFERENCE "log.message.timestamp.difference.max.ms"
#define TIMESTAMP_AFTER "log.message.timestamp.after.max.ms"

void convert_set(struct settings_lines *lines, const char *name, const char *value)
{
    for (size_t i = 0; i < lines->count; i++) {
        if (strcmp(lines->items[i].name, name) == 0) {
            lines->items[i].value = value;
            return;
        }
    }
    (void)settings_lines_add(lines, slice_str(name), slice_str(value));
}

struct slice convert_about(const struct converting *c, const char *name)
{
    return slice_str(arena_printf(c->arena, "%s: %s", c->broker->file, name));
}

/* The value in the old file; NULL if there is none. */
static const char *old_value(const struct converting *c, const char *name)
{
    return settings_lines_get(&c->broker->lines, name);
}

static const char *first_of(const char *a, const char *b, const char *c)
{
    return a != NULL ? a : b != NULL ? b : c;
}

/* ---- lines that change ---- */

/* The old names count only where the new one is not set. */
static void replace(struct converting *c, const char *old_names, const char *name,
                    const char *value)
{
    if (old_value(c, name) != NULL) {
        migrate_find(c->options->findings, MIGRATE_NOTE, convert_about(c, old_names),
                     "ignored, since %s is set", name);
        return;
    }
    const struct setting *row = settings_find(SETTINGS_SERVER, slice_str(name));
    convert_set(&c->lines, name, value);
    migrate_find(c->options->findings, MIGRATE_CHANGE, convert_about(c, old_names),
                 "craft does not read this: write %s=%s", name,
                 row->type == SETTINGS_PASSWORD ? "(the same value)" : value);
}

static const char *plain_listener(struct converting *c, const char *host, const char *port)
{
    bool is_ipv6 = strchr(host, ':') != NULL && host[0] != '[' && host[0] != '$';
    return arena_printf(c->arena, is_ipv6 ? "PLAINTEXT://[%s]:%s" : "PLAINTEXT://%s:%s", host,
                        port);
}

/* Apache Kafka up to 2.8 makes its listeners from four older names. */
static void convert_listeners(struct converting *c)
{
    const char *host = old_value(c, "host.name");
    const char *port = old_value(c, "port");
    const char *told_host = old_value(c, "advertised.host.name");
    const char *told_port = old_value(c, "advertised.port");
    if (host != NULL || port != NULL) {
        replace(c, "host.name, port", "listeners",
                plain_listener(c, first_of(host, NULL, ""), first_of(port, NULL, "9092")));
    }
    if (told_host != NULL || told_port != NULL) {
        replace(
            c, "advertised.host.name, advertised.port", "advertised.listeners",
            plain_listener(c, first_of(told_host, host, ""), first_of(told_port, port, "9092")));
    }
}

/* `craft format` wants these to be set, when a disk of the broker is replaced. */
static void write_defaults(struct converting *c)
{
    if (settings_lines_get(&c->lines, "listeners") == NULL) {
        convert_set(&c->lines, "listeners", plain_listener(c, "", "9092"));
    }
    if (old_value(c, "log.dirs") == NULL && old_value(c, "log.dir") == NULL) {
        convert_set(&c->lines, "log.dirs", settings_str(c->broker->settings, "log.dir"));
    }
}

static void convert_timestamps(struct converting *c)
{
    const char *difference = old_value(c, TIMESTAMP_DIFFERENCE);
    if (difference != NULL) {
        replace(c, TIMESTAMP_DIFFERENCE, "log.message.timestamp.before.max.ms", difference);
        replace(c, TIMESTAMP_DIFFERENCE, TIMESTAMP_AFTER, difference);
    } else if (old_value(c, TIMESTAMP_AFTER) == NULL) {
        convert_set(&c->lines, TIMESTAMP_AFTER, LONG_MAX_TEXT);
        migrate_find(
            c->options->findings, MIGRATE_CHANGE, convert_about(c, TIMESTAMP_AFTER),
            "by default craft refuses a record that is more than an hour ahead "
            "(INVALID_TIMESTAMP); Apache Kafka 3 has no limit. To keep that, add " TIMESTAMP_AFTER
            "=" LONG_MAX_TEXT);
    }
}

static bool is_replaced(const char *name)
{
    static const char names[] =
        "broker.id,node.id,process.roles,host.name,port,advertised.host.name,advertised.port,"
        "delegation.token.master.key," TIMESTAMP_DIFFERENCE;
    return settings_list_has(slice_str(names), name);
}

/* ---- lines that stay or go ---- */

/* Why the cluster would be more open or would lose data without that line; NULL: it would not. */
static const char *reason_to_stop(const struct settings_line *line)
{
    struct slice name = slice_str(line->name);
    if (migrate_is_tiered(line->name, line->value)) {
        return MIGRATE_TIERED_REASON;
    }
    if ((slice_eq_str(name, "quota.producer.default") ||
         slice_eq_str(name, "quota.consumer.default")) &&
        strcmp(line->value, LONG_MAX_TEXT) != 0) {
        return "clients would have no limit. Set it as the default quota of clients, with "
               "kafka-configs; that is migrated";
    }
    if (slice_eq_str(name, "authorizer.class.name") && line->value[0] != '\0' &&
        !migrate_is_kafka_authorizer(line->value)) {
        return "craft runs no Java classes. Only ACLs that are in ZooKeeper are migrated; the "
               "rules and role bindings of this authorizer are not. For ACLs with groups, set "
               "craft.authorizer.groups.file";
    }
    return settings_unsupported_reason(SETTINGS_SERVER, name, slice_str(line->value));
}

static void keep(struct converting *c, const struct settings_line *line, const char *value)
{
    struct settings_line *copy =
        settings_lines_add(&c->lines, slice_str(line->name), slice_str(value));
    copy->origin = line->origin;
    copy->line = line->line;
}

/* Kafka's authorizer connects by these, but finds the same ACLs unless it has its own address. */
static bool is_for_same_zookeeper(const struct converting *c, const char *name)
{
    static const char prefix[] = "authorizer.zookeeper.";
    const char *connect = old_value(c, "zookeeper.connect");
    return strcmp(name, "authorizer.zookeeper.url") == 0
               ? connect != NULL && strcmp(old_value(c, name), connect) == 0
               : strncmp(name, prefix, strlen(prefix)) == 0;
}

/* Apache Kafka decompresses on its I/O threads, and craft on its network threads. The broker's
 * cores are not known here, so the value is compared with the most that craft has by default. */
static bool limits_decompression(const struct converting *c, const char *name)
{
    enum { KAFKA_IO_THREADS = 8 };
    const struct settings *old = c->broker->settings;
    return strcmp(name, "num.network.threads") == 0 &&
           settings_int_or(old, name, INT32_MAX) <
               net_threads_default_count(settings_int_or(old, "num.io.threads", KAFKA_IO_THREADS));
}

static void convert_line(struct converting *c, const struct settings_line *line)
{
    const struct migrate_conversion *options = c->options;
    const struct setting *row = settings_find_prefixed(SETTINGS_SERVER, slice_str(line->name));
    const char *reason = reason_to_stop(line);
    struct slice about = convert_about(c, line->name);
    bool is_ignored = settings_is_ignored(options->ignored, slice_str(line->name));
    migrate_find_stricter(options->findings, slice_str(line->name), slice_str(line->value), false);
    if (row == NULL && reason == NULL && !is_for_same_zookeeper(c, line->name) &&
        migrate_find_unknown_access(options->findings, about, line->name, options->ignored)) {
        return;
    }
    if (reason != NULL) {
        migrate_find_unsupported(options->findings, about, line->name, reason, options->ignored);
    }
    if (strcmp(line->name, "authorizer.class.name") == 0 && line->value[0] != '\0') {
        /* Without an authorizer everybody could do everything, so it is never left out. */
        keep(c, line, reason == NULL || is_ignored ? MIGRATE_STANDARD_AUTHORIZER : line->value);
    } else if (reason != NULL) {
        if (!is_ignored) {
            keep(c, line, line->value);
        }
    } else if (row == NULL || !row->has_effect || is_ignored) {
        migrate_find(options->findings, MIGRATE_LOSS, about, "line %d is ignored: %s", line->line,
                     row == NULL  ? "craft does not know this setting"
                     : is_ignored ? "--ignore names it"
                                  : "it has no effect in craft");
    } else if (options->is_for_file && limits_decompression(c, line->name)) {
        migrate_find(options->findings, MIGRATE_NOTE, about,
                     "line %d is left out: craft's network threads also decompress batches, so it "
                     "has one for each core, at most 8",
                     line->line);
    } else {
        keep(c, line, line->value);
    }
}

/* ---- lines that are not there ---- */

/* Defaults that Apache Kafka has changed since 2.1. ZooKeeper does not say which release runs. */
static void name_defaults(struct converting *c)
{
    static const struct {
        const char *name;
        const char *before;
    } changed[] = {
        {"fetch.max.bytes", "no limit before 2.5"},
        {"group.max.session.timeout.ms", "300000 before 2.3"},
        {"message.max.bytes", "1000012 before 2.5"},
        {"producer.id.expiration.ms", "transactional.id.expiration.ms before 3.4"},
        {"replica.lag.time.max.ms", "10000 before 2.5"},
        {"ssl.enabled.protocols", "also TLSv1 and TLSv1.1 before 2.5"},
        {"transaction.abort.timed.out.transaction.cleanup.interval.ms", "60000 before 2.5"},
        {"transaction.partition.verification.enable", "false before 3.6"},
    };
    struct buf text = {0};
    for (size_t i = 0; i < ARRAY_LEN(changed); i++) {
        if (old_value(c, changed[i].name) == NULL) {
            buf_printf(&text, "\n        %s=%s (%s)", changed[i].name,
                       settings_find(SETTINGS_SERVER, slice_str(changed[i].name))->default_text,
                       changed[i].before);
        }
    }
    if (old_value(c, "num.network.threads") == NULL) {
        buf_put_str(&text, "\n        num.network.threads: one for each core (3)");
    }
    if (text.len > 0) {
        migrate_find(
            c->options->findings, MIGRATE_NOTE, convert_about(c, "defaults"),
            "these are not set, and craft's default is not that of every release of Apache "
            "Kafka:%.*s",
            SLICE_ARG(buf_slice(&text)));
    }
    buf_fini(&text);
}

static bool has_sasl(const struct converting *c)
{
    const char *map = old_value(c, "listener.security.protocol.map");
    return strcasestr(first_of(old_value(c, "listeners"), NULL, ""), "SASL_") != NULL ||
           (map != NULL && strcasestr(map, ":SASL_") != NULL);
}

static void name_ended(struct converting *c)
{
    struct buf names = {0};
    for (size_t i = 0; i < c->broker->lines.count; i++) {
        const char *name = c->broker->lines.items[i].name;
        if (migrate_setting_has_ended(name) &&
            !(c->options->is_rolling && settings_is_for_zookeeper(name))) {
            buf_printf(&names, "%s%s", names.len == 0 ? "" : ", ", name);
        }
    }
    if (names.len > 0) {
        migrate_find(c->options->findings, MIGRATE_NOTE, slice_str(c->broker->file),
                     "without effect in craft, kept for a rollback: %.*s",
                     SLICE_ARG(buf_slice(&names)));
    }
    buf_fini(&names);
}

static void keep_zookeeper(struct converting *c)
{
    convert_set(&c->lines, "craft.migration.rolling", "true");
    for (size_t i = 0; i < c->broker->lines.count; i++) {
        const struct settings_line *line = &c->broker->lines.items[i];
        if (settings_is_for_zookeeper(line->name)) {
            convert_set(&c->lines, line->name, line->value);
        }
    }
    if (c->broker->protocol_version != NULL) {
        convert_set(&c->lines, "inter.broker.protocol.version", c->broker->protocol_version);
    }
}

struct settings_lines migrate_convert_broker(const struct migrate_conversion *conversion,
                                             const struct migrate_broker *broker)
{
    struct converting c = {conversion, broker, conversion->arena, {.arena = conversion->arena}};
    convert_set(&c.lines, "process.roles", "broker");
    convert_set(&c.lines, "node.id", arena_printf(c.arena, "%" PRId32, broker->id));
    for (size_t i = 0; i < broker->lines.count; i++) {
        const struct settings_line *line = &broker->lines.items[i];
        bool is_last = old_value(&c, line->name) == line->value;
        if (is_last && !is_replaced(line->name) && !migrate_setting_has_ended(line->name)) {
            convert_line(&c, line);
        }
    }
    convert_listeners(&c);
    write_defaults(&c);
    convert_timestamps(&c);
    if (old_value(&c, "delegation.token.master.key") != NULL) {
        replace(&c, "delegation.token.master.key", "delegation.token.secret.key",
                old_value(&c, "delegation.token.master.key"));
    }
    if (conversion->is_rolling) {
        keep_zookeeper(&c);
    }
    if (conversion->jaas != NULL && (has_sasl(&c) || conversion->is_rolling)) {
        convert_set(&c.lines, "craft.jaas.file", conversion->jaas);
        migrate_find(conversion->findings, MIGRATE_CHANGE, convert_about(&c, "craft.jaas.file"),
                     "add craft.jaas.file=%s, and let craft's user read that file",
                     conversion->jaas);
    }
    name_ended(&c);
    name_defaults(&c);
    convert_check_scram(&c);
    if (conversion->controller_count > 0) {
        convert_add_quorum(&c);
    }
    return c.lines;
}

/* ---- as a file ---- */

/* A space needs an escape in a name, and at the beginning of a value. */
static void put_escaped(const char *text, bool is_name, struct buf *out)
{
    for (const char *at = text; *at != '\0'; at++) {
        if ((uint8_t)*at < ' ') {
            buf_printf(out, "\\u%04x", (unsigned)*at);
            continue;
        }
        if (*at == '\\' || (is_name && strchr(" =:#!", *at) != NULL) ||
            (at == text && *at == ' ')) {
            buf_put_u8(out, '\\');
        }
        buf_put_u8(out, (uint8_t)*at);
    }
}

void migrate_print_lines(const struct settings_lines *lines, struct buf *out)
{
    for (size_t i = 0; i < lines->count; i++) {
        put_escaped(lines->items[i].name, true, out);
        buf_put_u8(out, '=');
        put_escaped(lines->items[i].value, false, out);
        buf_put_u8(out, '\n');
    }
}
