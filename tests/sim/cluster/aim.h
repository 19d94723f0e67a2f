/* Faults that wait for a state of a log (states.h) and strike before that state is durable.
 *
 *     aim MM STATE KIND kill|power|error [within N]
 *
 * The fault strikes once, on the first of the machines that reaches the state in a log of that
 * kind: in the sync that would end the state, or in the N-th change of the log's directory if that
 * comes earlier. `error` fails that call with EIO. If the machine may not crash then
 * (sim_may_crash()), the fault waits for the state to come again. Private to tests/sim/cluster/. */
#ifndef TESTS_SIM_CLUSTER_AIM_H
#define TESTS_SIM_CLUSTER_AIM_H

#include "tests/sim/cluster/world.h"

/* ---- aim.c ---- */

/* ERR_CONFIG: `why`. */
enum err sim_aim_check(const struct sim_order *order, struct buf *why) MUST_USE;
void sim_order_aim(struct sim_world *world, const struct sim_order *order);

/* For `calling` and `changing` of struct sim_fs_options. */
void sim_aim_note_call(struct sim_machine *m, enum sim_op op, const char *path);
void sim_aim_note_change(struct sim_machine *m, const struct sim_change *change);

/* ---- aim_window.c ---- */

enum { SIM_WINDOW_PATH_MAX = 300 };

/* The time from a change to the sync that makes it durable. */
struct sim_window {
    char dir[SIM_WINDOW_PATH_MAX]; /* in which that sync is awaited */
    uint32_t sync_ops;
    const char *sync_suffix;
    uint32_t kinds; /* a bit for each enum sim_log_kind of the log */
};

/* Does the change begin that state? Only then is `out` set. */
bool sim_window_opens(const struct sim_machine *m, const struct sim_change *change,
                      enum sim_state state, struct sim_window *out);

bool sim_window_covers(const struct sim_window *window, const char *path);
bool sim_window_closes(const struct sim_window *window, enum sim_op op, const char *path);

#endif
