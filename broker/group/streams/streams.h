/* Streams groups (KIP-1071): the coordinator assigns the tasks of a Kafka Streams application to
 * its threads. Private to broker/group/; the manual is docs/users/streams.md.
 *
 * They work like consumer groups, with three epochs: the group's, the target assignment's and each
 * member's. A heartbeat passes through these files:
 *
 *     check.c       is the request well formed?
 *     heartbeat.c   admit the member, store the topology, take what the member says of itself
 *     advance.c     members, topics or settings changed → group epoch + 1 → new target (assign.h)
 *     reconcile.c   one member, one step towards its target: first revoke, then take what is free
 *     response.c    tasks, statuses, endpoints
 *
 * No task is ever active on two members, counting those that are still revoking it. No task is
 * given to a member while another member of the same process holds it in any role, because they
 * share one state directory. */
#ifndef BROKER_GROUP_STREAMS_STREAMS_H
#define BROKER_GROUP_STREAMS_STREAMS_H

#include "broker/group/change.h"
#include "broker/group/roster.h"
#include "broker/group/streams/topology.h"
#include "broker/group/type.h"

/* Of a new group and its empty target, so that no member is given the epoch 0. */
enum { STREAMS_EPOCH_FIRST = 1 };

/* The numbers are Kafka's, on disk, and are not those of consumer groups. */
enum streams_member_state {
    STREAMS_MEMBER_STABLE = 1,
    STREAMS_MEMBER_UNREVOKED = 2,  /* must first give up tasks */
    STREAMS_MEMBER_UNRELEASED = 3, /* waits for tasks that others give up */
    STREAMS_MEMBER_UNKNOWN = 127,  /* written by a later release */
};

/* Changelog offsets that a member has reported. They are not stored. */
struct streams_offsets {
    struct wire_streams_task_offset *at;
    size_t count;
};

/* The subtopology ids in its sets and offsets belong to the group: streams_group_intern(). */
struct streams_member {
    struct group_roster_member base;
    struct streams_group *group;
    int32_t rebalance_timeout_ms;
    int32_t topology_epoch;
    struct slice process_id;
    struct wire_streams_endpoint endpoint; /* for interactive queries; a null host: none */
    struct wire_streams_key_value *tags;   /* sorted by key */
    int32_t tags_count;
    enum streams_member_state state;
    struct streams_tasks assigned;
    struct streams_tasks revoking; /* told to give up, not confirmed yet */
    struct streams_tasks target;
    bool has_target; /* it has a record, even if that is empty */
    struct streams_offsets offsets;
    struct streams_offsets end_offsets;
    struct group_timer revocation; /* armed while it is UNREVOKED */
};

struct streams_group {
    struct group *group;
    struct group_roster roster;
    struct streams_topology *topology; /* NULL only if the log lacks its record */

    int32_t epoch;
    /* What that epoch was based on: */
    int64_t metadata_hash;
    int32_t validated_topology_epoch; /* -1: the topics did not fit the topology */
    int32_t standbys;                 /* -1: not recorded */
    struct slice required_tags;       /* with commas; null: none */
    /* Of Apache Kafka's topology description plugin; only kept, for a move back. */
    int32_t stored_description_epoch;
    int32_t failed_description_epoch;

    int32_t target_epoch;
    int64_t target_ms; /* wall clock; 0: unknown */

    /* Not stored: */
    struct streams_layout layout;
    int64_t layout_hash;
    bool has_layout;
    uint64_t layout_serial; /* the shard's metadata_serial that the layout is for */
    struct group_timer initial_delay;
    int32_t endpoints_epoch;
    struct slice shutdown_by; /* the member that asked all to shut down; null: none did */
    struct map ids;           /* the set of interned subtopology ids */
    struct arena ids_arena;
};

extern const struct group_type STREAMS_TYPE;

/* ---- group.c ---- */

void streams_group_init(struct group *g);
void streams_group_free(struct group *g);
/* "Empty", "NotReady", "Assigning", "Reconciling" or "Stable". */
const char *streams_group_state(const struct streams_group *sg);
/* A copy of a subtopology's id that lives as long as the group. */
struct slice streams_group_intern(struct streams_group *sg, struct slice id);
void streams_group_intern_tasks(struct streams_group *sg, struct streams_tasks *set);

/* ---- member.c ---- */

struct streams_member *streams_member_find(const struct streams_group *sg, struct slice id);
void *streams_member_new(struct group *g, struct slice id);
/* Takes it out of the group and frees it; its tasks are free. */
void streams_member_remove(struct streams_member *m);
bool streams_member_has_endpoint(const struct streams_member *m);
/* If it has an endpoint, all members get the partitions of all endpoints again. */
void streams_member_endpoint_changed(const struct streams_member *m);
/* `endpoint` NULL: none. */
void streams_member_set_endpoint(struct streams_member *m,
                                 const struct wire_streams_endpoint *endpoint);
