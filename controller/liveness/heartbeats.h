/* Sessions of brokers. SOFT STATE: it lives in the memory of the active controller, is not in the
 * log, and begins anew with each leader of the quorum, who grants every unfenced broker some time
 * to find it. This file only records what happens; decide/failover.h says when a broker is fenced.
 * Fenced brokers have a session without a deadline. */
#ifndef CONTROLLER_LIVENESS_HEARTBEATS_H
#define CONTROLLER_LIVENESS_HEARTBEATS_H

#include "base/map.h"
#include "controller/decide/brokers.h"
#include "controller/decide/failover_view.h"
#include "net/net.h"

struct heartbeats {
    struct net_loop *loop;
    const struct log *log;
    int64_t session_timeout_ms;
    int64_t grace_ms;
    int64_t discovery_ms; /* how long a living broker may take to find a new active controller */
    /* Something has happened that may call for a failover; `is_urgent`: a process may be gone. */
    void (*changed)(void *arg, bool is_urgent);
    /* A broker said that it has applied more, or its session ended; may be NULL. */
    void (*progress)(void *arg);
    /* Where that broker listens, borrowed until the loop turns; NULL: it is not known. */
    const struct metadata_endpoint *(*address)(void *arg, int32_t broker_id);
    /* How to dial it; NULL, or no function: plain. */
    const struct net_security *(*security)(void *arg, const struct metadata_endpoint *at);
    void *arg;

    /* Private, and zeroed at first. */
    struct map sessions; /* by broker id */
    int64_t begun_ms;    /* when this controller became active */
    int64_t resumed_ms;  /* see struct failover_view */
};

void controller_heartbeats_fini(struct heartbeats *h);

/* A standby has replayed this image. It probes the unfenced broker of each combined node until
 * that responds once, so that a refusal is proof as soon as it becomes active (reach.h). */
void controller_heartbeats_stand_by(struct heartbeats *h, const struct metadata_image *image);

/* This controller became active: all unfenced brokers of the image have a session from now on. */
void controller_heartbeats_begin(struct heartbeats *h, const struct metadata_image *image);

/* It is not active any more: all sessions are forgotten. */
void controller_heartbeats_clear(struct heartbeats *h);

/* A heartbeat or registration of a registered broker came over `conn`. False: the broker has moved
 * on to a newer connection, so this is a late message that it has given up. It changes nothing. */
struct heartbeat_contact {
    int32_t broker_id;
    int64_t broker_epoch;
    int64_t metadata_offset; /* that the broker has applied; -1: it did not say */
    int64_t committed;       /* the last offset that is committed now */
    struct net_conn *conn;
};
bool controller_heartbeats_touch(struct heartbeats *h, const struct heartbeat_contact *contact);

/* A fetch of the metadata log, by a broker or another replica. */
void controller_heartbeats_on_fetch(struct heartbeats *h, int32_t replica_id);

/* This controller was not running: all deadlines begin anew. */
void controller_heartbeats_renew(struct heartbeats *h);

/* Probes the listeners of unfenced brokers that have no connection (reach.h). */
void controller_heartbeats_probe(struct heartbeats *h);

/* Limits how often a broker's fetches cause work: true at most once per interval. */
bool controller_heartbeats_take_turn(struct heartbeats *h, int32_t broker_id, int64_t interval_ms);

/* The sessions as of now, in the arena; without a sender and standbys. */
struct failover_view controller_heartbeats_failover_view(const struct heartbeats *h,
                                                         const struct metadata_image *image,
                                                         struct arena *arena);

/* Has the broker registered with this controller, and not been unfenced since? */
bool controller_heartbeats_is_starting(const struct heartbeats *h, int32_t broker_id);

/* The state of a broker as of now; `offset`: end of the operation that brought it there. */
void controller_heartbeats_set_state(struct heartbeats *h, int32_t broker_id,
                                     enum decide_broker_state state, int64_t offset);

/* The broker is unregistered. */
void controller_heartbeats_forget(struct heartbeats *h, int32_t broker_id);

/* Is a process there behind this unfenced broker's session: is its connection open, and has the
 * session not expired? */
bool controller_heartbeats_is_live(const struct heartbeats *h, int32_t broker_id);

/* What is known of a broker's heartbeats; -1 where nothing is. */
struct heartbeat_view {
    int64_t age_ms;          /* since the last one */
    int64_t metadata_offset; /* that it has applied */
    int64_t behind_ms;       /* since it last had all that was committed */
};
struct heartbeat_view controller_heartbeats_view(const struct heartbeats *h, int32_t broker_id);

/* How far unfenced brokers have applied the log, one after the other: `size_t at = 0`; false at the
 * end. */
struct heartbeat_progress {
    int32_t broker_id;
    int64_t metadata_offset; /* -1: it has not said yet */
};
bool controller_heartbeats_next(const struct heartbeats *h, size_t *at,
                                struct heartbeat_progress *out);

/* What a decision about a heartbeat of this broker must know. */
struct decide_heartbeat_soft controller_heartbeats_soft(const struct heartbeats *h,
                                                        int32_t broker_id);

#endif
