/* The roles on which a server setting takes effect. Brokers and controllers have separate files,
 * so a setting in the wrong one would otherwise be ignored silently. */
#ifndef METADATA_SETTINGS_ROLES_H
#define METADATA_SETTINGS_ROLES_H

#include "metadata/settings/settings.h"

enum settings_roles {
    SETTINGS_BROKER = 1,
    SETTINGS_CONTROLLER = 2,
    SETTINGS_BOTH_ROLES = SETTINGS_BROKER | SETTINGS_CONTROLLER,
};

/* `name` may have a listener prefix. Both roles for a name that is unknown or has no effect.
 * Defaults of topics count as the brokers', although a controller validates with its own. */
enum settings_roles settings_roles_of(const char *name);

/* Appends a line for each setting that is set, but has no effect on this node's role. That is
 * process.roles, or `assumed` if it is not set. */
void settings_put_misplaced(const struct settings *s, enum settings_roles assumed, struct buf *out);

#endif
