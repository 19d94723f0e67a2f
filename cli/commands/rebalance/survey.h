/* What brokers hold, and where it should be: a cluster is read, and a plan of moves is made. */
#ifndef CLI_COMMANDS_REBALANCE_SURVEY_H
#define CLI_COMMANDS_REBALANCE_SURVEY_H

#include "planner/plan.h"
#include "cli/client/admin/log_dirs.h"
#include "cli/client/admin/reassignments.h"

enum { SURVEY_NOBODY = -1 };

struct survey_choice {
    const char **topics; /* these may move, the others stay; NULL at the end; NULL or none: all */
    const char *brokers; /* "1,2": only these give and get; NULL: all that serve */
    int32_t drained;     /* this one shall hold nothing, and no more than that is moved */
    bool only_adds;      /* the plan is no rebalance, so it undoes no drain */
};

struct survey_disks {
    struct log_dirs dirs;
    int64_t pending_bytes; /* that the moves under way have yet to copy there */
};

struct survey {
    int32_t drained;
    int64_t disk_percent;  /* craft.balancer.disk.percent */
    struct move_plan plan; /* its partitions are sorted; not made yet */
    /* Beside each of its partitions: what the cluster says of it. */
    const struct wire_metadata_response_topics_partitions **now;
    /* Beside each of its brokers that may get replicas. */
    struct move_space *spaces;
    struct survey_disks *disks;
    struct parts moving; /* moves under way; the plan has where they end */
    struct parts held;   /* stay only because they are on hold (held.h) */
};

/* Reads the cluster. What makes no sense ends the command. */
void survey_take(struct cli *cli, const struct survey_choice *choice, struct survey *out);

/* Makes the plan, or the command ends with the reason why there can be none. */
void survey_plan(struct cli *cli, struct survey *survey);

/* Does somebody else lead than the first one of the target, who could? */
bool survey_needs_election(const struct survey *survey, int32_t partition);

/* Where partitions shall live: those that change, that are moving, and that need an election. */
struct parts survey_moves(struct cli *cli, const struct survey *survey);

#endif
