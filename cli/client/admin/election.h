/* Elections of partition leaders (KIP-183, KIP-460). */
#ifndef CLI_CLIENT_ADMIN_ELECTION_H
#define CLI_CLIENT_ADMIN_ELECTION_H

#include "cli/client/cluster.h"

/* Lets the preferred replicas lead, or (`is_unclean`) some that are not in sync. `wanted` NULL: of
 * all partitions. In the answer each has its error; ELECTION_NOT_NEEDED: that leader leads already.
 * An unclean leader has a message without an error, from our controllers: what it may have cost.
 * The command ends if the cluster refuses. */
struct parts election_hold(struct cli *cli, const struct parts *wanted, bool is_unclean);

/* The same for any request, whose timeout it sets. */
struct parts election_send(struct cli *cli, struct wire_elect_leaders_request *request);

struct election_epoch {
    struct slice topic;
    int32_t partition;
    int32_t leader;
    int32_t current_epoch; /* in which it must lead; -1: any */
    int32_t epoch;         /* becomes the newest one up to it that the leader's log has */
    int64_t end_offset;    /* becomes the end of that epoch; -1: the leader does not know it */
};

/* Queries a leader for what elections have left of an epoch (KIP-320). */
enum err election_epoch_end(struct cli *cli, struct election_epoch *query) MUST_USE;

#endif
