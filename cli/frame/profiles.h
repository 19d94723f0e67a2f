/* Profiles: a name for a cluster's address and client properties file. They are kept in
 * craft/profiles.json under $XDG_CONFIG_HOME or ~/.config, and hold no secrets themselves:
 *
 *     {"current": "prod",
 *      "profiles": {"prod": {"bootstrapServer": "kafka:9092", "commandConfig":
 * "/etc/a.properties"}}}
 */
#ifndef CLI_FRAME_PROFILES_H
#define CLI_FRAME_PROFILES_H

#include "cli/frame/cli.h"

#define PROFILES_ENVIRONMENT "CRAFT_BOOTSTRAP_SERVER"
#define PROFILES_DEFAULT_SERVER "127.0.0.1:9092"

/* The file, or an empty one. The caller owns the reference. An unusable file ends the command. */
json_t *profiles_load(struct cli *cli);
void profiles_save(struct cli *cli, const json_t *file);

/* Borrowed from `file`. An unknown name ends the command. */
json_t *profiles_need(struct cli *cli, const json_t *file, const char *name);

struct profile_target {
    const char *servers;
    const char *command_config; /* NULL: none */
    const char *source;         /* for messages: "profile prod"; NULL: the built-in default */
};

/* The cluster of a command without an address: that of `profile` unless it is NULL, else
 * PROFILES_ENVIRONMENT, else that of the current profile, else PROFILES_DEFAULT_SERVER. A profile's
 * credentials go only to that profile's address. */
struct profile_target profiles_target(struct cli *cli, const char *profile);

#endif
