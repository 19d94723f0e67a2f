/* kafka-features. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "cli/client/cluster.h"
#include "cli/client/admin/features.h"
#include "cli/kafka/releases.h"
#include "metadata/record/format.h"
#include "metadata/metadata.h"

enum { UPDATES_MAX = 100 };

#define SUPPORTED struct wire_api_versions_response_supported_features
#define UPDATE struct wire_update_features_request_feature_updates

/* ---- describe ---- */

static const char *level_text(struct arena *arena, struct slice feature, int16_t level)
{
    const char *name =
        slice_eq_str(feature, METADATA_VERSION_FEATURE) ? metadata_level_name(level) : "";
    return name == NULL      ? arena_printf(arena, "UNKNOWN %d", level)
           : name[0] == '\0' ? arena_printf(arena, "%d", level)
                             : name;
}

static void describe(struct cli *cli)
{
    struct arena *arena = &cli->arena;
    int32_t node = tool_int(cli, "node-id", CLIENT_ANY);
    if (cli_has(cli, "node-id")) {
        if (node < 0) {
            cli_fail(cli, "Invalid node id %" PRId32 ": must be non-negative.", node);
        }
        ask_need(cli, NULL, cluster_learn_nodes(cli));
    }
    const struct wire_api_versions_response *answer = features_ask(cli, node);
    size_t count = (size_t)answer->supported_features_count;
    SUPPORTED *rows = ARENA_ARRAY(arena, count + 1, SUPPORTED);
    for (size_t i = 0; i < count; i++) {
        rows[i] = answer->supported_features[i];
    }
    qsort(rows, count, sizeof *rows, order_slices);
    for (size_t i = 0; i < count; i++) {
        int16_t level = features_finalized(answer, rows[i].name);
        printf("Feature: %-40s  SupportedMinVersion: %-15s  SupportedMaxVersion: %-15s  "
               "FinalizedVersionLevel: %-15s  Epoch: %" PRId64 "\n",
               arena_str(arena, rows[i].name), level_text(arena, rows[i].name, rows[i].min_version),
               level_text(arena, rows[i].name, rows[i].max_version),
               level_text(arena, rows[i].name, level), answer->finalized_features_epoch);
    }
}

/* ---- upgrade, downgrade, disable ---- */

/* What is to be changed. */
struct changes {
    const char *verb; /* "upgrade" */
    int8_t type;
    UPDATE items[UPDATES_MAX];
    int32_t count;
};

static void add(struct cli *cli, struct changes *changes, struct slice feature, int16_t level)
{
    for (int32_t i = 0; i < changes->count; i++) {
        if (slice_eq(changes->items[i].feature, feature)) {
            cli_fail(cli, "Feature %.*s was specified more than once.", SLICE_ARG(feature));
        }
    }
    if (changes->count == UPDATES_MAX) {
        cli_fail(cli, "These are too many features.");
    }
    UPDATE *item = &changes->items[changes->count++];
    wire_init(&wire_msg_update_features_request_feature_updates, item);
    item->feature = feature;
    item->max_version_level = level;
    item->upgrade_type = changes->type;
}

static void add_pair(struct cli *cli, struct changes *changes, const char *text)
{
    struct slice name;
    struct slice value;
    int64_t number;
    if (!args_pair(text, &name, &value)) {
        cli_fail(cli, "Can't parse feature=level string %s: equals sign not found.", text);
    }
    if (!text_signed(value, &number) || number < INT16_MIN || number > INT16_MAX) {
        cli_fail(cli, "Can't parse feature=level string %s: unable to parse %.*s as a short.", text,
                 SLICE_ARG(value));
    }
    add(cli, changes, name, (int16_t)number);
}

/* Every feature that we know, as a cluster of that release has it. */
static void add_release(struct cli *cli, struct changes *changes)
{
    struct metadata_supported known;
    if (tool_count(cli, "metadata,feature") > 0) {
        cli_fail(cli, "Can not specify `release-version` with other feature flags.");
    }
    int16_t version = releases_read(cli, "release-version");
    add(cli, changes, slice_str(METADATA_VERSION_FEATURE), version);
    metadata_supported_init(&known);
    for (size_t i = 0; i < known.count; i++) {
        int16_t level = metadata_feature_default(known.rows[i].name, version);
        bool wanted = level > 0 || changes->type != FEATURES_UPGRADE;
        if (releases_have(known.rows[i].name) && wanted) {
            add(cli, changes, slice_str(known.rows[i].name), level);
        }
    }
}

static void read_changes(struct cli *cli, struct changes *changes)
{
    if (cli_has(cli, "release-version")) {
        add_release(cli, changes);
        return;
    }
    if (cli_has(cli, "metadata")) {
        puts(" `metadata` flag is deprecated and may be removed in a future release.");
        add(cli, changes, slice_str(METADATA_VERSION_FEATURE), releases_read(cli, "metadata"));
    }
    for (const char **at = cli_texts(cli, "feature"); *at != NULL; at++) {
        if (strcmp(changes->verb, "disable") == 0) {
            add(cli, changes, slice_str(*at), 0);
        } else {
            add_pair(cli, changes, *at);
        }
    }
    if (changes->count == 0) {
        cli_fail(cli, "You must specify at least one feature to %s", changes->verb);
    }
}

