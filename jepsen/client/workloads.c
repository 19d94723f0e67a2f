/* The table of workloads. */
#include "jepsen/client/workloads.h"

#include <stdio.h>

static const struct workload *const workloads[] = {
    &workload_append, &workload_txn,     &workload_eos,  &workload_registers,
    &workload_topics, &workload_offsets, &workload_queue};

const struct workload *workload_find(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(workloads); i++) {
        if (strcmp(workloads[i]->name, name) == 0) {
            return workloads[i];
        }
    }
    return NULL;
}

void workload_print_all(void)
{
    for (size_t i = 0; i < ARRAY_LEN(workloads); i++) {
        printf("  %-10s %s\n", workloads[i]->name, workloads[i]->help);
    }
}
