/* What members of groups of both protocols share: the group's coordinator, and the offsets.
 *
 * A member is a worker that does one thing at a time, a step of its protocol. Steps are numbers:
 * SIM_MEMBER_FIND is to look for the coordinator, and SIM_MEMBER_FOUND comes when it is known.
 * Private to tests/sim/cluster/. */
#ifndef TESTS_SIM_CLUSTER_MEMBER_H
#define TESTS_SIM_CLUSTER_MEMBER_H

#include "tests/sim/cluster/check/check.h"
#include "tests/sim/cluster/check/commits.h"
#include "tests/sim/cluster/load.h"
#include "tests/sim/cluster/reader.h"

enum { SIM_MEMBER_FIND, SIM_MEMBER_FOUND };

enum { SIM_MEMBER_PAUSE_MS = 100, SIM_MEMBER_ID_MAX = 128 };

/* Embedded as the first member of each protocol's own structure. */
struct sim_member {
    struct sim_worker worker;
    struct sim_reader reader;
    const char *group;
    const char *instance; /* NULL: it is not static */
    bool classic;
    char id[SIM_MEMBER_ID_MAX];
    int32_t epoch;      /* the group's generation, or the member's epoch */
    int32_t removed_in; /* see struct sim_owner */
    int step;
    int32_t coordinator;
    /* By broker id. Its own, as a JoinGroup that waits holds up the requests behind it. */
    struct net_client *connections[SIM_MACHINES_MAX];
    /* In the ledger; −1: not known. */
    int (*log_of)(const struct sim_member *m, int32_t partition);
    int64_t floors[SIM_READER_PARTITIONS]; /* by partition, for the OffsetFetch under way */
    int64_t
        committing[SIM_READER_PARTITIONS]; /* by partition, its number; −1: not in this commit */
    bool as_zombie;            /* the commit under way is in the name of a predecessor */
    enum sim_phase fetched_in; /* when offsets were last checked */
    enum sim_phase committed_in;
};

/* `group`: if the load does not say which. The caller sets `log_of` and `classic`. */
void sim_member_init(struct sim_member *m, const char *group);
void sim_member_fini(struct sim_member *m);

/* For requests; null if it is not static. */
struct slice sim_member_instance(const struct sim_member *m);

/* Has a member with partitions checked its offsets and committed after the faults, if that is due?
 */
bool sim_member_is_done(const struct sim_member *m);

/* Of its group's partition (X-LOST-COORDINATOR). A group that is only CHECK_LOST must recover. */
enum check_standing sim_member_standing(const struct sim_member *m);

void sim_member_go_on(struct sim_member *m, int step, int64_t delay_ms);

/* NULL: the client does not know it (any more). */
struct net_client *sim_member_coordinator(struct sim_member *m);

/* The step SIM_MEMBER_FIND. */
void sim_member_find(struct sim_member *m);

/* The coordinator says that the partition is this member's. */
void sim_member_assigned(struct sim_member *m, int32_t partition);

/* Has another member got the partition since? */
bool sim_member_is_overtaken(struct sim_member *m, int32_t partition);

/* Should it fetch its offsets before the next commit, only to check them? */
bool sim_member_wants_offsets(struct sim_member *m);

/* Before the partition's offset is asked for. */
void sim_member_note_floor(struct sim_member *m, int32_t partition);

/* Checks the response, and reads on from there unless it reads the partition already. */
void sim_member_fetched(struct sim_member *m, int32_t partition, int64_t committed,
                        struct slice metadata);

/* An OffsetCommit of how far the partitions were read; `request` points into the rest. The first
 * one of a new generation or process may be in the name of the old one, as if it had been delayed.
 */
struct sim_commit {
    struct wire_offset_commit_request request;
    char member[SIM_MEMBER_ID_MAX];
    struct wire_offset_commit_request_topics topic;
    struct wire_offset_commit_request_topics_partitions partitions[SIM_READER_PARTITIONS];
};

void sim_member_make_commit(struct sim_member *m, const int32_t *partitions, int32_t count,
                            struct sim_commit *out);

/* Tells the ledger what the answer says; the first error of it, or `e`. */
enum err sim_member_committed(struct sim_member *m, enum err e,
                              const struct wire_offset_commit_response *r) MUST_USE;

#endif
