/* As whom a node logs in at others. */
#ifndef DAEMON_NODE_LOGIN_H
#define DAEMON_NODE_LOGIN_H

#include "base/buf.h"
#include "base/err.h"

struct sasl_login;
struct settings;

/* At listeners of that name, by sasl.mechanism.controller.protocol or
 * sasl.mechanism.inter.broker.protocol. NULL if they have no SASL; free it with sasl_login_free().
 * Errors: ERR_CONFIG with a sentence in `why`. */
enum err daemon_node_login(const struct settings *settings, const char *listener,
                           struct sasl_login **out, struct buf *why) MUST_USE;

/* Whether controllers would authenticate to each other as SCRAM users of the metadata. Only a
 * single one can: after a stop of several, none could read its users before they had elected a
 * leader. */
bool daemon_controllers_use_stored_scram(const struct settings *settings);

#endif
