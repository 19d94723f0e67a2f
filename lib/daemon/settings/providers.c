/* See providers.h. */
#include "daemon/settings/providers.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/grow.h"
#include "base/map.h"
#include "base/text.h"
#include "daemon/settings/jvm_options.h"
#include "metadata/pattern.h"
#include "metadata/settings/rows.h"
#include "metadata/settings/unsupported.h"
#include "security/sasl/secret.h"
#include "store/fs/cause.h"
#include "store/store.h"

#define CLASSES "org.apache.kafka.common.config.provider."
#define REFUSE(why, ...) (buf_printf(why, __VA_ARGS__), ERR_CONFIG)

struct resolver;
struct provider;

struct provider_class {
    const char *name;
    const char *param; /* the one that limits it */
    enum err (*limit)(struct resolver *r, struct provider *p, const char *param, struct buf *why);
    enum err (*get)(struct resolver *r, const struct provider *p,
                    const struct settings_placeholder *at, struct slice *out, struct buf *why);
};

struct provider {
    const char *alias;
    const struct provider_class *class; /* NULL: no class is set, or an ignored one */
    const char **paths;                 /* allowed, without symbolic links; none: all are */
    size_t path_count;
    struct metadata_pattern *names; /* allowed variables; NULL: all are */
};

struct resolver {
    struct arena *arena;
    const struct providers_system *system;
    const char *jvm_options;
    struct provider providers[PROVIDERS_MAX];
    size_t count;
    bool
        is_dynamic; /* for such values an unknown alias is an error, and a provider needs a limit */
    bool has_limits;
    struct map files; /* real path → struct map of key → value, of properties files */
    size_t read_bytes;
    size_t replaced_bytes;
};

/* ---- files ---- */

static enum err limit_paths(struct resolver *r, struct provider *p, const char *param,
                            struct buf *why)
{
    struct slice item;
    for (struct slice rest = slice_str(param); settings_next_item(&rest, &item);) {
        char real[PATH_MAX];
        const char *path = arena_str(r->arena, item);
        if (path[0] != '/') {
            return REFUSE(why, "%s is not an absolute path", path);
        }
        if (r->system->realpath(path, real) == NULL) {
            return REFUSE(why, "%s: %s", path, strerror(errno));
        }
        p->paths = GROW(r->arena, p->paths, p->path_count);
        p->paths[p->path_count++] = arena_str(r->arena, slice_str(real));
    }
    return p->path_count > 0 || param[0] == '\0' ? ERR_NONE : REFUSE(why, "it has no path");
}

static bool is_allowed(const struct provider *p, const char *real)
{
    for (size_t i = 0; i < p->path_count; i++) {
        size_t len = strlen(p->paths[i]);
        if (strncmp(real, p->paths[i], len) == 0 &&
            (len == 1 || real[len] == '\0' || real[len] == '/')) {
            return true;
        }
    }
    return p->path_count == 0;
}

/* The path without symbolic links and "..", if the provider may read there. */
static enum err find_path(struct resolver *r, const struct provider *p, struct slice path,
                          const char **out, struct buf *why)
{
    char real[PATH_MAX];
    if (path.len == 0 || path.len >= PATH_MAX) {
        return REFUSE(why, "it must have the form ${%s:PATH:KEY}", p->alias);
    }
    if (r->system->realpath(arena_str(r->arena, path), real) == NULL) {
        return REFUSE(why, "%.*s: %s", SLICE_ARG(path), strerror(errno));
    }
    if (!is_allowed(p, real)) {
        return REFUSE(why, "%s is outside of " SETTINGS_PROVIDERS ".%s.param.allowed.paths", real,
                      p->alias);
    }
    *out = arena_str(r->arena, slice_str(real));
    return ERR_NONE;
}

