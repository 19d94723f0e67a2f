/* craft cluster start, stop, kill and the others: their descriptions, and what is small. */
#include <signal.h>
#include <stdio.h>

#include "cli/commands/cluster/local.h"
#include "store/fs/cause.h"
#include "store/store.h"

enum { LINES_OF_LOG = 40 };

static void start(struct cli *cli)
{
    struct local l;
    local_open(cli, &l);
    local_start(&l);
}

static void stop(struct cli *cli)
{
    struct local l;
    local_open_existing(cli, &l);
    local_stop(&l);
}

static void restart(struct cli *cli)
{
    struct local l;
    local_open_existing(cli, &l);
    local_stop(&l);
    local_start(&l);
}

static void send_signal(struct cli *cli, int number)
{
    struct local l;
    local_open_existing(cli, &l);
    local_signal(&l, number);
}

static void kill_nodes(struct cli *cli)
{
    send_signal(cli, SIGKILL);
}

static void term(struct cli *cli)
{
    send_signal(cli, SIGTERM);
}

static void pause_nodes(struct cli *cli)
{
    send_signal(cli, SIGSTOP);
}

static void resume(struct cli *cli)
{
    send_signal(cli, SIGCONT);
}

static void logs(struct cli *cli)
{
    struct local l;
    struct buf out = {0};
    int count = 0;
    local_open_existing(cli, &l);
    for (int i = 0; i < l.count; i++) {
        const char *path = local_path(&l, &l.nodes[i], ".log");
        if (l.nodes[i].is_chosen && store_fs_exists(store_fs_posix(), path)) {
            buf_printf(&out, "%s==> %s <==\n", count++ == 0 ? "" : "\n", path);
            local_put_log_end(&l, &l.nodes[i], LINES_OF_LOG, "", &out);
        }
    }
    if (count == 0) {
        cli_fail(cli, "no logs in %s", l.dir);
    }
    cli_print(cli, &out);
}

static void wipe(struct cli *cli)
{
    struct local l;
    local_open_existing(cli, &l);
    if (!store_fs_exists(store_fs_posix(), l.dir)) {
        return;
    }
    if (l.conf.len == 0) {
        cli_fail(cli, "%s is not a cluster's directory", l.dir);
    }
    for (int i = 0; i < l.count; i++) {
        if (local_pid(&l, &l.nodes[i]) != 0) {
            cli_fail(cli, "%s is running: stop the cluster first", l.nodes[i].name);
        }
    }
    enum err e = store_fs_remove_tree(store_fs_posix(), l.dir);
    if (e != ERR_NONE) {
        cli_fail(cli, "%s: %s", l.dir, store_cause(e));
    }
}

#define ALL_OR_ONE "[NODE]"
#define NODES "NODE is controller-1 … or broker-1 …; the default is all nodes."

const struct cli_verb cli_cluster_start = {
    .name = "cluster start",
    .words = ALL_OR_ONE,
    .about = "Starts a cluster on this machine and waits until it is ready",
    .more = "Formats new nodes and leaves running ones alone.\n" NODES
            "\nSettings, logs and data are in --dir: NODE.properties, NODE.log, NODE/.\n"
            "CRAFT_START_DEADLINE_S sets the timeout in seconds (30).",
    .examples = "craft cluster start\n"
                "craft cluster start --dir ./data --brokers 5 --override num.partitions=12\n"
                "craft cluster start broker-2",
    .options = local_options,
    .run = start,
};

const struct cli_verb cli_cluster_stop = {
    .name = "cluster stop",
    .words = ALL_OR_ONE,
    .about = "Stops the local cluster, brokers first; keeps the data",
    .more = "A node that has not exited after 20 s is killed.\n" NODES,
    .examples = "craft cluster stop",
    .options = local_options,
    .run = stop,
};

const struct cli_verb cli_cluster_restart = {
    .name = "cluster restart",
    .words = ALL_OR_ONE,
    .about = "Restarts nodes of the local cluster",
    .more = NODES,
    .examples = "craft cluster restart broker-1",
    .options = local_options,
    .run = restart,
};

const struct cli_verb cli_cluster_kill = {
    .name = "cluster kill",
    .words = ALL_OR_ONE,
    .about = "Kills nodes (SIGKILL)",
    .more = NODES,
    .examples = "craft cluster kill broker-2",
    .options = local_options,
    .run = kill_nodes,
};

const struct cli_verb cli_cluster_term = {
    .name = "cluster term",
    .words = ALL_OR_ONE,
    .about = "Sends SIGTERM to nodes without waiting",
    .more = NODES,
    .examples = "craft cluster term controller-1",
    .options = local_options,
    .run = term,
};

const struct cli_verb cli_cluster_pause = {
    .name = "cluster pause",
    .words = ALL_OR_ONE,
    .about = "Pauses nodes (SIGSTOP)",
    .more = NODES,
    .examples = "craft cluster pause broker-1",
    .options = local_options,
    .run = pause_nodes,
};

const struct cli_verb cli_cluster_resume = {
    .name = "cluster resume",
    .words = ALL_OR_ONE,
    .about = "Resumes paused nodes (SIGCONT)",
    .more = NODES,
    .examples = "craft cluster resume broker-1",
    .options = local_options,
    .run = resume,
};

const struct cli_verb cli_cluster_logs = {
    .name = "cluster logs",
    .words = ALL_OR_ONE,
    .about = "Shows the last lines of the nodes' logs",
    .more = NODES,
    .examples = "craft cluster logs controller-1",
    .options = local_options,
    .run = logs,
};

const struct cli_verb cli_cluster_wipe = {
    .name = "cluster wipe",
    .about = "Deletes a stopped local cluster and its data",
    .examples = "craft cluster wipe --dir ./data",
    .options = local_options,
    .run = wipe,
};
