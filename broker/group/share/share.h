/* Share groups (KIP-932): members, their assignment, and which partitions have state at the share
 * coordinator. Private to broker/group/.
 *
 * Several members may read one partition, so nothing is revoked: a member takes its target and the
 * target's epoch at its next heartbeat. The group has no offsets and never expires.
 *
 * Only partitions with state are assigned. Each change of state is a job (job.c), and a group runs
 * one job at a time, so that a deletion cannot overtake an initialization:
 *
 *     1. The intent is written: partitions are Initializing, or a topic is Deleting.
 *     2. When that has committed, the driver calls the share coordinator. A deposed coordinator
 *        cannot commit, so it starts no call.
 *     3. The outcome is written, and the request, if there is one, gets its response.
 *
 * What a failed job or another coordinator has left unfinished is taken up by maintain.c. Each
 * initialization has a group epoch of its own as its state epoch, which fences the earlier ones and
 * the copies that partition leaders hold.
 *
 * The share coordinator's log can lose state that the group lists. So a group with members reads
 * the summaries once a minute, in a job that writes nothing, and restores what is missing. */
#ifndef BROKER_GROUP_SHARE_SHARE_H
#define BROKER_GROUP_SHARE_SHARE_H

#include "broker/group/change.h"
#include "broker/group/roster.h"
#include "broker/group/set.h"
#include "broker/group/subscriptions.h"
#include "broker/group/type.h"

/* The types of the records. */
enum {
    SHARE_KEY_MEMBER = 10,
    SHARE_KEY_GROUP = 11,
    SHARE_KEY_TARGET_EPOCH = 12,
    SHARE_KEY_TARGET = 13,
    SHARE_KEY_CURRENT = 14,
    SHARE_KEY_STATES = 15,
};

struct share_member {
    struct group_roster_member base;
    struct share_group *group;
    struct group_subscription topics;
    struct group_set assigned;
    struct group_set target;
};

/* A topic of which some partition has, or may have, state. */
struct share_group_topic {
    struct uuid id;
    struct slice name;
    bool deleting;   /* then it has no partition in the group's two sets */
    bool was_absent; /* from the metadata, at the last maintenance; soft state */
};

struct share_group {
    struct group *group;
    int32_t epoch;
    int32_t target_epoch;
    int64_t assigned_ms; /* wall clock of the target; without members, of the last heartbeat */
    int64_t metadata_hash;
    struct group_roster roster;
    struct group_subscribed subscribed;
    struct map topics; /* struct share_group_topic by id */
    struct group_set initializing;
    struct group_set initialized; /* disjoint from `initializing` */

    /* Soft state. */
    uint64_t metadata_seen;   /* shard->metadata_serial at the last refresh; 0: never */
    int64_t waiting_since_ms; /* since when subscribed partitions lack state; -1: none does */
    int64_t heartbeat_ms;     /* wall clock of the last one; 0: none */
    int64_t audit_ms;   /* when the summaries are read next; 0: no member has been heard yet */
    int32_t used_epoch; /* the newest that may have been given out as a state epoch */
    struct share_group_job *job; /* NULL: none runs */
    struct group_timer maintain; /* not armed while a job runs */
    int32_t retry_ms;            /* the delay after the last failed job; 0: it succeeded */
};

/* ---- group.c ---- */

void share_group_init(struct group *g);
void share_group_free(struct group *g);
const char *share_group_state(const struct group *g);
/* Finds the share group of a request, and with `create` creates it. Errors: GROUP_ID_NOT_FOUND with
 * `*why`, COORDINATOR_NOT_AVAILABLE while it is being deleted. */
enum err MUST_USE share_group_open(struct group_change *c, bool create, struct slice *why);
/* Arms `maintain`, unless it is armed or a job runs. */
void share_group_schedule(struct step *s, struct share_group *sg, int32_t delay_ms);

void *share_member_add(struct group *g, struct slice id);
void share_member_remove(struct share_member *m);
void share_member_touch(struct step *s, struct share_member *m);

struct share_group_topic *share_group_topic_find(const struct share_group *sg, struct uuid id);
struct share_group_topic *share_group_topic_add(struct share_group *sg, struct uuid id,
                                                struct slice name);
void share_group_topic_mark_deleting(struct share_group *sg, struct share_group_topic *t);
void share_group_topic_remove(struct share_group *sg, struct share_group_topic *t);

/* ---- records.c: each adds its record to `p` ---- */

