/* Replicas that keep sending fetches or pre-votes to this follower although they know its epoch:
 * they cannot reach the leader. The follower's own fetches name them to the leader. */
#ifndef RAFT_NODE_SEEKERS_H
#define RAFT_NODE_SEEKERS_H

#include "base/arena.h"
#include "base/map.h"

/* Zeroed: there are none. */
struct node_seekers {
    struct map by_id;
    int32_t epoch;
};

void node_seekers_clear(struct node_seekers *seekers);

void node_seekers_note(struct node_seekers *seekers, int32_t epoch, int32_t id, int64_t now_ms);

struct node_seekers_query {
    int32_t epoch;
    int64_t now_ms;
    int64_t fetch_timeout_ms;
};

/* Those that have been looking for a fetch timeout; returns how many. Forgets those that have not
 * come for three. */
int32_t node_seekers_list(struct node_seekers *seekers, struct node_seekers_query query,
                          struct arena *arena, int32_t **ids);

#endif