/* Only regular files: opening a FIFO would block for ever. */
static enum err read_regular(const char *path, struct buf *text, struct buf *why)
{
    struct stat status;
    if (stat(path, &status) != 0) {
        return REFUSE(why, "%s: %s", path, strerror(errno));
    }
    if (!S_ISREG(status.st_mode)) {
        return REFUSE(why, "%s is not a regular file", path);
    }
    if (status.st_size > PROVIDERS_FILE_BYTES_MAX) {
        return REFUSE(why, "%s is larger than 1 MiB", path);
    }
    enum err e = store_fs_read_text(store_fs_posix(), path, PROVIDERS_FILE_BYTES_MAX, text);
    return e == ERR_NONE ? e : REFUSE(why, "%s: %s", path, store_cause(e));
}

static const struct providers_system real_system = {getenv, realpath, read_regular};

static enum err read_file(struct resolver *r, const char *path, struct slice *out, struct buf *why)
{
    struct buf text = {0};
    enum err e = r->read_bytes > PROVIDERS_BYTES_MAX ? ERR_NONE : r->system->read(path, &text, why);
    r->read_bytes += text.len;
    if (e == ERR_NONE && r->read_bytes > PROVIDERS_BYTES_MAX) {
        e = REFUSE(why, "the files of all placeholders are larger than 16 MiB");
    }
    *out = arena_dup(r->arena, buf_slice(&text));
    secret_buf_fini(&text);
    return e;
}

static enum err read_properties(struct resolver *r, const char *path, struct map **out,
                                struct buf *why)
{
    struct slice text;
    struct settings_lines lines = {.arena = r->arena};
    TRY(read_file(r, path, &text, why));
    TRY(settings_lines_parse(&lines, text, path, why));
    *out = ARENA_NEW(r->arena, struct map);
    for (size_t i = 0; i < lines.count; i++) {
        map_put(*out, slice_str(lines.items[i].name), &lines.items[i]);
    }
    map_put(&r->files, slice_str(path), *out);
    return ERR_NONE;
}

static enum err get_property(struct resolver *r, const struct provider *p,
                             const struct settings_placeholder *at, struct slice *out,
                             struct buf *why)
{
    const char *path;
    TRY(find_path(r, p, at->path, &path, why));
    struct map *keys = map_get(&r->files, slice_str(path));
    if (keys == NULL) {
        TRY(read_properties(r, path, &keys, why));
    }
    const struct settings_line *line = map_get(keys, at->key);
    if (line == NULL) {
        return REFUSE(why, "%s has no such key", path);
    }
    *out = slice_str(line->value);
    return ERR_NONE;
}

/* As in Kafka the limit is on the directory: its entries may be links, as those of Kubernetes. */
static enum err get_file(struct resolver *r, const struct provider *p,
                         const struct settings_placeholder *at, struct slice *out, struct buf *why)
{
    const char *dir;
    TRY(find_path(r, p, at->path, &dir, why));
    if (at->key.len == 0 || at->key.len > NAME_MAX ||
        memchr(at->key.data, '/', at->key.len) != NULL) {
        return REFUSE(why, "the key must be the name of a file in the directory");
    }
    TRY(read_file(r, arena_printf(r->arena, "%s/%.*s", dir, SLICE_ARG(at->key)), out, why));
    bool is_text = memchr(out->data, '\0', out->len) == NULL && text_is_utf8(*out);
    return is_text ? ERR_NONE : REFUSE(why, "the file is not text in UTF-8");
}

/* ---- the environment ---- */

static enum err limit_names(struct resolver *r, struct provider *p, const char *param,
                            struct buf *why)
{
    (void)r;
    p->names = metadata_pattern_new(slice_str(param), why);
    return p->names == NULL ? ERR_CONFIG : ERR_NONE;
}

static enum err get_variable(struct resolver *r, const struct provider *p,
                             const struct settings_placeholder *at, struct slice *out,
                             struct buf *why)
{
    if (at->path.len > 0 || memchr(at->key.data, '=', at->key.len) != NULL) {
        return REFUSE(why, "it must have the form ${%s:NAME}", p->alias);
    }
    enum metadata_match match = metadata_pattern_match(p->names, at->key);
    if (match != METADATA_MATCH_YES) {
        return REFUSE(why, "the name %s " SETTINGS_PROVIDERS ".%s.param.allowlist.pattern",
                      match == METADATA_MATCH_NO ? "does not match" : "is too costly to match with",
                      p->alias);
    }
    *out = slice_str(r->system->getenv(arena_str(r->arena, at->key)));
    return slice_is_null(*out) ? REFUSE(why, "the environment has no such variable") : ERR_NONE;
}

