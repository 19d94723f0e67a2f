/* Workload topics: they are created, altered, deleted and looked for. */
#include "jepsen/client/register.h"

static const struct register_kind kind = {
    .create = topic_create,
    .write = topic_write,
    .remove = topic_remove,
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

const struct workload workload_topics = {
    .name = "topics",
    .help = "topics: created, altered, deleted, looked for",
    .prepare = register_prepare,
    .open = topic_open,
    .close = register_close,
    .step = step,
    .final = final,
};
