/* Surveys of the cluster's health, for commands that block. */
#ifndef CLI_CLIENT_ADMIN_HEALTH_H
#define CLI_CLIENT_ADMIN_HEALTH_H

#include "cli/client/client.h"
#include "health/survey/survey.h"

struct observer;

/* Of the client's servers. --timeout applies to each request. It lives as long
 * as the command. */
struct observer *observer_new(struct cli *cli);

/* The facts are valid until the next call. */
const struct health_facts *observer_survey(struct observer *observer);

/* The reason with its example; NULL if the node is safe to stop. */
const char *observer_explain(struct cli *cli, struct health_stop stop);

#endif
