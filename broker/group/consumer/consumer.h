/* Consumer groups (KIP-848): the coordinator assigns, members reconcile. Private to broker/group/.
 *
 * A `struct group` has a `struct consumer_group` while its members speak this protocol; offsets and
 * the group's name stay where they are, so that a group can change its protocol and keep them.
 *
 * Three epochs: the group's (something that matters changed), the target assignment's (computed for
 * that group epoch), a member's (how far it has got). A heartbeat may move all three:
 *
 *     subscribe.c   did the member's subscription, or a topic it reads, change?  → group epoch + 1
 *     target.c      is the target older than the group?   → assign_*.c, target epoch = group epoch
 *     reconcile.c   one member, one step towards its target: first give up, then take what is free
 *
 * No partition is ever given to a member while another one may still read it: `owners` has every
 * partition that is assigned to a member or being revoked from it.
 *
 * Records are written and responses sent as broker/group/change.h describes.
 *
 * Members of the classic protocol live in such a group, too, while its members are migrated
 * (classic.c); convert.c changes the protocol of a whole group. */
#ifndef BROKER_GROUP_CONSUMER_CONSUMER_H
#define BROKER_GROUP_CONSUMER_CONSUMER_H

#include "broker/group/change.h"
#include "broker/group/patterns.h"
#include "broker/group/roster.h"
#include "broker/group/set.h"
#include "broker/group/subscriptions.h"
#include "broker/group/type.h"

/* ---- members and groups ---- */

/* The numbers are Kafka's, on disk. */
enum consumer_member_state {
    CONSUMER_MEMBER_STABLE = 0,
    CONSUMER_MEMBER_UNREVOKED = 1,  /* must first give up partitions */
    CONSUMER_MEMBER_UNRELEASED = 2, /* waits for partitions that others give up */
    CONSUMER_MEMBER_UNKNOWN = 127,  /* written by a later version */
};

/* What a member is given time for (its rebalance timeout). */
enum consumer_awaited { CONSUMER_AWAIT_REVOKE, CONSUMER_AWAIT_JOIN, CONSUMER_AWAIT_SYNC };

struct consumer_member {
    struct group_roster_member base;
    struct consumer_group *group;
    int32_t rebalance_timeout_ms;
    struct group_subscription topics; /* by name */
    struct slice regex;               /* null: none */
    struct slice assignor;            /* null: any */
    /* Of a member that speaks the classic protocol; else NULL. */
    struct group_protocols *classic_protocols;
    int32_t classic_session_timeout_ms;
    enum consumer_member_state state;
    struct group_set assigned;
    struct group_set revoking; /* told to give up, not confirmed yet */
    struct group_set target;
    struct group_timer rebalance;
    enum consumer_awaited awaited;
    int32_t awaited_epoch; /* of the member or the group when `rebalance` was armed */
};

/* A regular expression that members subscribe to, and the topics it means. */
struct consumer_regex {
    struct slice text;
    struct group_subscription topics;
    size_t members;                /* that have it */
    uint64_t metadata_seen;        /* shard->metadata_serial it was resolved for; 0: never */
    struct group_pattern *pattern; /* held; NULL until it is first needed */
    uint64_t result_seen;          /* the serial of the result that `topics` are from */
    uint64_t result_min; /* an older result may lack topics that the last coordinator assigned */
};

struct consumer_owner {
    struct group_partition partition;
    struct consumer_member *member;
    int32_t since; /* epoch with which the member got it */
};

enum { CONSUMER_ASSIGNORS = 2 };

struct consumer_group {
    struct group *group;
    int32_t epoch;
    int32_t target_epoch;
    int64_t assigned_ms;    /* wall clock of the target; 0: the next one need not wait */
    int64_t metadata_hash;  /* of the topics subscribed to, for the group epoch */
    uint64_t metadata_seen; /* shard->metadata_serial that the hash was compared with */
    struct group_roster roster;
    struct group_subscribed subscribed;
    struct map owners;                /* struct consumer_owner by partition */
    struct map regexes;               /* struct consumer_regex by text */
    size_t votes[CONSUMER_ASSIGNORS]; /* members that ask for each assignor */
};

/* group.c */
void consumer_group_init(struct group *g);
void consumer_group_free(struct group *g);
/* The shard is loaded: sessions begin. */
void consumer_group_loaded(struct step *s, struct group *g);
/* No member, target epoch behind, members behind, all well: "Empty" … "Stable". */
const char *consumer_group_state(const struct group *g);

/* member.c */
struct consumer_member *consumer_member_new(struct slice id);
struct consumer_member *consumer_member_find(const struct consumer_group *cg, struct slice id);
struct consumer_member *consumer_member_of_instance(const struct consumer_group *cg,
                                                    struct slice instance_id);
