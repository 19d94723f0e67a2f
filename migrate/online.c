/* What Apache Kafka's migration to KRaft needs; see online.h. */
#include "migrate/online.h"

#include <stdio.h>

#include "base/text.h"
#include "metadata/metadata.h"
#include "migrate/tree/doc.h"

/* The release whose controllers lead such a migration, and so the protocol version that the
 * brokers must speak before it begins. */
#define BRIDGE "3.9"

/* Fetch has this version since that release. */
enum { BRIDGE_FETCH_VERSION = 17 };

/* ---- the cluster ---- */

/* The controllers wait for them for ever. */
static void find_absent(const struct migrate_tree *tree, const struct metadata_partition *p,
                        struct migrate_findings *findings)
{
    struct metadata_ids replicas = metadata_replicas(p);
    for (size_t i = 0; i < replicas.count; i++) {
        char path[32];
        snprintf(path, sizeof path, "/brokers/ids/%" PRId32, replicas.items[i]);
        if (migrate_tree_at(tree, path) == NULL && !migrate_is_found(findings, slice_str(path))) {
            migrate_find(
                findings, MIGRATE_STOP, slice_str(path),
                "the broker has replicas, but does not run: start it, or move its replicas "
                "away. Apache Kafka's migration waits for it without an end");
        }
    }
}

static void find_without_id(const struct migrate_tree *tree, struct migrate_findings *findings)
{
    const struct migrate_znode *topics = migrate_tree_at(tree, "/brokers/topics");
    for (const struct migrate_znode *t = migrate_first(topics); t != NULL; t = t->next) {
        if (!text_has(t->data, "\"topic_id\"")) {
            migrate_find(findings, MIGRATE_STOP, t->path,
                         "the topic has no id, which ends Apache Kafka's migration. A broker that "
                         "becomes the controller with inter.broker.protocol.version=" BRIDGE
                         " gives it one");
            return; /* the others are alike */
        }
    }
}

void migrate_online_cluster(const struct migrate_tree *tree, const struct metadata_image *image,
                            struct migrate_findings *findings)
{
    struct metadata_iter it = metadata_topics(image);
    const struct metadata_topic *topic;
    while ((topic = metadata_topic_next(&it)) != NULL) {
        for (int32_t i = 0; i < topic->partition_count; i++) {
            find_absent(tree, metadata_partition(topic, i), findings);
        }
    }
    size_t moving = metadata_partition_set_count(image, METADATA_SET_REASSIGNING);
    if (moving > 0) {
        migrate_find(findings, MIGRATE_STOP, slice_str("/brokers/topics"),
                     "%zu partitions are on their way to other brokers: let that end first, and "
                     "begin nothing new. In the middle of the migration it would stall",
                     moving);
    }
    find_without_id(tree, findings);
}

/* ---- running brokers ---- */

bool migrate_online_address(const struct migrate_znode *znode, struct arena *arena,
                            struct metadata_address *out)
{
    json_t *root = doc_parse(znode);
    const json_t *host = json_object_get(root, "host");
    json_int_t port = json_integer_value(json_object_get(root, "port"));
    bool is_there = json_string_length(host) > 0 && port > 0 && port <= UINT16_MAX;
    if (is_there) {
        *out = (struct metadata_address){arena_str(arena, doc_slice(host)), (int32_t)port};
    }
    json_decref(root);
    return is_there;
}

void migrate_online_release(int32_t id, int16_t fetch_version, struct migrate_findings *findings)
{
    if (fetch_version < BRIDGE_FETCH_VERSION) {
        char about[32];
        snprintf(about, sizeof about, "broker %" PRId32, id);
        migrate_find(findings, MIGRATE_STOP, slice_str(about),
                     "it runs a release before " BRIDGE ": bring it to Apache Kafka " BRIDGE
                     " first");
    }
}

/* ---- settings of a broker ---- */

struct line {
    const char *name;
    const char *value; /* that it must have; NULL: any */
    const char *text;
};

/* Lines that are added while the broker stays on ZooKeeper. */
static const struct line lines[] = {
    {"zookeeper.metadata.migration.enable", "true", "add zookeeper.metadata.migration.enable=true"},
    {"controller.listener.names", NULL, "add it, as the controllers have it"},
    {"listener.security.protocol.map", NULL,
     "add it, with the brokers' listeners and that of the controllers: "
     "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"},
};

static void find(const struct migrate_broker *broker, enum migrate_severity severity,
                 const char *name, const char *text, struct migrate_findings *findings)
{
    migrate_find(findings, severity, migrate_broker_about(broker, name, findings), "%s", text);
}

static bool is_bridge(const char *version)
{
    return version == NULL || version[0] == '\0' || strncmp(version, BRIDGE, strlen(BRIDGE)) == 0;
}

void migrate_online_broker(const struct migrate_broker *broker, struct migrate_findings *findings)
{
    const struct settings *settings = broker->settings;
    if (!is_bridge(settings_str(settings, "inter.broker.protocol.version"))) {
        find(broker, MIGRATE_STOP, "inter.broker.protocol.version",
             "bring all brokers to Apache Kafka " BRIDGE ", then set this to " BRIDGE
             " and start them once more",
             findings);
    }
    if (settings_int(settings, "broker.id") < 0) { /* generated ids do not migrate */
        migrate_find(findings, MIGRATE_CHANGE, migrate_broker_about(broker, "broker.id", findings),
                     "add broker.id=%" PRId32 ", which its directories have", broker->id);
    }
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        const char *value = settings_str(settings, lines[i].name);
        if (!settings_is_set(settings, lines[i].name) ||
            (lines[i].value != NULL && strcmp(value, lines[i].value) != 0)) {
            find(broker, MIGRATE_CHANGE, lines[i].name, lines[i].text, findings);
        }
    }
    if (!settings_is_set(settings, "controller.quorum.bootstrap.servers") &&
        !settings_is_set(settings, "controller.quorum.voters")) {
        find(broker, MIGRATE_CHANGE, "controller.quorum.bootstrap.servers",
             "add it, with the addresses of the controllers", findings);
    }
    if (settings_is_set(settings, "control.plane.listener.name")) {
        find(broker, MIGRATE_CHANGE, "control.plane.listener.name",
             "take it out when the broker leaves ZooKeeper: it would not start", findings);
    }
    if (broker->log_dirs[0] != NULL && broker->log_dirs[1] != NULL) {
        find(broker, MIGRATE_NOTE, "log.dirs",
             "until it has left ZooKeeper, one failed disk stops the whole broker", findings);
    }
}
