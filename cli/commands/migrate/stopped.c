/* See stopped.h. */
#include "cli/commands/migrate/stopped.h"

#include "cli/client/client.h"
#include "daemon/daemon.h"
#include "store/store.h"

/* ---- on this machine ---- */

/* A missing lock file is not created: Apache Kafka's user could not open one of root. */
static void lock_dir(struct migration *m, struct map *locked, const char *dir)
{
    struct cli *cli = m->cli;
    const struct store_fs *fs = store_fs_posix();
    const char *path = arena_printf(&cli->arena, "%s/" STORE_LOCK_FILE, dir);
    int fd;
    if (!store_fs_exists(fs, path) || map_put(locked, migration_path(cli, path), m) != NULL) {
        return;
    }
    enum err e = store_fs_lock(fs, path, &fd);
    if (e == ERR_LOCKED) {
        cli_fail(cli, "a node runs in %s: stop the brokers, then the controllers", dir);
    }
    if (e != ERR_NONE) {
        struct store_error problem = {""};
        (void)store_fail_errno(&problem, e, "lock", path);
        cli_fail(cli, "%s", problem.text);
    }
}

void stopped_lock_dirs(struct migration *m)
{
    struct map locked = {0};
    for (size_t i = 0; i < m->broker_count; i++) {
        for (char **dir = m->brokers[i].log_dirs; *dir != NULL; dir++) {
            lock_dir(m, &locked, *dir);
        }
    }
    for (const char **file = migration_controller_files(m); *file != NULL; file++) {
        struct settings *settings = migration_controller(m, *file);
        const char *dir = daemon_metadata_dir(settings, &m->cli->arena);
        settings_free(settings);
        if (dir != NULL) {
            lock_dir(m, &locked, dir);
        }
    }
    map_fini(&locked);
}

/* ---- on any machine ---- */

struct probing {
    struct migration *m;
    struct map dialed;
};

/* `id` is negative if it is not known. */
static void probe(struct probing *p, const char *role, int32_t id, struct slice host, int port)
{
    struct arena *arena = &p->m->cli->arena;
    if (host.len == 0 || port == 0) {
        return;
    }
    const char *text = client_address(arena, host, port);
    if (map_put(&p->dialed, slice_str(text), p) == NULL &&
        migrate_is_listening(&(struct metadata_address){arena_str(arena, host), port})) {
        cli_fail(p->m->cli, "%s runs at %s: stop the brokers, then the controllers",
                 arena_printf(arena, id < 0 ? "a %s" : "%s %" PRId32, role, id), text);
    }
}

static void probe_controllers(struct probing *p, const struct local_controller *c)
{
    struct cli *cli = p->m->cli;
    struct metadata_quorum_address *given;
    int count;
    for (int i = 0; i < c->voters.count; i++) {
        const struct node_voter *voter = &c->voters.items[i];
        probe(p, "controller", voter->id, slice_str(voter->host), voter->port);
    }
    if (metadata_quorum_read(c->settings, &cli->arena, &given, &count, &cli->why) != ERR_NONE) {
        buf_reset(&cli->why);
        return;
    }
    for (int i = 0; i < count; i++) {
        probe(p, "controller", given[i].id, slice_str(given[i].address.host),
              given[i].address.port);
    }
}

/* A broker that ZooKeeper knows is one of Apache Kafka, at the same address. */
static void probe_brokers(struct probing *p, const struct metadata_image *image)
{
    struct metadata_iter it = metadata_brokers(image);
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        for (size_t i = 0;
             i < broker->endpoints.count && migrate_tree_broker(&p->m->tree, broker->id) == NULL;
             i++) {
            probe(p, "broker", broker->id, broker->endpoints.items[i].host,
                  broker->endpoints.items[i].port);
        }
    }
}

void stopped_check_addresses(struct migration *m, const struct local_controllers *all)
{
    struct probing p = {.m = m};
    for (size_t i = 0; i < all->count; i++) {
        probe_brokers(&p, all->items[i].image);
        probe_controllers(&p, &all->items[i]);
    }
    map_fini(&p.dialed);
}
