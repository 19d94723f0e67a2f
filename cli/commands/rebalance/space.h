/* The sizes of partitions and the space on brokers' disks, for a plan. */
#ifndef CLI_COMMANDS_REBALANCE_SPACE_H
#define CLI_COMMANDS_REBALANCE_SPACE_H

#include "cli/commands/rebalance/survey.h"

/* Asks the brokers that serve, and fills in the plan's sizes and spaces. */
void space_read(struct cli *cli, struct survey *survey);

/* Does the plan of a drain fill a disk to the level at which doctor fails? */
bool space_overfills(struct cli *cli, const struct survey *survey);

/* Ends the command if it does. */
void space_refuse_overfill(struct cli *cli, const struct survey *survey);

/* Does a new replica share its rack, although another rack has none? */
bool space_misses_a_rack(const struct move_plan *plan, const struct move_partition *part);

/* Says where the disks have limited the plan that was made, or where it exceeds their limits. */
void space_explain(struct cli *cli, const struct survey *survey);

#endif
