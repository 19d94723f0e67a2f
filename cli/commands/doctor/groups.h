/* The facts that craft doctor adds to a survey, as they take many requests. A failure to get them
 * goes into the report. */
#ifndef CLI_COMMANDS_DOCTOR_GROUPS_H
#define CLI_COMMANDS_DOCTOR_GROUPS_H

#include "cli/client/cluster.h"
#include "health/health.h"

struct doctor {
    struct cli *cli;
    struct health_facts facts;
    struct health_report report;
};

void doctor_coordinator(struct doctor *d);
void doctor_groups(struct doctor *d);
void doctor_transactions(struct doctor *d);

#endif
