/* What a broker contributes to lib/health: the facts about itself for its probes, the evidence that
 * DescribeBrokerStats gives to surveys, and its own surveys of the cluster. It sends nothing unless
 * somebody asks. Main loop only. */
#ifndef BROKER_HEALTH_HEALTH_H
#define BROKER_HEALTH_HEALTH_H

#include "broker/broker.h"
#include "health/survey/monitor.h"

struct daemon_own_controller;

/* `controller` is the one in this process, or NULL. */
struct broker_health *broker_health_new(struct broker *broker,
                                        const struct daemon_own_controller *controller);

/* Before the HTTP server and the listeners, as it responds to those who wait. NULL is allowed. */
void broker_health_free(struct broker_health *health);

/* The listeners are open. `starting`, unless NULL, gets each new reason why the broker is not
 * ready, and at last NULL. */
void broker_health_start(struct broker_health *health,
                         void (*starting)(void *arg, const char *obstacle), void *arg);

/* The listeners and the logs are about to close. */
void broker_health_stop(struct broker_health *health);

/* As in health/probes.h. A combined node is ready only if its controller is, too. */
const char *broker_health_unready(void *health);
const char *broker_health_not_serving(void *health);

struct health_monitor *broker_health_monitor(const struct broker_health *health);

/* Probes the other unfenced brokers and the voters, and then calls `respond` with the broker and
 * `req`. Requests that arrive meanwhile share those probes. */
void broker_health_probe(struct broker_health *health, struct net_request *req,
                         void (*respond)(void *broker, struct net_request *req));

/* Fills the evidence of a response to `req`; the links only if it has asked for probes. */
void broker_health_describe(const struct broker_health *health, struct net_request *req,
                            struct wire_describe_broker_stats_response *response);

#endif
