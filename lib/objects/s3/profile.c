/* See profile.h. */
#include "objects/s3/profile.h"

#include <strings.h>

#include "base/text.h"
#include "security/sasl/secret.h"
#include "store/store.h"

enum { FILE_BYTES_MAX = 256 * 1024 };

bool s3_is_token(const char *text)
{
    const char *c = text == NULL ? "" : text;
    while (*c > ' ' && *c <= '~') {
        c++;
    }
    return text != NULL && c != text && *c == '\0';
}

bool s3_keys_are_valid(const struct s3_keys *keys)
{
    return s3_is_token(keys->id) && s3_is_token(keys->secret) &&
           (keys->token == NULL || s3_is_token(keys->token));
}

/* Without blanks, and without the quotes that were copied from a shell script. */
static char *bare(struct slice text, struct arena *arena)
{
    text = text_strip_controls(text);
    if (text.len >= 2 && (text.data[0] == '"' || text.data[0] == '\'') &&
        text.data[text.len - 1] == text.data[0]) {
        text = slice_of(text.data + 1, text.len - 2);
    }
    return arena_str(arena, text);
}

static void strip_comment(char *line)
{
    for (char *c = line; *c != '\0'; c++) {
        if ((*c == '#' || *c == ';') && (c == line || c[-1] == ' ' || c[-1] == '\t')) {
            *c = '\0';
            return;
        }
    }
}

static bool is_section_of(const char *line, const char *profile, struct arena *arena)
{
    const char *name = bare(slice_of(line + 1, strcspn(line + 1, "]")), arena);
    if (strncmp(name, "profile ", strlen("profile ")) == 0) {
        name = bare(slice_str(name + strlen("profile ")), arena);
    }
    return strcmp(name, profile) == 0;
}

static void take_pair(const char *line, struct s3_keys *out, struct arena *arena)
{
    size_t len = strcspn(line, "=:");
    const char *name = bare(slice_of(line, len), arena);
    const char *value = line[len] == '\0' ? "" : bare(slice_str(line + len + 1), arena);
    const char **field = strcasecmp(name, "aws_access_key_id") == 0       ? &out->id
                         : strcasecmp(name, "aws_secret_access_key") == 0 ? &out->secret
                         : strcasecmp(name, "aws_session_token") == 0     ? &out->token
                                                                          : NULL;
    if (field != NULL) {
        *field = value[0] == '\0' ? NULL : value;
    }
}

bool s3_profile_parse(struct slice text, const char *profile, struct s3_keys *out,
                      struct arena *arena)
{
    *out = (struct s3_keys){0};
    bool is_found = false;
    bool is_inside = false;
    for (char *rest = arena_str(arena, text); rest != NULL;) {
        char *line = strsep(&rest, "\r\n");
        line += strspn(line, " \t");
        strip_comment(line);
        if (line[0] == '[') {
            is_inside = is_section_of(line, profile, arena);
            is_found = is_found || is_inside;
        } else if (is_inside) {
            take_pair(line, out, arena);
        }
    }
    return is_found;
}

const char *s3_read_file(const struct s3_config *config, struct arena *arena,
                         struct objects_outcome *outcome)
{
    struct buf text = {0};
    enum err e = store_fs_read_text(config->fs, config->file, FILE_BYTES_MAX, &text);
    if (e == ERR_CORRUPT) {
        objects_fail(outcome, ERR_CONFIG, "%s is larger than 256 KiB", config->file);
    } else if (e != ERR_NONE) {
        struct store_error error;
        (void)store_fail_errno(&error, e, "read", config->file);
        objects_fail(outcome, e == ERR_BUSY ? ERR_IO : ERR_CONFIG, "%s", error.text);
    }
    const char *copy =
        e == ERR_NONE ? arena_str(arena, text_strip_controls(buf_slice(&text))) : NULL;
    secret_buf_fini(&text);
    return copy;
}

void s3_profile_load(const struct s3_config *config, struct s3_keys *out, struct arena *arena,
                     struct objects_outcome *outcome)
{
    const char *text = s3_read_file(config, arena, outcome);
    if (text == NULL) {
        return;
    }
    if (!s3_profile_parse(slice_str(text), config->profile, out, arena)) {
        objects_fail(outcome, ERR_CONFIG, "%s has no section [%s]", config->file, config->profile);
    } else if (!s3_keys_are_valid(out)) {
        objects_fail(outcome, ERR_CONFIG,
                     "[%s] of %s needs aws_access_key_id and aws_secret_access_key, in ASCII and "
                     "without spaces (role_arn, sso_… and credential_process are not supported)",
                     config->profile, config->file);
    }
}
