/* See draft.h. */
#include "cli/commands/run/draft.h"

#include "metadata/settings/rows.h"

const char *run_draft_variable(const struct run_draft *d, const char *name)
{
    size_t len = strlen(name);
    for (const char *const *at = d->container->environment; *at != NULL; at++) {
        if (strncmp(*at, name, len) == 0 && (*at)[len] == '=') {
            return (*at)[len + 1] == '\0' ? NULL : *at + len + 1;
        }
    }
    return NULL;
}

const char *run_draft_get(const struct run_draft *d, const char *name)
{
    struct slice value = slice_str(settings_lines_get(&d->plan->settings, name));
    return value.len == 0 || settings_trim(value).len == 0
               ? NULL
               : arena_str(d->arena, settings_trim(value));
}

void run_draft_set(struct run_draft *d, const char *name, const char *value, const char *origin)
{
    settings_lines_add(&d->plan->settings, slice_str(name), slice_str(value))->origin = origin;
}

void run_draft_default(struct run_draft *d, const char *name, const char *value)
{
    if (run_draft_get(d, name) == NULL) {
        run_draft_set(d, name, value, NULL);
    }
}

enum err run_draft_set_escaped(struct run_draft *d, const char *name, const char *value,
                               const char *origin)
{
    struct buf text = {0};
    struct buf problem = {0};
    bool is_escaped = false;
    buf_put_str(&text, "value=");
    for (const char *c = value; *c != '\0'; c++) {
        if (*c == '\r') {
            continue;
        }
        if (*c == '\n' && !is_escaped) {
            buf_put_str(&text, "\\n");
        } else {
            buf_put_u8(&text, (uint8_t)*c);
        }
        is_escaped = *c == '\\' && !is_escaped;
    }
    struct settings_lines parsed = {.arena = d->arena, .encoding = d->plan->settings.encoding};
    enum err e = settings_lines_parse(&parsed, buf_slice(&text), NULL, &problem);
    if (e == ERR_NONE) {
        run_draft_set(d, name, parsed.items[0].value, origin);
    } else {
        buf_printf(d->why, "%s: %.*s", origin, SLICE_ARG(buf_slice(&problem)));
    }
    buf_fini(&text);
    buf_fini(&problem);
    return e;
}

enum err run_draft_read(struct run_draft *d, const char *path, const char *origin, const char **out)
{
    struct slice text;
    size_t why_len = d->why->len;
    buf_printf(d->why, "%s: ", origin);
    if (d->container->read(d->container->arg, path, &text, d->why) != ERR_NONE) {
        return ERR_CONFIG;
    }
    d->why->len = why_len;
    while (text.len > 0 && (text.data[text.len - 1] == '\n' || text.data[text.len - 1] == '\r')) {
        text.len--;
    }
    *out = text.len == 0 ? "" : arena_str(d->arena, text);
    return ERR_NONE;
}

bool run_draft_exists(const struct run_draft *d, const char *path)
{
    return d->container->exists(d->container->arg, path);
}
