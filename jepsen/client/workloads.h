/* The table of workloads. */
#ifndef JEPSEN_CLIENT_WORKLOADS_H
#define JEPSEN_CLIENT_WORKLOADS_H

#include "jepsen/client/workload.h"

const struct workload *workload_find(const char *name);
void workload_print_all(void);

extern const struct workload workload_append;
extern const struct workload workload_txn;
extern const struct workload workload_eos;
extern const struct workload workload_queue;
extern const struct workload workload_registers;
extern const struct workload workload_topics;
extern const struct workload workload_offsets;

#endif
