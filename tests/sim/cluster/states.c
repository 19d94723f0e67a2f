/* The table of states and faults; see states.h. */
#include "tests/sim/cluster/states.h"

const char *const sim_state_names[SIM_STATES] = {"roll",  "truncation", "swap",     "move",  "trim",
                                                 "flush", "checkpoint", "snapshot", "replay"};
const char *const sim_log_kind_names[SIM_LOG_KINDS] = {"plain",  "compacted",   "synced",
                                                       "tiered", "coordinator", "metadata"};
const char *const sim_aimed_fault_names[SIM_AIMED_FAULTS] = {"kill", "power", "error"};

/* Plain topics and the metadata log are neither compacted nor journaled. A tiered log is compacted
 * in the object store. */
bool sim_state_is_possible(enum sim_state state, enum sim_log_kind kind)
{
    if (state == SIM_STATE_SWAP || state == SIM_STATE_REPLAY) {
        return kind != SIM_LOG_PLAIN && kind != SIM_LOG_METADATA &&
               (state != SIM_STATE_SWAP || kind != SIM_LOG_TIERED);
    }
    return state != SIM_STATE_MOVE || kind != SIM_LOG_METADATA;
}

void sim_coverage_add(struct sim_coverage *sum, const struct sim_coverage *more)
{
    for (int state = 0; state < SIM_STATES; state++) {
        for (int kind = 0; kind < SIM_LOG_KINDS; kind++) {
            for (int fault = 0; fault < SIM_AIMED_FAULTS; fault++) {
                sum->struck[state][kind][fault] += more->struck[state][kind][fault];
            }
        }
    }
}

static void print_row(const struct sim_coverage *coverage, enum sim_state state,
                      enum sim_aimed_fault fault, struct buf *out)
{
    buf_printf(out, "%-11s%-6s", sim_state_names[state], sim_aimed_fault_names[fault]);
    for (enum sim_log_kind kind = 0; kind < SIM_LOG_KINDS; kind++) {
        if (sim_state_is_possible(state, kind)) {
            buf_printf(out, "%12" PRIu64, coverage->struck[state][kind][fault]);
        } else {
            buf_printf(out, "%12s", "-");
        }
    }
    buf_put_str(out, "\n");
}

void sim_coverage_print(const struct sim_coverage *coverage, struct buf *out)
{
    static const struct sim_coverage none;
    if (memcmp(coverage, &none, sizeof none) == 0) {
        return;
    }
    buf_printf(out, "%-11s%-6s", "state", "fault");
    for (int kind = 0; kind < SIM_LOG_KINDS; kind++) {
        buf_printf(out, "%12s", sim_log_kind_names[kind]);
    }
    buf_put_str(out, "\n");
    for (enum sim_state state = 0; state < SIM_STATES; state++) {
        for (enum sim_aimed_fault fault = 0; fault < SIM_AIMED_FAULTS; fault++) {
            print_row(coverage, state, fault, out);
        }
    }
}

bool sim_coverage_suffices(const struct sim_coverage *coverage, uint64_t runs, struct buf *why)
{
    size_t len = why->len;
    for (enum sim_state state = 0; state < SIM_STATES && runs >= SIM_LONG_SEARCH_RUNS; state++) {
        for (enum sim_log_kind kind = 0; kind < SIM_LOG_KINDS; kind++) {
            for (int fault = 0; fault < SIM_AIMED_FAULTS; fault++) {
                if (sim_state_is_possible(state, kind) &&
                    coverage->struck[state][kind][fault] == 0) {
                    buf_printf(why, "an aimed fault never struck: %s %s %s\n",
                               sim_state_names[state], sim_log_kind_names[kind],
                               sim_aimed_fault_names[fault]);
                }
            }
        }
    }
    return why->len == len;
}
