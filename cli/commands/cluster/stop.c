/* craft cluster stop: brokers first, so that they can hand their partitions over. */
#include <signal.h>
#include <unistd.h>

#include "cli/commands/cluster/local.h"
#include "store/store.h"

enum { STOP_DEADLINE_S = 20, KILL_DEADLINE_S = 5 };

/* In the order in which they stop. */
enum kind { BROKERS, COMBINED, CONTROLLERS, KINDS };

static enum kind kind_of(const struct local_node *node)
{
    return node->is_controller ? CONTROLLERS : local_is(node, true) ? COMBINED : BROKERS;
}

struct running {
    const struct local_node **nodes;
    pid_t *pids;
    int count;
};

static struct running running_new(struct local *l)
{
    return (struct running){
        .nodes = ARENA_ARRAY(&l->cli->arena, (size_t)l->count, const struct local_node *),
        .pids = ARENA_ARRAY(&l->cli->arena, (size_t)l->count, pid_t)};
}

/* Adds those of a kind that the command is about. */
static void find_running(const struct local *l, enum kind kind, struct running *out)
{
    for (int i = 0; i < l->count; i++) {
        const struct local_node *node = &l->nodes[i];
        pid_t pid = node->is_chosen && kind_of(node) == kind ? local_pid(l, node) : 0;
        if (pid != 0) {
            out->nodes[out->count] = node;
            out->pids[out->count++] = pid;
        }
    }
}

static void stop_kind(struct local *l, enum kind kind)
{
    struct running running = running_new(l);
    find_running(l, kind, &running);
    for (int i = 0; i < running.count; i++) {
        /* A paused process takes no other signal. SIGCONT goes first: at the exit it would discard
         * the SIGSTOP that LeakSanitizer waits for. */
        kill(running.pids[i], SIGCONT);
        kill(running.pids[i], SIGTERM);
    }
    if (local_wait_gone(running.pids, running.count, STOP_DEADLINE_S)) {
        return;
    }
    for (int i = 0; i < running.count; i++) {
        if (local_pid(l, running.nodes[i]) == running.pids[i]) {
            cli_say(l->cli, "%s did not stop in %d s: killed", running.nodes[i]->name,
                    STOP_DEADLINE_S);
            kill(running.pids[i], SIGKILL);
        }
    }
    if (!local_wait_gone(running.pids, running.count, KILL_DEADLINE_S)) {
        cli_fail(l->cli, "killed, but not gone: %s", local_chosen(l));
    }
}

void local_stop(struct local *l)
{
    for (enum kind kind = 0; kind < KINDS; kind++) {
        stop_kind(l, kind);
    }
    for (int i = 0; i < l->count; i++) {
        if (l->nodes[i].is_chosen) {
            (void)!store_fs_unlink(store_fs_posix(), local_path(l, &l->nodes[i], ".pid"));
        }
    }
}

void local_signal(struct local *l, int number)
{
    struct running running = running_new(l);
    for (enum kind kind = 0; kind < KINDS; kind++) {
        find_running(l, kind, &running);
    }
    if (running.count == 0) {
        cli_fail(l->cli, "not running: %s", local_chosen(l));
    }
    for (int i = 0; i < running.count; i++) {
        kill(running.pids[i], number);
    }
    if (number == SIGKILL && !local_wait_gone(running.pids, running.count, KILL_DEADLINE_S)) {
        cli_fail(l->cli, "killed, but not gone: %s", local_chosen(l));
    }
}
