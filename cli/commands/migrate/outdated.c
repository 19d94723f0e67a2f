/* See outdated.h. */
#include "cli/commands/migrate/outdated.h"

#include <sys/stat.h>

#include "cli/commands/migrate/remote.h"
#include "metadata/settings/rows.h"
#include "metadata/settings/unsupported.h"
#include "store/store.h"

#define POLICY "cleanup.policy"

struct comparison {
    struct migration *m;
    struct settings_view kafka;
    struct settings_view craft;
};

static void report(struct migration *m, const char *name, const char *value, const char *loss)
{
    const char *file = m->brokers[0].file;
    if (loss == NULL || settings_is_ignored(migration_ignored(m), slice_str(name))) {
        cli_say(m->cli, "warning: craft has %s=%s, and %s does not", name, value, file);
    } else {
        cli_complain(m->cli,
                     "Apache Kafka would lose records of %s. Give --ignore %s to accept that, or "
                     "put this line into %s:\n  %s=%s",
                     loss, name, file, name, value);
    }
}

/* The first formatted directory of `dirs` that `others` lack under any name, or NULL. */
static const char *missing_dir(char *const *dirs, char *const *others, struct arena *arena)
{
    for (; *dirs != NULL; dirs++) {
        struct stat a;
        struct stat b;
        bool is_missing = stat(arena_printf(arena, "%s/" STORE_META_FILE, *dirs), &a) == 0;
        for (char *const *other = others; is_missing && *other != NULL; other++) {
            is_missing = stat(arena_printf(arena, "%s/" STORE_META_FILE, *other), &b) != 0 ||
                         a.st_dev != b.st_dev || a.st_ino != b.st_ino;
        }
        if (is_missing) {
            return *dirs;
        }
    }
    return NULL;
}

static const char *dirs_text(const struct settings *settings)
{
    return settings_str(settings, settings_is_set(settings, "log.dirs") ? "log.dirs" : "log.dir");
}

static bool loses_records(const struct comparison *c, struct slice topic, const char *name)
{
    struct arena *arena = &c->m->cli->arena;
    struct slice policy =
        slice_str(settings_topic_effective(&c->kafka, topic, POLICY, arena).value);
    if (strcmp(name, POLICY) == 0) {
        struct slice ours =
            slice_str(settings_topic_effective(&c->craft, topic, POLICY, arena).value);
        return settings_list_has(policy, "delete") > settings_list_has(ours, "delete") ||
               settings_list_has(policy, "compact") > settings_list_has(ours, "compact");
    }
    int64_t limit = settings_topic_long(&c->kafka, topic, name);
    int64_t ours = settings_topic_long(&c->craft, topic, name);
    return settings_list_has(policy, "delete") && limit >= 0 && (ours < 0 || limit < ours);
}

/* No topic has the empty name, so that yields the broker's default. */
static void compare_default(const struct comparison *c, const char *name)
{
    struct arena *arena = &c->m->cli->arena;
    const char *ours = settings_topic_effective(&c->craft, slice_str(""), name, arena).value;
    if (strcmp(ours, settings_topic_effective(&c->kafka, slice_str(""), name, arena).value) != 0) {
        struct metadata_iter it = metadata_topics(c->craft.image);
        const struct metadata_topic *topic;
        do {
            topic = metadata_topic_next(&it);
        } while (topic != NULL && !loses_records(c, topic->name, name));
        report(c->m, arena_printf(arena, "log.%s", name), ours,
               topic == NULL ? NULL
                             : arena_printf(arena, "topics such as %.*s", SLICE_ARG(topic->name)));
    }
}

struct scan {
    struct cli *cli;
    const struct metadata_image *image;
    int32_t broker_id;
    char *const *later_dirs; /* NULL once a duplicate is reported: a disk may have thousands */
};

/* Returns whether both logs stay where they are. The way back moves that of a deleted topic. */
static bool are_duplicates(const struct scan *scan, const struct store_dir_name *name,
                           const char *path, const char *twin)
{
    const struct metadata_topic *topic =
        metadata_topic_by_name(scan->image, slice_str(name->topic));
    const struct metadata_partition *p =
        topic == NULL ? NULL : metadata_partition(topic, name->partition);
    struct uuid ids[2];
    return p != NULL && metadata_ids_contain(metadata_replicas(p), scan->broker_id) &&
           store_fs_exists(store_fs_posix(), twin) &&
           (store_partition_meta_read(store_fs_posix(), path, &ids[0], NULL) != ERR_NONE ||
            store_partition_meta_read(store_fs_posix(), twin, &ids[1], NULL) != ERR_NONE ||
            uuid_eq(ids[0], ids[1]));
}

/* Kafka's LogManager loads each subdirectory as a log, except its cache of remote indexes. It
 * ignores files, and starts without a log directory that it cannot read. */
static void check_subdirectory(void *arg, const char *path, const struct store_dir_name *name)
{
    struct scan *scan = arg;
    const char *base = strrchr(path, '/');
    if (name->kind == STORE_DIR_UNKNOWN && strcmp(base, "/remote-log-index-cache") != 0) {
        cli_complain(scan->cli,
                     "Apache Kafka would not start, because %s is not a partition. Move it out of "
                     "the log directory",
                     path);
    }
    for (char *const *dir = scan->later_dirs;
         name->kind == STORE_DIR_PARTITION && dir != NULL && *dir != NULL; dir++) {
        const char *twin = arena_printf(&scan->cli->arena, "%s%s", *dir, base);
        if (are_duplicates(scan, name, path, twin)) {
            cli_complain(
                scan->cli,
                "Apache Kafka would not start, because partitions are in two log directories, such "
                "as %s and %s. Remove a disk that craft does not use from Kafka's log.dirs",
                path, twin);
            scan->later_dirs = NULL;
        }
    }
}

void outdated_check(struct migration *m, const struct metadata_image *image)
{
    struct cli *cli = m->cli;
    const struct migrate_broker *kafka = &m->brokers[0];
    struct migrate_broker craft;
    struct migrate_findings of_file = {.items = NULL};
    if (migrate_broker_read(store_fs_posix(), remote_config_file(m), &craft, &of_file, &cli->why) ==
            ERR_NONE &&
        craft.id == kafka->id) {
        struct comparison c = {
            m, {kafka->settings, image, kafka->id, 0}, {craft.settings, image, kafka->id, 0}};
        if (strcmp(dirs_text(craft.settings), dirs_text(kafka->settings)) != 0) {
            report(m, "log.dirs", dirs_text(craft.settings),
                   missing_dir(craft.log_dirs, kafka->log_dirs, &cli->arena));
        }
        compare_default(&c, "retention.ms");
        compare_default(&c, "retention.bytes");
        compare_default(&c, POLICY);
    } else {
        cli_say(cli, "warning: %s was not compared with craft's file; name that with --config",
                kafka->file);
    }
    buf_reset(&cli->why);
    migrate_broker_fini(&craft);
    migrate_findings_fini(&of_file);
    for (size_t i = 0; i < m->broker_count; i++) {
        for (char *const *dir = m->brokers[i].log_dirs; *dir != NULL; dir++) {
            struct scan scan = {cli, image, m->brokers[i].id, image == NULL ? NULL : dir + 1};
            (void)!store_dir_scan(store_fs_posix(), *dir, check_subdirectory, &scan);
        }
    }
    if (cli->has_failed) {
        cli_fail(
            cli,
            "nothing was changed. If Apache Kafka is started with --override, give the same here");
    }
}
