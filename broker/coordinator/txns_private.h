/* What the files of broker/coordinator/txns.h share. */
#ifndef BROKER_TXNS_PRIVATE_H
#define BROKER_TXNS_PRIVATE_H

#include "base/map.h"
#include "broker/coordinator/state_log.h"
#include "broker/coordinator/txns.h"

/* One led partition of __transaction_state. */
struct txn_host {
    struct broker_txns *txns;
    struct state_log log;
    int32_t partition;
    int32_t epoch; /* of its leadership: the coordinator epoch of its markers */
    struct txn_shard *shard;
    struct net_timer timer; /* the shard's deadline */
    struct list markers;    /* struct marker_part, in_host */
};

struct broker_txns {
    struct broker *broker;
    struct map hosts; /* struct txn_host, by partition */
    struct txn_markers *markers;
    struct txn_config config;
};

struct txn_time txn_now(struct broker *broker);

/* txns_effects.c: obeys `out` and clears it. */
void txn_host_obey(struct txn_host *host, struct txn_effects *out);

/* What state_log tells. */
void txn_host_append_done(void *arg, uint64_t append_id, enum err e);

/* ---- txn_markers.c: markers on their way to the leaders of their partitions ---- */

struct txn_markers *txn_markers_new(struct broker *broker);
void txn_markers_free(struct txn_markers *markers);

void txn_markers_send(struct txn_host *host, const struct txn_marker *marker);

/* Forgets those of a host that goes. */
void txn_markers_drop(struct txn_host *host);

/* There is a new image: those without a leader are tried again. */
void txn_markers_publish(struct txn_markers *markers);

#endif
