/* What 0.0.0.0 means as a listener's host: as in Java, every address of IPv4 and IPv6. */
#ifndef DAEMON_FRONT_WILDCARD_H
#define DAEMON_FRONT_WILDCARD_H

#include "metadata/settings/addresses.h"

enum daemon_wildcard {
    DAEMON_WILDCARD_NONE, /* the host is not 0.0.0.0 */
    DAEMON_WILDCARD_IPV4, /* by java.net.preferIPv4Stack, or an IPv6 listener has that port */
    DAEMON_WILDCARD_BOTH,
};

enum daemon_wildcard daemon_wildcard_of(const struct settings *settings,
                                        const struct metadata_address *bind);

#endif
