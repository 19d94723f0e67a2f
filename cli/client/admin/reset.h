/* Other offsets for a consumer group: which ones, before anything is changed. */
#ifndef CLI_CLIENT_ADMIN_RESET_H
#define CLI_CLIENT_ADMIN_RESET_H

#include "cli/client/admin/groups.h"

enum reset_kind {
    RESET_NONE,
    RESET_TO_EARLIEST,
    RESET_TO_LATEST,
    RESET_TO_CURRENT, /* what is committed; where nothing is, the end */
    RESET_TO_OFFSET,
    RESET_SHIFT_BY,
    RESET_TO_TIME, /* the first record that is not older; if there is none, the end */
    RESET_FROM_FILE,
};

enum reset_note {
    RESET_AS_ASKED,
    RESET_CUT_TO_START, /* what was asked for is not in the log any more */
    RESET_CUT_TO_END,   /* or not yet */
    RESET_NO_SUCH_TIME,
};

struct reset_row {
    struct slice topic;
    int32_t partition;
    struct slice group; /* of a file with groups; else null */
    int64_t current;    /* committed now; −1: nothing */
    int64_t target;     /* the answer; with RESET_FROM_FILE also the question */
    enum reset_note note;
};

struct reset_rows {
    struct reset_row *items;
    int32_t count;
};

struct reset {
    enum reset_kind kind;
    int64_t number; /* the offset, how far, or milliseconds since 1970 */
    struct parts partitions;
    struct parts topics;    /* all of their partitions */
    struct reset_rows file; /* of RESET_FROM_FILE */
};

/* Adds the offsets of a group whose description has returned `described`. A group that does not
 * exist yet is no error. Errors: `described`, or those of group_add_offsets(). */
enum err reset_add_offsets(struct cli *cli, struct group *group, enum err described) MUST_USE;

/* The rows of the group in the file, or of --topic, or (with --all-topics) of all that it has an
 * offset of. Errors: of cluster_expand(), with the topic in `*missing`. */
enum err reset_find_rows(struct cli *cli, const struct reset *reset, const struct group *group,
                         struct reset_rows *out, struct slice *missing) MUST_USE;

/* Finds the target of every row. Errors: of cluster_offsets(); INVALID_REQUEST with a sentence in
 * cli->why; what is wrong with a partition, which is named there. */
enum err reset_plan(struct cli *cli, const struct reset *reset, struct reset_rows *rows) MUST_USE;

/* Commits the targets; each of `out` has its error. Errors: of group_commit(). */
enum err reset_commit(struct cli *cli, const struct group *group, const struct reset_rows *rows,
                      struct parts *out) MUST_USE;

#endif
