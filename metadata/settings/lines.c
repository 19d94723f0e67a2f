/* See lines.h. What needs the inside of `struct settings` is in settings.c. */
#include "metadata/settings/lines.h"

#include "base/grow.h"
#include "metadata/settings/rows.h"

struct settings_line *settings_lines_add(struct settings_lines *lines, struct slice name,
                                         struct slice value)
{
    lines->items = GROW(lines->arena, lines->items, lines->count);
    struct settings_line *line = &lines->items[lines->count++];
    *line = (struct settings_line){.name = arena_str(lines->arena, name),
                                   .value = arena_str(lines->arena, value)};
    return line;
}

enum err settings_lines_add_pair(struct settings_lines *lines, const char *pair, struct buf *why)
{
    const char *equals = strchr(pair, '=');
    if (equals == NULL || equals == pair) {
        buf_printf(why, "--override %s: it must have the form name=value", pair);
        return ERR_CONFIG;
    }
    struct slice name = settings_trim(slice_of(pair, (size_t)(equals - pair)));
    settings_lines_add(lines, name, slice_str(equals + 1))->origin = "--override";
    return ERR_NONE;
}

const char *settings_lines_get(const struct settings_lines *lines, const char *name)
{
    for (size_t i = lines->count; i-- > 0;) {
        if (strcmp(lines->items[i].name, name) == 0) {
            return lines->items[i].value;
        }
    }
    return NULL;
}

void settings_line_put_origin(const struct settings_line *line, struct buf *out)
{
    if (line->origin != NULL && line->line > 0) {
        buf_printf(out, "%s:%d: ", line->origin, line->line);
    } else if (line->origin != NULL) {
        buf_printf(out, "%s: ", line->origin);
    }
}

/* ---- placeholders ---- */

static struct slice between(const uint8_t *from, const uint8_t *to)
{
    return slice_of(from, (size_t)(to - from));
}

bool settings_next_placeholder(struct slice *rest, struct settings_placeholder *out)
{
    while (rest->len > 0) {
        const uint8_t *end = rest->data + rest->len;
        const uint8_t *open = memmem(rest->data, rest->len, "${", 2);
        const uint8_t *close = open == NULL ? NULL : memchr(open, '}', (size_t)(end - open));
        if (close == NULL) {
            return false;
        }
        *rest = between(close + 1, end);
        const uint8_t *first = memchr(open, ':', (size_t)(close - open));
        if (first == NULL) {
            continue;
        }
        const uint8_t *second = memchr(first + 1, ':', (size_t)(close - first - 1));
        *out = (struct settings_placeholder){
            .whole = between(open, close + 1),
            .alias = between(open + 2, first),
            .path = between(first + 1, second == NULL ? first + 1 : second),
            .key = between((second == NULL ? first : second) + 1, close)};
        return true;
    }
    return false;
}

bool settings_has_placeholder(struct slice value)
{
    struct settings_placeholder placeholder;
    return settings_next_placeholder(&value, &placeholder);
}

bool settings_takes_dynamic_placeholder(const struct setting *row)
{
    bool is_text = row->type == SETTINGS_PASSWORD || row->type == SETTINGS_STRING ||
                   row->type == SETTINGS_LIST;
    return is_text && row->range == NULL &&
           (strncmp(row->name, "ssl.", 4) == 0 || strncmp(row->name, "sasl.", 5) == 0);
}
