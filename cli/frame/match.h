/* A user's regular expression in a command. */
#ifndef CLI_FRAME_MATCH_H
#define CLI_FRAME_MATCH_H

#include "cli/frame/cli.h"
#include "metadata/pattern.h"

/* NULL matches everything. The command fails if the match is too costly. */
static inline bool cli_matches(struct cli *cli, struct metadata_pattern *pattern, struct slice name)
{
    enum metadata_match match = metadata_pattern_match(pattern, name);
    if (match == METADATA_MATCH_TOO_COSTLY) {
        cli_fail(cli, "the regular expression is too costly to match with %.*s; simplify it",
                 SLICE_ARG(name));
    }
    return match == METADATA_MATCH_YES;
}

#endif
