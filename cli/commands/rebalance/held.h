/* Partitions on hold (docs/operators/archive.md). Their local records may be the last copy, and a
 * new replica does not fetch what should be in the store, so no replica that serves may go. */
#ifndef CLI_COMMANDS_REBALANCE_HELD_H
#define CLI_COMMANDS_REBALANCE_HELD_H

#include "cli/client/cluster.h"
#include "cli/client/parts.h"

/* Returns those of the sorted `parts` that are on hold, or the command ends. While the whole
 * archive is, or the controller cannot list them, these are all partitions of tiered topics. */
struct parts held_among(struct cli *cli, const struct parts *parts);

/* Returns when nothing is on hold, or when a wait that began at `since_ms` has doubled. A hold can
 * last for days, and the responses of each new survey are kept until the command ends. */
void held_pause(struct cli *cli, int64_t since_ms);

#endif