/* Returns whether they have changed. */
bool streams_member_set_tags(struct streams_member *m, const struct wire_streams_key_value *tags,
                             int32_t count);
/* Keeps those of the topology's subtopologies. */
void streams_member_set_offsets(struct streams_member *m, struct streams_offsets *to,
                                const struct wire_streams_task_offset *offsets, int32_t count);
/* Its session begins again. */
void streams_member_touch(struct step *s, struct streams_member *m);
/* Starts or cancels the time that it has to revoke tasks, according to its state. */
void streams_member_time_revocation(struct step *s, struct streams_member *m);

/* ---- check.c ---- */

/* A heartbeat that is well formed. Its sets borrow from the request. */
struct streams_heartbeat {
    const struct group_request *rq;
    const struct wire_streams_group_heartbeat_request *body;
    struct streams_topology *topology; /* of a join; NULL once the group has taken it */
    struct streams_tasks owned;
    bool reports_owned;
};

/* streams_heartbeat_fini() must follow in any case. Errors, with a sentence in `*why`, made in
 * `arena`: INVALID_REQUEST, STREAMS_INVALID_TOPOLOGY. */
enum err MUST_USE streams_heartbeat_init(struct streams_heartbeat *h,
                                         const struct group_request *rq, struct arena *arena,
                                         struct slice *why);
void streams_heartbeat_fini(struct streams_heartbeat *h);

/* ---- heartbeat.c ---- */

void streams_heartbeat_handle(struct step *s, const struct group_request *rq);

/* ---- advance.c: each function adds its records to the change ---- */

/* Brings the layout up to date with the metadata; the group must have a topology. */
void streams_group_update_layout(struct streams_group *sg);
/* Raises the group's epoch if `members_changed`, or if topics or settings have changed, and
 * computes the target if it is behind. Returns why that has to wait, or NULL. */
const char *streams_group_advance(struct group_change *c, bool members_changed);
/* Removes the member, and raises the group's epoch. */
void streams_group_remove(struct group_change *c, struct streams_member *m);
/* Timers: */
void streams_group_initial_delay_ended(struct step *s, struct streams_group *sg);
void streams_member_expel(struct step *s, struct streams_member *m, const char *why);

/* ---- reconcile.c ---- */

/* One step towards the member's target. `owned` NULL: it did not say what it owns. */
struct streams_progress {
    bool changed;       /* anything in the record of its current assignment */
    bool tasks_changed; /* what it is assigned */
};
struct streams_progress streams_reconcile(struct streams_member *m,
                                          const struct streams_tasks *owned);

/* ---- response.c: everything is copied to `arena` ---- */

/* For a member that has joined or stays. `delay`: from streams_group_advance(). */
struct wire_streams_group_heartbeat_response *
streams_response_new(const struct streams_heartbeat *h, const struct streams_member *m,
                     const char *delay, struct arena *arena);
void streams_response_add_tasks(struct wire_streams_group_heartbeat_response *r,
                                const struct streams_member *m, struct arena *arena);

/* ---- records.c, replay.c ---- */

enum streams_key {
    STREAMS_KEY_GROUP = 17,
    STREAMS_KEY_MEMBER = 19,
    STREAMS_KEY_TARGET_EPOCH = 20,
    STREAMS_KEY_TARGET = 21,
    STREAMS_KEY_CURRENT = 22,
    STREAMS_KEY_TOPOLOGY = 23,
};

/* The keys of LastAssignmentConfigs. */
#define STREAMS_CONFIG_STANDBYS "num.standby.replicas"
#define STREAMS_CONFIG_TAGS "rack.aware.assignment.tags"

/* The value of the member's record, made in `arena`. */
struct slice streams_member_value(const struct streams_member *m, struct arena *arena);
/* Each adds to `p`. */
void streams_record_group(const struct streams_group *sg, struct group_pending_append *p);
void streams_record_topology(const struct streams_group *sg, struct group_pending_append *p);
void streams_record_target_epoch(const struct streams_group *sg, struct group_pending_append *p);
void streams_record_member(const struct streams_member *m, struct group_pending_append *p);
void streams_record_target(const struct streams_member *m, struct group_pending_append *p);
void streams_record_current(const struct streams_member *m, struct group_pending_append *p);
void streams_record_all(const struct group *g, struct group_pending_append *p);
void streams_tombstones_member(const struct streams_member *m, struct group_pending_append *p);
void streams_tombstones_group(const struct group *g, struct group_pending_append *p);

extern const struct group_record_type STREAMS_RECORDS[];

#endif
