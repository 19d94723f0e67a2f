/* A change of dynamic settings that a node tries before it is stored (alter.h).
 *
 * A part of the node checks only what the change touches. A setting that is already broken, such as
 * a keystore that has been deleted, must not keep an operator from changing another one. */
#ifndef DAEMON_TRIAL_H
#define DAEMON_TRIAL_H

#include "metadata/settings/config_change.h"

struct settings;

struct daemon_trial {
    const struct settings *settings; /* those that would be in effect */
    const struct metadata_config_change *changes;
    size_t count;
};

/* Is the setting of exactly this name changed? */
bool daemon_trial_names(const struct daemon_trial *trial, const char *name);

/* Is `listeners`, `advertised.listeners` or `listener.security.protocol.map` changed? */
bool daemon_trial_moves_listeners(const struct daemon_trial *trial);

/* Is a setting of a family ("ssl.", "sasl.") changed, for this listener or for all? With a NULL
 * `listener`: for any. */
bool daemon_trial_touches(const struct daemon_trial *trial, const char *listener,
                          const char *family);

#endif
