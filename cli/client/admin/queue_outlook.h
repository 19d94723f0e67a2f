/* What level 2 of craft's defaults (metadata/defaults.h) will change for a cluster's share groups.
 * Their settings are in no survey, so this queries them. */
#ifndef CLI_CLIENT_ADMIN_QUEUE_OUTLOOK_H
#define CLI_CLIENT_ADMIN_QUEUE_OUTLOOK_H

#include "cli/client/cluster.h"
#include "health/outlook.h"

/* Appends to the findings of health_outlook(), unless the cluster has that level or no queues. */
void queue_outlook(struct cli *cli, const struct health_facts *facts, struct health_report *report);

#endif
