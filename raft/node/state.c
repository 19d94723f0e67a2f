/* What every file here may do to the node: keep it, stop it, and have others look at it soon.
 * Nothing is called for that: a timer is set, and the file whose timer it is looks. */
#include "base/mem.h"
#include "raft/node/private.h"
#include "store/fs/fs_memory.h"

/* ---- its life ---- */

void node_ref(struct node *node)
{
    node->refs++;
}

void node_unref(struct node *node)
{
    ASSERT(node->refs > 0);
    if (--node->refs > 0) {
        return;
    }
    if (node->log.files != NULL) {
        store_files_free(node->log.files);
    }
    store_fs_memory_free(node->memory_fs);
    arena_fini(&node->arena);
    mem_free(node);
}

void node_break(struct node *node, enum err error, const char *why)
{
    if (node->broken) {
        return;
    }
    if (error == ERR_IO || error == ERR_NOT_FOUND || error == ERR_NO_SPACE || error == ERR_BUSY) {
        node->broken_cause = store_failure(why, error);
        why = node->broken_cause.text;
    }
    node->broken = true;
    node->broken_error = error;
    node->broken_why = why;
    log_error(node->options.log, "raft", "stops", "node=%d error=%s reason=\"%s\" dir=%s",
              node->options.node_id, err_name(error), why, node->log_dir);
    net_timer_stop(&node->timer);
    net_timer_stop(&node->again);
    node_notify(node);
}

/* ---- what is to be looked at ---- */

void node_notify(struct node *node)
{
    /* What waits for a descriptor notifies when it is tried again. */
    if (!node->closed && !net_timer_is_set(&node->notify) && !net_timer_is_set(&node->again)) {
        net_timer_set(&node->notify, 0);
    }
}

void node_own_entry_poke(struct node *node)
{
    if (node->own_entry != NULL && node->started && !node->closed) {
        net_timer_set(&node->look, 0);
    }
}

/* ---- no file descriptor is left, or no space ---- */

/* Connections leave some to the log (net_spared_descriptors()), so this should not be. Where it is
 * nevertheless, what needs one waits and is tried again: members that end for it, one after the
 * other, are the end of their quorum. */
enum { AGAIN_MS = 100, SAY_AGAIN_MS = 10 * 1000, NO_SPACE_MS = 2000 };

bool node_waits_for_space(const struct node *node)
{
    return net_now_ms(node->options.loop) < node->no_space_until_ms;
}

static void wait_for_space(struct node *node)
{
    if (!node_waits_for_space(node)) {
        log_error(node->options.log, "raft", "no space left for the metadata log",
                  "node=%d dir=%s hint=\"free space on this disk; the node resumes by itself\"",
                  node->options.node_id, node->log_dir);
    }
    node->no_space_until_ms = net_now_ms(node->options.loop) + NO_SPACE_MS;
    net_timer_set(&node->again, AGAIN_MS);
    if (node->following != NULL) {
        net_timer_set(&node->no_space, 0);
    }
}

bool node_is_short(struct node *node, enum err e)
{
    if (e == ERR_NO_SPACE && node->shutdown_done == NULL) {
        wait_for_space(node);
        return true;
    }
    if (e != ERR_BUSY) {
        return false;
    }
    if (log_is_due(&node->say_short_ms, net_now_ms(node->options.loop), SAY_AGAIN_MS)) {
        log_warn(node->options.log, "raft", "waits for a file descriptor", "node=%d",
                 node->options.node_id);
    }
    net_timer_set(&node->again, AGAIN_MS);
    return true;
}

bool node_succeeded(struct node *node, enum err e, const char *why)
{
    ASSERT(why != NULL);
    if (e != ERR_NONE && !node_is_short(node, e)) {
        node_break(node, e, why);
    }
    return e == ERR_NONE;
}