/* All or none: one reason for all of them. */
static void tell(const struct changes *changes, bool is_dry, const char *why)
{
    bool disables = strcmp(changes->verb, "disable") == 0;
    for (int32_t i = 0; i < changes->count; i++) {
        const UPDATE *item = &changes->items[i];
        char to[16] = "";
        if (!disables) {
            snprintf(to, sizeof to, " to %d", item->max_version_level);
        }
        if (why != NULL) {
            printf("%s %s %.*s%s. %s\n", is_dry ? "Can not" : "Could not", changes->verb,
                   SLICE_ARG(item->feature), to, why);
        } else {
            printf("%.*s %s %sd%s.\n", SLICE_ARG(item->feature), is_dry ? "can be" : "was",
                   changes->verb, to);
        }
    }
}

/* The verb is the command's name. */
static void change(struct cli *cli)
{
    struct changes *changes = cli->state = ARENA_NEW(&cli->arena, struct changes);
    changes->verb = cli->args.words[0];
    changes->type = strcmp(changes->verb, "upgrade") == 0 ? FEATURES_UPGRADE
                    : cli_has(cli, "unsafe")              ? FEATURES_UNSAFE_DOWNGRADE
                                                          : FEATURES_SAFE_DOWNGRADE;
    read_changes(cli, changes);
    qsort(changes->items, (size_t)changes->count, sizeof(UPDATE), order_slices);
    struct wire_update_features_request request;
    wire_init(&wire_msg_update_features_request, &request);
    request.feature_updates = changes->items;
    request.feature_updates_count = changes->count;
    request.validate_only = cli_has(cli, "dry-run");
    features_change(cli, &request);
    tell(changes, request.validate_only, NULL);
}

/* ---- the command line ---- */

static const struct command {
    const char *name;
    const char *options; /* that it takes, beside those of the servers */
    bool asks;           /* a cluster */
    void (*run)(struct cli *cli);
} commands[] = {
    {"describe", "node-id", true, describe},
    {"upgrade", "metadata,release-version,feature,dry-run", true, change},
    {"downgrade", "metadata,release-version,feature,unsafe,dry-run", true, change},
    {"disable", "feature,unsafe,dry-run", true, change},
    {"version-mapping", "release-version", false, releases_print_levels},
    {"feature-dependencies", "feature", false, releases_print_dependencies},
};

PRINTF_LIKE(2, 3)
static noreturn void refuse(struct cli *cli, const char *fmt, ...)
{
    char text[512];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    cli_fail(cli, "Command line error: %s. Type --help for help.", text);
}

static const struct command *find_command(struct cli *cli)
{
    const char *names = "";
    if (cli->args.word_count == 0) {
        refuse(cli, "too few arguments");
    }
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        if (strcmp(cli->args.words[0], commands[i].name) == 0) {
            return &commands[i];
        }
        names = arena_printf(&cli->arena, "%s%s '%s'", names, i == 0 ? "" : ",", commands[i].name);
    }
    refuse(cli, "invalid choice: '%s' (choose from%s)", cli->args.words[0], names);
}

static void check(struct cli *cli)
{
    const struct command *command = find_command(cli);
    for (int i = 0; i < cli->args.given_count; i++) {
        struct slice name = args_name(cli->args.given[i].option);
        if (!tool_lists("bootstrap-server,bootstrap-controller,command-config", name) &&
            !tool_lists(command->options, name)) {
            refuse(cli, "unrecognized arguments: '--%.*s'", SLICE_ARG(name));
        }
    }
    int servers = tool_count(cli, "bootstrap-server,bootstrap-controller");
    if (servers == 2) {
        refuse(cli, "argument --bootstrap-controller: not allowed with argument "
                    "--bootstrap-server");
    }
    if (servers == 0 && command->asks) {
        refuse(cli, "You must specify either --bootstrap-controller or --bootstrap-server.");
    }
    (void)tool_int(cli, "node-id", 0);
    if (command->asks) {
        tool_open(cli);
    }
}

static void run(struct cli *cli)
{
    find_command(cli)->run(cli);
}

static void complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    const struct changes *changes = cli->state;
    const char *sentence = text == NULL ? tool_error_text(e) : text;
    if (about == NULL) {
        cli_complain(cli, "%s", sentence);
    } else {
        tell(changes, cli_has(cli, "dry-run"), sentence);
        cli_complain(cli, "%" PRId32 " out of %" PRId32 " operation(s) failed.", changes->count,
                     changes->count);
    }
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("bootstrap-controller", "SERVERS", "host:port,… of controllers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    ARGS_TEXT("node-id", "ID", "describe: query this node"),
    ARGS_TEXT("release-version", "RELEASE",
              "all features as in that release, 4.4 or 4.4-IV2;\nnot with --feature"),
    ARGS_TEXT("feature", "FEATURE=LEVEL", "one feature; may be repeated"),
    ARGS_TEXT("metadata", "RELEASE", "metadata.version alone"),
    ARGS_FLAG("unsafe", "downgrade, disable: allow a lossy change"),
    ARGS_FLAG("dry-run", "validate the change without applying it"),
    {0}};

const struct cli_verb kafka_features = {
    .name = "kafka-features",
    .words = "describe|upgrade|downgrade|disable|version-mapping|feature-dependencies",
    .words_max = 1,
    .uses = CLI_USES_CONTROLLERS,
    .about = "Shows, raises and lowers the levels of the cluster's features",
    .repeats = "feature",
    .options = options,
    .check = check,
    .run = run,
    .complain = complain,
};
