/* craft metadata: what its commands share. */
#ifndef CLI_COMMANDS_METADATA_METADATA_H
#define CLI_COMMANDS_METADATA_METADATA_H

#include "cli/logfiles/history.h"

/* The log that the options name: a directory, or that of a running quorum, which is copied first.
 */
struct history *metadata_open(struct cli *cli);

/* Prints the state at --at of that log. */
void metadata_print(struct cli *cli,
                    void (*put)(const struct cli *cli, const struct metadata_image *image,
                                struct buf *out));

#define METADATA_SOURCE_OPTIONS \
    ARGS_TEXT("log-dir", "DIR", \
              "read this log directory of a controller or broker, or a copy\n" \
              "of its __cluster_metadata-0, instead of a running quorum")

#define METADATA_SECRETS_OPTION \
    ARGS_FLAG("show-sensitive", "show passwords and unknown settings instead of (redacted)")

/* The option --at; the end of the log if it is not given. */
struct history_point metadata_point(struct cli *cli);

/* A point given as a word. */
struct history_point metadata_parse_point(struct cli *cli, const char *text);

/* "offset 1234, epoch 5, 2026-…Z" */
void metadata_put_position(const struct metadata_image *image, struct buf *out);

/* ,"offset":…,"epoch":…,"timestampMs":…,"time":"…" */
void metadata_put_position_json(const struct metadata_image *image, struct buf *out);

/* "2026-…Z", or "?" for a time that is not known. */
void metadata_put_time(int64_t ms, struct buf *out);

/* [1,2,3] */
void metadata_put_ids(struct metadata_ids ids, struct buf *out);

/* fetch.c: copies snapshot and log of the quorum that the options name into a new
 * directory, cli->temporary. */
const char *metadata_fetch(struct cli *cli);

/* The same from the controllers of cli->client. Errors: those of its calls. */
enum err metadata_fetch_with_client(struct cli *cli) MUST_USE;

#endif
