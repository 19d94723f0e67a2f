/* Workload registers: settings of topics, created once, altered and read. */
#include "jepsen/client/register.h"

static const struct register_kind kind = {
    .create = topic_create,
    .write = topic_write,
    .read = topic_read,
};

static bool step(struct process *process)
{
    return register_step(process, &kind);
}

static bool final(struct process *process)
{
    return register_final(process, &kind);
}

const struct workload workload_registers = {
    .name = "registers",
    .help = "settings of topics: created, altered, read",
    .prepare = register_prepare,
    .open = topic_open,
    .close = register_close,
    .step = step,
    .final = final,
};
