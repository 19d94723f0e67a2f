/* Properties; see properties.h. */
#include "cli/kafka/properties.h"

#include <errno.h>
#include <strings.h>

#include "base/grow.h"
#include "base/text.h"
#include "cli/client/secure.h"
#include "metadata/settings/file.h"
#include "metadata/settings/lines.h"

static void add(struct properties *p, struct slice name, struct slice value)
{
    struct arena *arena = &p->cli->arena;
    p->names = GROW(arena, p->names, p->count);
    p->values = GROW(arena, p->values, p->count);
    p->names[p->count] = arena_dup(arena, name);
    p->values[p->count++] = arena_dup(arena, value);
}

/* ---- files ---- */

struct file {
    struct properties *p;
    const char *path;
};

static enum err take_pair(void *arg, int line, struct slice name, struct slice value)
{
    (void)line;
    struct file *file = arg;
    add(file->p, name, value);
    return ERR_NONE;
}

static enum err bad_line(void *arg, int line)
{
    struct file *file = arg;
    tool_fail(file->p->cli, "%s:%d: a NUL, or a wrong \\u escape", file->path, line);
}

void properties_add_file(struct properties *p, const char *option)
{
    struct file file = {p, cli_text(p->cli, option)};
    struct settings_file_sink sink = {&file, take_pair, bad_line};
    struct slice text;
    enum err e = file.path == NULL ? ERR_NONE : cli_read_file(p->cli, file.path, &text);
    if (e == ERR_NOT_FOUND) {
        tool_fail(p->cli, "java.nio.file.NoSuchFileException: %s", file.path);
    } else if (e != ERR_NONE) {
        tool_fail(p->cli, "%s: %s", file.path, strerror(errno));
    } else if (file.path != NULL) {
        (void)!settings_file_read(text, &sink);
    }
}

/* ---- the command line ---- */

void properties_add_pairs(struct properties *p, const char *option)
{
    for (const char **at = cli_texts(p->cli, option); *at != NULL; at++) {
        size_t len = strcspn(*at, "=");
        add(p, slice_of(*at, len), slice_str(*at + len + ((*at)[len] == '=')));
    }
}

void properties_add_value(struct properties *p, const char *name, const char *value)
{
    if (value != NULL && value[0] != '\0') {
        add(p, slice_str(name), slice_str(value));
    }
}

/* ---- values ---- */

struct slice properties_get(const struct properties *p, const char *name, const char *usual)
{
    for (size_t i = p->count; i-- > 0;) {
        if (slice_eq_str(p->names[i], name)) {
            return p->values[i];
        }
    }
    return slice_str(usual);
}

const char *properties_text(void *arg, const char *name)
{
    const struct properties *p = arg;
    struct slice value = properties_get(p, name, NULL);
    return slice_is_null(value) ? NULL : arena_str(&p->cli->arena, value);
}

/* The word, whatever its case and however many blanks are around it. */
static bool is_word(struct slice value, const char *word)
{
    value = text_strip(value, " ");
    return value.len == strlen(word) && strncasecmp((const char *)value.data, word, value.len) == 0;
}

bool properties_is_true(const struct properties *p, const char *name, bool usual)
{
    struct slice value = properties_get(p, name, NULL);
    return slice_is_null(value) ? usual : is_word(value, "true");
}

#define EXCEPTION "org.apache.kafka.common.config.ConfigException: "

int64_t properties_number(const struct properties *p, const char *name, int64_t min, int64_t usual)
{
    struct slice value = properties_get(p, name, NULL);
    int64_t number;
    if (slice_is_null(value)) {
        return usual;
    }
    if (!text_signed(value, &number)) {
        tool_fail(p->cli, EXCEPTION "Invalid value %.*s for configuration %s: Not a number",
                  SLICE_ARG(value), name);
    }
    if (number < min) {
        tool_fail(p->cli,
                  EXCEPTION "Invalid value %" PRId64
                            " for configuration %s: Value must be at least %" PRId64,
                  number, name, min);
    }
    return number;
}

/* ---- what a client would refuse ---- */

enum kind { KIND_INT, KIND_LONG, KIND_BOOLEAN };

/* Properties of consumers, producers and admin clients that are numbers or true or false. Most do
 * nothing here; a wrong value is told as Java's clients tell it. */
