/* See wildcard.h. */
#include "daemon/front/wildcard.h"

#include "daemon/settings/jvm_options.h"

enum daemon_wildcard daemon_wildcard_of(const struct settings *settings,
                                        const struct metadata_address *bind)
{
    if (strcmp(bind->host, "0.0.0.0") != 0) {
        return DAEMON_WILDCARD_NONE;
    }
    struct arena arena = {0};
    const char *preference = jvm_property(settings_str(settings, JVM_OPTIONS_SETTING),
                                          "java.net.preferIPv4Stack", &arena);
    bool only_ipv4 = preference != NULL && strcasecmp(preference, "true") == 0;
    for (char **item = settings_list(settings, "listeners", &arena); *item != NULL; item++) {
        const char *ipv6 = strchr(*item, '[');
        struct metadata_address other;
        only_ipv4 |= ipv6 != NULL && metadata_address_parse(&arena, slice_str(ipv6), &other) &&
                     other.port == bind->port && other.port != 0 && strcmp(other.host, "::") != 0;
    }
    arena_fini(&arena);
    return only_ipv4 ? DAEMON_WILDCARD_IPV4 : DAEMON_WILDCARD_BOTH;
}
