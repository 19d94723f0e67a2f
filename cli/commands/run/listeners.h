/* The listeners of a container's node, and what is filled in about them. */
#ifndef CLI_COMMANDS_RUN_LISTENERS_H
#define CLI_COMMANDS_RUN_LISTENERS_H

#include "cli/commands/run/draft.h"
#include "metadata/settings/addresses.h"

/* Sets `listeners` by the advertised ones, or to Kafka's default, unless it is set. */
void run_listeners_derive(struct run_draft *d);

/* Gives a single node its controller's listener, on loopback, unless it has one. Returns its
 * "host:port". */
const char *run_listeners_add_controller(struct run_draft *d);

/* Like Kafka, a broker advertises the host's name for a listener on every address. */
void run_listeners_advertise(struct run_draft *d);

/* The names of the node's own listeners and of the controllers', NULL at the end. */
const char **run_listeners_names(const struct run_draft *d);

/* Whether a listener of that name can exist, also on another node with the same protocol map. */
bool run_listeners_is_known(const struct run_draft *d, const char *name);

bool run_listeners_is_controller(const struct run_draft *d, const char *name);

/* PLAINTEXT if the settings name no valid one; the node reports that. */
enum metadata_security_protocol run_listeners_protocol(const struct run_draft *d, const char *name);

/* Whether the protocol of any listener passes the test, such as metadata_protocol_has_tls(). */
bool run_listeners_any(const struct run_draft *d, bool (*has)(enum metadata_security_protocol));

/* Whether any has TLS or SASL. */
bool run_listeners_are_secured(const struct run_draft *d);

#endif
