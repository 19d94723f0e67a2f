/* kafka-server-start: becomes craft-broker or craft-controller, as process.roles says. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <unistd.h>

#include "cli/frame/node_settings.h"
#include "cli/frame/programs.h"
#include "cli/kafka/tool.h"
#include "metadata/metadata.h"
#include "store/store.h"

/* The daemon's command line. Its first word is the path of the program. */
static const char **command_of(struct cli *cli)
{
    const char *config = cli->args.words[0];
    const char **overrides = cli_texts(cli, "override");
    struct settings *settings = cli->state = settings_new();
    node_settings_read_file(cli, config, overrides, settings);
    char **roles = settings_list(settings, "process.roles", &cli->arena);
    bool is_controller_only =
        metadata_names_contain(roles, "controller") && !metadata_names_contain(roles, "broker");
    const char *programs = cli_programs(cli);
    if (programs == NULL) {
        cli_fail(cli, "/proc is not mounted, so the directory of craft-broker is unknown");
    }
    size_t count = 0;
    const char **argv =
        ARENA_ARRAY(&cli->arena, 2 * (size_t)args_times(&cli->args, "override") + 4, const char *);
    argv[count++] = arena_printf(&cli->arena, "%s/craft-%s", programs,
                                 is_controller_only ? "controller" : "broker");
    argv[count++] = "--config";
    argv[count++] = config;
    for (; *overrides != NULL; overrides++) {
        argv[count++] = "--override";
        argv[count++] = *overrides;
    }
    return argv;
}

/* $LOG_DIR, or else logs/ beside the bin/ through which this tool was called. */
static const char *log_directory(struct cli *cli)
{
    const char *given = getenv("LOG_DIR");
    if (given != NULL && given[0] != '\0') {
        return given;
    }
    const char *called = (const char *)getauxval(AT_EXECFN); /* NOLINT(performance-no-int-to-ptr) */
    const char *slash = called == NULL ? NULL : strrchr(called, '/');
    struct slice bin = slash == NULL ? slice_str(".") : slice_of(called, (size_t)(slash - called));
    return arena_printf(&cli->arena, "%.*s/%s/logs", SLICE_ARG(bin), "..");
}

/* Returns in a background process whose output goes to the log file. */
static void detach(struct cli *cli)
{
    const char *directory = log_directory(cli);
    const char *path = arena_printf(&cli->arena, "%s/kafkaServer.out", directory);
    int log = daemon_format_make_dir(store_fs_posix(), directory, &cli->why) == ERR_NONE
                  ? open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)
                  : -1;
    if (log < 0) {
        cli_fail(cli, "%s cannot be written: %s; set LOG_DIR to another directory", path,
                 strerror(errno));
    }
    int input = open("/dev/null", O_RDONLY | O_CLOEXEC);
    pid_t child = input < 0 ? -1 : fork();
    if (child < 0) {
        cli_fail(cli, "the server cannot be started: %s", strerror(errno));
    }
    if (child > 0) {
        cli_end(cli, CLI_OK);
    }
    (void)setsid();
    (void)dup2(input, STDIN_FILENO);
    (void)dup2(log, STDOUT_FILENO);
    (void)dup2(log, STDERR_FILENO);
}

static void start(struct cli *cli)
{
    const char **argv = command_of(cli);
    if (cli_has(cli, "daemon")) {
        detach(cli);
    }
    execv(argv[0], (char *const *)(void *)argv);
    cli_fail(cli, "%s cannot be started: %s", argv[0], strerror(errno));
}

static void check(struct cli *cli)
{
    cli_require(cli, cli->args.word_count > 0,
                "USAGE: kafka-server-start.sh [-daemon] server.properties "
                "[--override property=value]*");
    cli_require(cli, cli->args.word_count == 1, "Found non argument parameters: %s",
                cli->args.words[cli->args.word_count > 1]);
}

static const struct args_option options[] = {
    ARGS_FLAG("daemon", "run in the background, with the log in $LOG_DIR/kafkaServer.out"),
    ARGS_TEXT("override", "NAME=VALUE", "override a setting of the file; may be repeated"),
    {0}};

const struct cli_verb kafka_server_start = {
    .name = "kafka-server-start",
    .words = "server.properties",
    .about = "Starts a broker, a controller, or a node that is both",
    .options = options,
    .repeats = "override",
    .check = check,
    .run = start,
    .complain = tool_complain,
};
