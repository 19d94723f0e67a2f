/* What confines a rehearsal: a directory and processes that do not outlive the command, and a
 * network of its own. */
#ifndef CLI_COMMANDS_MIGRATE_REHEARSE_SANDBOX_H
#define CLI_COMMANDS_MIGRATE_REHEARSE_SANDBOX_H

#include <sys/types.h>

#include "cli/frame/cli.h"

/* Creates a private directory in `parent` and forks; only the child returns, with that directory.
 * The parent waits until the child exits or a signal arrives. Then it kills all that the child has
 * started, removes the directory unless it is kept, and exits with the child's status. */
const char *sandbox_enter(struct cli *cli, const char *parent, bool is_kept);

/* Moves this process into a new network namespace that has only a loopback device. False: the
 * system does not allow that, and nothing has changed. The process must have one thread. */
bool sandbox_leave_network(struct cli *cli);

/* Starts a program of craft with `--config CONFIG` and an empty environment. Its output is appended
 * to the file `log`, and it is killed when this process exits. */
pid_t sandbox_run(struct cli *cli, const char *program, const char *config, const char *log);

#endif
