/* The plan of `craft rebalance`, for the commands that show it and that carry it out. */
#ifndef CLI_COMMANDS_REBALANCE_PLAN_H
#define CLI_COMMANDS_REBALANCE_PLAN_H

#include "cli/commands/rebalance/survey.h"

/* What may be chosen. */
#define PLAN_OPTIONS \
    ARGS_TEXT("topic", "NAME", "move only this topic's partitions; may be repeated"), \
        ARGS_TEXT("brokers", "ID,…", \
                  "move replicas only between these brokers; default: all\nunfenced ones")

/* Reads the cluster, with these options, and makes the plan. */
void plan_take(struct cli *cli, struct survey *out);

/* Prints it; `moves` are those of survey_moves(). */
void plan_print(struct cli *cli, const struct survey *survey, const struct parts *moves);

#endif
