/* The users that `craft format` gives a new cluster: --add-scram and --add-user. */
#ifndef CLI_COMMANDS_FORMAT_FIRST_USERS_H
#define CLI_COMMANDS_FORMAT_FIRST_USERS_H

#include "cli/frame/cli.h"

struct daemon_format_options;

enum { FIRST_USERS_ENTRIES = 2 };

/* Writes a user's entries of options->users, one for each mechanism; returns their number. */
int first_users_write(struct cli *cli, struct slice name, struct slice password,
                      const char *out[FIRST_USERS_ENTRIES]);

/* Sets options->users; the command ends if one makes no sense. */
void first_users_read(struct cli *cli, struct daemon_format_options *options);

#endif
