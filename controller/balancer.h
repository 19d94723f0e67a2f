/* Drives the balancer (balance/balance.h) on the active controller.
 *
 * Rounds run on a thread, on an immutable image, so the main loop never waits for a plan. It only
 * copies the brokers' reports and decides the few steps of each round. A stop, and any change of a
 * broker or of the cluster's settings, interrupts the plan under way. While the balancer is off
 * and has no move to clean up, there is no timer and no thread. */
#ifndef CONTROLLER_BALANCER_H
#define CONTROLLER_BALANCER_H

#include "controller/controller.h"
#include "net/net.h"
#include "proto/kafka/messages.h"

struct balancer;
struct heartbeats;
struct metrics_page;

/* All of it outlives the balancer. */
struct balancer_options {
    struct net_loop *loop;
    const struct log *log;
    const struct settings *settings;
    struct controller *controller;
    const struct heartbeats *heartbeats;
};

struct balancer *controller_balancer_new(const struct balancer_options *options);

/* Waits for a round under way. After controller_balancer_stop() and controller_free(); NULL is
 * allowed. */
void controller_balancer_free(struct balancer *b);

/* This controller has become active, or is not any more. */
void controller_balancer_start(struct balancer *b);
void controller_balancer_stop(struct balancer *b);

/* The metadata have changed. */
void controller_balancer_poke(struct balancer *b);

/* A heartbeat of the registered broker: takes its report, or asks for one. */
void controller_balancer_heartbeat(struct balancer *b,
                                   const struct wire_broker_heartbeat_request *request,
                                   struct wire_broker_heartbeat_response *response);

/* Fills the balancer's fields of the response; on the active controller. */
void controller_balancer_describe(const struct balancer *b, struct arena *arena,
                                  struct wire_describe_brokers_response *response);

void controller_balancer_gather(const struct balancer *b, struct metrics_page *page);

#endif
