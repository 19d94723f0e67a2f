/* Profiles; see profiles.h. */
#include "cli/frame/profiles.h"

#include <stdlib.h>

#include "cli/frame/programs.h"
#include "store/fs/cause.h"
#include "store/store.h"

/* NULL: there is no home directory. */
static const char *directory_of(struct cli *cli)
{
    return cli_user_directory(cli, "XDG_CONFIG_HOME", ".config");
}

static const char *path_in(struct cli *cli, const char *directory)
{
    return arena_printf(&cli->arena, "%s/profiles.json", directory);
}

json_t *profiles_load(struct cli *cli)
{
    const char *directory = directory_of(cli);
    if (directory == NULL || !store_fs_exists(store_fs_posix(), path_in(cli, directory))) {
        return json_pack("{s:{}}", "profiles");
    }
    const char *path = path_in(cli, directory);
    struct slice text;
    enum err e = cli_read_file(cli, path, &text);
    if (e != ERR_NONE) {
        cli_fail(cli, "%s cannot be read: %s", path, store_cause(e));
    }
    json_error_t error;
    json_t *file = json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, &error);
    if (file == NULL) {
        cli_fail(cli, "%s:%d: %s", path, error.line, error.text);
    }
    if (!json_is_object(json_object_get(file, "profiles"))) {
        cli_fail(cli, "%s has no object \"profiles\"", path);
    }
    return file;
}

void profiles_save(struct cli *cli, const json_t *file)
{
    const char *directory = directory_of(cli);
    cli_require(cli, directory != NULL, "there is no home directory: set XDG_CONFIG_HOME");
    cli_make_directory(cli, directory);
    struct buf text = {0};
    table_put_json(json_deep_copy(file), &text);
    enum err e =
        store_fs_write_file(store_fs_posix(), path_in(cli, directory), buf_slice(&text), true);
    buf_fini(&text);
    if (e != ERR_NONE) {
        cli_fail(cli, "%s cannot be written: %s", path_in(cli, directory), store_cause(e));
    }
}

json_t *profiles_need(struct cli *cli, const json_t *file, const char *name)
{
    json_t *profile = json_object_get(json_object_get(file, "profiles"), name);
    cli_require(cli, json_is_string(json_object_get(profile, "bootstrapServer")),
                "there is no profile \"%s\"; see craft profile list", name);
    return profile;
}

static const char *copy_of(struct cli *cli, const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text == NULL ? NULL : arena_str(&cli->arena, slice_str(text));
}

struct profile_target profiles_target(struct cli *cli, const char *profile)
{
    const char *servers = getenv(PROFILES_ENVIRONMENT);
    if (profile == NULL && servers != NULL && servers[0] != '\0') {
        return (struct profile_target){.servers = servers, .source = PROFILES_ENVIRONMENT};
    }
    struct profile_target target = {.servers = PROFILES_DEFAULT_SERVER};
    json_t *file = profiles_load(cli);
    const char *name = profile != NULL ? profile : copy_of(cli, file, "current");
    if (name != NULL) {
        const json_t *found = profiles_need(cli, file, name);
        target = (struct profile_target){copy_of(cli, found, "bootstrapServer"),
                                         copy_of(cli, found, "commandConfig"),
                                         arena_printf(&cli->arena, "profile %s", name)};
    }
    json_decref(file);
    return target;
}
