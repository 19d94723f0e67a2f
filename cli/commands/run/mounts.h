/* Chooses between the image's two volumes, by what is mounted on them. */
#ifndef CLI_COMMANDS_RUN_MOUNTS_H
#define CLI_COMMANDS_RUN_MOUNTS_H

#include "cli/commands/run/draft.h"

/* The default log directory is /var/lib/kafka/data. But if that is an anonymous volume without
 * data, which the next container would not get, and the user has mounted a writable disk for
 * /var/lib/craft/data, it is the latter. */
const char *run_mounts_log_dir(struct run_draft *d);

#endif