/* ---- definitions ---- */

static const struct provider_class classes[] = {
    {CLASSES "FileConfigProvider", "allowed.paths", limit_paths, get_property},
    {CLASSES "DirectoryConfigProvider", "allowed.paths", limit_paths, get_file},
    {CLASSES "EnvVarConfigProvider", "allowlist.pattern", limit_names, get_variable},
};

static const struct provider *find_provider(const struct resolver *r, struct slice alias)
{
    for (size_t i = 0; i < r->count; i++) {
        if (slice_eq_str(alias, r->providers[i].alias)) {
            return &r->providers[i];
        }
    }
    return NULL;
}

/* The trimmed value, or NULL. Starts `about` with where the line is, for a message. */
static const char *definition(struct resolver *r, const struct settings_lines *lines,
                              const char *name, struct buf *about)
{
    buf_reset(about);
    for (size_t i = lines->count; i-- > 0;) {
        if (strcmp(lines->items[i].name, name) == 0) {
            settings_line_put_origin(&lines->items[i], about);
            buf_printf(about, "%s: ", name);
            return arena_str(r->arena, settings_trim(slice_str(lines->items[i].value)));
        }
    }
    return NULL;
}

static enum err define(struct resolver *r, const struct settings_lines *lines, struct provider *p,
                       struct buf *problem)
{
    const char *name = arena_printf(r->arena, SETTINGS_PROVIDERS ".%s.class", p->alias);
    const char *class_name = definition(r, lines, name, problem);
    const char *ignored = settings_lines_get(lines, SETTINGS_IGNORED);
    const struct provider_class *class = NULL;
    for (size_t i = 0; i < ARRAY_LEN(classes) && class_name != NULL; i++) {
        class = strcmp(class_name, classes[i].name) == 0 ? &classes[i] : class;
    }
    if (class == NULL) {
        return class_name == NULL || settings_is_ignored(ignored, slice_str(name)) ||
                       settings_is_ignored(ignored, slice_str(SETTINGS_PROVIDERS))
                   ? ERR_NONE
                   : REFUSE(problem,
                            "craft does not have %s; it has FileConfigProvider, "
                            "DirectoryConfigProvider and EnvVarConfigProvider. Put the values into "
                            "files or variables",
                            class_name);
    }
    static const char property[] = "org.apache.kafka.automatic.config.providers";
    const char *permitted = jvm_property(r->jvm_options, property, r->arena);
    if (permitted != NULL && !settings_list_has(slice_str(permitted), class_name)) {
        return REFUSE(problem, "the JVM option -D%s does not allow %s", property, class_name);
    }
    name = arena_printf(r->arena, SETTINGS_PROVIDERS ".%s.param.%s", p->alias, class->param);
    const char *param = definition(r, lines, name, problem);
    if (param != NULL) {
        r->has_limits = true;
        TRY(class->limit(r, p, param, problem));
    }
    p->class = class;
    return ERR_NONE;
}

/* Adds the providers of the lines, except for aliases that are taken. One that fails is added
 * without a class, so that its placeholders are errors and not text. */
