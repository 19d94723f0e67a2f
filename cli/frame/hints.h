/* How messages show names, and hints (base/hint.h) for the cluster that this command talks to. */
#ifndef CLI_FRAME_HINTS_H
#define CLI_FRAME_HINTS_H

#include "base/hint.h"
#include "cli/frame/cli.h"

/* Returns the options that select that cluster. The command must take --bootstrap-server. */
const char *const *hints_connection(struct cli *cli);

/* Returns hint_text() with those options. */
const char *hints_text(struct cli *cli, struct hint hint);

/* Returns a name that a client may have chosen, escaped as in a table. */
const char *hints_name(struct cli *cli, struct slice name);

#endif
