/* A static voter on an empty directory asks the other voters before it is formatted.
 *
 * It may have acknowledged records on its last disk. While the quorum has no leader, it could elect
 * one that lacks them: a majority of empty voters always does. Voters that do not respond prove
 * nothing here, as a first start must go on without them: only `craft run --peers` closes that gap.
 */
#ifndef CLI_COMMANDS_FORMAT_STATIC_VOTER_H
#define CLI_COMMANDS_FORMAT_STATIC_VOTER_H

#include "cli/frame/cli.h"

struct settings;

/* Waits while another voter has seen a quorum, and none leads, unless a majority of the voters say
 * that they have no metadata. Then nothing was committed, and a new quorum may need this vote: its
 * first leader gets none from an empty voter. Other nodes, and formatted ones, return at once.
 *
 * With a `cluster_id`, voters of other clusters do not count. `before_pause` may end the command.
 */
void format_await_leader(struct cli *cli, const struct settings *settings, struct slice cluster_id,
                         void (*before_pause)(struct cli *cli, int64_t paused_ms));

#endif