static enum err define_all(struct resolver *r, const struct settings_lines *lines, struct buf *why)
{
    struct slice rest = slice_str(settings_lines_get(lines, SETTINGS_PROVIDERS));
    struct buf problem = {0};
    bool is_limited = r->has_limits;
    enum err e = ERR_NONE;
    for (struct slice alias; settings_next_item(&rest, &alias);) {
        if (find_provider(r, alias) != NULL) {
            continue;
        }
        if (r->count == PROVIDERS_MAX) {
            e = REFUSE(why, SETTINGS_PROVIDERS " names more than %d providers", PROVIDERS_MAX);
            break;
        }
        struct provider *p = &r->providers[r->count++];
        p->alias = arena_str(r->arena, alias);
        buf_reset(&problem);
        enum err failed = is_limited ? REFUSE(&problem,
                                              SETTINGS_PROVIDERS ": the node's file limits its "
                                                                 "providers, so %s cannot be added",
                                              p->alias)
                                     : define(r, lines, p, &problem);
        if (failed != ERR_NONE && e == ERR_NONE) {
            buf_put_slice(why, buf_slice(&problem));
            e = failed;
        }
    }
    buf_fini(&problem);
    return e;
}

static void resolver_fini(struct resolver *r)
{
    size_t at = 0;
    for (struct map *keys; (keys = map_next(&r->files, &at)) != NULL;) {
        map_fini(keys);
    }
    map_fini(&r->files);
    for (size_t i = 0; i < r->count; i++) {
        metadata_pattern_free(r->providers[i].names);
    }
}

/* ---- replacing ---- */

/* The next placeholder of a named provider. */
static bool next_placeholder(const struct resolver *r, struct slice *rest,
                             struct settings_placeholder *out)
{
    while (settings_next_placeholder(rest, out)) {
        if (r->is_dynamic || find_provider(r, out->alias) != NULL) {
            return true;
        }
    }
    return false;
}

static bool needs_resolving(const struct resolver *r, const struct settings_line *line)
{
    struct slice rest = slice_str(line->value);
    struct settings_placeholder at;
    return strncmp(line->name, SETTINGS_PROVIDERS, strlen(SETTINGS_PROVIDERS)) != 0 &&
           next_placeholder(r, &rest, &at);
}

static enum err replace(struct resolver *r, const struct settings_placeholder *at, struct buf *out,
                        struct buf *why)
{
    const struct provider *p = find_provider(r, at->alias);
    struct slice value;
    if (p == NULL || p->class == NULL) {
        return REFUSE(why, SETTINGS_PROVIDERS ".%.*s.class does not name a supported provider",
                      SLICE_ARG(at->alias));
    }
    if (r->is_dynamic && p->path_count == 0 && p->names == NULL) {
        return REFUSE(why,
                      "a dynamic value needs " SETTINGS_PROVIDERS ".%s.param.%s in the node's file",
                      p->alias, p->class->param);
    }
    TRY(p->class->get(r, p, at, &value, why));
    r->replaced_bytes += value.len;
    if (r->replaced_bytes > PROVIDERS_BYTES_MAX) {
        return REFUSE(why, "the values of all placeholders are larger than 16 MiB");
    }
    buf_put_slice(out, value);
    return ERR_NONE;
}

static enum err resolve_line(struct resolver *r, struct settings_line *line, struct buf *why)
{
    struct slice rest = slice_str(line->value);
    const uint8_t *copied = rest.data;
    struct buf value = {0};
    struct buf problem = {0};
    struct settings_placeholder at;
    enum err e = ERR_NONE;
    while (e == ERR_NONE && next_placeholder(r, &rest, &at)) {
        buf_put(&value, copied, (size_t)(at.whole.data - copied));
        copied = rest.data;
        e = replace(r, &at, &value, &problem);
    }
    if (e == ERR_NONE) {
        buf_put_str(&value, (const char *)copied);
        line->written = line->value;
        line->value = arena_str(r->arena, buf_slice(&value));
    } else {
        settings_line_put_origin(line, why);
        buf_printf(why, "%s: %.*s cannot be resolved: %.*s", line->name, SLICE_ARG(at.whole),
                   SLICE_ARG(buf_slice(&problem)));
    }
    secret_buf_fini(&value);
    buf_fini(&problem);
    return e;
}

