/* craft top: what the two files of it share. A look at the cluster is one JSON object:
 *
 *     {"at_ms": …, "controller": …, "missing": …, "unled": …, "unlisted": …, "unread": …,
 *      "brokers": {"1": {"leaders": …, "replicas": …, "bytes": …, "free": …, "fenced": …}, …},
 *      "topics": {"orders": {"partitions": …, "end": …, "bytes": …}, …},
 *      "groups": {"billing": {"members": …, "lag": …, "committed": …,
 *                             "uncommitted": …, "unknown": …}, …}} */
#ifndef CLI_COMMANDS_TOP_TOP_H
#define CLI_COMMANDS_TOP_TOP_H

#include <jansson.h>

#include "cli/frame/cli.h"

/* Asks for everything; or the command ends. */
json_t *top_look(struct cli *cli);

/* Appends the tables: rates are those since `before`, which may be NULL. `rows`: of each table. */
void top_print(const json_t *before, const json_t *now, int rows, struct buf *out);

#endif
