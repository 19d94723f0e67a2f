/* What a client knows of its own tokens for OAUTHBEARER: what their issuer answers (RFC 6749), and
 * what they say of themselves. */
#ifndef SECURITY_SASL_BEARER_CLIENT_H
#define SECURITY_SASL_BEARER_CLIENT_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

struct bearer_grant {
    struct slice token;  /* in the arena */
    int64_t lifetime_ms; /* from the answer on; 0: not said */
};

/* Reads {"access_token": "…", "expires_in": 300}. Errors: ERR_MALFORMED with a sentence in `why`,
 * which has no token in it. */
enum err bearer_answer_read(struct slice json, struct arena *arena, struct bearer_grant *out,
                            struct buf *why) MUST_USE;

/* The token in a file: without blanks around it. Errors as above. */
enum err bearer_file_read(struct slice text, struct arena *arena, struct bearer_grant *out,
                          struct buf *why) MUST_USE;

/* When the token expires, as it says itself, since 1970; 0: it does not, or is none that we read.
 */
int64_t bearer_token_expires_ms(struct slice token);

#endif
