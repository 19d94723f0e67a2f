/* A member of a share group: sends heartbeats and learns its assignment (KIP-932). */
#ifndef CLI_CLIENT_SHARE_MEMBER_H
#define CLI_CLIENT_SHARE_MEMBER_H

#include "base/uuid.h"
#include "cli/client/cluster.h"

struct share_assigned {
    struct uuid topic_id;
    int32_t partition;
};

struct share_member {
    /* Set by the caller; borrowed. */
    struct cli *cli;
    const char *group;
    const struct slice *topics;
    int32_t topic_count;
    bool retries_forever; /* else the client's timeout limits the search for the coordinator */

    struct uuid_text id;
    struct share_assigned *assigned;
    int32_t assigned_count;
    bool is_reassigned; /* set when `assigned` is replaced; the caller clears it */

    /* Private. */
    int32_t epoch;
    int32_t coordinator; /* −1: unknown */
    bool sends_topics;   /* the response then has the assignment, which may have been lost */
    int64_t due_ms;
    int64_t first_due_ms; /* of this heartbeat, before any retry */
    int64_t pause_ms;
    struct net_call *call;
    enum err error;
};

/* Sets everything but the caller's fields. The member lives as long as the command. */
void share_member_init(struct share_member *member);

/* Sends the heartbeat that is due. Not to be called by a callback of the loop. Errors: the group
 * cannot be joined; the reason is printed. */
enum err share_member_step(struct share_member *member) MUST_USE;

/* Leaves the group; waits until `deadline_ms` at most. */
void share_member_leave(struct share_member *member, int64_t deadline_ms);

#endif
