/* Requests to other brokers, and to this one, for one purpose: what coordinators and leaders tell
 * each other about transactions, or what the console asks. One connection a broker, made when it is
 * needed; this broker is called like any other, so that there is one way. */
#ifndef BROKER_PEERS_H
#define BROKER_PEERS_H

#include "broker/broker.h"

struct broker_peers;

/* `purpose` ends the client id, and is borrowed. */
struct broker_peers *broker_peers_new(const struct broker *broker, const char *purpose);

/* What is on its way fails with ERR_CLOSED before this returns. */
void broker_peers_free(struct broker_peers *peers);

/* As net_call(); the handle may be given to net_call_cancel(). NULL: the broker is not registered,
 * `done` will not be called. */
struct net_call *broker_peers_call(struct broker_peers *peers, int32_t broker_id,
                                   const struct net_call_args *args);

/* The same for an ApiVersions request that names the broker and its cluster (KIP-1242). */
struct net_call *broker_peers_probe(struct broker_peers *peers, int32_t broker_id,
                                    net_call_done *done, void *arg);

/* Does the response come from the broker that was named? A peer without KIP-1242 is believed. */
bool broker_peers_probe_matches(const struct wire_api_versions_response *response);

/* As net_client_is_refused(). */
bool broker_peers_is_refused(const struct broker_peers *peers, int32_t broker_id);

/* Closes the connection to that broker; its calls fail with ERR_CLOSED. */
void broker_peers_close(struct broker_peers *peers, int32_t broker_id);

#endif
