/* What members of groups were assigned and committed, and what OffsetFetch may therefore return
 * (G-ONE-OWNER, G-MEMBER-FENCE, G-COMMIT).
 *
 * Every commit has a number, which it carries as its metadata, so a fetch shows exactly which one
 * is in force. A commit is *over* when it can no longer be applied: it has a response, the process
 * that it was sent to is gone, or its member or generation is superseded. Until then it may take
 * effect after later ones (X-LATE-COMMIT). A fetch must not return a commit that was over before an
 * acknowledged one was sent.
 *
 * Only an added partition may have offset 0 without a commit. It must have an offset if the group
 * had one in the topic before (G-ADDED).
 *
 * Private to tests/sim/cluster/. */
#ifndef TESTS_SIM_CLUSTER_CHECK_COMMITS_H
#define TESTS_SIM_CLUSTER_CHECK_COMMITS_H

#include "tests/sim/cluster/world.h"

/* In the world's arena. */
struct sim_commits *sim_commits_new(struct sim_world *world);

/* A member of a group, with regard to one partition. */
struct sim_owner {
    const char *group;
    int log;            /* in the ledger */
    int32_t generation; /* or the member's epoch */
    int32_t removed_in; /* KIP-848: the epoch that it had when it was last removed; 0: never */
    const char *member;
    const char *instance; /* of a static member, or NULL */
    bool classic;         /* a new generation supersedes all commits of the old one */
};

/* A client is about to add partitions to the topic. */
void sim_commits_topic_grows(struct sim_commits *commits, const struct metadata_topic *topic);

/* The member was told that the partition is its own. */
void sim_commits_assigned(struct sim_commits *commits, const struct sim_owner *owner);

/* Has another member been told so since, in a later generation or epoch? */
bool sim_commits_is_handed_on(struct sim_commits *commits, const struct sim_owner *owner);

/* A commit that is about to be sent; `metadata` lives as long as the world. */
struct sim_commit_id {
    int64_t number;
    struct slice metadata;
};
struct sim_commit_id sim_commits_send(struct sim_commits *commits, const struct sim_owner *owner,
                                      int64_t offset);

/* The coordinator's response. An error that is not retriable says that it was refused. */
void sim_commits_answered(struct sim_commits *commits, int64_t number, enum err e);

/* The client has given up waiting for that broker. */
void sim_commits_unanswered(struct sim_commits *commits, int64_t number, int32_t coordinator);

/* Before OffsetFetch is sent to that broker: the `floor` for its response. 0: any commit will do.
 */
int64_t sim_commits_floor(struct sim_commits *commits, const struct sim_owner *owner,
                          int32_t coordinator);

/* X-OLD-COORDINATOR: does the broker know an older leader epoch of the group's partition than the
 * controller has committed? */
bool sim_commits_is_outdated(const struct sim_commits *commits, const char *group,
                             int32_t coordinator);

/* The committed leader epoch of the group's partition; −1: that broker is outdated. */
int32_t sim_commits_coordinator_epoch(const struct sim_commits *commits, const char *group,
                                      int32_t coordinator);

struct sim_fetched {
    int64_t floor;
    int64_t offset;
    struct slice metadata;
};

/* Checks a response; returns the number of the commit in it, −1: none. */
int64_t sim_commits_fetched(struct sim_commits *commits, const struct sim_owner *owner,
                            const struct sim_fetched *fetched);

#endif
