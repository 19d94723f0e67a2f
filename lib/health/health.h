/* The evaluation of a cluster's health: what is wrong, which node is at fault, and whether a node
 * may stop now. `craft doctor`, `may-stop`, `upgrade plan` and `migrate`, the console, the metrics
 * and /health/may-stop all call it, on the facts of facts.h. What a node can tell about itself
 * without a request, for its probes and for systemd, is in probes.h. mirrors.h sums up a mirror.
 *
 * A finding blames the cause and not those that suffer from it (blame.c). What was not observed is
 * never taken to be well: a check then says that it could not run, and a node may not stop.
 *
 * Pure. Results live in the caller's arena and borrow nothing from the facts. */
#ifndef HEALTH_HEALTH_H
#define HEALTH_HEALTH_H

#include "base/hint.h"
#include "health/facts.h"

/* A group is behind when a record has waited for this long. */
enum { HEALTH_GROUP_LAG_MS = 5 * 60 * 1000 };

/* In the order in which they are shown. */
enum health_check {
    HEALTH_CONNECT,
    HEALTH_ADDRESS,
    HEALTH_CONTROLLER,
    HEALTH_COORDINATOR,
    HEALTH_PARTITIONS,
    HEALTH_BROKER,
    HEALTH_LINK,
    HEALTH_FAILOVER,
    HEALTH_REPLICAS,
    HEALTH_DISK,
    HEALTH_DAMAGE,
    HEALTH_SET_ASIDE,
    HEALTH_STORE,
    HEALTH_MIRROR,
    HEALTH_GROUP,
    HEALTH_TRANSACTIONS,
    HEALTH_SETTINGS,
    HEALTH_AUTHORIZER,
    HEALTH_CLOCK,
    HEALTH_CERTIFICATE,
    HEALTH_CLIENT,
    HEALTH_CHECKS
};

enum health_severity { HEALTH_OK, HEALTH_UNCHECKED, HEALTH_WARNING, HEALTH_ERROR };

/* A command of a finding's advice, and the clause that leads to it. */
struct health_step {
    const char *text;
    const char *command; /* from hint_text() */
};

struct health_finding {
    enum health_check check;
    enum health_severity severity;
    const char *target;  /* "broker 2", a topic, a group */
    const char *problem; /* a stable name for those that have an alert of their own, or NULL */
    const char *text;
    const char *kind;   /* "group_idle"; NULL if it passes. tests/e2e/test_advice.py lists them */
    const char *advice; /* without a command; NULL: nothing is to be done */
    struct health_step *steps; /* the rest of the advice */
    size_t step_count;
    int32_t nodes[2]; /* blamed: none for a consequence, both ends for a single link */
    int32_t node_count;
};

/* Begins as `{.arena = …}`. */
struct health_report {
    struct arena *arena;
    const char *const *connection; /* of the commands in the advice; see base/hint.h */
    struct health_finding *items;
    size_t count;
    size_t exposed_topics; /* that can lose acknowledged records, chosen or not */
    size_t exposed_by[HEALTH_CAUSES];
};

/* Appends a finding for each check, also for those that pass. */
void health_evaluate(const struct health_facts *facts, struct health_report *report);

/* Only the part of it about clients that were refused for a request's version in the last hour. */
void health_find_refused_clients(const struct health_facts *facts, struct health_report *report);

/* Appends a finding that passes, and returns it until the next one is added. `target` is kept. */
struct health_finding *health_add(struct health_report *report, enum health_check check,
                                  const char *target, const char *fmt, ...) PRINTF_LIKE(4, 5);

/* Appends that a check could not run. */
void health_add_unchecked(struct health_report *report, enum health_check check, const char *target,
                          const char *why);

enum { HEALTH_NOBODY = -1 };

/* Turns a finding into a warning or an error that blames `node`, or HEALTH_NOBODY. */
void health_warn(struct health_finding *finding, const char *kind, int32_t node,
                 const char *advice);
void health_fail(struct health_finding *finding, const char *kind, int32_t node,
                 const char *advice);

/* Adds a command to the advice of the finding that was added last. `text` is kept. It says when to
 * run the command, and has the word "lose" or "delete" if records or offsets can go. */
void health_advise(struct health_report *report, const char *text, struct hint command);

/* Returns the advice with its steps as one line, or NULL if there is none. */
const char *health_advice_line(const struct health_finding *finding, struct arena *arena);

/* Sets `problem` of the finding that was added last. */
void health_name_problem(struct health_report *report, const char *problem);

size_t health_count(const struct health_report *report, enum health_severity severity);

/* "advertised address". Scripts and alerts depend on these names. */
const char *health_check_name(enum health_check check);

/* ---- may a node stop? ---- */

enum health_stop_verdict {
    HEALTH_STOP_SAFE,
    /* Its peers are well, but too few by design: a sole replica, min.insync.replicas that needs
     * every replica, or fewer than three voters. Or it has refused the certificate files that it
     * would start with. Waiting does not help. */
    HEALTH_STOP_OUTAGE,
    HEALTH_STOP_NOT_NOW, /* or it is not known */
};

struct health_stop {
    enum health_stop_verdict verdict;
    const char *reason;     /* NULL if it is safe. It names no topic, so anybody may read it */
    const char *partition;  /* one that the reason is about, or NULL */
    const char *unreserved; /* why the cluster grants this caller no lease, or NULL */
};

/* Safe: a controller is active, a majority of the voters remains, and each partition that has the
 * node in its ISR keeps min.insync.replicas members that are seen to work. It reserves nothing: two
 * nodes may each be safe to stop, and not both. */
struct health_stop health_may_stop(const struct health_facts *facts, int32_t node,
                                   struct arena *arena);

/* Reasons that a node also knows without a survey. */
#define HEALTH_REFUSED_FILES \
    "it has refused its new certificate files, and may not come back with them"
#define HEALTH_REFUSED_GROUPS "it has refused its groups file, and may not come back with it"

/* The version of craft that a node runs. Null: it did not respond, or does not report one. */
struct slice health_release_of(const struct health_facts *facts, int32_t id);

/* A caller that is about to stop a node. */
struct health_stop_request {
    int32_t node;
    bool accepts_outage;
    bool wants_lease;
};

/* health_may_stop(), but not while another node with one of the node's roles holds a lease to stop,
 * nor if the request for the node's own lease has failed. A cluster that has no leases, or none for
 * this principal, does not change the verdict: `unreserved` then says so. */
struct health_stop health_judge_stop(const struct health_facts *facts,
                                     const struct health_stop_request *request,
                                     struct arena *arena);

static inline bool health_stop_is_allowed(struct health_stop stop, bool accepts_outage)
{
    return stop.verdict == HEALTH_STOP_SAFE ||
           (stop.verdict == HEALTH_STOP_OUTAGE && accepts_outage);
}

#endif