void consumer_member_add(struct consumer_group *cg, struct consumer_member *m);
/* A new member, in the group. */
void *consumer_member_create(struct group *g, struct slice id);
/* Takes it out and frees it; its partitions are free. */
void consumer_member_remove(struct consumer_member *m);
/* Replaces what the member has; keeps `owners` true. */
void consumer_member_set_partitions(struct consumer_member *m, struct group_set take_assigned,
                                    struct group_set take_revoking);
/* With which epoch did the member get the partition, that it has? -1: it has it not. */
int32_t consumer_member_since(const struct consumer_member *m, const struct group_partition *p);
void consumer_member_set_since(struct consumer_member *m, const struct group_partition *p,
                               int32_t epoch);
/* Sorts and removes what comes twice; true if that differs from what it had. */
bool consumer_member_set_topics(struct consumer_member *m, const struct slice *names, size_t count);
/* Takes the new regular expression, counted in the group; null: none. True if it differs. */
bool consumer_member_set_regex(struct consumer_member *m, struct slice regex);
bool consumer_member_is_reconciled(const struct consumer_member *m);
void consumer_member_touch(struct step *s, struct consumer_member *m);
void consumer_member_await(struct step *s, struct consumer_member *m, enum consumer_awaited what);

/* ---- one change (change.c) ---- */

struct consumer_change {
    struct step *s;
    struct consumer_group *cg;
    struct group_pending_append *append;
    const struct consumer_assignor
        *preferred; /* before the member spoke; NULL: it has no new say */
};

void consumer_change_begin(struct consumer_change *c, struct step *s, struct group *g);
/* Writes the records, and the whole group if a batch of it was lost; the answer `body` (in
 * c->append's arena) waits for them, or for those before them. `rq` NULL: nobody waits for an
 * answer. */
void consumer_change_finish(struct consumer_change *c, const struct group_request *rq, void *body);
/* Forgets the change; there must be no record in it. */
void consumer_change_drop(struct consumer_change *c);

/* Removes the member with its records; the group's epoch moves. */
void consumer_change_remove(struct consumer_change *c, struct consumer_member *m);
/* After members were removed: an all-classic rest goes back to the classic protocol. */
void consumer_change_maybe_downgrade(struct consumer_change *c);

/* ---- the rules ---- */

/* subscribe.c: resolves regular expressions; true if what the members subscribe to is not what the
 * present target epoch was computed for. Errors of expressions: consumer_regex_check(). */
bool consumer_subscriptions_changed(struct consumer_group *cg);
/* False while the topics of an expression are not known. They are not stored, so an assignment that
 * a new coordinator computed meanwhile would revoke them. */
bool consumer_regexes_are_resolved(const struct consumer_group *cg);
/* Checks the expression that a heartbeat brings, or else the one that its member has.
 * INVALID_REGULAR_EXPRESSION with a text made in `arena`: it is none, or too costly to match.
 * COORDINATOR_LOAD_IN_PROGRESS: a new expression, or a member that joins, waits for a scan. */
enum err consumer_regex_check(const struct group_shard *shard,
                              const struct wire_consumer_group_heartbeat_request *body,
                              struct arena *arena, struct slice *why);
/* The topics of a member that exist, each once, sorted by id. */
const struct group_known_topic *consumer_member_topics(const struct consumer_member *m,
                                                       struct arena *arena, size_t *count);

/* target.c: computes the target for the group's epoch, writes what changed. */
void consumer_target_update(struct consumer_change *c);

/* assignors.c: the member's vote, counted in the group; null: none. */
void consumer_member_set_assignor(struct consumer_member *m, struct slice name);
/* The most wanted assignor of the members, else the first of the configuration. */
const struct consumer_assignor *consumer_group_assignor(const struct consumer_group *cg);

/* reconcile.c: one step of the member towards its target. `owned` NULL: the member did not say what
 * it owns. True if anything changed. */
bool consumer_reconcile(struct consumer_member *m, const struct group_set *owned);

/* assign_uniform.c, assign_range.c. Members are in the order of their ids; `topics` are those
 * that any of them reads. */
struct consumer_subscriber {
    struct slice name;                      /* instance id, else member id */
    const struct group_known_topic *topics; /* sorted by id */
    size_t topics_count;
    const struct group_set *before; /* the former target */
    struct group_set target;        /* out: filled, not sorted */
};
struct consumer_assignor {
    const char *name;
    void (*assign)(struct consumer_subscriber *members, size_t count, struct group_resolved topics);
};
void consumer_assign_uniform(struct consumer_subscriber *members, size_t count,
                             struct group_resolved topics);
void consumer_assign_range(struct consumer_subscriber *members, size_t count,
                           struct group_resolved topics);
/* NULL: no such. Names as in configurations ("uniform", or the class name that Kafka takes too). */
const struct consumer_assignor *consumer_assignor_find(struct slice name);
/* The usual case, in which an assignment need not look at each member for each topic. */
bool consumer_subscribers_read_all(const struct consumer_subscriber *members, size_t count,
                                   struct group_resolved topics);
