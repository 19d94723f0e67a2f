/* What rules a rolling migration out: replication between the two kinds of broker is safe only if
 * fetches and batches have leader epochs. */
#include <stdlib.h>

#include "cli/commands/migrate/rolling/rolling.h"

#define OTHER_WAY \
    "Raise it (in the file, that takes a restart), or migrate all brokers at once with `craft " \
    "migrate run`"

/* Of a text such as "0.10.2-IV0". NULL is the release's own version. */
static bool is_below(const char *version, long major, long minor)
{
    char *end = NULL;
    long first = version == NULL ? 0 : strtol(version, &end, 10);
    return end != NULL && *end == '.' &&
           (first < major || (first == major && strtol(end + 1, NULL, 10) < minor));
}

static void check_format(struct migration *m, struct slice about, const char *version)
{
    if (is_below(version, 0, 11)) {
        migrate_find(&m->findings, MIGRATE_STOP, about,
                     "message format %s has no leader epochs. " OTHER_WAY, version);
    }
}

static void check_topic_formats(struct migration *m)
{
    const struct migrate_znode *topics = migrate_tree_at(&m->tree, "/config/topics");
    for (const struct migrate_znode *z = migrate_first(topics); z != NULL; z = z->next) {
        if (metadata_topic_by_name(m->image, z->name) == NULL) {
            continue;
        }
        json_t *root = json_loadb((const char *)z->data.data, z->data.len, 0, NULL);
        check_format(m, z->path,
                     json_string_value(json_object_get(json_object_get(root, "config"),
                                                       "message.format.version")));
        json_decref(root);
    }
}

void rolling_check(struct migration *m)
{
    if (cli_has(m->cli, "zookeeper-login")) {
        migrate_find(&m->findings, MIGRATE_STOP, slice_str("--zookeeper-login"),
                     "craft's nodes cannot use the scheme digest. Name the brokers' JAAS file");
    }
    bool heeds_formats = m->source_count == 0;
    for (size_t i = 0; i < m->source_count; i++) {
        const struct migrate_broker *broker = m->sources[i];
        const char *protocol =
            broker->protocol_version != NULL
                ? broker->protocol_version
                : settings_lines_get(&broker->lines, "inter.broker.protocol.version");
        if (is_below(protocol, 2, 1)) {
            migrate_find(
                &m->findings, MIGRATE_STOP, slice_str(broker->file),
                "with inter.broker.protocol.version=%s fetches have no leader epochs. " OTHER_WAY,
                protocol);
        }
        /* From protocol version 3.0 on Apache Kafka writes format 2, whatever is set. */
        if (protocol == NULL || is_below(protocol, 3, 0)) {
            heeds_formats = true;
            check_format(m, slice_str(broker->file),
                         broker->message_format != NULL
                             ? broker->message_format
                             : settings_lines_get(&broker->lines, "log.message.format.version"));
        }
    }
    if (heeds_formats && m->image != NULL) {
        check_topic_formats(m);
    }
}
