/* What the checks of lib/health share. */
#ifndef HEALTH_PRIVATE_H
#define HEALTH_PRIVATE_H

#include "health/outlook.h"
#include "proto/kafka/diagnosis.h"

/* A disk operation that has run for this long hangs. */
enum { HEALTH_DISK_HUNG_MS = 5000 };

/* More than between any two regions. */
enum { HEALTH_ROUND_TRIP_SLOW_MS = 300 };

/* ---- what a node says of itself (conditions.c) ---- */

struct health_conditions {
    const struct wire_condition *items;
    int32_t count;
};

/* From its own response, or else as a peer has fetched them. */
struct health_conditions health_conditions_of(const struct health_facts *facts, int32_t id);

/* A NULL `detail` matches any. NULL: there is none. */
const struct wire_condition *health_find_condition(struct health_conditions conditions,
                                                   enum wire_condition_kind kind,
                                                   const char *detail);

/* Returns the node's condition of that kind with the highest value, which is that of its slowest
 * log directory if each has one. NULL: there is none. */
const struct wire_condition *health_condition_of(const struct health_facts *facts, int32_t id,
                                                 enum wire_condition_kind kind);

/* Those of the node in one role, as a broker has passed them on. */
struct health_conditions health_probed_conditions(const struct health_facts *facts, int32_t id,
                                                  bool is_controller);

/* It is at a connection limit, or has no descriptors. */
bool health_takes_no_connections(const struct health_facts *facts, int32_t id);

/* ---- the controllers' settings (settings.c) ---- */

/* The controllers that have reported settings and are no brokers, by id. */
struct metadata_ids health_dedicated_controllers(const struct health_facts *facts,
                                                 struct arena *arena);

/* The value is null for a setting that controllers do not report. */
struct health_setting health_controller_setting(const struct health_facts *facts, int32_t id,
                                                const char *name);

/* ---- who is at fault (blame.c) ---- */

enum health_fault {
    FAULT_NONE,
    FAULT_DOWN, /* nobody gets a response from it */
    FAULT_DISK, /* one of its disks hangs, is full or has failed */
    FAULT_CUT,  /* from two or more nodes */
    FAULT_SLOW, /* on two or more links, or by its own account */
};

struct health_node {
    int32_t id;
    bool is_controller;
    bool is_alive; /* somebody has had a response */
    enum health_fault fault;
    const char *peers; /* CUT and SLOW: "2, 3"; NULL if another finding names the cause */
    const struct wire_condition *slow_syncs; /* NULL, or a sync time that delays writes */
    /* By whether the target is a controller: a new connection of it, or to it, has worked. */
    bool is_accepted[2];
    bool accepts[2];
    size_t degree; /* scratch */
};

/* A bad link; there is at most one between two nodes. */
struct health_link {
    struct health_node *from; /* which has observed it */
    struct health_node *to;
    enum { LINK_DELAYS_ACKS, LINK_LAGS, LINK_SLOW, LINK_CUT } state;
    int64_t delay_ms; /* that `to` causes as a follower of `from`, or the round trip */
    bool is_refusal;
};

/* A probe that has failed for a known reason; see refusals.c. */
struct health_refusal {
    struct health_node *from;
    struct health_node *to;
    const struct wire_probed_link *probe;
};

bool health_is_refusal(const struct wire_probed_link *probe);

/* NULL: nothing tells its ends apart. */
struct health_node *health_refusal_culprit(const struct health_refusal *refusal);

struct health_blame {
    struct health_node **nodes;
    size_t node_count;
    struct health_link *links;
    size_t link_count;
    struct health_refusal *refusals;
    size_t refusal_count;
    bool has_fault; /* of any node, or a refusal */
};

struct health_blame health_blame(const struct health_facts *facts, struct arena *arena);
enum health_fault health_fault_of(const struct health_blame *blame, int32_t id);
bool health_is_cut(const struct health_blame *blame, int32_t a, int32_t b);

/* Is a probe of `from` refused by `to`, in that role? */
bool health_is_refused(const struct health_blame *blame, int32_t from, int32_t to,
                       bool is_controller);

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

static inline const char *health_number(const struct evaluation *e, int64_t number)
{
    return arena_printf(e->arena, "%" PRId64, number);
}

/* Reports a missing response, unless the API is lacking or the broker's silence is a finding. */
void health_note_missing(const struct evaluation *e, enum health_check check,
                         const struct health_broker *broker, enum err error);

/* Why the facts lack partitions that their source has, or NULL. */
const char *health_hidden_partitions(const struct health_facts *facts);

/* Adds the steps that give a topic so many replicas. */
void health_advise_replicas(struct health_report *report, struct slice topic, const char *factor);

/* Adds the steps after which this cluster's retention.ms applies to a topic, if it is mirrored. */
void health_advise_own_retention(const struct evaluation *e, struct slice topic);

void health_check_bootstrap(const struct evaluation *e);
void health_check_addresses(const struct evaluation *e);
void health_check_quorum(const struct evaluation *e);
void health_check_partitions(const struct evaluation *e);
void health_check_brokers(const struct evaluation *e);
void health_check_links(const struct evaluation *e);
void health_check_refusals(const struct evaluation *e);
void health_check_conditions(const struct evaluation *e);
void health_check_failovers(const struct evaluation *e);
void health_check_replicas(const struct evaluation *e);
void health_check_exposure(const struct evaluation *e);
void health_check_disks(const struct evaluation *e);
void health_check_set_aside(const struct evaluation *e);
void health_check_authorizers(const struct evaluation *e);
void health_check_store(const struct evaluation *e);
void health_check_mirrors(const struct evaluation *e);
void health_check_groups(const struct evaluation *e);
void health_check_transactions(const struct evaluation *e);
void health_check_settings(const struct evaluation *e);
void health_check_weak_lines(const struct evaluation *e);
void health_check_clocks(const struct evaluation *e);
void health_check_certificates(const struct evaluation *e);

#endif
