/* The lag of all groups of a cluster, with a few requests for each hundred groups. */
#ifndef CLI_CLIENT_ADMIN_GROUP_LAGS_H
#define CLI_CLIENT_ADMIN_GROUP_LAGS_H

#include "cli/client/admin/groups.h"
#include "health/facts.h"

struct group_lag {
    struct health_group figures; /* its `blocked_in` only with `now_ms` */
    const char *failure;         /* NULL, or why the figures are incomplete */
    int64_t committed;           /* summed over its partitions */
};

struct group_lags {
    /* If the caller sets it, a group without members is not late in mirrored topics. */
    const struct health_facts *facts;
    int64_t now_ms;          /* the wall clock, set by the caller; 0: `lag_ms` is not wanted */
    struct group_lag *items; /* in the order of the list, without groups that have been deleted */
    int32_t count;
    int32_t skipped; /* further groups that timed out, after the first one */
};

/* The groups that keep mirrors' checkpoints are left out. */
void group_lags_of(struct cli *cli, const struct group_list *list, struct group_lags *lags);

/* After group_add_log_ends(): sets each lag to that of health_lag(), or to −1 if the offset is
 * beyond the end of its log. A share group keeps the lag that its coordinator has reported. */
void group_add_lags(struct cli *cli, struct group *group);

/* After group_add_lags(): the partition has records, but no commit. */
bool group_offset_lacks_commit(const struct group_offset *offset);

#endif
