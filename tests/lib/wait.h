/* How a unit test waits: it runs an event loop until a condition holds, and fails at a deadline.
 * Whole simulated clusters use HOUSE_UNTIL (house.h). */
#ifndef TESTS_LIB_WAIT_H
#define TESTS_LIB_WAIT_H

#include <check.h>

#include "net/loop/loop.h"

enum { WAIT_DEADLINE_US = 20 * 1000 * 1000, WAIT_STEP_MS = 10 };

/* `step` is a statement that runs the loop once, and whatever else must run beside it. */
#define WAIT_STEPPING(loop, condition, step) \
    do { \
        int64_t deadline_us_ = net_now_us(loop) + WAIT_DEADLINE_US; \
        while (!(condition)) { \
            if (net_now_us(loop) >= deadline_us_) { \
                ck_abort_msg("never: %s", #condition); \
            } \
            step; \
        } \
    } while (0)

#define WAIT_UNTIL(loop, condition) \
    WAIT_STEPPING(loop, condition, net_loop_step(loop, WAIT_STEP_MS))

#endif
