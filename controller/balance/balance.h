/* The balancer: which replicas the active controller moves by itself (craft.balancer.enable). Pure;
 * controller/balancer.h drives it.
 *
 *     on a thread, every second:   balance_round(&balance, &input, &arena, &outcome);
 *     then, for each step:         decide_balance_step(in, &outcome.steps[i], out);
 *
 * A round reviews the balancer's running moves, checks the cluster's health (enum balance_state),
 * makes a plan if one is due, and begins the plan's next moves. A plan has the first of these goals
 * for which anything can move:
 *
 *     repair    replace the replicas of dead brokers and failed disks, in as many racks as before
 *     relieve   bring disks that are craft.balancer.disk.percent full 5 points below that
 *     even      as `craft rebalance`, but bytes only when brokers differ by a tenth of a disk
 *
 * Only evening out needs a healthy cluster.
 *
 * Moves do not oscillate. A plan is carried out whole, unless its reason or its targets go or a
 * more urgent goal appears, and the planner finds no move in a cluster that is as it planned. No
 * plan fills a disk beyond 10 points below the limit, so no move makes a relief necessary.
 *
 * The only durable state is the marks of running moves (metadata/moves.h) and the time at which
 * each broker was fenced (metadata_broker.since, which no other decision uses). Reports and the
 * plan are soft state, which the next controller rebuilds.
 */
#ifndef CONTROLLER_BALANCE_BALANCE_H
#define CONTROLLER_BALANCE_BALANCE_H

#include "base/map.h"
#include "controller/decide/decision.h"
#include "planner/plan.h"
#include "proto/kafka/messages.h"

/* ---- settings ---- */

struct balance_config {
    bool is_enabled;
    int64_t interval_ms;
    int64_t dead_ms; /* -1: no broker is ever dead */
    int64_t disk_percent;
    int64_t moves_max;
    struct metadata_ids drained;
};

bool balance_is_enabled(const struct settings *given, const struct metadata_image *image);
struct balance_config balance_config_of(const struct settings *given,
                                        const struct metadata_image *image, struct arena *arena);

/* ---- what brokers report ---- */

/* The latest report of each broker. Zeroed: none. */
struct balance_reports {
    struct map by_broker;
};

/* Copies the disks and sizes of a heartbeat, if it has any. */
void balance_reports_note(struct balance_reports *reports,
                          const struct wire_broker_heartbeat_request *request, int64_t now_ms);

/* Moves all of `from` into `to`. */
void balance_reports_take(struct balance_reports *to, struct balance_reports *from);

void balance_reports_clear(struct balance_reports *reports);

/* ---- status ---- */

enum balance_state {
    BALANCE_OFF,
    BALANCE_BALANCED,
    BALANCE_MOVING,
    BALANCE_PENDING, /* until the next plan */
    /* Nothing is evened out; in the order in which they are checked. */
    BALANCE_MIGRATION,
    BALANCE_KAFKA,
    BALANCE_RESTART,
    BALANCE_MANY_DOWN,
    BALANCE_BROKER_DOWN,
    BALANCE_NO_SIZES,
    BALANCE_OFFLINE,
    BALANCE_UNDER_REPLICATED,
    /* The last plan found no move for what is wrong. */
    BALANCE_CANNOT_REPAIR,
    BALANCE_NO_SPACE,
    BALANCE_REASSIGNMENT, /* an operator's is running: only repair and relief go on */
    BALANCE_STATES,
};

/* "under-replicated": in metrics, the log and `craft rebalance status`. */
const char *balance_state_name(enum balance_state state);

struct balance_status {
    enum balance_state state;
    char detail[400]; /* a sentence; it may name a topic */
    int32_t running;
    int32_t planned; /* moves that have not begun */
};

/* ---- rounds ---- */

enum balance_goal { BALANCE_EVEN, BALANCE_RELIEVE, BALANCE_REPAIR }; /* by urgency */

struct balance_plan {
    struct arena arena;
    enum balance_goal goal;
    bool is_fallback; /* its targets may lag or have just restarted */
    struct balance_move *moves;
    size_t count;
    size_t next;
};

/* What one round leaves for the next. Zeroed at first. */
struct balance {
    struct balance_reports reports;
    struct balance_plan plan;
    int64_t plan_after_ms;  /* an interval after this the next plan may be made */
    bool has_seen_operator; /* an operator's reassignment: no even plan until `even_from_ms` */
    int64_t even_from_ms;
    int64_t planned_ms;
    /* What the plan of `planned_ms` has found, if that still counts. */
    enum { BALANCE_UNPLANNED, BALANCE_FOUND_MOVES, BALANCE_FOUND_NOTHING } found;
    enum balance_goal need; /* the most urgent one of the last round */
};

void balance_fini(struct balance *b);

/* Times are monotonic, but for `wall_ms`, which is compared with the timestamps of the log. */
struct balance_input {
    const struct metadata_image *image;
    struct balance_config config;
    struct metadata_ids starting; /* fenced brokers that send heartbeats: they are not dead */
    int64_t active_since_ms;
    int64_t now_ms;
    int64_t wall_ms;
    struct move_interrupt interrupt; /* of a plan */
};

struct balance_step {
    enum { BALANCE_BEGIN, BALANCE_CANCEL, BALANCE_FINISH } kind;
    struct slice mark; /* its name */
    struct slice reason;
    /* Of BALANCE_BEGIN. */
    struct uuid topic_id;
    int32_t index;
    struct metadata_ids origin;
    struct metadata_ids target;
};

/* The steps are in the arena of the round, and borrow from its image and from `struct balance`. */
struct balance_outcome {
    struct balance_step *steps;
    size_t step_count;
    struct balance_status status;
};

/* Takes O(partitions), and with a plan much longer. */
void balance_round(struct balance *b, const struct balance_input *in, struct arena *arena,
                   struct balance_outcome *out);

/* The records of one step, in one batch; none if the image has changed so that it no longer fits.
 * They do not borrow from the step. */
void decide_balance_step(const struct decide_input *in, const struct balance_step *step,
                         struct decision *out);

#endif
