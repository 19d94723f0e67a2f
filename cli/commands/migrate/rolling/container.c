/* See container.h. */
#include "cli/commands/migrate/rolling/container.h"

#include "cli/commands/run/environment.h"
#include "cli/commands/run/rolling.h"
#include "metadata/settings/unsupported.h"

/* Returns craft.ignored.settings, or NULL. */
static const char *add_files(struct cli *cli)
{
    struct run_plan plan;
    if (!cli_has(cli, "container")) {
        return NULL;
    }
    cli_allow_one(cli, (const char *const[]){"container", "broker", "config", NULL});
    run_environment_read(cli, &plan);
    cli_require(cli, plan.is_rolling, "--container needs KAFKA_CRAFT_MIGRATION_ROLLING=true");
    args_add(&cli->args, &cli->arena,
             run_rolling_is_controller(&plan) ? "zookeeper-config" : "broker",
             run_environment_file(cli, &plan));
    run_rolling_convert(cli, &plan, false);
    args_add(&cli->args, &cli->arena, "config", run_environment_file(cli, &plan));
    return settings_lines_get(&plan.settings, SETTINGS_IGNORED);
}

void container_add_files(struct cli *cli)
{
    (void)add_files(cli);
}

void container_add_files_and_ignored(struct cli *cli)
{
    const char *ignored = add_files(cli);
    if (ignored != NULL) {
        args_add(&cli->args, &cli->arena, "ignore", ignored);
    }
}
