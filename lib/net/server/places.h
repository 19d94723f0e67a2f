/* How many connections there are and may be: of a listener, and of a server with all its listeners.
 * Private to net/.
 *
 * Connections live on several loops: who calls holds the lock of the crowd. */
#ifndef NET_SERVER_PLACES_H
#define NET_SERVER_PLACES_H

#include "base/map.h"
#include "net/address.h"
#include "net/server/server.h"

struct places {
    struct net_connection_limits limits; /* without the text of the overrides */
    char *overrides_text;                /* what `overrides` was made from; NULL: nothing yet */
    bool lacks_names;                    /* some of its names were not found */
    char *wanted_text;                   /* overrides whose names are not looked up yet, or NULL */
    int wanted_per_ip_max;               /* takes effect together with them */
    bool is_looking_up;
    struct map overrides; /* ip_count: what one address may have */
    struct map per_ip;    /* ip_count: what it has */
    int open;
    int64_t opened; /* ever */
    int64_t credit; /* thousandths of connections that may be accepted now */
    int64_t credit_ms;
};

/* Frees; also what is still counted. */
void places_fini(struct places *places);

/* Other limits from now on. If the overrides have host names, the limits of addresses stay as they
 * are until places_looked_up() for `wanted_text`; if there are none yet, nobody is accepted so
 * long. Errors: ERR_CONFIG (overrides that cannot be read; `why` says which); the rest applies
 * then. */
enum err places_set_limits(struct places *places, const struct net_connection_limits *limits,
                           struct net_error *why) MUST_USE;

/* The addresses that a text of overrides stands for. */
struct places_overrides {
    struct map counts; /* ip_count */
    bool lacks_names;
    struct net_error why; /* names one of those */
};

/* Blocks while names are looked up. An item that is not well-formed counts as a name that is
 * not found. Needs no lock. */
struct places_overrides places_look_up(const char *text);

/* Takes `found`, and applies it if `text` is still wanted. */
void places_looked_up(struct places *places, const char *text, struct places_overrides *found);

void places_overrides_fini(struct places_overrides *found);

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