void share_group_record_epoch(const struct share_group *sg, struct group_pending_append *p);
void share_group_record_target_epoch(const struct share_group *sg, struct group_pending_append *p);
void share_group_record_states(const struct share_group *sg, struct group_pending_append *p);
void share_member_record(const struct share_member *m, struct group_pending_append *p);
void share_member_record_target(const struct share_member *m, struct group_pending_append *p);
void share_member_record_current(const struct share_member *m, struct group_pending_append *p);
void share_member_tombstones(const struct share_member *m, struct group_pending_append *p);
void share_group_record_all(const struct group *g, struct group_pending_append *p);
void share_group_tombstones(const struct group *g, struct group_pending_append *p);

/* replay.c */
extern const struct group_record_type SHARE_GROUP_RECORDS[];

/* ---- assign.c: the assignor `simple` ---- */

struct share_subscriber {
    const struct group_known_topic *topics; /* sorted by id */
    size_t topics_count;
    const struct group_set *before; /* the former target */
    struct group_set target;        /* out, sorted */
};

/* Assigns those of `partitions` that have a subscriber. Topics with the same subscribers are
 * balanced together: with M members and P partitions, each partition gets ⌈M/P⌉ members, and the
 * members' counts differ by one at most. Former pairs are kept as far as that allows. */
void share_group_assign(struct share_subscriber *members, size_t count,
                        const struct group_set *partitions);

/* ---- target.c; c->g is the share group ---- */

/* The subscribed partitions that lack state, except those of topics being deleted. */
struct group_set share_group_missing(struct share_group *sg);
/* Raises the group epoch if `changed`, if a subscribed topic has changed, or if the target lacks a
 * partition; schedules the initialization of missing partitions. */
void share_group_refresh(struct group_change *c, bool changed);
/* Computes and writes the target for the group epoch. */
void share_group_update_target(struct group_change *c);
/* The member takes its target. True if its partitions have changed. */
bool share_member_reconcile(struct group_change *c, struct share_member *m);

/* ---- job.c ---- */

struct share_group_job {
    enum share_call call; /* INITIALIZE, DELETE or SUMMARY */
    bool restores;        /* with state epoch 0, which any other state fences */
    struct group_share_partition *partitions;
    size_t partitions_count;
    int32_t state_epoch;
    bool calling; /* the driver has it */
    /* Writes the outcome. Its arena holds the job, and the response. */
    struct group_change outcome;
    struct group_request request; /* token, API and version; only if `response` is not NULL */
    void *response;
    bool deletes_group;
    bool has_succeeded; /* it has ended, and no partition has an error */
    /* Puts the partitions' errors into the response; NULL if there is none. */
    void (*report)(struct share_group_job *job);
    bool partial; /* of a topic, the partitions that succeed count even if others fail */
};

/* A job with capacity for so many partitions, for the group of `outcome`, which it takes. */
struct share_group_job *share_group_job_new(struct group_change outcome, enum share_call call,
                                            size_t capacity);
/* A DELETE job for every topic that is marked as deleting. */
struct share_group_job *share_group_job_new_deletion(struct group_change outcome);
/* The first error among the partitions of a topic. */
enum err share_group_job_error(const struct share_group_job *job, struct uuid topic);
/* No other job may run. With `rq`, job->response must be set. */
void share_group_job_start(struct share_group_job *job, const struct group_request *rq);
/* Ends the job without an outcome; its request gets the error. */
void share_group_job_abandon(struct step *s, struct share_group *sg, enum err error);

/* ---- maintain.c ---- */

/* At a heartbeat: reads the summaries, if that is due. */
void share_group_maybe_audit(struct step *s, struct share_group *sg);
/* After a load, before any heartbeat: finds the topics that appeared under their subscribers. */
void share_group_note_new_topics(struct share_group *sg);
/* The `maintain` timer has fired. */
void share_group_maintain(struct step *s, struct share_group *sg);

/* ---- heartbeat.c ---- */

void share_group_heartbeat_handle(struct step *s, const struct group_request *rq);
void share_member_session_expired(struct step *s, struct share_member *m);

/* ---- admin.c ---- */

void share_group_alter_offsets_handle(struct step *s, const struct group_request *rq);
void share_group_delete_offsets_handle(struct step *s, const struct group_request *rq);
void share_group_delete(struct step *s, struct group *g, const struct group_request *rq);

/* ---- type.c ---- */

extern const struct group_type SHARE_GROUP_TYPE;

#endif
