/* JSON files that list partitions, as Kafka's tools take them:
 *
 *     {"version": 1, "partitions": [{"topic": "orders", "partition": 0, …}, …]}
 *
 * What else stands in an item depends on what the file is for. */
#ifndef CLI_FORMATS_PARTITION_FILE_H
#define CLI_FORMATS_PARTITION_FILE_H

#include "cli/frame/cli.h"
#include "cli/client/parts.h"

enum partition_file_needs {
    PARTITION_FILE_OFFSET = 1,   /* "offset": 7 */
    PARTITION_FILE_REPLICAS = 2, /* "replicas": [1, 2] */
    PARTITION_FILE_LOG_DIRS = 4, /* perhaps "log_dirs": ["any", "/data"]; without this only "any" */
};

/* Reads a file. Everything comes from the arena. Errors: INVALID_REQUEST with a sentence in `why`
 * that begins with its path. */
enum err partition_file_load(const char *path, unsigned needs, struct arena *arena,
                             struct parts *out, struct buf *why) MUST_USE;

/* The same, or the command line makes no sense. */
struct parts partition_file_need(struct cli *cli, const char *path, unsigned needs);

#endif
