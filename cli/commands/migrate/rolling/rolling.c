/* How the commands of a rolling migration reach ZooKeeper and the controllers. */
#include "cli/commands/migrate/rolling/rolling.h"

#include "base/system.h"
#include "cli/client/ask.h"
#include "cli/commands/migrate/access.h"

enum { ORDER_S = 10 };

void rolling_complete_options(struct cli *cli)
{
    container_add_files(cli);
    if (!migration_names_zookeeper(cli) && migration_says_rolling(cli, cli_text(cli, "config"))) {
        args_add(&cli->args, &cli->arena, "zookeeper-config", cli_text(cli, "config"));
    }
}

bool rolling_read(struct migration *m)
{
    struct cli *cli = m->cli;
    bool is_planned = m->is_joining && !cli_has(cli, "tree") &&
                      migration_says_rolling(cli, remote_config_file(m));
    if (migration_try_connect(m) == ERR_NONE && migration_try_read(m) == ERR_NONE) {
        return migration_rolling_has_begun(m) || (is_planned && slice_is_null(m->guard.attempt));
    }
    if (!is_planned) {
        cli_fail_why(cli);
    }
    cli_say(cli, "without ZooKeeper: %.*s", SLICE_ARG(buf_slice(&cli->why)));
    buf_reset(&cli->why);
    return true;
}

struct migration *rolling_open(struct cli *cli, bool goes_back)
{
    struct migration *m = ARENA_NEW(&cli->arena, struct migration);
    migration_join(cli, m);
    m->is_rolling = true;
    migration_read_brokers(m);
    migration_connect(m);
    migration_read(m);
    if (m->image == NULL) {
        migration_need_clear(m);
    }
    if (!migration_rolling_has_begun(m) && !slice_is_null(m->guard.attempt)) {
        cli_fail(cli, "another kind of migration holds this cluster: see `craft migrate status`");
    }
    if (!migration_rolling_has_begun(m) && !goes_back) {
        cli_fail(cli, "no controllers follow this ZooKeeper. Start them with the settings of "
                      "`craft migrate plan --rolling --write`");
    }
    return m;
}

struct remote *rolling_remote(struct migration *m)
{
    struct cli *cli = m->cli;
    struct remote *remote = ARENA_NEW(&cli->arena, struct remote);
    const struct wire_describe_cluster_response *cluster;
    cli_require(cli, remote_config_file(m) != NULL,
                "give --broker, or --config with the settings of a node of craft");
    remote_open(m, remote_config_file(m), remote);
    if (m->image == NULL) {
        ask_need(cli, "the controllers", ask_nodes(cli, CLIENT_ANY, ASK_CONTROLLERS, &cluster));
        remote->cluster_id = cluster->cluster_id;
    }
    return remote;
}

bool rolling_is_denied(enum err e)
{
    return e == ERR_CLUSTER_AUTHORIZATION_FAILED || e == ERR_INCONSISTENT_CLUSTER_ID;
}

enum err rolling_order(struct remote *remote, enum daemon_migrate_action action,
                       const struct wire_migrate_response **out)
{
    int64_t until_ms = system_now_ms() + 1000 * cli_number(remote->m->cli, "timeout", ORDER_S);
    for (;; machine_pause()) {
        enum err e = remote_order(remote, action, -1, out);
        if (e == ERR_NONE || e == ERR_INVALID_REQUEST || rolling_is_denied(e) ||
            system_now_ms() > until_ms) {
            return e;
        }
    }
}

const struct wire_migrate_response *rolling_need(struct remote *remote,
                                                 enum daemon_migrate_action action)
{
    const struct wire_migrate_response *response;
    cli_must(remote->m->cli, rolling_order(remote, action, &response));
    return response;
}
