/* How many connections there are and may be: of a listener, and of a server with all its listeners.
 * Private to net/.
 *
 * Connections live on several loops: who calls holds the lock of the crowd. */
#ifndef NET_PLACES_H
#define NET_PLACES_H

#include "base/map.h"
#include "net/address.h"
#include "net/server.h"

struct places {
    struct net_connection_limits limits; /* without the text of the overrides */
    char *overrides_text;                /* what `overrides` was made from */
    struct map overrides;                /* ip_count: what one address may have */
    struct map per_ip;                   /* ip_count: what it has */
    int open;
    int64_t opened; /* ever */
    int64_t credit; /* thousandths of connections that may be accepted now */
    int64_t credit_ms;
};

/* Frees; also what is still counted. */
void places_fini(struct places *places);

/* Other limits from now on. Errors: ERR_CONFIG (overrides that cannot be read; `why` says which);
 * all the rest applies then, so that a name that is gone lifts no other limit. */
enum err places_set_limits(struct places *places, const struct net_connection_limits *limits,
                           struct net_error *why) MUST_USE;

/* Milliseconds until the next connection may be accepted. */
int64_t places_turn_ms(struct places *places, int64_t now_ms);

/* One is. */
void places_accepted(struct places *places);

/* Must the next connection wait until another one ends? */
bool places_are_taken(const struct places *places);

/* Has it limits for addresses? */
bool places_limit_addresses(const struct places *places);

/* The limit that another connection from `host` would break, or NULL. */
const char *places_limit_of(const struct places *places, const struct address_text *host);

void places_take(struct places *places, const struct address_text *host);
void places_give_back(struct places *places, const struct address_text *host);

#endif
