/* craft cluster start: formats what is new, starts what does not run, waits until it serves. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/system.h"
#include "base/text.h"
#include "cli/client/client.h"
#include "cli/frame/profiles.h"
#include "cli/commands/cluster/local.h"
#include "store/store.h"

enum { DEADLINE_S = 30, LOOK_AGAIN_MS = 50, REPLICAS_MAX = 3, LINES_OF_CULPRIT = 20 };

static noreturn void blame(const struct local *l, const struct local_node *node, const char *what)
{
    struct buf out = {0};
    cli_complain(l->cli, "%s %s; the end of %s:", node->name, what, local_path(l, node, ".log"));
    local_put_log_end(l, node, LINES_OF_CULPRIT, "    ", &out);
    fwrite(out.data, 1, out.len, stderr);
    buf_fini(&out);
    cli_end(l->cli, CLI_FAILED);
}

/* ---- before anything is done ---- */

static void check_programs(const struct local *l)
{
    static const char *const names[] = {"craft", "craft-controller", "craft-broker"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const char *path = arena_printf(&l->cli->arena, "%s/%s", l->bin, names[i]);
        if (access(path, X_OK) != 0) {
            cli_fail(l->cli, "no %s: build it first, or say --bin", path);
        }
    }
}

static void check_ports(const struct local *l, const bool *is_missing)
{
    const char *taken = "";
    for (int i = 0; i < l->count; i++) {
        if (is_missing[i] && local_is_listening(l->nodes[i].port)) {
            taken = arena_printf(&l->cli->arena, "%s%sport %d of %s", taken,
                                 taken[0] == '\0' ? "" : ", ", l->nodes[i].port, l->nodes[i].name);
        }
    }
    if (taken[0] != '\0') {
        cli_fail(l->cli, "in use by another process: %s", taken);
    }
}

/* Also those above it. */
/* ---- formatting ---- */

static void make_secrets(const struct local *l)
{
    if (local_is_secure(l, LOCAL_OPEN) ||
        store_fs_exists(store_fs_posix(), local_secret(l, "node.properties"))) {
        return;
    }
    const struct local_node log = {.name = "secure"};
    const char *argv[] = {"craft",
                          "secure",
                          "init",
                          local_path(l, &log, ""),
                          local_is_secure(l, LOCAL_CERTIFICATES) ? "--certificates" : NULL,
                          NULL};
    pid_t pid = local_run(l, &log, argv);
    int status = -1;
    if (pid == 0 || waitpid(pid, &status, 0) != pid || status != 0) {
        blame(l, &log, "could not be created");
    }
}

/* 0: it has data already. */
static pid_t format(const struct local *l, const struct local_node *node)
{
    const char *meta = local_path(l, node, "/meta.properties");
    if (store_fs_exists(store_fs_posix(), meta)) {
        return 0;
    }
    const char *argv[12] = {"craft",        "format",
                            "--config",     local_path(l, node, ".properties"),
                            "--cluster-id", local_remembered(l, "cluster-id")};
    if (local_is(node, true) && local_was_formatted(l, node)) {
        argv[6] = "--no-initial-controllers";
    } else if (local_is(node, true)) {
        argv[6] = "--initial-controllers";
        argv[7] = local_remembered(l, "initial-controllers");
        if (local_is_secure(l, LOCAL_LOGINS)) {
            argv[8] = "--add-user";
            argv[9] = arena_printf(&l->cli->arena, "admin=%s", local_secret(l, "admin.password"));
        }
    }
    pid_t pid = local_run(l, node, argv);
    if (pid == 0) {
        blame(l, node, "could not be formatted");
    }
    return pid;
}

/* All at once. */
static void format_all(struct local *l, const bool *is_missing)
{
    pid_t *pids = ARENA_ARRAY(&l->cli->arena, (size_t)l->count, pid_t);
    for (int i = 0; i < l->count; i++) {
        if (is_missing[i]) {
            local_write_properties(l, &l->nodes[i]);
            pids[i] = format(l, &l->nodes[i]);
        }
    }
    for (int i = 0; i < l->count; i++) {
        int status = 0;
        if (pids[i] != 0 && (waitpid(pids[i], &status, 0) != pids[i] || status != 0)) {
            blame(l, &l->nodes[i], "could not be formatted");
        }
        if (is_missing[i]) {
            local_mark_formatted(l, &l->nodes[i]);
        }
    }
}

/* ---- running ---- */

