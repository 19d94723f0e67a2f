/* The keys by which an issuer signs tokens for OAUTHBEARER, from a file or an address of the web:
 * read before the listener opens, and again before they are old. Where a running node opens a
 * listener its loop does not wait for them: nobody logs in with a token before they are there.
 *
 * Keys that cannot be renewed stay: an issuer that is down locks nobody out who has a valid token.
 * A token that names a key which is not known makes us ask at once, for the same name once in a
 * minute at most; meanwhile it is refused and its owner tries again. */
#ifndef DAEMON_ISSUER_KEYS_H
#define DAEMON_ISSUER_KEYS_H

#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"

struct bearer_keys;
struct net_loop;
struct issuer_keys;

struct issuer_keys_options {
    struct net_loop *loop;
    const struct log *log;
    const char *url;      /* file:, http: or https:; copied */
    char *const *tls;     /* security/sasl/issuer_tls.h; copied */
    bool may_wait;        /* the loop does not turn yet: the keys must be there at the end */
    int64_t refresh_ms;   /* sasl.oauthbearer.jwks.endpoint.refresh.ms */
    int64_t retry_ms;     /* ….retry.backoff.ms, doubled with each failure in a row, */
    int64_t retry_max_ms; /* up to ….retry.backoff.max.ms */
};

/* Errors, if it may wait: NETWORK_EXCEPTION for an HTTP URL, else CONFIG; a sentence in `why`. */
enum err issuer_keys_new(const struct issuer_keys_options *options, struct issuer_keys **out,
                         struct buf *why) MUST_USE;

/* NULL is allowed. */
void issuer_keys_free(struct issuer_keys *keys);

/* Replaces options->tls for the requests to come. */
void issuer_keys_set_tls(struct issuer_keys *keys, char *const *tls);

/* Borrowed until the loop turns. NULL: they are not there yet. */
const struct bearer_keys *issuer_keys_now(const struct issuer_keys *keys);

/* Returns why the last reading has failed, or an empty slice. Borrowed likewise. */
struct slice issuer_keys_failure(const struct issuer_keys *keys);

/* A token names a key that is not among them. */
void issuer_keys_miss(struct issuer_keys *keys, struct slice id);

#endif
