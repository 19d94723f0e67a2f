/* kafka-server-stop: signals the craft-broker and craft-controller processes of this machine. */
#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/text.h"
#include "cli/frame/programs.h"
#include "cli/kafka/tool.h"
#include "metadata/settings/lines.h"
#include "store/fs/cause.h"

/* sigabbrev_np() needs glibc 2.32. */
static const char *const signal_names[NSIG] = {
#define X(name) [SIG##name] = #name
    X(HUP),  X(INT),    X(QUIT), X(ILL),   X(TRAP), X(ABRT), X(BUS),  X(FPE),
    X(KILL), X(USR1),   X(SEGV), X(USR2),  X(PIPE), X(ALRM), X(TERM), X(STKFLT),
    X(CHLD), X(CONT),   X(STOP), X(TSTP),  X(TTIN), X(TTOU), X(URG),  X(XCPU),
    X(XFSZ), X(VTALRM), X(PROF), X(WINCH), X(POLL), X(PWR),  X(SYS),
#undef X
};

/* $SIGNAL is a name, with or without SIG, or a number. */
static int read_signal(struct cli *cli)
{
    const char *text = getenv("SIGNAL");
    if (text == NULL || text[0] == '\0') {
        return SIGTERM;
    }
    const char *name = strncasecmp(text, "SIG", 3) == 0 ? text + 3 : text;
    int64_t number = 0;
    bool is_number = text_signed(slice_str(text), &number);
    for (int i = 1; i < NSIG; i++) {
        const char *known = signal_names[i];
        if (known != NULL && (is_number ? number == i : strcasecmp(name, known) == 0)) {
            return i;
        }
    }
    cli_fail(cli, "SIGNAL=%s is not a signal", text);
}

/* The arguments of a node's process, after its name; NULL: it is no node. */
static char **node_arguments(struct cli *cli, const char *pid)
{
    struct slice rest =
        cli_read_proc(&cli->arena, arena_printf(&cli->arena, "/proc/%s/cmdline", pid));
    struct slice word;
    if (rest.len == 0 || !text_item(&rest, '\0', &word)) {
        return NULL;
    }
    const char *path = arena_str(&cli->arena, word);
    const char *slash = strrchr(path, '/');
    if (!tool_lists("craft-broker,craft-controller", slice_str(slash == NULL ? path : slash + 1))) {
        return NULL;
    }
    char **argv = ARENA_ARRAY(&cli->arena, rest.len + 1, char *);
    for (size_t count = 0; rest.len > 0 && text_item(&rest, '\0', &word); count++) {
        argv[count] = arena_str(&cli->arena, word);
    }
    return argv;
}

/* The settings file is read as the node sees it, from its working directory and its root. */
static bool is_chosen(struct cli *cli, const char *pid, char **argv)
{
    static const struct args_option of_daemons[] = {ARGS_TEXT("config", "FILE", ""),
                                                    ARGS_TEXT("override", "NAME=VALUE", ""),
                                                    ARGS_TEXT("log-level", "LEVEL", ""),
                                                    {0}};
    static const struct args_option *const tables[] = {of_daemons, NULL};
    bool by_id = cli_has(cli, "node-id");
    const char *wanted = cli_text(cli, by_id ? "node-id" : "process-role");
    struct args args = {.style = ARGS_GNU};
    if (wanted == NULL) {
        return true;
    }
    if (args_parse(&args, tables, argv, &cli->arena, &cli->why) != ERR_NONE ||
        !args_has(&args, "config")) {
        return false;
    }
    const char *config = args_text(&args, "config");
    const char *path =
        arena_printf(&cli->arena, "/proc/%s/%s/%s", pid, config[0] == '/' ? "root" : "cwd", config);
    struct slice text;
    enum err e = cli_read_file(cli, path, &text);
    if (e != ERR_NONE) {
        cli_complain(cli, "%s, the settings of process %s, cannot be read: %s", config, pid,
                     store_cause(e));
        return false;
    }
    struct settings_lines lines = {.arena = &cli->arena, .encoding = SETTINGS_ANY_BYTES};
    (void)!settings_lines_parse(&lines, text, config, &cli->why);
    int at = 0;
    for (const char *pair; (pair = args_next(&args, "override", &at)) != NULL;) {
        (void)!settings_lines_add_pair(&lines, pair, &cli->why);
    }
    buf_reset(&cli->why);
    const char *value = settings_lines_get(&lines, by_id ? "node.id" : "process.roles");
    return slice_eq_str(text_strip(slice_str(value), " \t"), wanted);
}

static void stop(struct cli *cli)
{
    int signal_number = read_signal(cli);
    int nodes = 0;
    if (tool_count(cli, "node-id,process-role") == 2) {
        puts("When both node-id and process-role are provided, the value for node-id will take "
             "precedence");
    }
    DIR *proc = opendir("/proc");
    if (proc == NULL) {
        cli_fail(cli, "/proc cannot be read: %s", strerror(errno));
    }
    for (const struct dirent *entry; (entry = readdir(proc)) != NULL;) {
        int64_t pid = 0;
        bool is_process = text_signed(slice_str(entry->d_name), &pid) && pid > 0;
        char **argv = is_process ? node_arguments(cli, entry->d_name) : NULL;
        nodes += argv != NULL;
        if (argv != NULL && is_chosen(cli, entry->d_name, argv) &&
            kill((pid_t)pid, signal_number) != 0 && errno != ESRCH) {
            cli_complain(cli, "process %s cannot be stopped: %s", entry->d_name, strerror(errno));
        }
    }
    closedir(proc);
    if (nodes == 0) {
        puts("No kafka server to stop");
        cli->has_failed = true;
    }
}

/* A mistyped filter must not stop all nodes. */
static void check(struct cli *cli)
{
    cli_require(cli, cli->args.word_count == 0, "Found non argument parameters: %s",
                cli->args.words[0]);
}

static const struct args_option options[] = {
    ARGS_TEXT("node-id", "ID", "only the node with this node.id"),
    ARGS_TEXT("process-role", "ROLES", "only the nodes whose process.roles is exactly this"),
    {0}};

const struct cli_verb kafka_server_stop = {
    .name = "kafka-server-stop",
    .uses = CLI_RUNS_BARE,
    .about = "Sends SIGTERM, or $SIGNAL, to all craft brokers and controllers on this machine",
    .options = options,
    .check = check,
    .run = stop,
    .complain = tool_complain,
};
