/* See login_settings.h. */
#include "daemon/login/login_settings.h"

#include <ctype.h>
#include <stdlib.h>

#include "daemon/settings/jvm_options.h"

/* "scram-sha-256.<name>": the mechanism is in small letters there. */
static char *of_mechanism(struct arena *arena, enum sasl_mechanism mechanism, const char *name)
{
    char *text = arena_printf(arena, "%s.%s", sasl_mechanism_name(mechanism), name);
    for (char *c = text; *c != '.'; c++) {
        *c = (char)tolower((unsigned char)*c);
    }
    return text;
}

const char *login_value(const struct login_place *at, const char *name)
{
    struct arena arena = {0};
    const char *value = settings_listener_str(at->settings, at->listener,
                                              of_mechanism(&arena, at->mechanism, name));
    arena_fini(&arena);
    return value != NULL ? value : settings_listener_str(at->settings, at->listener, name);
}

bool login_is_set(const struct login_place *at, const char *name)
{
    struct arena arena = {0};
    bool is_set = settings_is_set(at->settings, name) ||
                  settings_listener_is_set(at->settings, at->listener, name) ||
                  settings_listener_is_set(at->settings, at->listener,
                                           of_mechanism(&arena, at->mechanism, name));
    arena_fini(&arena);
    return is_set;
}

int64_t login_long(const struct login_place *at, const char *name)
{
    return strtoll(login_value(at, name), NULL, 10);
}

bool login_bool(const struct login_place *at, const char *name)
{
    return strcasecmp(login_value(at, name), "true") == 0;
}

enum err login_jaas(const struct login_place *at, struct arena *arena, struct jaas_entry *out,
                    struct buf *why)
{
    char *listener = arena_str(arena, slice_str(at->listener));
    for (char *c = listener; *c != '\0'; c++) {
        *c = (char)tolower((unsigned char)*c);
    }
    const char *name = of_mechanism(arena, at->mechanism, "sasl.jaas.config");
    struct jvm_jaas_from from = {
        .options = settings_str(at->settings, JVM_OPTIONS_SETTING),
        .setting = arena_printf(arena, "listener.name.%s.%s", listener, name),
        .text = settings_listener_str(at->settings, listener, name),
        .path = jvm_jaas_path_of(at->settings, arena),
        .file_text = settings_str(at->settings, JVM_JAAS_TEXT_SETTING),
        .sections = {arena_printf(arena, "%s.KafkaServer", listener), "KafkaServer"},
        .mechanism = at->mechanism};
    return jvm_jaas_entry(&from, arena, out, why);
}

char *const *login_list(struct arena *arena, const char *text)
{
    char *copy = arena_str(arena, slice_str(text));
    char **items = copy == NULL ? NULL : ARENA_ARRAY(arena, strlen(copy) + 2, char *);
    size_t count = 0;
    for (char *rest = copy, *item; (item = strsep(&rest, ",")) != NULL;) {
        item += strspn(item, " \t");
        for (size_t len = strlen(item); len > 0 && strchr(" \t", item[len - 1]) != NULL; len--) {
            item[len - 1] = '\0';
        }
        if (item[0] != '\0') {
            items[count++] = item;
        }
    }
    return count == 0 ? NULL : items;
}
