/* The settings of a node, for commands that work on its files. */
#ifndef CLI_FRAME_NODE_SETTINGS_H
#define CLI_FRAME_NODE_SETTINGS_H

#include "cli/frame/cli.h"
#include "metadata/settings/settings.h"

/* The rows of these options, for the table of a command. */
#define NODE_SETTINGS_OPTIONS \
    ARGS_TEXT("config", "FILE", "the node's settings file"), \
        ARGS_TEXT("override", "NAME=VALUE", "override a setting of the file; may be repeated")

/* Reads --config, which must be given, and --override, or the command ends. Only the placeholders
 * of ids, addresses and directories need to be resolvable. */
void node_settings_read(struct cli *cli, struct settings *settings);

/* Reads this file, or the command ends. */
void node_settings_load(struct cli *cli, const char *config, struct settings *settings);

#endif
