/* The settings of a node, for commands that work on its files. */
#ifndef CLI_FRAME_NODE_SETTINGS_H
#define CLI_FRAME_NODE_SETTINGS_H

#include "cli/frame/cli.h"
#include "daemon/format/format.h"
#include "metadata/settings/settings.h"

/* The rows of these options, for the table of a command. */
#define NODE_SETTINGS_OPTIONS \
    ARGS_TEXT("config", "FILE", "the node's settings file"), \
        ARGS_TEXT("override", "NAME=VALUE", "override a setting of the file; may be repeated")

/* Reads --config, which must be given, and --override, or the command ends. Only the placeholders
 * of ids, addresses and directories need to be resolvable. */
void node_settings_read(struct cli *cli, struct settings *settings);

/* The same for a given file. `overrides` are "name=value" and end with NULL; it may be NULL. */
void node_settings_read_file(struct cli *cli, const char *config, const char *const *overrides,
                             struct settings *settings);

/* Reads this file, or the command ends. */
void node_settings_load(struct cli *cli, const char *config, struct settings *settings);

/* What --standalone, --initial-controllers and --no-initial-controllers ask for. */
enum daemon_format_quorum node_settings_quorum(struct cli *cli, const struct settings *settings);

#endif
