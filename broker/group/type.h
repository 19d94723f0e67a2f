/* The types of group, and what the rest of the shard needs of each.
 *
 * A group id has one type at a time. `struct group` holds what all types have (the id, offsets, the
 * Dead state) and the members of a classic group; every other type keeps its state in a structure
 * and a folder of its own. Such a group is Empty or Dead as far as `group->state` is concerned.
 *
 * A new type is a row of GROUP_TYPES (types.c), plus rows for its requests and timers in shard.c
 * and refuse.c. */
#ifndef BROKER_GROUP_TYPE_H
#define BROKER_GROUP_TYPE_H

#include "broker/group/private.h"

/* The sender of an OffsetCommit or TxnOffsetCommit. */
struct group_committer {
    struct slice group_id;
    struct slice member_id;
    struct slice instance_id;
    int32_t generation; /* or member epoch */
    int16_t version;
    bool transactional;
    int64_t expire_ms; /* of its offsets; -1: as the group's retention has it */
    /* Set by check_commit to the type's member if its epoch is behind: then each partition needs
     * may_commit, or the whole request gets `late_error`. */
    const void *late;
    enum err late_error;
};

/* One record that is being replayed. Its group and its member exist: after compaction the keys come
 * in any order, so a value creates them. A tombstone without them is skipped. */
struct group_replay {
    struct arena arena;
    struct group *g;
    void *member; /* the type's own; NULL: a record of the whole group */
    bool is_tombstone;
    struct slice bytes; /* of the value */
    const void *value;  /* decoded; zeroed for a tombstone */
};

/* A type of record whose key is a group id, or a group id and a member id. */
struct group_record_type {
    int16_t key;
    bool of_member;
    const struct wire_message *form;            /* of its value */
    enum err (*replay)(struct group_replay *r); /* Errors: CORRUPT */
};

struct group_type {
    const char *name; /* in ListGroups; also the protocol type, except for classic groups */
    /* Ends with a zeroed row. Records of types that no row has are skipped. */
    const struct group_record_type *records;
    /* The key whose tombstone removes the group. When a deletion commits, only this tombstone is
     * replayed. */
    int16_t last_key;
    /* Without offsets: commits and OffsetDelete get GROUP_ID_NOT_FOUND; it never expires. */
    bool has_offsets;
    /* Without members it is replaced by a classic group at a JoinGroup. */
    bool yields_to_classic;
    /* Release cf807b4 skipped its records, and so may have given its id to another group. At load
     * the later group displaces it. */
    bool was_skipped;

    const char *(*state)(const struct group *g); /* as ListGroups names it; not called when Dead */
    /* Gives this type to a classic group without members. */
    void (*init)(struct group *g);
    /* Returns the type's own member. The id must be new. */
    void *(*add_member)(struct group *g, struct slice id);
    /* The shard has been loaded: sessions begin. */
    void (*loaded)(struct step *s, struct group *g);
    /* Refuses the requests that the group holds with NOT_COORDINATOR. NULL: it holds none. */
    void (*unload)(struct step *s, struct group *g);
    /* Frees the type's structure and cancels its timers; the group is classic afterwards. */
    void (*free)(struct group *g);
    /* Some topic has been deleted; the shard may not have the new image yet. May be NULL. */
    void (*topics_deleted)(struct step *s, struct group *g);
    /* Handles a DeleteGroups that names only this group. NULL: its tombstones are all it takes. */
    void (*delete_alone)(struct step *s, struct group *g, const struct group_request *rq);

    /* Adds all records of the group, after a batch was lost (change.h). */
    void (*record_all)(const struct group *g, struct group_pending_append *p);
    /* Adds the tombstones of a group without members. */
    void (*tombstones)(const struct group *g, struct group_pending_append *p);

    /* These four only with has_offsets. Offsets of subscribed topics neither expire nor can be
     * deleted. */
    bool (*subscribes)(const struct group *g, struct slice topic);
    enum err (*check_commit)(const struct group *g, struct group_committer *c);
    bool (*may_commit)(const struct group_committer *c, struct slice topic, int32_t partition);
    /* For an OffsetFetch that names a member. NULL: anyone may fetch. */
    enum err (*check_fetch)(const struct group *g, struct slice member_id, int32_t epoch);

    /* Asserts the invariants; returns the number of requests that the group holds. */
    size_t (*verify)(const struct group *g);
    /* What a reload restores, in lines that end with a newline, in any order. */
    void (*dump)(const struct group *g, struct buf *out);
};

static inline const struct group_type *group_type_of(const struct group *g)
{
    return g->shard->types[g->type];
}

/* Or has. Consumers that choose their own partitions commit without joining. */
static inline bool group_had_members(const struct group *g)
{
    return g->type != GROUP_TYPE_CLASSIC || !slice_is_null(g->protocol_type);
}

/* As ListGroups names it. */
const char *group_listed_state(const struct group *g);

/* For a type's `init` and `free`. A group changes from or to classic only, which has no roster. */
void group_set_type(struct group *g, enum group_type_id type, struct group_roster *roster);

/* For replay: drops a group of another type than classic, but for its offsets. It may free `g`. */
void group_replay_remove(struct group *g);

/* The classic type's functions. */
enum err group_classic_check_commit(const struct group *g, struct group_committer *c);
size_t group_classic_verify(const struct group *g);
void group_classic_dump(const struct group *g, struct buf *out);

#endif
