/* Notices that a copy of this controller runs, as on a cloned machine. Both have one node id and
 * one directory id, so one voter votes twice. Neither can tell which of them is the copy, so both
 * only report it.
 *
 * A voter takes its registration back (registration.h), so each sees the other replace it again and
 * again. A copy of the active controller cannot follow it, and sees no records. So a voter that
 * knows no leader offers its registration to the configured controllers, on a connection that only
 * a node with its own id accepts. If that succeeds, such a node is active. */
#ifndef CONTROLLER_COPIES_H
#define CONTROLLER_COPIES_H

#include "controller/registration.h"

enum { COPIES_HOST_BYTES = 256 };

struct copies {
    const struct registration *registration;
    struct net_timer timer;
    struct net_client *client; /* of the last probe, or NULL */
    int probed;                /* its index in the configured controllers */
    struct uuid registered;    /* in the committed image */
    struct uuid other;         /* the last other incarnation there */
    char other_host[COPIES_HOST_BYTES];
    int other_port;
    char own_source[COPIES_HOST_BYTES]; /* " (from ADDRESS)", or empty */
    char other_source[COPIES_HOST_BYTES];
    int64_t sightings; /* of that incarnation, in a row */
    int64_t sighted_ms;
};

/* `registration` is initialized. */
void controller_copies_init(struct copies *c, const struct registration *registration);

/* Ends the probes, which is all that needs freeing. */
void controller_copies_stop(struct copies *c);

/* Call it when the batch is in the committed image. */
void controller_copies_on_commit(struct copies *c, const struct node_batch *batch);
void controller_copies_on_leader(struct copies *c, bool is_known);

/* Returns the addresses of both processes, or NULL if no copy was seen lately. */
const char *controller_copies_describe(const struct copies *c, struct arena *arena);

#endif