bool consumer_subscriber_reads(const struct consumer_subscriber *m, struct uuid topic);

/* ---- records (records.c): each function adds its own to `p` ---- */

enum {
    CONSUMER_KEY_GROUP = 3,
    CONSUMER_KEY_MEMBER = 5,
    CONSUMER_KEY_TARGET_EPOCH = 6,
    CONSUMER_KEY_TARGET = 7,
    CONSUMER_KEY_CURRENT = 8,
};

/* The value of the member's record, made in `arena`. */
struct slice consumer_member_value(const struct consumer_member *m, struct arena *arena);

void consumer_record_group(const struct consumer_group *cg, struct group_pending_append *p);
void consumer_record_member(const struct consumer_member *m, struct group_pending_append *p);
void consumer_record_target_epoch(const struct consumer_group *cg, struct group_pending_append *p);
void consumer_record_target(const struct consumer_member *m, struct group_pending_append *p);
void consumer_record_current(const struct consumer_member *m, struct group_pending_append *p);
/* Tombstones of the member's three records, of the group's two. */
void consumer_tombstones_member(const struct consumer_member *m, struct group_pending_append *p);
void consumer_tombstones_group(const struct group *g, struct group_pending_append *p);
void consumer_record_all(const struct group *g, struct group_pending_append *p);
/* replay.c */
extern const struct group_record_type CONSUMER_RECORDS[];

/* ---- requests ---- */

void consumer_heartbeat_handle(struct step *s, const struct group_request *rq);

/* expel.c: a timer of the member fired. */
void consumer_member_session_expired(struct step *s, struct consumer_member *m);
void consumer_member_rebalance_expired(struct step *s, struct consumer_member *m);

/* admit.c: creates the member, or finds it and checks its epoch. `*why` says what is wrong.
 * Errors: UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID,
 * GROUP_MAX_SIZE_REACHED. */
struct consumer_joiner {
    struct slice member_id;
    struct slice instance_id; /* null: dynamic */
    int32_t epoch;
    const struct group_set *owned; /* NULL: not said */
    bool joins;                    /* may be made */
    bool classic;                  /* by JoinGroup, which has no epoch */
};
enum err consumer_member_admit(struct consumer_change *c, const struct consumer_joiner *j,
                               struct consumer_member **out, struct slice *why);

/* The steps after a member's subscription: epoch, target, reconciliation, with their records. */
void consumer_change_advance(struct consumer_change *c, struct consumer_member *m,
                             const struct group_set *owned, bool bump);

/* classic.c: members of the classic protocol in a group that has consumer members. */
void consumer_classic_join(struct step *s, const struct group_request *rq, struct group *g);
void consumer_classic_sync(struct step *s, const struct group_request *rq, struct group *g);
void consumer_classic_heartbeat(struct step *s, const struct group_request *rq, struct group *g);
void consumer_classic_leave(struct step *s, const struct group_request *rq, struct group *g);

/* group.c: may this member commit, or fetch, offsets of the group? Errors: UNKNOWN_MEMBER_ID,
 * STALE_MEMBER_EPOCH, ILLEGAL_GENERATION. */
enum err consumer_offsets_allowed(const struct consumer_group *cg, struct slice member_id,
                                  int32_t epoch);
/* Has it had the partition since an epoch that it knows? Then it may commit, although it has not
 * heard of the newest epoch yet (KIP-1251). */
bool consumer_member_reads(const struct consumer_member *m, int32_t epoch, struct slice topic,
                           int32_t partition);

/* protocol.c: the opaque bytes of classic consumers. Errors: INCONSISTENT_GROUP_PROTOCOL. */
enum err MUST_USE consumer_read_subscription(struct slice bytes, struct arena *arena,
                                             struct wire_consumer_protocol_subscription *out);
enum err MUST_USE consumer_read_assignment(struct slice bytes, const struct group_shard *shard,
                                           struct group_set *out);
bool consumer_assignment_has_user_data(struct slice bytes);
struct group_set consumer_owned_of(const struct wire_consumer_protocol_subscription *subscription,
                                   const struct group_shard *shard);
/* In the version that the member's own bytes have. */
struct slice consumer_write_assignment(const struct consumer_member *m, struct arena *arena);

/* convert.c: a classic group is about to take its first member of the new protocol. Errors, after
 * which it is unchanged: GROUP_ID_NOT_FOUND, GROUP_MAX_SIZE_REACHED, INVALID_REQUEST. */
enum err MUST_USE consumer_upgrade(struct consumer_change *c, struct group *g,
                                   const struct wire_consumer_group_heartbeat_request *join,
                                   struct slice *why);

/* verify.c */
size_t consumer_group_verify(const struct group *g);

/* type.c */
extern const struct group_type CONSUMER_TYPE;

#endif
