/* Properties; see properties.h. */
#include "cli/kafka/properties.h"

#include "base/text.h"
#include "cli/client/secure.h"
#include "store/fs/cause.h"

static struct settings_lines *lines_of(struct properties *p)
{
    p->lines.arena = &p->cli->arena;
    return &p->lines;
}

void properties_add_file(struct properties *p, const char *option)
{
    const char *path = cli_text(p->cli, option);
    struct slice text = slice_str("");
    enum err e = path == NULL ? ERR_NONE : cli_read_file(p->cli, path, &text);
    if (e == ERR_NOT_FOUND) {
        tool_fail(p->cli, "java.nio.file.NoSuchFileException: %s", path);
    } else if (e != ERR_NONE) {
        tool_fail(p->cli, "%s: %s", path, store_cause(e));
    } else if (settings_lines_parse(lines_of(p), text, path, &p->cli->why) != ERR_NONE) {
        tool_fail(p->cli, "%.*s", SLICE_ARG(buf_slice(&p->cli->why)));
    }
}

/* ---- the command line ---- */

void properties_add_pairs(struct properties *p, const char *option)
{
    for (const char **at = cli_texts(p->cli, option); *at != NULL; at++) {
        size_t len = strcspn(*at, "=");
        settings_lines_add(lines_of(p), slice_of(*at, len),
                           slice_str(*at + len + ((*at)[len] == '=')));
    }
}

void properties_add_value(struct properties *p, const char *name, const char *value)
{
    if (value != NULL && value[0] != '\0') {
        settings_lines_add(lines_of(p), slice_str(name), slice_str(value));
    }
}

/* ---- values ---- */

struct slice properties_get(const struct properties *p, const char *name, const char *usual)
{
    const char *value = settings_lines_get(&p->lines, name);
    return slice_str(value == NULL ? usual : value);
}

const char *properties_text(void *arg, const char *name)
{
    const struct properties *p = arg;
    return settings_lines_get(&p->lines, name);
}

/* The word, whatever its case and however many blanks are around it. */
static bool is_word(struct slice value, const char *word)
{
    return text_eq_any_case(text_strip(value, " "), slice_str(word));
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

/* What would protect something must not be left out silently. */
void properties_check(struct properties *p, const char *const *refused)
{
    client_resolve(p->cli, lines_of(p));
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
