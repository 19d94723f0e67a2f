/* A broker as Apache Kafka left it: its settings file and its log directories. */
#ifndef MIGRATE_BROKER_H
#define MIGRATE_BROKER_H

#include "metadata/image/image.h"
#include "metadata/settings/lines.h"
#include "migrate/tree/findings.h"
#include "migrate/tree/tree.h"

struct store_fs;

#define MIGRATE_STANDARD_AUTHORIZER "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

struct migrate_broker {
    const char *file;            /* of its settings, for messages; borrowed */
    struct settings_lines lines; /* as they are written; in `arena` */
    struct settings *settings;   /* with the placeholders replaced that can be on this machine */
    int32_t id; /* of its settings, or else of its directories; −1: neither says it */
    const char *protocol_version; /* that it runs with, also by default; NULL: not queried */
    const char *message_format;   /* the same */
    char **log_dirs;              /* NULL at the end */
    struct arena arena;
};

/* What messages call that file. A container's variables are passed as a file in memory. */
const char *migrate_file_name(const char *path);

/* Reads the file, and what its directories say of themselves; findings are about lines that must
 * change before craft-broker can use it. Errors: NOT_FOUND, IO, CONFIG (a placeholder in the
 * lines for ZooKeeper or the directories cannot be resolved), with a sentence in `why`. */
enum err migrate_broker_read(const struct store_fs *fs, const char *file,
                             struct migrate_broker *out, struct migrate_findings *findings,
                             struct buf *why) MUST_USE;

/* The same for a file of Apache Kafka, which is read as Java reads it: as ISO 8859-1. */
enum err migrate_broker_read_kafka(const struct store_fs *fs, const char *file,
                                   struct migrate_broker *out, struct migrate_findings *findings,
                                   struct buf *why) MUST_USE;

void migrate_broker_fini(struct migrate_broker *broker);

/* Replaces the lines of that name; NULL removes them. A value that craft refuses is a finding. */
void migrate_broker_set(struct migrate_broker *broker, const char *name, const char *value,
                        struct migrate_findings *findings);

/* Sets `log_dirs` and `id` from the settings. */
void migrate_broker_locate(const struct store_fs *fs, struct migrate_broker *broker);

/* Returns "FILE: NAME", which a finding about that setting is about. */
struct slice migrate_broker_about(const struct migrate_broker *broker, const char *name,
                                  struct migrate_findings *findings);

/* The name of the listener at which brokers with these settings connect to each other. */
const char *migrate_inter_broker_listener(const struct settings *settings);

/* Whether that class is one of Apache Kafka's own, whose rules are the ACLs. */
bool migrate_is_kafka_authorizer(const char *class_name);

/* Whether the meaning of that setting ends with ZooKeeper. */
bool migrate_setting_has_ended(const char *name);

/* Whether one of its log directories has a metadata log: it has run without ZooKeeper. */
bool migrate_broker_has_metadata_log(const struct store_fs *fs,
                                     const struct migrate_broker *broker);

enum migrate_when {
    MIGRATE_RUNNING, /* Apache Kafka is running on the directories */
    MIGRATE_BEFORE,  /* Apache Kafka has left the directories */
    MIGRATE_AFTER,   /* craft may have used them */
};

/* Compares its log directories with the metadata: the cluster, the broker, and each partition that
 * is there or should be. Returns how many partitions agree. */
size_t migrate_broker_check(const struct store_fs *fs, const struct migrate_broker *broker,
                            const struct metadata_image *image, enum migrate_when when,
                            struct migrate_findings *findings);

/* Apache Kafka takes this directory, with any number after the dash, for an empty log. It ignores
 * the directories in it. */
#define MIGRATE_STRAYS "__craft_strays"

/* One log directory on its way back to Apache Kafka, with what ZooKeeper holds by now. */
struct migrate_returning_dir {
    const struct store_fs *fs;
    const char *path;
    int32_t broker_id;
    const struct migrate_tree *tree;
    const struct metadata_image *image; /* of the tree */
};

/* Moves the logs that are not of the broker's present replicas into MIGRATE_STRAYS, and appends a
 * line to `moved` for each. Without topic ids, Apache Kafka would serve them as those of a later
 * topic of the same name. Errors: of the file system. */
enum err migrate_set_aside_old_logs(const struct migrate_returning_dir *dir,
                                    struct buf *moved) MUST_USE;

#endif
