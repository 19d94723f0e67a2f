/* Delegation tokens (KIP-48): an id, and what proves it. All nodes that have the same
 * `delegation.token.secret.key` know every token's proof from its id, so it is stored nowhere. */
#ifndef SECURITY_SASL_TOKEN_H
#define SECURITY_SASL_TOKEN_H

#include "base/err.h"
#include "security/sasl/scram.h"

struct settings;

/* `delegation.token.secret.key`. NULL if it is unset or blank: tokens are disabled. */
const char *token_secret(const struct settings *settings);

/* For a node's start. Errors: ERR_CONFIG with a sentence in `why`, if OpenSSL refuses the key. */
enum err token_check_secret(const struct settings *settings, struct buf *why) MUST_USE;

/* HMAC-SHA512 of the id. */
void token_hmac(struct slice secret, struct slice id, struct scram_key *out);

/* The proof as text, which is the password for SCRAM. */
void token_password(const struct scram_key *hmac, struct buf *out);

/* What servers need to recognise a token takes thousands of rounds of hashing: it is kept for those
 * who come again, in a memory that does not grow. */
struct token_keys;

struct token_keys *token_keys_new(void);

/* NULL is allowed. */
void token_keys_free(struct token_keys *keys);

/* The credential of the token with that proof. Its salt is good until the next call. */
void token_keys_get(struct token_keys *keys, enum sasl_mechanism mechanism,
                    const struct scram_key *hmac, const uint8_t random[SASL_RANDOM_BYTES],
                    struct scram_credential *out);

#endif
