/* How Kafka's tools complain, connect and print; see tool.h. */
#include "cli/kafka/tool.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/text.h"
#include "cli/kafka/properties.h"
#include "base/search.h"

enum { TIMEOUT_MS = 60000 }; /* default.api.timeout.ms */

/* ---- complaints ---- */

void tool_fail(struct cli *cli, const char *fmt, ...)
{
    char text[4096];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    cli_require(cli, cli->is_checked, "%s", text);
    cli->has_failed = true;
    cli->verb->complain(cli, NULL, ERR_NONE, text);
    cli_end(cli, CLI_OK);
}

void tool_say(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    fflush(stdout); /* what was printed before stands before */
    vfprintf(stderr, fmt, args);
    fputc('\n', stderr);
    va_end(args);
}

void tool_complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    (void)about;
    cli_complain(cli, "%s", text == NULL ? tool_error_text(e) : text);
}

const char *tool_exception(struct cli *cli, enum err e, const char *text)
{
    bool has_failed = cli->client != NULL && client_why(cli)[0] != '\0'; /* a call */
    return e == ERR_NONE || has_failed
               ? text
               : arena_printf(&cli->arena, "org.apache.kafka.common.errors.%s: %s",
                              tool_error_class(e), text == NULL ? tool_error_text(e) : text);
}

/* ---- the command line ---- */

bool tool_lists(const char *list, struct slice name)
{
    struct slice rest = slice_str(list);
    struct slice item;
    while (text_item(&rest, ',', &item)) {
        if (slice_eq(item, name)) {
            return true;
        }
    }
    return false;
}

static bool has_slice(const struct cli *cli, struct slice name)
{
    char text[64] = {0};
    ASSERT(name.len < sizeof text);
    memcpy(text, name.data, name.len);
    return cli_has(cli, text);
}

int tool_count(const struct cli *cli, const char *options)
{
    struct slice rest = slice_str(options);
    struct slice name;
    int count = 0;
    while (text_item(&rest, ',', &name)) {
        count += has_slice(cli, name);
    }
    return count;
}

void tool_allow(struct cli *cli, const char *option, const char *others)
{
    struct slice rest = slice_str(others);
    struct slice name;
    while (cli_has(cli, option) && text_item(&rest, ',', &name)) {
        cli_require(cli, !has_slice(cli, name),
                    "Option \"[%s]\" can't be used with option \"[%.*s]\"", option,
                    SLICE_ARG(name));
    }
}

void tool_require(struct cli *cli, const char *options)
{
    struct slice rest = slice_str(options);
    struct slice name;
    while (text_item(&rest, ',', &name)) {
        cli_require(cli, has_slice(cli, name), "Missing required argument \"[%.*s]\"",
                    SLICE_ARG(name));
    }
}

void tool_require_either(struct cli *cli, const char *one, const char *other)
{
    cli_require(cli, cli_has(cli, one) != cli_has(cli, other),
                "Exactly one of the following arguments is required: [%s], [%s]", one, other);
}

int64_t tool_long(struct cli *cli, const char *option, int64_t usual)
{
    const char *text = cli_text(cli, option);
    if (text != NULL && !text_signed(slice_str(text), &usual)) {
        tool_fail(cli, "Cannot parse argument '%s' of option %s", text, option);
    }
    return usual;
}

int32_t tool_int(struct cli *cli, const char *option, int32_t usual)
{
    int64_t value = tool_long(cli, option, usual);
    if (value < INT32_MIN || value > INT32_MAX) {
        tool_fail(cli, "Cannot parse argument '%" PRId64 "' of option %s", value, option);
    }
    return (int32_t)value;
}

struct metadata_pattern *tool_pattern(struct slice text)
{
    struct buf clean = {0};
    for (size_t i = 0; i < text.len; i++) {
        char c = text.data[i] == ',' ? '|' : (char)text.data[i];
        buf_put(&clean, &c, c == ' ' ? 0 : 1);
    }
    struct metadata_pattern *pattern =
        metadata_pattern_new(text_strip(buf_slice(&clean), "\"'"), NULL);
    buf_fini(&clean);
    return pattern;
}

int32_t tool_unique(int32_t *ids, int32_t count)
{
    return (int32_t)sort_unique(ids, (size_t)count, sizeof *ids, order_i32);
}

/* ---- the cluster ---- */

/* The option that names the file of properties, if one was given. */
static const char *config_option(const struct cli *cli)
{
    static const char *const names[] = {"command-config", "admin.config"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        for (const struct args_option *row = cli->verb->options; row->name != NULL; row++) {
            if (slice_eq_str(args_name(row), names[i]) && cli_has(cli, names[i])) {
                return names[i];
            }
        }
    }
    return NULL;
}

/* A file that asks for what we cannot do must not pass: it is meant to protect something. */
void tool_open(struct cli *cli)
{
    bool may_ask_controllers = (cli->verb->uses & CLI_USES_CONTROLLERS) != 0;
    struct client_options options = {.timeout_ms = TIMEOUT_MS, .tells_of_waiting = true};
    options.controllers = may_ask_controllers && cli_has(cli, "bootstrap-controller");
    options.name = options.controllers ? "bootstrap-controller" : "bootstrap-server";
    tool_require(cli, options.name);
    options.servers = cli_text(cli, options.name);
    const char *config = config_option(cli);
    if (config != NULL) {
        struct properties *properties = ARENA_NEW(&cli->arena, struct properties);
        properties->cli = cli;
        properties_add_file(properties, config);
        properties_check(properties, (const char *const[]){NULL});
        options.properties = (struct client_properties){properties_text, properties};
        options.timeout_ms =
            properties_number(properties, "default.api.timeout.ms", 1, options.timeout_ms);
    }
    client_open(cli, &options);
}

/* ---- output ---- */

void tool_table(struct cli *cli, const struct table_column *columns)
{
    table_init(&cli->out, columns, table_width(columns));
    cli->has_printed = true; /* by tool_print_table() */
}

void tool_print_table(struct cli *cli, bool with_tabs, const char *null)
{
    struct buf out = {0};
    table_print_plain(&cli->out, with_tabs, null, &out);
    table_fini(&cli->out);
    cli_print(cli, &out);
}

const char *tool_ids(struct cli *cli, const int32_t *ids, int32_t count)
{
    const char *text = "";
    for (int32_t i = 0; i < count; i++) {
        text = arena_printf(&cli->arena, "%s%s%" PRId32, text, i == 0 ? "" : ",", ids[i]);
    }
    return text;
}
