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
            m, {kafka->settings, image, kafka->id}, {craft.settings, image, kafka->id}};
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
    if (cli->has_failed) {
        cli_fail(
            cli,
            "nothing was changed. If Apache Kafka is started with --override, give the same here");
    }
}