static enum err resolve_lines(struct resolver *r, struct settings_lines *lines,
                              const struct providers_options *options, struct buf *why)
{
    struct map last = {0};
    for (size_t i = 0; i < lines->count; i++) {
        map_put(&last, slice_str(lines->items[i].name), &lines->items[i]);
    }
    enum err e = ERR_NONE;
    size_t kept = 0;
    size_t why_len = why->len;
    for (size_t i = 0; i < lines->count && e == ERR_NONE; i++) {
        struct settings_line line = lines->items[i];
        bool is_last = map_get(&last, slice_str(line.name)) == &lines->items[i];
        if (!needs_resolving(r, &line) || (is_last && resolve_line(r, &line, why) == ERR_NONE)) {
            lines->items[kept++] = line;
        } else if (is_last && (options->is_needed == NULL || options->is_needed(line.name))) {
            e = ERR_CONFIG;
        } else {
            why->len = why_len;
        }
    }
    lines->count = kept;
    map_fini(&last);
    return e;
}

enum err providers_resolve(struct settings_lines *lines, const struct providers_options *options,
                           struct buf *why)
{
    struct resolver r = {.arena = lines->arena,
                         .system = options->system == NULL ? &real_system : options->system,
                         .jvm_options = options->jvm_options};
    size_t why_len = why->len;
    enum err e = define_all(&r, lines, why);
    /* Placeholders of aliases beyond the limit would pass as text. */
    if (e != ERR_NONE && r.count < PROVIDERS_MAX && options->is_needed != NULL &&
        !options->is_needed(SETTINGS_PROVIDERS)) {
        buf_put_str(why, "; ");
        e = ERR_NONE;
    }
    if (e == ERR_NONE) {
        e = resolve_lines(&r, lines, options, why);
    }
    why->len = e == ERR_NONE ? why_len : why->len;
    resolver_fini(&r);
    return e;
}

/* ---- dynamic values ---- */

static struct settings_lines dynamic_lines(const struct settings *s, struct arena *arena)
{
    struct settings_lines lines = settings_lines_of(s, arena);
    size_t kept = 0;
    for (size_t i = 0; i < lines.count; i++) {
        if (lines.items[i].is_dynamic) {
            lines.items[kept++] = lines.items[i];
        }
    }
    lines.count = kept;
    return lines;
}

bool providers_in_dynamic(const struct settings *s)
{
    struct arena arena = {0};
    struct settings_lines lines = dynamic_lines(s, &arena);
    bool found = false;
    for (size_t i = 0; i < lines.count && !found; i++) {
        found = settings_has_placeholder(slice_str(lines.items[i].value));
    }
    arena_fini(&arena);
    return found;
}

static enum err resolve_dynamic(struct resolver *r, struct settings *s, struct settings_line *line,
                                struct buf *why)
{
    const struct setting *row = settings_find_prefixed(SETTINGS_SERVER, slice_str(line->name));
    if (row == NULL || !row->has_effect) {
        return ERR_NONE; /* nothing reads it */
    }
    if (!settings_takes_dynamic_placeholder(row)) {
        return REFUSE(why, "%s: only dynamic values of ssl.… and sasl.… may have placeholders",
                      line->name);
    }
    TRY(resolve_line(r, line, why));
    return settings_set_line(s, line, why);
}

enum err providers_resolve_dynamic(struct settings *s, const struct settings *given,
                                   const struct settings *before, struct buf *why)
{
    if (!providers_in_dynamic(s)) {
        return ERR_NONE;
    }
    struct arena arena = {0};
    struct resolver r = {.arena = &arena,
                         .system = &real_system,
                         .jvm_options = settings_str(given, JVM_OPTIONS_SETTING),
                         .is_dynamic = true};
    struct settings_lines of_file = settings_lines_of(given, &arena);
    struct settings_lines lines = dynamic_lines(s, &arena);
    struct buf problem = {0};
    /* A provider that fails has no class, which matters only if a placeholder uses it. */
    (void)!define_all(&r, &of_file, &problem);
    (void)!define_all(&r, &lines, &problem);
    buf_put_str(&problem, problem.len == 0 ? "" : "; ");
    enum err e = ERR_NONE;
    for (size_t i = 0; i < lines.count; i++) {
        struct settings_line *line = &lines.items[i];
        if (needs_resolving(&r, line) && resolve_dynamic(&r, s, line, &problem) != ERR_NONE) {
            settings_copy_value(s, before, line->name);
            buf_put_slice(why, e == ERR_NONE ? buf_slice(&problem) : slice_str(""));
            e = ERR_CONFIG;
        }
    }
    buf_fini(&problem);
    resolver_fini(&r);
    arena_fini(&arena);
    return e;
}

