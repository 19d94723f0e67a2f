/* Command lines of the tools that Kafka parses with argparse4j; most have subcommands. Their usage
 * errors begin with the tool's `more`, which ends with "NAME: error: ". */
#ifndef CLI_KAFKA_SUBCOMMAND_H
#define CLI_KAFKA_SUBCOMMAND_H

#include "cli/kafka/tool.h"

/* A row of a table; {0} ends it. Lists of options are separated by commas, and may be NULL. */
struct subcommand {
    const char *name;
    const char *options; /* that it accepts */
    const char *required;
    void (*run)(struct cli *cli);
};

/* Misuse unless the first word is a subcommand and the options are its own or `common`. */
void subcommand_check(struct cli *cli, const struct subcommand *commands, const char *common);

/* Runs the subcommand that subcommand_check() has accepted. */
void subcommand_run(struct cli *cli, const struct subcommand *commands);

/* Misuse unless all, at most one, or exactly one of the options were given. */
void subcommand_require(struct cli *cli, const char *options);
void subcommand_allow_one(struct cli *cli, const char *options);
void subcommand_require_one(struct cli *cli, const char *options);

#endif
