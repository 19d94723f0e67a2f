/* Workload append: sends and polls, one an operation. */
#include "jepsen/client/queue_draw.h"

static bool step(struct process *process)
{
    if (queue_draw_assignment(process)) {
        return true;
    }
    queue_draw(process, 1);
    return queue_operate(process);
}

const struct workload workload_append = {
    .name = "append",
    .help = "logs that are sent to and polled",
    .impatient = true,
    .stand_ins = ACTIVE_KEYS,
    .prepare = queue_prepare,
    .open = queue_open,
    .close = queue_close,
    .step = step,
    .final = queue_final,
};
