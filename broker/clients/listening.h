/* The listeners of a broker: what the settings say of them, and the sockets behind them.
 *
 * `listeners`, `advertised.listeners`, `listener.security.protocol.map` and the limits of
 * connections may change while the broker runs (KIP-226): new sockets are opened, those that are
 * not named any more are closed with their connections, and the cluster is told the new addresses.
 * An admin client's change is tried before it is stored. One that was stored untried and cannot be
 * made is logged and leaves everything as it was. */
#ifndef BROKER_LISTENING_H
#define BROKER_LISTENING_H

#include "broker/broker.h"

struct daemon_trial;

/* Reads and checks the settings. Errors: ERR_CONFIG. */
enum err broker_listening_read(struct broker *broker, struct buf *why) MUST_USE;

/* Binds the missing sockets; they accept nothing before the next call. Errors: as net_listen(). */
enum err broker_listening_bind(struct broker *broker, struct buf *why) MUST_USE;

/* Accepts connections from now on. */
void broker_listening_open(struct broker *broker);

/* Once the stored settings are known, before anything is accepted or another broker is dialled:
 * everything is set up by broker->settings as if the file had had them. `*changed` is as below,
 * also after an error. Errors: as the first two; it may then be called again. */
enum err broker_listening_restart(struct broker *broker, bool *changed, struct buf *why) MUST_USE;

/* Follows broker->settings: listeners, their TLS and SASL, and limits. True: the addresses that
 * clients are told have changed. */
bool broker_listening_update(struct broker *broker);

/* Would that succeed after the change? Ports of new listeners are bound for a moment. An existing
 * listener may not get another protocol, as in Kafka. Errors: any, with a sentence in `why`. */
enum err broker_listening_try(const struct broker *broker, const struct daemon_trial *trial,
                              struct buf *why) MUST_USE;

/* The port of the first listener. */
int broker_listening_port(const struct broker *broker);

/* The socket of broker->listeners[i]; NULL: there is none any more. */
struct net_listener *broker_listening_socket(const struct broker *broker, int i);

/* Closes the connections of all clients once their requests have responses. */
void broker_listening_close_clients(struct broker *broker);

/* Closes the sockets and their connections, for good. */
void broker_listening_close(struct broker *broker);

/* NULL-safe. */
void broker_listening_free(struct broker *broker);

#endif
