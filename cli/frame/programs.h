/* The program's surroundings: its sibling programs, the user's directories, and /proc. */
#ifndef CLI_FRAME_PROGRAMS_H
#define CLI_FRAME_PROGRAMS_H

#include "cli/frame/cli.h"

/* The directory of this program and its siblings; NULL: not known. */
const char *cli_programs(struct cli *cli);

/* craft's directory below the one that an XDG `variable` names, or else below `in_home` in the home
 * directory. NULL: there is no home directory. */
const char *cli_user_directory(struct cli *cli, const char *variable, const char *in_home);

/* Reads a file whose size is not known in advance. Empty if it cannot be read. */
struct slice cli_read_proc(struct arena *arena, const char *path);

#endif