/* ---- keys and certificates that are renewed ---- */

static bool has_row_prefix(const struct settings_line *line, const char *prefix)
{
    const struct setting *row = settings_find_prefixed(SETTINGS_SERVER, slice_str(line->name));
    return row != NULL && strncmp(row->name, prefix, strlen(prefix)) == 0;
}

static bool is_provided_store(const struct settings_line *line)
{
    return line->written != NULL &&
           (has_row_prefix(line, "ssl.key") || has_row_prefix(line, "ssl.truststore."));
}

static const struct settings_line *last_value(const struct settings_line *line,
                                              const struct settings_lines *before)
{
    for (size_t i = 0; i < before->count; i++) {
        const struct settings_line *other = &before->items[i];
        if (strcmp(other->name, line->name) == 0 && other->written != NULL &&
            other->is_dynamic == line->is_dynamic && strcmp(other->written, line->written) == 0) {
            return other;
        }
    }
    return line;
}

static void reread_line(struct resolver *r, const struct settings_line *last, struct settings *out,
                        struct buf *why)
{
    struct settings_line line = *last;
    struct buf problem = {0};
    line.value = line.written;
    if (resolve_line(r, &line, &problem) != ERR_NONE ||
        settings_set_line(out, &line, &problem) != ERR_NONE) {
        buf_put_slice(why, why->len == 0 ? buf_slice(&problem) : slice_str(""));
        (void)!settings_set_line(out, last, &problem); /* it was accepted before */
    }
    buf_fini(&problem);
}

static void reread_lines(struct resolver *r, const struct settings_lines *lines,
                         const struct settings_lines *before, struct settings *out, struct buf *why)
{
    struct buf ignored = {0};
    for (size_t i = 0; i < lines->count; i++) {
        const struct settings_line *line = &lines->items[i];
        if (line->is_dynamic == r->is_dynamic && is_provided_store(line)) {
            reread_line(r, last_value(line, before), out, why);
        } else if (line->is_dynamic == r->is_dynamic && has_row_prefix(line, "ssl.")) {
            (void)!settings_set_line(out, line, &ignored); /* it was accepted before */
        }
    }
    buf_fini(&ignored);
}

struct settings *providers_reread_stores(const struct settings *s, const struct settings *given,
                                         const struct settings *before, struct buf *why)
{
    struct arena arena = {0};
    struct settings_lines lines = settings_lines_of(s, &arena);
    bool is_needed = false;
    for (size_t i = 0; i < lines.count; i++) {
        is_needed = is_needed || is_provided_store(&lines.items[i]);
    }
    if (!is_needed) {
        arena_fini(&arena);
        return NULL;
    }
    struct resolver r = {.arena = &arena,
                         .system = &real_system,
                         .jvm_options = settings_str(given, JVM_OPTIONS_SETTING)};
    struct settings_lines earlier = settings_lines_of(before == NULL ? s : before, &arena);
    struct settings_lines of_file = settings_lines_of(given, &arena);
    struct settings_lines dynamic = dynamic_lines(s, &arena);
    struct settings *out = settings_new();
    struct buf ignored = {0}; /* a provider that fails makes its placeholders fail */
    /* The file's values come first, because they must not use the providers of admin clients. */
    (void)!define_all(&r, &of_file, &ignored);
    reread_lines(&r, &lines, &earlier, out, why);
    r.is_dynamic = true;
    (void)!define_all(&r, &dynamic, &ignored);
    reread_lines(&r, &lines, &earlier, out, why);
    buf_fini(&ignored);
    resolver_fini(&r);
    arena_fini(&arena);
    return out;
}
