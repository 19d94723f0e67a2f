/* craft cluster status: a line a node. */
#include <stdio.h>

#include "cli/commands/cluster/local.h"

static const struct table_column columns[] = {
    {"NODE", "node", TABLE_TEXT},       {"ID", "id", TABLE_NUMBER},
    {"PID", "pid", TABLE_NUMBER},       {"PORT", "port", TABLE_NUMBER},
    {"STATE", "state", TABLE_TEXT},     {"CPU MS", "cpuMs", TABLE_NUMBER},
    {"MEMORY", "memory", TABLE_NUMBER}, {0}};

static bool is_well(const char *state)
{
    return strcmp(state, "leader") == 0 || strcmp(state, "follower") == 0 ||
           strcmp(state, "unfenced") == 0;
}

static void put_line(const struct local_node *node, pid_t pid, const char *state,
                     const struct local_process *process)
{
    if (pid == 0) {
        printf("%-13s %7s %6d  %-9s\n", node->name, "-", node->port, state);
        return;
    }
    printf("%-13s %7d %6d  %-9s %8.2f %8.1f\n", node->name, (int)pid, node->port, state,
           (double)process->cpu_ms / 1000, (double)process->resident_bytes / (1 << 20));
}

/* Does all serve? */
static bool put(struct local *l, bool for_people)
{
    const char **states = ARENA_ARRAY(&l->cli->arena, (size_t)l->count, const char *);
    bool healthy = true;
    local_ask_brokers(l, states);
    local_ask_controllers(l, states);
    if (for_people) {
        printf("%-13s %7s %6s  %-9s %8s %8s\n", "NODE", "PID", "PORT", "STATE", "CPU_S", "RSS_MIB");
    }
    for (int i = 0; i < l->count; i++) {
        const struct local_node *node = &l->nodes[i];
        struct local_process process = {0};
        pid_t pid = local_pid(l, node);
        pid = pid != 0 && local_look(pid, &process) ? pid : 0;
        /* "alone": it runs, but the cluster does not say a word about it. */
        const char *state = pid == 0            ? "down"
                            : process.is_paused ? "paused"
                            : states[i] == NULL ? "alone"
                                                : states[i];
        healthy = healthy && is_well(state);
        if (for_people) {
            put_line(node, pid, state, &process);
        } else {
            TABLE_ROW(&l->cli->out, node->name, node->id, table_cell_known(pid == 0 ? -1 : pid),
                      node->port, state, process.cpu_ms, process.resident_bytes);
        }
    }
    return healthy;
}

void local_put_status(struct local *l)
{
    (void)put(l, true);
}

static void status(struct cli *cli)
{
    struct local l;
    local_open_existing(cli, &l);
    cli->has_printed = cli->format == TABLE_FOR_PEOPLE;
    /* Scripts still get their rows. */
    bool healthy = (l.conf.len > 0 || !cli->has_printed) && put(&l, cli->has_printed);
    if (!cli->has_printed) {
        cli_print_rows(cli);
    }
    cli->has_failed = cli->has_failed || !healthy;
}

const struct cli_verb cli_cluster_status = {
    .name = "cluster status",
    .about = "Shows the nodes of the local cluster",
    .more = "The exit code is 1 if a node is down, fenced or paused.",
    .examples = "craft cluster status\n"
                "craft cluster status --format json",
    .options = local_options,
    .columns = columns,
    .run = status,
};
