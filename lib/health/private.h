/* What the checks of lib/health share. */
#ifndef HEALTH_PRIVATE_H
#define HEALTH_PRIVATE_H

#include "health/health.h"

/* A disk operation that has run for this long hangs. */
enum { HEALTH_DISK_HUNG_MS = 5000 };

/* ---- who is at fault (blame.c) ---- */

enum health_fault {
    FAULT_NONE,
    FAULT_DOWN, /* nobody gets a response from it */
    FAULT_DISK, /* one of its disks hangs, is full or has failed */
    FAULT_CUT,  /* from two or more nodes */
    FAULT_SLOW, /* on two or more links */
};

struct health_node {
    int32_t id;
    bool is_controller;
    bool is_alive; /* somebody has had a response */
    enum health_fault fault;
    const char *peers; /* CUT and SLOW: "2, 3" */
    size_t degree;     /* scratch */
};

/* A bad link; there is at most one between two nodes. */
struct health_link {
    struct health_node *from; /* which has observed it */
    struct health_node *to;
    enum { LINK_LAGS, LINK_SLOW, LINK_CUT } state;
    int64_t delay_ms; /* the lag of `to` as a follower of `from`, or the round trip */
};

struct health_blame {
    struct health_node **nodes;
    size_t node_count;
    struct health_link *links;
    size_t link_count;
    bool has_fault; /* of any node */
};

struct health_blame health_blame(const struct health_facts *facts, struct arena *arena);
enum health_fault health_fault_of(const struct health_blame *blame, int32_t id);
bool health_is_cut(const struct health_blame *blame, int32_t a, int32_t b);

/* No fault of either end explains it. */
static inline bool health_link_is_unexplained(const struct health_link *link)
{
    return link->from->fault == FAULT_NONE && link->to->fault == FAULT_NONE;
}

/* ---- the checks ---- */

struct evaluation {
    const struct health_facts *facts;
    struct health_blame blame;
    struct health_report *report;
    struct arena *arena;
};

/* "broker 2", which a combined node is too, or "controller 3001". */
const char *health_node_name(const struct evaluation *e, int32_t id);

/* Reports a missing response, unless the API is lacking or the broker's silence is a finding. */
void health_note_missing(const struct evaluation *e, enum health_check check,
                         const struct health_broker *broker, enum err error);

/* Why the facts lack partitions that their source has, or NULL. */
const char *health_hidden_partitions(const struct health_facts *facts);

void health_check_bootstrap(const struct evaluation *e);
void health_check_addresses(const struct evaluation *e);
void health_check_quorum(const struct evaluation *e);
void health_check_partitions(const struct evaluation *e);
void health_check_brokers(const struct evaluation *e);
void health_check_links(const struct evaluation *e);
void health_check_replicas(const struct evaluation *e);
void health_check_disks(const struct evaluation *e);
void health_check_set_aside(const struct evaluation *e);
void health_check_authorizers(const struct evaluation *e);
void health_check_store(const struct evaluation *e);
void health_check_groups(const struct evaluation *e);
void health_check_transactions(const struct evaluation *e);
void health_check_settings(const struct evaluation *e);
void health_check_clocks(const struct evaluation *e);
void health_check_certificates(const struct evaluation *e);

#endif
