/* craft run without --peers: a static voter on an empty volume asks the other voters first.
 *
 * It may have acknowledged records on its last volume. While the quorum has no leader, its vote
 * could elect one that lacks them. Voters that do not respond prove nothing here, as a first start
 * must go on without them: only --peers (quorum.h) closes that gap. */
#ifndef CLI_COMMANDS_RUN_VOTERS_H
#define CLI_COMMANDS_RUN_VOTERS_H

#include "cli/frame/cli.h"

struct settings;

/* Waits while another voter has seen a quorum, and none leads, unless a majority of the voters say
 * that they have no metadata. Then nothing was committed, and a new quorum may need this vote: its
 * first leader gets none from an empty voter. Other nodes, and formatted ones, return at once.
 * SIGTERM ends the command. */
void run_voters_await(struct cli *cli, const struct settings *settings);

#endif
