/* The settings of a node, by Kafka's names. */
#include <errno.h>

#include "cli/commands/cluster/local.h"
#include "cli/commands/secure/dir.h"
#include "store/fs/cause.h"
#include "store/store.h"

enum { REPLICAS_MAX = 3, BETWEEN_BROKERS_PORT = 2000 };

static void put_dirs(const struct local *l, const struct local_node *node, struct buf *out)
{
    buf_printf(out, "log.dirs=%s", local_path(l, node, ""));
    for (int i = 2; i <= l->log_dirs && !node->is_controller; i++) {
        buf_printf(out, ",%s.%d", local_path(l, node, ""), i);
    }
    buf_put_u8(out, '\n');
}

static void put_broker(const struct local *l, const struct local_node *node, struct buf *out)
{
    struct arena *arena = &l->cli->arena;
    const char *address = local_address(l, node, false);
    const char *listeners = arena_printf(arena, "PLAINTEXT://%s", address);
    if (!local_is_secure(l, LOCAL_OPEN)) {
        listeners = arena_printf(arena, "CLIENT://%s,NODES://" LOCAL_HOST ":%d", address,
                                 l->port_base + BETWEEN_BROKERS_PORT + node->number);
    }
    const char *roles = "broker";
    if (local_is(node, true)) {
        roles = "broker,controller";
        listeners =
            arena_printf(arena, "%s,CONTROLLER://%s", listeners, local_address(l, node, true));
    }
    buf_printf(out, "process.roles=%s\nnode.id=%d\nlisteners=%s\nadvertised.listeners=%s\n", roles,
               node->id, listeners, listeners);
    if (l->racks > 0) {
        buf_printf(out, "broker.rack=rack-%d\n", (node->number - 1) % l->racks + 1);
    }
}

/* What `craft secure init` made for all nodes. Only local callers reach their metrics, so they need
 * no token. */
static void put_secure(const struct local *l, struct buf *out)
{
    struct slice text;
    const char *path = local_secret(l, "node.properties");
    enum err e = cli_read_file(l->cli, path, &text);
    if (e != ERR_NONE) {
        cli_fail(l->cli, "%s: %s", path, store_cause(e));
    }
    const uint8_t *token =
        memmem(text.data, text.len, SECURE_TOKEN_LINE, strlen(SECURE_TOKEN_LINE));
    buf_put(out, text.data, token == NULL ? text.len : (size_t)(token - text.data));
}

/* An override may name another store. */
static void put_tiered(const struct local *l, struct buf *out)
{
    static const char s3[] = "craft.remote.s3.";
    buf_put_str(out, "remote.log.storage.system.enable=true\n");
    for (const char **at = l->overrides; *at != NULL; at++) {
        if (strncmp(*at, s3, strlen(s3)) == 0) {
            return;
        }
    }
    const char *path = arena_printf(&l->cli->arena, "%s/objects", l->dir);
    enum err e = store_fs_mkdir(store_fs_posix(), path);
    if (e != ERR_NONE && e != ERR_EXISTS) {
        cli_fail(l->cli, "%s: %s", path, strerror(errno));
    }
    buf_printf(out, "craft.remote.directory=%s\n", path);
}

void local_write_properties(struct local *l, const struct local_node *node)
{
    int replicas = l->brokers < REPLICAS_MAX ? l->brokers : REPLICAS_MAX;
    const char *path = local_path(l, node, ".properties");
    struct buf text = {0};
    if (node->is_controller) {
        buf_printf(&text, "process.roles=controller\nnode.id=%d\nlisteners=CONTROLLER://%s\n",
                   node->id, local_address(l, node, true));
    } else {
        put_broker(l, node, &text);
    }
    buf_printf(&text, "controller.quorum.bootstrap.servers=%s\n", local_addresses(l, true));
    buf_put_str(&text, "controller.listener.names=CONTROLLER\n");
    put_dirs(l, node, &text);
    buf_put_str(&text, "craft.disk.reserve.bytes=4194304\n");
    buf_printf(&text, "default.replication.factor=%d\n", replicas); /* at level 0 it would be 1 */
    if (!node->is_controller) {
        buf_printf(&text,
                   "offsets.topic.replication.factor=%d\n"
                   "transaction.state.log.replication.factor=%d\n"
                   "transaction.state.log.min.isr=%d\n"
                   "group.initial.rebalance.delay.ms=0\n",
                   replicas, replicas, replicas > 1 ? 2 : 1);
    }
    if (l->has_console) {
        buf_printf(&text, "craft.http.listener=%s\n", local_pages(l, node));
    }
    if (l->is_tiered) {
        put_tiered(l, &text);
    }
    if (!local_is_secure(l, LOCAL_OPEN)) {
        put_secure(l, &text);
    }
    for (const char **at = l->overrides; *at != NULL; at++) {
        buf_printf(&text, "%s\n", *at);
    }
    local_write_private(l, path, buf_slice(&text));
    buf_fini(&text);
}
