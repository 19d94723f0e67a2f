/* Fuzzing of config providers and JVM options, on files and variables in memory. An input has up to
 * four parts between NULs: a value, the content of every file, more settings, and JVM options.
 *
 * Errors are fine. A crash is not, nor a secret from outside a provider's limits. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>

#include "daemon/settings/jvm_options.h"
#include "daemon/settings/providers.h"

#define CLASSES "org.apache.kafka.common.config.provider."
#define SECRET "hunter2"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* They come last, so that an input can add other providers but cannot change these. */
static const char definitions[] = "config.providers=f,d,e,x\n"
                                  "config.providers.f.class=" CLASSES "FileConfigProvider\n"
                                  "config.providers.f.param.allowed.paths=/a\n"
                                  "config.providers.d.class=" CLASSES "DirectoryConfigProvider\n"
                                  "config.providers.d.param.allowed.paths=/a\n"
                                  "config.providers.e.class=" CLASSES "EnvVarConfigProvider\n"
                                  "config.providers.e.param.allowlist.pattern=A.*\n";

static struct slice content; /* of every file under /a */
static bool has_read_secret;

static char *get_variable(const char *name)
{
    static char open[] = "${e:B}";
    static char secret[] = SECRET;
    has_read_secret = has_read_secret || name[0] != 'A';
    return strlen(name) > 2 ? NULL : name[0] == 'A' ? open : secret;
}

/* The working directory is /a, "l" is a link to /ab, and long names do not exist. */
static char *real_path(const char *path, char *real)
{
    if (strlen(path) > 16) {
        errno = ENOENT;
        return NULL;
    }
    (void)snprintf(real, PATH_MAX,
                   path[0] == '/'   ? "%s"
                   : path[0] == 'l' ? "/ab%s"
                                    : "/a/%s",
                   path);
    return real;
}

static enum err read_file(const char *path, struct buf *text, struct buf *why)
{
    if (strchr(path, 'n') != NULL) {
        buf_put_str(why, "no such file");
        return ERR_CONFIG;
    }
    bool is_allowed = strcmp(path, "/a") == 0 || strncmp(path, "/a/", 3) == 0;
    has_read_secret = has_read_secret || !is_allowed;
    buf_put_slice(text, is_allowed ? content : slice_str(SECRET));
    return ERR_NONE;
}

/* A control character stands for a word, so that a run without a corpus gets to the providers. */
static struct slice expand(struct slice bytes, struct arena *arena)
{
    static const char *const words[] = {[1] = "${f:",
                                        [2] = "${d:",
                                        [3] = "${e:",
                                        [4] = "${x:",
                                        [5] = "${f:p:k}",
                                        [6] = "${d:/a:k}",
                                        [7] = "${e:A}",
                                        [8] = "${x:/ab:k}",
                                        [14] = "k=",
                                        [15] = ("\nconfig.providers.x.class=" CLASSES),
                                        [16] = "FileConfigProvider",
                                        [17] = "DirectoryConfigProvider",
                                        [18] = "EnvVarConfigProvider",
                                        [19] = "\nconfig.providers.x.param.allowed.paths=",
                                        [20] = "\nconfig.providers.x.param.allowlist.pattern=",
                                        [21] = " -Docsp.enable",
                                        [22] = " -Djava.security.auth.login.config=",
                                        [23] = " JAVA_TOOL_OPTIONS: ",
                                        [24] = " -Dorg.apache.kafka.automatic.config.providers="};
    struct buf text = {0};
    for (size_t i = 0; i < bytes.len; i++) {
        uint8_t c = bytes.data[i];
        if (c < ARRAY_LEN(words) && words[c] != NULL) {
            buf_put_str(&text, words[c]);
        } else {
            buf_put_u8(&text, c);
        }
    }
    struct slice expanded = arena_dup(arena, buf_slice(&text));
    buf_fini(&text);
    return expanded;
}

static struct slice next_part(struct slice *rest)
{
    const uint8_t *end = rest->len == 0 ? NULL : memchr(rest->data, '\0', rest->len);
    struct slice part = slice_of(rest->data, end == NULL ? rest->len : (size_t)(end - rest->data));
    size_t used = part.len + (end != NULL);
    *rest = slice_of(rest->data + used, rest->len - used);
    return part;
}

static bool is_value(const char *name)
{
    return strcmp(name, "value") == 0;
}

static bool names_a_provider(struct slice value)
{
    for (struct settings_placeholder at; settings_next_placeholder(&value, &at);) {
        if (at.alias.len == 1 && strchr("fdex", at.alias.data[0]) != NULL) {
            return true;
        }
    }
    return false;
}

static void resolve(struct settings_lines *lines, struct slice value, const char *jvm_options)
{
    static const struct providers_system system = {get_variable, real_path, read_file};
    struct providers_options options = {.jvm_options = jvm_options,
                                        .is_needed = value.len % 2 == 0 ? NULL : is_value,
                                        .system = &system};
    struct buf why = {0};
    bool has_own_provider = settings_lines_get(lines, "config.providers.x.class") != NULL;
    enum err e = settings_lines_parse(lines, slice_str(definitions), "ours", &why);
    ASSERT(e == ERR_NONE);
    settings_lines_add(lines, slice_str("value"), value);
    has_read_secret = false;
    e = providers_resolve(lines, &options, &why);
    ASSERT((e == ERR_NONE) == (why.len == 0));
    ASSERT(has_own_provider || !has_read_secret);
    if (e == ERR_NONE) {
        const struct settings_line *line = &lines->items[lines->count - 1];
        ASSERT(is_value(line->name));
        ASSERT((line->written != NULL) == names_a_provider(value));
        ASSERT(slice_eq_str(value, line->written != NULL ? line->written : line->value));
    }
    buf_fini(&why);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) {
        return 0;
    }
    struct arena arena = {0};
    struct buf why = {0};
    struct settings_lines lines = {.arena = &arena};
    struct slice rest = expand(slice_of(data, size), &arena);
    struct slice value = next_part(&rest);
    content = next_part(&rest);
    (void)!settings_lines_parse(&lines, next_part(&rest), "input", &why);
    const char *jvm_options = arena_str(&arena, rest);
    resolve(&lines, value, jvm_options);
    (void)jvm_jaas_path(jvm_options, &arena);
    buf_reset(&why);
    enum err e = jvm_options_check(jvm_options, NULL, size % 2 == 0, &why);
    ASSERT((e == ERR_NONE) == (why.len == 0));
    buf_fini(&why);
    arena_fini(&arena);
    return 0;
}
