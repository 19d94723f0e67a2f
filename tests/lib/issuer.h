/* An issuer of tokens for tests of OAUTHBEARER: keys made on the spot, and what they sign. */
#ifndef TESTS_ISSUER_H
#define TESTS_ISSUER_H

#include "base/buf.h"

/* Has the keys "rsa", which is that of every issuer, and "ec", its own. */
struct issuer;

struct issuer *issuer_new(void);
void issuer_free(struct issuer *issuer);

/* The JWK set of both. */
void issuer_keys(const struct issuer *issuer, struct buf *out);

/* A token with these claims (JSON), by `algorithm` ("RS256", "PS256", "ES256", "none" or, with the
 * public key as the secret, "HS256") of the key `id`; with NULL the token names none. */
void issuer_sign(const struct issuer *issuer, const char *algorithm, const char *id,
                 const char *claims, struct buf *out);

#endif
