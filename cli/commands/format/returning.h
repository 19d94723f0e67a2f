/* A first voter that has lost its disk must not be formatted as a first voter again: with its old
 * directory id it would vote without the log that it has acknowledged. */
#ifndef CLI_COMMANDS_FORMAT_RETURNING_H
#define CLI_COMMANDS_FORMAT_RETURNING_H

#include "cli/frame/cli.h"
#include "daemon/format/format.h"

/* Would these options give --initial-controllers to an empty directory, although a running
 * controller of this cluster says that this node has registered before? Queries the other first
 * voters and the bootstrap servers for at most 3 s. Silence proves nothing, as a new cluster must
 * be formatted in any order. */
bool format_is_returning_voter(struct cli *cli, const struct daemon_format_options *options);

/* Ends the command in that case, and for a static voter that would have to wait for a leader
 * (static_voter.h). */
void format_refuse_returning_voter(struct cli *cli, const struct daemon_format_options *options);

#endif