static pid_t launch(const struct local *l, const struct local_node *node)
{
    const char *argv[] = {node->is_controller ? "craft-controller" : "craft-broker", "--config",
                          local_path(l, node, ".properties"), NULL};
    pid_t pid = local_run(l, node, argv);
    const char *path = local_path(l, node, ".pid");
    const char *text = arena_printf(&l->cli->arena, "%d\n", (int)pid);
    if (pid == 0) {
        blame(l, node, arena_printf(&l->cli->arena, "could not be started: %s", strerror(errno)));
    }
    if (store_fs_write_file(store_fs_posix(), path, slice_str(text), false) != ERR_NONE) {
        cli_fail(l->cli, "%s: %s", path, strerror(errno));
    }
    return pid;
}

/* The first that does not serve; NULL: all do. Of a single node that was started it is enough that
 * it listens: the others may be down. `started` are our children, 0: it ran before. */
static const struct local_node *find_behind(struct local *l, const pid_t *started, bool is_whole)
{
    for (int i = 0; i < l->count; i++) {
        if (started[i] != 0 && waitpid(started[i], NULL, WNOHANG) == started[i]) {
            blame(l, &l->nodes[i], "ended");
        }
    }
    for (int i = 0; i < l->count; i++) {
        if (started[i] != 0 && !local_is_listening(l->nodes[i].port)) {
            return &l->nodes[i];
        }
    }
    const char **states = ARENA_ARRAY(&l->cli->arena, (size_t)l->count, const char *);
    if (is_whole) {
        local_ask_brokers(l, states);
    }
    for (int i = 0; is_whole && i < l->count; i++) {
        if (!l->nodes[i].is_controller &&
            (states[i] == NULL || strcmp(states[i], "unfenced") != 0)) {
            return &l->nodes[i];
        }
    }
    return NULL;
}

static void wait_until_serving(struct local *l, const pid_t *started, bool is_whole)
{
    const char *text = getenv("CRAFT_START_DEADLINE_S");
    int64_t seconds = DEADLINE_S;
    cli_require(l->cli, text == NULL || text_signed(slice_str(text), &seconds),
                "CRAFT_START_DEADLINE_S is a number, not \"%s\"", text);
    int64_t deadline_ms = system_now_ms() + seconds * 1000;
    const struct local_node *behind;
    while ((behind = find_behind(l, started, is_whole)) != NULL) {
        if (system_now_ms() >= deadline_ms) {
            blame(l, behind,
                  arena_printf(&l->cli->arena, "does not serve after %" PRId64 " s", seconds));
        }
        local_pause(LOOK_AGAIN_MS);
    }
}

/* ---- what to do with it ---- */

/* With nothing but what is there already. */
static void suggest(const struct local *l)
{
    struct arena *arena = &l->cli->arena;
    const char *login =
        local_is_secure(l, LOCAL_OPEN)
            ? ""
            : arena_printf(arena, " --command-config %s", local_secret(l, "admin.properties"));
    const char *address = arena_printf(arena, LOCAL_HOST ":%d", l->port_base + 1);
    bool is_default = strcmp(profiles_target(l->cli, NULL).servers, address) == 0;
    const char *server = is_default ? login : arena_printf(arena, " -b %s%s", address, login);
    printf("try:\n"
           "    %s/craft topic create greetings --partitions 3 --replication-factor %d%s\n"
           "    echo hello | %s/craft produce greetings%s\n"
           "    %s/craft consume greetings --from-beginning --until-end%s\n",
           l->bin, l->brokers < REPLICAS_MAX ? l->brokers : REPLICAS_MAX, server, l->bin, server,
           l->bin, server);
}

void local_start(struct local *l)
{
    bool is_whole = l->cli->args.word_count == 0;
    bool *is_missing = ARENA_ARRAY(&l->cli->arena, (size_t)l->count, bool);
    int missing = 0;
    local_check_shape(l);
    for (int i = 0; i < l->count; i++) {
        is_missing[i] = l->nodes[i].is_chosen && local_pid(l, &l->nodes[i]) == 0;
        missing += is_missing[i];
    }
    if (missing == 0) {
        printf("already running: %s\n", local_chosen(l));
        return;
    }
    check_programs(l);
    check_ports(l, is_missing);
    cli_make_directory(l->cli, l->dir);
    local_remember(l);
    make_secrets(l);
    format_all(l, is_missing);
    pid_t *started = ARENA_ARRAY(&l->cli->arena, (size_t)l->count, pid_t);
    for (int i = 0; i < l->count; i++) {
        started[i] = is_missing[i] ? launch(l, &l->nodes[i]) : 0;
    }
    wait_until_serving(l, started, is_whole);
    if (is_whole && !cli_has(l->cli, "quiet")) {
        printf("bootstrap: %s\n", local_addresses(l, false));
        if (l->has_console) {
            printf("console: http://%s/\n", local_pages(l, &l->nodes[l->controllers]));
        }
        local_put_status(l);
        suggest(l);
    }
}
