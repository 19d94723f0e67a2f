/* The ways to log in at the console: the mechanisms with passwords that this broker's listeners
 * offer. The console must not admit a user whom the listener would refuse, so a way keeps the
 * conditions of its listener, at the login and for as long as the session lasts. */
#ifndef BROKER_CONSOLE_WAYS_H
#define BROKER_CONSOLE_WAYS_H

#include "broker/broker.h"
#include "net/http/http.h"
#include "security/sasl/gate.h"

/* The SASL settings of the listener, if the sender of `req` may use its passwords; else NULL.
 * Excluded are the inter-broker listener, unless it is the only one, and a listener that requires a
 * client certificate, unless `req` came with one from the same truststore. */
const struct net_login *console_way_listener(const struct broker *broker, const char *listener,
                                             const struct net_http_request *req);

/* What a session rests on. */
struct console_proof {
    char *listener;
    char *user;
    enum sasl_mechanism mechanism;
    struct scram_key credential; /* a digest of it */
};

/* Records the user's present credential, which need not exist. Copies the texts. */
void console_proof_init(struct console_proof *proof, const char *listener,
                        const struct sasl_rules *rules, enum sasl_mechanism mechanism,
                        const char *user);

/* A zeroed one is allowed. */
void console_proof_fini(struct console_proof *proof);

/* False once the listener or its mechanism is gone, the credential has changed, or `age_ms` has
 * reached the listener's connections.max.reauth.ms. */
bool console_proof_holds(const struct console_proof *proof, const struct broker *broker,
                         const struct net_http_request *req, int64_t age_ms);

#endif
