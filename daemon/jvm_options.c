/* See jvm_options.h. */
#include "daemon/jvm_options.h"

#include <stdlib.h>

#include "security/sasl/secret.h"
#include "store/store.h"

static const char blanks[] = " \t\r\n";

const char *jvm_property(const char *options, const char *name, struct arena *arena)
{
    struct slice value = SLICE_NULL;
    size_t name_len = strlen(name);
    for (const char *at = options; at != NULL && *at != '\0';) {
        size_t len = strcspn(at, blanks);
        if (len >= 2 + name_len && memcmp(at, "-D", 2) == 0 &&
            memcmp(at + 2, name, name_len) == 0) {
            const char *rest = at + 2 + name_len;
            if (rest == at + len) {
                value = slice_str("");
            } else if (*rest == '=') {
                value = slice_of(rest + 1, len - name_len - 3);
            }
        }
        at += len + strspn(at + len, blanks);
    }
    return arena_str(arena, value);
}

const char *jvm_jaas_path(const char *options, struct arena *arena)
{
    const char *path = jvm_property(options, "java.security.auth.login.config", arena);
    if (path == NULL) {
        return NULL;
    }
    path += path[0] == '='; /* "==FILE" means this file alone, which is all that is read here */
    if (strncmp(path, "file:", 5) == 0) {
        path += strncmp(path, "file:///", 8) == 0 ? 7 : 5;
    }
    return path[0] == '\0' ? NULL : path;
}

struct properties {
    const char *options;
    struct arena *arena;
};

static const char *property(void *arg, const char *name)
{
    const struct properties *p = arg;
    const char *value = jvm_property(p->options, name, p->arena);
    return value == NULL && strcmp(name, "user.home") == 0 ? getenv("HOME") : value;
}

enum err jvm_jaas_read(const char *options, const char *path, struct arena *arena,
                       struct jaas_file *out, struct buf *why)
{
    struct buf text = {0};
    enum err e = store_fs_read_text(store_fs_posix(), path, JAAS_FILE_BYTES_MAX, &text);
    if (e != ERR_NONE) {
        buf_printf(why, "the JAAS file %s cannot be read: %s", path, err_text(e));
        e = ERR_CONFIG;
    } else {
        struct properties properties = {options, arena};
        struct jaas_source source = {path, buf_slice(&text), property, &properties};
        e = jaas_file_parse(&source, arena, out, why);
    }
    secret_buf_fini(&text);
    return e;
}
