/* A broker, and the controller beside it if process.roles says so: what craft-broker runs. As a
 * small site of Apache Kafka has it, both have one node.id, one file of settings and one place for
 * their data (daemon/own_controller.h says what they share).
 *
 *     TRY(combined_server_new(&options, &server, &why));
 *     combined_server_start(server);
 *     … the loop runs …
 *     combined_server_stop(server, done, arg);    the broker leaves, then the controller
 *     combined_server_free(server); */
#ifndef BROKER_COMBINED_SERVER_H
#define BROKER_COMBINED_SERVER_H

#include "broker/server.h"

struct combined_server;

/* The options are those of a broker. Errors: those of both (controller/server.h). */
enum err combined_server_new(const struct broker_server_options *options,
                             struct combined_server **out, struct buf *why) MUST_USE;

void combined_server_start(struct combined_server *server);

/* `done` is called once. */
void combined_server_stop(struct combined_server *server, void (*done)(void *arg), void *arg);

/* NULL is allowed. */
void combined_server_free(struct combined_server *server);

/* ---- for tests; NULL after it has left, or if there is none ---- */

struct broker_server *combined_server_broker(const struct combined_server *server);
struct controller_server *combined_server_controller(const struct combined_server *server);

#endif
