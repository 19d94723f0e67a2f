/* craft profile add, use, list, remove: named clusters. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>

#include "cli/client/client.h"
#include "cli/frame/profiles.h"
#include "base/hint.h"

enum { NAME_BYTES_MAX = 64 };

static const char name_letters[] =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";

/* ---- add ---- */

static json_t *new_profile(struct cli *cli)
{
    const char *servers = cli_text(cli, "bootstrap-server");
    const char *config = cli_text(cli, "command-config");
    char path[PATH_MAX];
    cli_require(cli, servers != NULL, "--bootstrap-server HOST:PORT,… is missing");
    /* This validates the address and the properties; it does not connect. */
    client_open(
        cli, &(struct client_options){.servers = servers,
                                      .name = "bootstrap-server",
                                      .properties = client_read_properties(cli, "command-config")});
    if (config != NULL && realpath(config, path) == NULL) {
        cli_fail(cli, "%s: %s", config, strerror(errno));
    }
    json_t *profile = json_pack("{s:s, s:s*}", "bootstrapServer", servers, "commandConfig",
                                config == NULL ? NULL : path);
    cli_require(cli, profile != NULL, "the address and the path must be valid UTF-8");
    return profile;
}

static void add(struct cli *cli)
{
    const char *name = cli->args.words[0];
    size_t len = strspn(name, name_letters);
    cli_require(cli, len > 0 && len <= NAME_BYTES_MAX && name[len] == '\0',
                "a profile's name has 1 to %d letters, digits, '.', '_' or '-'", NAME_BYTES_MAX);
    json_t *profile = new_profile(cli);
    json_t *file = profiles_load(cli);
    json_object_set_new(json_object_get(file, "profiles"), name, profile);
    profiles_save(cli, file);
    json_decref(file);
    printf("Saved profile %s. Select it with: %s\n", name,
           hint_text(&cli->arena, HINT("profile use", .names = {slice_str(name)})));
}

static const struct args_option add_options[] = {
    ARGS_TEXT("bootstrap-server,b", "HOST:PORT,…", "the cluster's brokers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file; only its path is saved"),
    {0}};

const struct cli_verb cli_profile_add = {
    .name = "profile add",
    .words = "NAME",
    .about = "Saves a cluster's address and credentials under a name",
    .more = "A command without --bootstrap-server uses --profile, then " PROFILES_ENVIRONMENT
            ",\nthen the current profile, then " PROFILES_DEFAULT_SERVER ".",
    .examples =
        "craft profile add prod -b kafka.example.org:9093 --command-config admin.properties",
    .options = add_options,
    .run = add,
};

/* ---- use, remove ---- */

static void use(struct cli *cli)
{
    const char *name = cli->args.words[0];
    const char *override = getenv(PROFILES_ENVIRONMENT);
    json_t *file = profiles_load(cli);
    const json_t *profile = profiles_need(cli, file, name);
    json_object_set_new(file, "current", json_string(name));
    profiles_save(cli, file);
    printf("Using profile %s: %s\n", name,
           json_string_value(json_object_get(profile, "bootstrapServer")));
    json_decref(file);
    if (override != NULL && override[0] != '\0') {
        cli_say(cli, PROFILES_ENVIRONMENT " is set and takes precedence");
    }
}

const struct cli_verb cli_profile_use = {
    .name = "profile use",
    .words = "NAME",
    .about = "Selects the profile for commands that do not name a cluster",
    .examples = "craft profile use prod",
    .run = use,
};

static bool is_current(const json_t *file, const char *name)
{
    const char *current = json_string_value(json_object_get(file, "current"));
    return current != NULL && strcmp(current, name) == 0;
}

static void remove_profile(struct cli *cli)
{
    const char *name = cli->args.words[0];
    json_t *file = profiles_load(cli);
    profiles_need(cli, file, name);
    json_object_del(json_object_get(file, "profiles"), name);
    if (is_current(file, name)) {
        json_object_del(file, "current");
    }
    profiles_save(cli, file);
    json_decref(file);
}

const struct cli_verb cli_profile_remove = {
    .name = "profile remove",
    .words = "NAME",
    .about = "Removes a profile; the cluster is not affected",
    .examples = "craft profile remove prod",
    .run = remove_profile,
};

/* ---- list ---- */

static void list(struct cli *cli)
{
    json_t *file = profiles_load(cli);
    json_t *all = json_object_get(file, "profiles");
    for (void *at = json_object_iter(all); at != NULL; at = json_object_iter_next(all, at)) {
        const char *name = json_object_iter_key(at);
        const json_t *profile = json_object_iter_value(at);
        TABLE_ROW(&cli->out, slice_str(name), (bool)is_current(file, name),
                  slice_str(json_string_value(json_object_get(profile, "bootstrapServer"))),
                  slice_str(json_string_value(json_object_get(profile, "commandConfig"))));
    }
    table_sort(&cli->out);
    json_decref(file);
}

static const struct table_column columns[] = {{"NAME", "name", TABLE_TEXT},
                                              {"CURRENT", "current", TABLE_BOOL},
                                              {"BOOTSTRAP SERVER", "bootstrapServer", TABLE_TEXT},
                                              {"COMMAND CONFIG", "commandConfig", TABLE_TEXT},
                                              {0}};

const struct cli_verb cli_profile_list = {
    .name = "profile list",
    .about = "Lists the profiles",
    .examples = "craft profile list",
    .columns = columns,
    .run = list,
};
