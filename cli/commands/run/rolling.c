/* See rolling.h. */
#include "cli/commands/run/rolling.h"

#include "base/grow.h"
#include "cli/commands/run/environment.h"
#include "daemon/settings/jvm_options.h"
#include "metadata/settings/rows.h"
#include "metadata/settings/unsupported.h"
#include "migrate/migrate.h"
#include "store/store.h"

bool run_rolling_is_controller(const struct run_plan *plan)
{
    const char *roles = settings_lines_get(&plan->settings, "process.roles");
    return roles != NULL && settings_list_has(slice_str(roles), "controller");
}

static enum run_volume volume_of(const struct migrate_broker *old)
{
    enum run_volume volume = RUN_VOLUME_EMPTY;
    if (migrate_broker_has_metadata_log(store_fs_posix(), old)) {
        return RUN_VOLUME_OF_CRAFT;
    }
    for (char **dir = old->log_dirs; *dir != NULL && volume != RUN_VOLUME_OF_KAFKA; dir++) {
        struct store_meta meta;
        enum err e = store_meta_read(store_fs_posix(), *dir, &meta, NULL);
        if (e == ERR_NONE) {
            volume = meta.version == 0 ? RUN_VOLUME_OF_KAFKA : RUN_VOLUME_OF_CRAFT;
            store_meta_fini(&meta);
        } else if (e != ERR_NOT_FOUND) {
            volume = RUN_VOLUME_OF_KAFKA; /* whose checks report it */
        }
    }
    return volume;
}

static void copy_line(struct settings_lines *to, const struct settings_lines *from,
                      const char *name)
{
    const char *value = settings_lines_get(from, name);
    if (value != NULL) {
        (void)settings_lines_add(to, slice_str(name), slice_str(value));
    }
}

static struct settings_lines convert(struct cli *cli, const struct run_plan *plan,
                                     const struct migrate_broker *old,
                                     struct migrate_findings *findings)
{
    struct metadata_quorum_address *voters;
    int count;
    if (metadata_quorum_read(old->settings, &cli->arena, &voters, &count, &cli->why) != ERR_NONE) {
        run_refuse(cli);
    }
    bool has_listener = settings_is_set(old->settings, "controller.listener.names");
    const char *ignored = settings_str(old->settings, SETTINGS_IGNORED);
    if (plan->volume == RUN_VOLUME_OF_CRAFT) { /* unknown settings stop only its first start */
        ignored = arena_printf(&cli->arena, "*,%s", ignored == NULL ? "" : ignored);
    }
    struct migrate_conversion conversion = {.controllers = voters,
                                            .controller_count = has_listener ? 0 : (size_t)count,
                                            .ignored = ignored,
                                            .is_rolling = true,
                                            .arena = &cli->arena,
                                            .findings = findings};
    struct settings_lines of_broker = migrate_convert_broker(&conversion, old);
    if (!run_rolling_is_controller(plan)) {
        return of_broker;
    }
    for (int i = 0; i < count; i++) {
        if (voters[i].id == old->id) {
            voters[i].address.host = ""; /* a pod's name may not resolve yet */
            struct settings_lines lines = migrate_convert_controller(
                &of_broker, &voters[i], old->log_dirs[0],
                slice_str(plan->cluster_id == NULL ? "" : plan->cluster_id));
            copy_line(&lines, &old->lines, "craft.migration.cluster.id");
            copy_line(&lines, &old->lines, "metadata.log.dir");
            for (size_t k = 0; k < old->lines.count; k++) {
                if (strstr(old->lines.items[k].name, "craft.http.") != NULL) {
                    copy_line(&lines, &old->lines, old->lines.items[k].name);
                }
            }
            return lines;
        }
    }
    buf_put_str(&cli->why, "a controller's node.id must be one of controller.quorum.voters");
    run_refuse(cli);
}

static void report(struct cli *cli, struct run_plan *plan, const struct migrate_findings *findings)
{
    for (size_t i = 0; i < findings->count; i++) {
        const struct migrate_finding *f = &findings->items[i];
        const char *text =
            arena_printf(&cli->arena, "%.*s: %.*s", SLICE_ARG(f->about), SLICE_ARG(f->text));
        if (f->severity == MIGRATE_STOP) {
            buf_printf(&cli->why, "%s\n", text);
        } else if (f->severity == MIGRATE_LOSS) {
            plan->notes = GROW(&cli->arena, plan->notes, plan->note_count);
            plan->notes[plan->note_count++] = text;
        }
    }
    if (findings->stops > 0) {
        buf_put_str(&cli->why, "KAFKA_CRAFT_IGNORED_SETTINGS stands for --ignore");
        run_refuse(cli);
    }
}

void run_rolling_convert(struct cli *cli, struct run_plan *plan, bool starts)
{
    /* The new lines borrow from it, so it lives as long as the command. */
    struct migrate_broker *old = ARENA_NEW(&cli->arena, struct migrate_broker);
    struct migrate_findings *findings = ARENA_NEW(&cli->arena, struct migrate_findings);
    const char *options = jvm_options_of_environment(JVM_OF_NODE, &cli->arena);
    if (migrate_broker_read(store_fs_posix(), run_environment_file(cli, plan), old, findings,
                            &cli->why) != ERR_NONE ||
        (options != NULL &&
         settings_set(old->settings, slice_str(JVM_OPTIONS_SETTING), slice_str(options),
                      "KAFKA_OPTS", &cli->why) != ERR_NONE)) {
        run_refuse(cli);
    }
    if (old->id < 0 || old->log_dirs[0] == NULL) {
        buf_put_str(&cli->why, "neither a variable nor the volume has this node's id");
        run_refuse(cli);
    }
    plan->volume = volume_of(old);
    plan->settings = convert(cli, plan, old, findings);
    if (starts) {
        report(cli, plan, findings);
    }
}
