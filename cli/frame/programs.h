/* Where the programs are that belong to this one. */
#ifndef CLI_FRAME_PROGRAMS_H
#define CLI_FRAME_PROGRAMS_H

#include "cli/frame/cli.h"

/* The directory of this program and its siblings; NULL: not known. */
const char *cli_programs(struct cli *cli);

#endif
