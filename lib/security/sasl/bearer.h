/* The tokens of OAUTHBEARER: signed JSON (RFC 7519, 7515), and the keys of who signs them (7517).
 *
 * A token is good if the key that it names (any key of the set, if it names none) has signed it by
 * that key's algorithm, if it is of the
 * issuer that is expected and for us, and if its time is now. Issuer and audience are demanded
 * unless the rules say in so many words that they do not matter (CVE-2026-110952). A key is never
 * taken for another kind of algorithm, and `none` is none. */
#ifndef SECURITY_SASL_BEARER_H
#define SECURITY_SASL_BEARER_H

#include "base/arena.h"
#include "base/buf.h"
#include "security/sasl/server.h"

/* Public keys, which never change. */
struct bearer_keys;

/* Reads a JWK set. Keys of kinds that sign no tokens are left out. NULL: it is none, or has no key
 * that could be used; `why` then says so. */
struct bearer_keys *bearer_keys_parse(struct slice json, struct buf *why);

/* NULL is allowed. */
void bearer_keys_free(struct bearer_keys *keys);

/* What makes a token good. Strings are borrowed. */
struct bearer_rules {
    const char *issuer;     /* `iss`; NULL: any, if any_issuer */
    char *const *audiences; /* one of them is in `aud`; NULL: any, if any_audience */
    bool any_issuer;
    bool any_audience;
    bool unsecured;            /* takes tokens that nobody has signed, and no others: anybody can
                                  write them, so they are for development only */
    int64_t skew_ms;           /* clocks may differ by so much */
    const char *subject_claim; /* whose text is the principal's name: "sub" */
    const char *scope_claim;   /* text or a list of texts; may be missing */
    const char *scope;         /* must be among the scopes; NULL: none must */
};

struct bearer_trust {
    struct bearer_rules rules;
    const struct bearer_keys *keys; /* NULL: none are known */
};

/* Is the token good? Texts of `out` are constant or in the arena. */
void bearer_check(const struct bearer_trust *trust, struct slice token, int64_t now_ms,
                  struct arena *arena, struct sasl_bearer *out);

#endif
