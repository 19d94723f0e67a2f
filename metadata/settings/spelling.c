/* One spelling for each listener name in a node's settings; see settings_spell_listeners(). */
#include <ctype.h>

#include "base/text.h"
#include "metadata/settings/lines.h"
#include "metadata/settings/rows.h"

/* Their items are a listener's name, or begin with one and a colon. */
static const char *const naming[] = {"listeners", "advertised.listeners",
                                     "controller.listener.names", "inter.broker.listener.name"};

/* Each name is compared with all others. No real list is longer; one that is stays as it is. */
enum { TEXT_BYTES_MAX = 8192 };

static bool next_name(struct slice *rest, struct slice *name)
{
    if (!settings_next_item(rest, name)) {
        return false;
    }
    const uint8_t *colon = memchr(name->data, ':', name->len);
    name->len = colon == NULL ? name->len : (size_t)(colon - name->data);
    return true;
}

/* The first spelling of the name in `s`, or with `differs` the first other one; null: none. */
static struct slice find_spelling(const struct settings *s, struct slice name, bool differs)
{
    for (size_t i = 0; i < ARRAY_LEN(naming); i++) {
        struct slice rest = slice_str(settings_str(s, naming[i]));
        for (struct slice each; next_name(&rest, &each);) {
            if (text_eq_any_case(each, name) && (!differs || !slice_eq(each, name))) {
                return each;
            }
        }
    }
    return SLICE_NULL;
}

/* A copy of the text with the names respelled; they keep their length. */
static char *respell(const struct settings *s, const struct settings *started, const char *text,
                     struct arena *arena)
{
    char *copy = arena_str(arena, slice_str(text));
    struct slice rest = slice_str(text);
    for (struct slice name; next_name(&rest, &name);) {
        char *at = copy + ((const char *)name.data - text);
        struct slice first = started == NULL ? SLICE_NULL : find_spelling(started, name, false);
        if (!slice_is_null(first)) {
            memcpy(at, first.data, first.len);
        } else if (!slice_is_null(find_spelling(s, name, true))) {
            for (size_t k = 0; k < name.len; k++) {
                at[k] = (char)toupper(name.data[k]);
            }
        }
    }
    return copy;
}

void settings_spell_listeners(struct settings *s, const struct settings *started)
{
    struct arena arena = {0};
    const char *texts[ARRAY_LEN(naming)];
    for (size_t i = 0; i < ARRAY_LEN(naming); i++) {
        if (slice_str(settings_str(s, naming[i])).len > TEXT_BYTES_MAX) {
            return;
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(naming); i++) {
        texts[i] = respell(s, started, settings_str(s, naming[i]), &arena);
    }
    for (size_t i = 0; i < ARRAY_LEN(naming); i++) {
        settings_replace_text(s, naming[i], texts[i]);
    }
    arena_fini(&arena);
}
