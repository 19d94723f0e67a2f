/* A controller's probes (health/probes.h), and its surveys of the quorum for /health/may-stop. */
#ifndef CONTROLLER_HEALTH_H
#define CONTROLLER_HEALTH_H

#include "health/survey/monitor.h"

struct controller_server;

/* Why not, or NULL. */
const char *controller_health_unready(void *server);
const char *controller_health_not_serving(void *server);

struct health_monitor *controller_health_monitor_new(struct controller_server *server);

#endif
