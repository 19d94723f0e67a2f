/* The states of a log at which faults are aimed (aim.h), and the kinds of log.
 *
 * A state begins with a call on the simulated disk and ends with the sync that makes it durable.
 * The servers have no hooks for this. Private to tests/sim/cluster/. */
#ifndef TESTS_SIM_CLUSTER_STATES_H
#define TESTS_SIM_CLUSTER_STATES_H

#include "base/buf.h"

enum sim_state {
    SIM_STATE_ROLL,       /* a segment is created beside another */
    SIM_STATE_TRUNCATION, /* a segment loses batches, or is unlinked */
    SIM_STATE_SWAP,       /* a compacted segment is renamed to or from .swap */
    SIM_STATE_MOVE,       /* the copy in another log directory gets the partition's name */
    SIM_STATE_TRIM,       /* a segment is renamed to .deleted, and not for a swap */
    SIM_STATE_FLUSH,      /* a segment is synced, as in a journal checkpoint; other syncs follow */
    SIM_STATE_CHECKPOINT, /* a checkpoint file of the log or of its log directory is replaced */
    SIM_STATE_SNAPSHOT,   /* a snapshot of producers or of the metadata gets its name */
    SIM_STATE_REPLAY,     /* the journal of an earlier process is written back into a segment */
    SIM_STATES
};

/* A client's topic can be compacted, synced and tiered at once. It is plain if it is none. */
enum sim_log_kind {
    SIM_LOG_PLAIN,
    SIM_LOG_COMPACTED,
    SIM_LOG_SYNCED,
    SIM_LOG_TIERED,
    SIM_LOG_COORDINATOR,
    SIM_LOG_METADATA,
    SIM_LOG_KINDS
};

enum sim_aimed_fault { SIM_AIM_KILL, SIM_AIM_POWER, SIM_AIM_ERROR, SIM_AIMED_FAULTS };

/* As scenarios and reports spell them. */
extern const char *const sim_state_names[SIM_STATES];
extern const char *const sim_log_kind_names[SIM_LOG_KINDS];
extern const char *const sim_aimed_fault_names[SIM_AIMED_FAULTS];

bool sim_state_is_possible(enum sim_state state, enum sim_log_kind kind);

/* How often each fault has struck in each state. */
struct sim_coverage {
    uint64_t struck[SIM_STATES][SIM_LOG_KINDS][SIM_AIMED_FAULTS];
};

/* So many consecutive seeds aim each fault at each state of each kind at least 14 times. */
enum { SIM_LONG_SEARCH_RUNS = 2000 };

void sim_coverage_add(struct sim_coverage *sum, const struct sim_coverage *more);

/* Appends a table, unless nothing has struck. */
void sim_coverage_print(const struct sim_coverage *coverage, struct buf *out);

/* False if the search is long and a possible pair never occurred; `why` gets a line for each. */
bool sim_coverage_suffices(const struct sim_coverage *coverage, uint64_t runs, struct buf *why);

#endif
