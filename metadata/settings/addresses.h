/* Addresses in settings: listeners, advertised listeners, controllers.
 *
 * Pure text work; nothing is resolved. All strings come from the arena. */
#ifndef METADATA_SETTINGS_ADDRESSES_H
#define METADATA_SETTINGS_ADDRESSES_H

#include "base/arena.h"
#include "base/buf.h"
#include "metadata/settings/settings.h"

struct metadata_address {
    char *host; /* "": every address */
    int port;   /* 0: chosen by the system */
};

/* "host:port", "[::1]:port", ":port". False: that is no address. */
bool metadata_address_parse(struct arena *arena, struct slice text, struct metadata_address *out);

/* How the connections of a listener are secured: what listener.security.protocol.map says, else the
 * protocol that is its name, else PLAINTEXT; the last only as long as no other listener of the
 * settings has another. Brokers and controllers ask this for their own listeners and for those that
 * they dial. Case does not count in names.
 * Errors: ERR_CONFIG with a sentence in `why`. */
enum err MUST_USE metadata_listener_protocol(const struct settings *settings, const char *listener,
                                             enum metadata_security_protocol *out, struct buf *why);

/* Kafka's ids are two bits. */
static inline bool metadata_protocol_has_tls(enum metadata_security_protocol protocol)
{
    return (protocol & METADATA_SSL) != 0;
}

static inline bool metadata_protocol_has_sasl(enum metadata_security_protocol protocol)
{
    return (protocol & METADATA_SASL_PLAINTEXT) != 0;
}

/* "SASL_SSL", and back; false: there is no such protocol. */
const char *metadata_protocol_name(enum metadata_security_protocol protocol);
bool metadata_protocol_parse(const char *name, enum metadata_security_protocol *out);

struct metadata_listener {
    char *name;
    enum metadata_security_protocol protocol;
    struct metadata_address bind;
    struct metadata_address advertised; /* what clients are told */
};

/* Reads `listeners` and `advertised.listeners` (which defaults to the former), with the protocol of
 * each. A listener on every address must advertise a host.
 * `*count` ≥ 1 on success.
 * Errors: ERR_CONFIG with a sentence in `why`. The list is then empty, unless only the advertised
 * addresses are at fault. */
enum err MUST_USE metadata_listeners_read(const struct settings *settings, struct arena *arena,
                                          struct metadata_listener **out, int *count,
                                          struct buf *why);

/* The same for a controller: what would advertise every address advertises the host "", as the
 * quorum knows where it is reached (KAFKA-20380). The first one is the first of
 * controller.listener.names, by which this node dials the others. */
enum err MUST_USE metadata_controller_listeners_read(const struct settings *settings,
                                                     struct arena *arena,
                                                     struct metadata_listener **out, int *count,
                                                     struct buf *why);

/* The listener that brokers dial: by name, else by protocol, else the first. Errors as above. */
enum err MUST_USE metadata_inter_broker_listener(const struct settings *settings,
                                                 const struct metadata_listener *listeners,
                                                 int count, const char **out, struct buf *why);

/* Checks a value of `listeners` or `advertised.listeners` as far as that is possible without the
 * node's other settings. Any other `name` passes. Errors: ERR_CONFIG with a sentence in `why`. */
enum err MUST_USE metadata_addresses_check(struct slice name, struct slice value, struct buf *why);

struct metadata_quorum_address {
    int32_t id; /* −1: of controller.quorum.bootstrap.servers */
    struct metadata_address address;
};

/* controller.quorum.voters, then controller.quorum.bootstrap.servers; `*count` ≥ 1 on success.
 * Errors: ERR_CONFIG with a sentence in `why`. */
enum err MUST_USE metadata_quorum_read(const struct settings *settings, struct arena *arena,
                                       struct metadata_quorum_address **out, int *count,
                                       struct buf *why);

/* Is `name` an item of the list? */
bool metadata_names_contain(char **names, const char *name);

#endif
