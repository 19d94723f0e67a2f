/* craft migrate verify: ZooKeeper, the quorum and the brokers' directories say the same. */
#include <stdio.h>

#include "cli/commands/migrate/access.h"
#include "cli/commands/migrate/controllers.h"
#include "cli/commands/migrate/moved.h"
#include "cli/commands/migrate/remote.h"
#include "store/store.h"

static void verify_controller(struct migration *m, const struct local_controller *c)
{
    struct metadata_image *image = controller_first_image(m, c);
    size_t before = m->findings.stops;
    migrate_compare(m->image, image, &m->findings);
    printf("%s: %zu topics with %zu partitions, %zu differences\n", c->file,
           metadata_topic_count(image), metadata_partition_count(image),
           m->findings.stops - before);
    metadata_image_unref(image);
}

static void check_formatted(struct migration *m, const struct local_controllers *local)
{
    for (const char **file = migration_controller_files(m); *file != NULL; file++) {
        bool is_found = false;
        for (size_t i = 0; i < local->count; i++) {
            is_found |= strcmp(local->items[i].file, *file) == 0;
        }
        if (!is_found) {
            migrate_find(&m->findings, MIGRATE_STOP, slice_str(*file),
                         "its directory is not formatted: the volume is not mounted, or `craft "
                         "migrate copy` has not run for this controller");
        }
    }
}

/* `now` is the newest log on this machine, or NULL. Returns whether the directories agree. */
static bool verify_broker(struct migration *m, const struct migrate_broker *broker,
                          const struct metadata_image *now)
{
    bool has_started = now != NULL && metadata_broker(now, broker->id) != NULL;
    size_t before = m->findings.stops;
    if (!has_started && migrate_broker_has_metadata_log(store_fs_posix(), broker)) {
        printf("%s: not compared, since this broker has run without ZooKeeper\n", broker->file);
        return false;
    }
    size_t good = migrate_broker_check(store_fs_posix(), broker, has_started ? now : m->image,
                                       has_started ? MIGRATE_AFTER : MIGRATE_BEFORE, &m->findings);
    printf("%s: %zu partitions, %zu differences\n", broker->file, good, m->findings.stops - before);
    return m->findings.stops == before;
}

/* Notes in the guard which brokers are in order, and returns those that nobody has checked. One
 * that was in order once, and is not now, counts as unchecked. */
static struct migrate_ids verify_brokers(struct migration *m, const struct metadata_image *now)
{
    struct arena *arena = &m->cli->arena;
    struct migrate_ids good = {NULL, 0};
    struct migrate_ids here = {NULL, 0};
    struct migrate_ids unchecked;
    struct moved all;
    for (size_t i = 0; i < m->broker_count; i++) {
        migrate_ids_add(&here, m->brokers[i].id, arena);
        if (verify_broker(m, &m->brokers[i], now)) {
            migrate_ids_add(&good, m->brokers[i].id, arena);
        }
    }
    moved_take(m, m->image, &all);
    do {
        struct migrate_ids checked = good;
        unchecked = (struct migrate_ids){NULL, 0};
        for (size_t i = 0; i < all.count; i++) {
            int32_t id = all.brokers[i].id;
            if (!migrate_ids_have(&here, id)) {
                migrate_ids_add(migrate_ids_have(&m->guard.checked, id) ? &checked : &unchecked, id,
                                arena);
            }
        }
        m->guard.checked = checked;
    } while (m->zookeeper != NULL && slice_eq(m->guard.attempt, m->state.attempt) &&
             !migration_update_guard(m));
    return unchecked;
}

static void check_guard(struct migration *m)
{
    struct metadata_ids running = migrate_running(&m->tree, &m->cli->arena);
    if (running.count > 0) {
        migrate_find(&m->findings, MIGRATE_STOP, slice_str("/brokers/ids"),
                     "brokers %s of Apache Kafka run: stop them, the cluster is craft's",
                     migration_ids(m, running.items, running.count));
    }
    if (m->zookeeper != NULL &&
        !slice_eq(migrate_guard(&m->tree, &m->cli->arena), m->state.attempt)) {
        migrate_find(&m->findings, MIGRATE_STOP, slice_str("/controller"),
                     "it is not as `craft migrate copy` left it: brokers of Apache Kafka may have "
                     "changed something since; run copy again");
    }
}

static void run_verify(struct cli *cli)
{
    struct migration m;
    struct buf out = {0};
    migration_begin(cli, &m);
    migration_need_stage(&m, MIGRATE_COPIED);
    migration_read_brokers(&m);
    migration_connect(&m);
    migration_read(&m);
    migration_need_no_rolling(&m);
    if (m.is_joining) {
        migration_need_guard(&m);
    }
    check_guard(&m);
    struct local_controllers local = controllers_read(&m);
    struct migrate_ids unchecked = {NULL, 0};
    check_formatted(&m, &local);
    (void)remote_add_log(&m, &local);
    for (size_t i = 0; i < local.count && m.image != NULL; i++) {
        verify_controller(&m, &local.items[i]);
    }
    if (m.image != NULL) {
        unchecked = verify_brokers(&m, local.count == 0 ? NULL : local.items[0].image);
    }
    controllers_fini(&local);
    if (unchecked.count > 0) {
        buf_printf(&out, "Not checked yet: the log directories of broker%s %s\n",
                   unchecked.count == 1 ? "" : "s",
                   migration_ids(&m, unchecked.items, unchecked.count));
    }
    cli->has_failed = migration_print(&m.findings, MIGRATE_STOP, "Differences", &out) > 0;
    buf_printf(&out, "%sNext: %s%s\n", cli->has_failed ? "\n" : "",
               !cli->has_failed && unchecked.count > 0
                   ? "`craft migrate verify --broker FILE` on their machines; then "
                   : "",
               cli->has_failed  ? "fix this, then run it again"
               : m.guard.is_run ? "craft migrate status"
                                : "start the controllers, then the brokers with their settings "
                                  "for craft; craft migrate status");
    cli_print(cli, &out);
    migration_end(&m);
}

static const struct args_option options[] = {MIGRATION_SOURCE_OPTIONS, MIGRATION_CONTROLLER_OPTION,
                                             REMOTE_CONFIG_OPTION,     MIGRATION_TIMEOUT_OPTION,
                                             MIGRATION_STATE_OPTION,   {0}};

const struct cli_verb cli_migrate_verify = {
    .name = "migrate verify",
    .about = "Compares ZooKeeper, the controllers of craft and the brokers' directories",
    .more = "What the controllers began with must be what ZooKeeper has; each partition must be\n"
            "where the metadata say. The exit code is 1 if anything differs.\n\n"
            "Run it with --broker on each broker's machine. It notes in /controller which brokers\n"
            "are in order, and lists those that are not checked yet. Nothing else is changed.",
    .examples = "craft migrate verify",
    .options = options,
    .run = run_verify,
};