static const struct {
    const char *name;
    enum kind kind;
    int64_t min;
} typed[] = {
    {"allow.auto.create.topics", KIND_BOOLEAN, 0},
    {"auto.commit.interval.ms", KIND_INT, 0},
    {"batch.size", KIND_INT, 0},
    {"buffer.memory", KIND_LONG, 0},
    {"check.crcs", KIND_BOOLEAN, 0},
    {"connections.max.idle.ms", KIND_LONG, INT64_MIN},
    {"default.api.timeout.ms", KIND_INT, 0},
    {"delivery.timeout.ms", KIND_INT, 0},
    {"enable.auto.commit", KIND_BOOLEAN, 0},
    {"enable.idempotence", KIND_BOOLEAN, 0},
    {"exclude.internal.topics", KIND_BOOLEAN, 0},
    {"fetch.max.bytes", KIND_INT, 0},
    {"fetch.max.wait.ms", KIND_INT, 0},
    {"fetch.min.bytes", KIND_INT, 0},
    {"heartbeat.interval.ms", KIND_INT, INT32_MIN},
    {"linger.ms", KIND_LONG, 0},
    {"max.block.ms", KIND_LONG, 0},
    {"max.in.flight.requests.per.connection", KIND_INT, 1},
    {"max.partition.fetch.bytes", KIND_INT, 0},
    {"max.poll.interval.ms", KIND_INT, 1},
    {"max.poll.records", KIND_INT, 1},
    {"max.request.size", KIND_INT, 0},
    {"metadata.max.age.ms", KIND_LONG, 0},
    {"receive.buffer.bytes", KIND_INT, -1},
    {"reconnect.backoff.max.ms", KIND_LONG, 0},
    {"reconnect.backoff.ms", KIND_LONG, 0},
    {"request.timeout.ms", KIND_INT, 0},
    {"retries", KIND_INT, 0},
    {"retry.backoff.max.ms", KIND_LONG, 0},
    {"retry.backoff.ms", KIND_LONG, 0},
    {"send.buffer.bytes", KIND_INT, -1},
    {"session.timeout.ms", KIND_INT, INT32_MIN},
};

static void check_type(const struct properties *p, const char *name, enum kind kind, int64_t min)
{
    static const char *const expected[] = {[KIND_INT] = "Not a number of type INT",
                                           [KIND_LONG] = "Not a number of type LONG",
                                           [KIND_BOOLEAN] =
                                               "Expected value to be either true or false"};
    struct slice value = properties_get(p, name, NULL);
    int64_t number;
    bool is_good = kind == KIND_BOOLEAN
                       ? is_word(value, "true") || is_word(value, "false")
                       : text_signed(value, &number) &&
                             (kind == KIND_LONG || (number >= INT32_MIN && number <= INT32_MAX));
    if (!is_good) {
        tool_fail(p->cli, EXCEPTION "Invalid value %.*s for configuration %s: %s", SLICE_ARG(value),
                  name, expected[kind]);
    }
    if (kind != KIND_BOOLEAN) {
        (void)properties_number(p, name, min, 0);
    }
}

static void resolve(struct properties *p)
{
    struct settings_lines lines = {.arena = &p->cli->arena};
    for (size_t i = 0; i < p->count; i++) {
        settings_lines_add(&lines, p->names[i], p->values[i]);
    }
    client_resolve(p->cli, &lines);
    p->count = 0;
    for (size_t i = 0; i < lines.count; i++) {
        add(p, slice_str(lines.items[i].name), slice_str(lines.items[i].value));
    }
}

/* What would protect something must not be left out silently. */
void properties_check(struct properties *p, const char *const *refused)
{
    resolve(p);
    for (size_t i = 0; i < ARRAY_LEN(typed); i++) {
        if (!slice_is_null(properties_get(p, typed[i].name, NULL))) {
            check_type(p, typed[i].name, typed[i].kind, typed[i].min);
        }
    }
    for (; *refused != NULL; refused++) {
        struct slice value = properties_get(p, *refused, "");
        if (value.len > 0) {
            tool_fail(p->cli, "%s=%.*s is not supported by this tool", *refused, SLICE_ARG(value));
        }
    }
}
