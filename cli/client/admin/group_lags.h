/* The lag of all groups of a cluster, with a few requests for each hundred groups. */
#ifndef CLI_CLIENT_ADMIN_GROUP_LAGS_H
#define CLI_CLIENT_ADMIN_GROUP_LAGS_H

#include "cli/client/admin/groups.h"

struct health_facts;

struct group_lag {
    struct slice name;
    const char *failure; /* NULL, or why the figures are incomplete */
    int32_t member_count;
    int64_t committed; /* summed over its partitions */
    int64_t records;   /* not processed yet, in partitions that have a leader */
    bool has_old;      /* some of those are from before `old_before_ms` */
    /* As in struct health_group; `blocked_in` only with `old_before_ms`. */
    int32_t uncommitted;
    int32_t unknown;
    const char *blocked_in;
};

struct group_lags {
    /* If the caller sets it, a group without members has no old records in mirrored topics. */
    const struct health_facts *facts;
    int64_t old_before_ms;   /* a timestamp, set by the caller; 0: `has_old` is not wanted */
    struct group_lag *items; /* in the order of the list, without groups that have been deleted */
    int32_t count;
    int32_t skipped; /* further groups that timed out, after the first one */
};

/* The groups that keep mirrors' checkpoints are left out. */
void group_lags_of(struct cli *cli, const struct group_list *list, struct group_lags *lags);

#endif
