/* Connection limits and the counts that they apply to: in all, by address, and per second. One for
 * each listener, and one for the server. Private to net/.
 *
 * Connections live on several loops, so the caller holds the registry's lock. */
#ifndef NET_SERVER_CONN_LIMITS_H
#define NET_SERVER_CONN_LIMITS_H

#include "base/map.h"
#include "base/token_bucket.h"
#include "net/address.h"
#include "net/server/server.h"

struct conn_limits {
    struct net_connection_limits config; /* without the text of the overrides */
    char *overrides_text;                /* what `overrides` was made from; NULL: nothing yet */
    bool lacks_names;                    /* some of its names were not found */
    char *wanted_text;                   /* overrides whose names are not looked up yet, or NULL */
    int wanted_per_ip_max;               /* takes effect together with them */
    bool is_looking_up;
    struct map overrides; /* ip_count: what one address may have */
    struct map per_ip;    /* ip_count: what it has */
    int open;
    int64_t opened; /* ever */
    struct token_bucket accepts;
};

/* Frees; also what is still counted. */
void conn_limits_fini(struct conn_limits *conn_limits);

/* Other limits from now on. If the overrides have host names, the limits of addresses stay as they
 * are until conn_limits_looked_up() for `wanted_text`; if there are none yet, nobody is accepted so
 * long. Errors: ERR_CONFIG (overrides that cannot be read; `why` says which); the rest applies
 * then. */
enum err conn_limits_set(struct conn_limits *conn_limits,
                         const struct net_connection_limits *limits,
                         struct net_error *why) MUST_USE;

/* The addresses that a text of overrides stands for. */
struct conn_limits_overrides {
    struct map counts; /* ip_count */
    bool lacks_names;
    struct net_error why; /* names one of those */
};

/* Blocks while names are looked up. An item that is not well-formed counts as a name that is
 * not found. Needs no lock. */
struct conn_limits_overrides conn_limits_look_up(const char *text);

/* Takes `found`, and applies it if `text` is still wanted. */
void conn_limits_looked_up(struct conn_limits *conn_limits, const char *text,
                           struct conn_limits_overrides *found);

void conn_limits_overrides_fini(struct conn_limits_overrides *found);

/* Milliseconds until the next connection may be accepted. */
int64_t conn_limits_delay_ms(struct conn_limits *conn_limits, int64_t now_ms);

/* Counts an accepted connection against the rate. */
void conn_limits_accepted(struct conn_limits *conn_limits);

/* Must the next connection wait until another one ends? */
bool conn_limits_are_reached(const struct conn_limits *conn_limits);

/* Are there limits by address? */
bool conn_limits_by_address(const struct conn_limits *conn_limits);

/* The limit that another connection from `host` would break, or NULL. */
const char *conn_limits_exceeded_by(const struct conn_limits *conn_limits,
                                    const struct address_text *host);

void conn_limits_add(struct conn_limits *conn_limits, const struct address_text *host);
void conn_limits_remove(struct conn_limits *conn_limits, const struct address_text *host);

#endif
