/* See enter.h. */
#include "cli/commands/migrate/enter.h"

#include "cli/commands/migrate/preflight.h"
#include "cli/commands/migrate/running.h"
#include "cli/commands/migrate/units.h"
#include "store/store.h"

static struct migrate_ids running_brokers(struct migration *m)
{
    struct metadata_ids running = migrate_running(&m->tree, &m->cli->arena);
    struct migrate_ids ids = {NULL, 0};
    for (size_t i = 0; i < running.count; i++) {
        migrate_ids_add(&ids, running.items[i], &m->cli->arena);
    }
    return ids;
}

/* Its unit would start at boot, and append the new metadata log to the one that it has. */
static void need_no_stale_absent(struct machine *machine)
{
    for (size_t i = 0; i < machine->absent.count; i++) {
        if (migrate_ids_have(&machine->cutover.agreed.stale, machine->absent.items[i])) {
            cli_fail(machine->cli,
                     "--absent %" PRId32 ": that broker missed a rollback, and would start craft "
                     "with old metadata. Run `craft migrate rollback` on its machine; if that is "
                     "gone for good, reassign its partitions",
                     machine->absent.items[i]);
        }
    }
}

/* Apache Kafka may have been started with a longer retention than its file has. */
static void compare_with_file(struct machine *machine)
{
    struct migration *m = machine->m;
    uint64_t deleted_bytes = 0;
    machine_say(machine, machine->step,
                "Apache Kafka cannot be asked for its settings. If it is started with --override, "
                "this command needs the same");
    running_compare(m, machine->remote.file, &deleted_bytes);
    if (deleted_bytes > 0) {
        migrate_find_unsupported(
            &m->findings, slice_str(machine->remote.file), "retention",
            arena_printf(&m->cli->arena,
                         "craft's first pass would delete %" PRIu64
                         " bytes, and it is not known whether Apache Kafka would",
                         deleted_bytes),
            migration_ignored(m));
    }
}

/* It is repeated after the barrier, at which a machine may have waited for days. */
enum err enter_check_settings(struct machine *machine)
{
    if (!machine->can_start) {
        TRY(preflight_settings(machine));
        machine->can_start = true;
    }
    TRY(units_check_change(machine, &machine->craft));
    preflight_find_taken_port(machine->m, machine->dirs,
                              settings_str(machine->remote.settings, "craft.http.listener"));
    if (running_adopt(machine->m, &machine->m->brokers[0], machine->remote.file)) {
        running_compare(machine->m, machine->remote.file, NULL);
    } else {
        compare_with_file(machine);
    }
    enum err e = migration_check_clear(machine->m);
    machine->has_compared = e == ERR_NONE;
    return e;
}

enum err enter_check_cluster(struct machine *machine)
{
    struct migrate_ids running = running_brokers(machine->m);
    machine->view.wanted = machine_wanted(machine, machine->m->image, &running);
    need_no_stale_absent(machine);
    preflight_cluster(machine);
    return ERR_NONE;
}

/* ZooKeeper is final now. What a broker would refuse at its first start must show here. */
enum err enter_check_tree(struct machine *machine)
{
    struct migration *m = machine->m;
    machine_read_tree(machine);
    if (m->image != NULL) {
        (void)migrate_broker_check(store_fs_posix(), &m->brokers[0], m->image, MIGRATE_AFTER,
                                   &m->findings);
        migration_check_support(m);
    }
    TRY(migration_check_clear(m));
    struct migrate_ids running = running_brokers(m);
    struct migrate_ids others =
        migrate_ids_without(&running, &machine->cutover.agreed.members, &m->cli->arena);
    if (others.count > 0) {
        buf_printf(&m->cli->why, "Apache Kafka is running on %s too",
                   machine_brokers_text(machine, &others));
        return ERR_INVALID_REQUEST;
    }
    return ERR_NONE;
}

enum err enter_store_copy(struct machine *machine)
{
    const struct metadata_image *image = machine->m->image;
    machine_say(machine, machine->step, "sending %zu topics with %zu partitions to the controllers",
                metadata_topic_count(image), metadata_partition_count(image));
    TRY(remote_store(&machine->remote, image));
    return remote_probe(&machine->remote);
}

enum err enter_start_quorum(struct machine *machine)
{
    struct cli *cli = machine->cli;
    struct remote *remote = &machine->remote;
    if (handover_holder(machine->dirs) != HANDOVER_CRAFT) {
        buf_put_str(&cli->why, MACHINE_NO_CRAFT);
        return ERR_CLOSED;
    }
    /* Each machine begins with another controller, so that one that hangs delays no quorum. */
    remote_start(remote, (size_t)machine->id, &machine->started);
    int started = (int)machine->started.count;
    if (2 * started <= remote->count || !remote_serves(remote, machine->id)) {
        machine_say(machine, machine->step, "%d of %d controllers are started; waiting for %.*s",
                    started, remote->count, SLICE_ARG(buf_slice(&cli->why)));
        return ERR_BUSY;
    }
    if (started < remote->count) {
        cli_say(cli, "a controller cannot be reached, or has lost its copy. When it is back, run "
                     "this again on one machine");
    }
    return ERR_NONE;
}
