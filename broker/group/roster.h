/* The members of a group whose members have epochs (every type but classic), and who is admitted.
 *
 * A type's own member begins with a `struct group_roster_member`, so the maps hold both. */
#ifndef BROKER_GROUP_ROSTER_H
#define BROKER_GROUP_ROSTER_H

#include "broker/group/private.h"

enum {
    GROUP_EPOCH_JOIN = 0,
    GROUP_EPOCH_LEAVE = -1,
    GROUP_EPOCH_STATIC_LEAVE = -2, /* a static member that means to come back */
};

struct group_roster_member {
    struct slice id;
    struct slice instance_id; /* null: dynamic */
    struct slice rack_id;     /* null: none */
    struct slice client_id;
    struct slice client_host;
    int32_t epoch;
    int32_t previous_epoch;
    struct group_timer session;
};

/* Zeroed: empty. */
struct group_roster {
    struct map members; /* by id */
    struct map statics; /* by instance id */
};

void group_roster_member_init(struct group_roster_member *m, struct slice id);
/* It must not be in a roster. */
void group_roster_member_fini(struct group_roster_member *m);
void group_roster_member_set_epoch(struct group_roster_member *m, int32_t epoch);
/* Takes the client id and host of the request; true if they have changed. */
bool group_roster_member_set_client(struct group_roster_member *m, const struct group_request *rq);

/* It must be empty. */
void group_roster_fini(struct group_roster *roster);
/* The id must be new. */
void group_roster_add(struct group_roster *roster, struct group_roster_member *m);
/* Also ends its session. */
void group_roster_remove(struct group_roster *roster, struct group_roster_member *m,
                         struct heap *timers);
/* Of a member that is in the roster; null: it is dynamic. */
void group_roster_set_instance(struct group_roster *roster, struct group_roster_member *m,
                               struct slice instance_id);
/* All members in the order of their ids: pointers in `arena`, to be cast to the type's own. */
void *group_roster_sorted(const struct group_roster *roster, struct arena *arena);
/* Asserts the maps, and that every member has a session. */
void group_roster_verify(const struct group_roster *roster);

/* The sender of a heartbeat. */
struct group_applicant {
    struct slice member_id;
    struct slice instance_id; /* null: dynamic */
    int32_t epoch;            /* GROUP_EPOCH_JOIN is never fenced */
    bool joins;               /* may become a member */
    bool takes_over;          /* replaces a static member even if that has not left */
    /* The previous epoch is accepted, because a response may have been lost: the member owns
     * nothing that it should have given up. NULL: always. */
    bool (*may_lag)(const struct group_roster_member *m, const void *arg);
    const void *may_lag_arg;
    int32_t size_max;
};

struct group_admission {
    enum {
        GROUP_ADMIT_KNOWN,   /* it is `member` */
        GROUP_ADMIT_NEW,     /* the caller creates it */
        GROUP_ADMIT_REPLACE, /* the caller replaces the static `member` with it */
    } verdict;
    void *member;     /* the type's own */
    struct slice why; /* with an error; in the arena */
};

/* Changes nothing. Errors: UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, FENCED_INSTANCE_ID,
 * UNRELEASED_INSTANCE_ID, GROUP_MAX_SIZE_REACHED, INVALID_REQUEST. */
enum err MUST_USE group_roster_admit(const struct group_roster *roster, const struct group *g,
                                     const struct group_applicant *a, struct arena *arena,
                                     struct group_admission *out);

#endif
