/* See token.h. */
#include "security/sasl/token.h"

#include "base/mem.h"
#include "base/text.h"
#include "metadata/settings/settings.h"
#include "security/sasl/secret.h"

const char *token_secret(const struct settings *settings)
{
    const char *secret = settings_str(settings, "delegation.token.secret.key");
    for (const char *at = secret; at != NULL && *at != '\0'; at++) {
        if ((unsigned char)*at > ' ') { /* Kafka trims spaces and control characters */
            return secret;
        }
    }
    return NULL;
}

enum err token_check_secret(const struct settings *settings, struct buf *why)
{
    struct slice secret = slice_str(token_secret(settings));
    struct scram_key unused;
    const char *refusal = slice_is_null(secret)
                              ? NULL
                              : scram_hmac(SASL_SCRAM_SHA_512, secret, slice_str(""), &unused);
    if (refusal != NULL) {
        buf_printf(why, "OpenSSL refuses delegation.token.secret.key: %s", refusal);
    }
    return refusal == NULL ? ERR_NONE : ERR_CONFIG;
}

void token_hmac(struct slice secret, struct slice id, struct scram_key *out)
{
    scram_hmac(SASL_SCRAM_SHA_512, secret, id, out);
}

void token_password(const struct scram_key *hmac, struct buf *out)
{
    text_put_base64(out, scram_key_slice(hmac));
}

/* ---- what is kept ---- */

enum { KEYS = 1024 }; /* some 250 kB */

struct token_keys {
    struct kept {
        struct scram_key hmac; /* no bytes: nothing is kept here */
        enum sasl_mechanism mechanism;
        char salt[SCRAM_NONCE_CHARS + 1];
        struct scram_key stored_key;
        struct scram_key server_key;
    } kept[KEYS];
};

struct token_keys *token_keys_new(void)
{
    return MEM_NEW(struct token_keys);
}

void token_keys_free(struct token_keys *keys)
{
    if (keys != NULL) {
        secret_wipe(keys, sizeof *keys);
        mem_free(keys);
    }
}

static void make(struct kept *kept, enum sasl_mechanism mechanism, const struct scram_key *hmac,
                 const uint8_t random[SASL_RANDOM_BYTES])
{
    struct scram_key salted;
    struct scram_credential made;
    struct buf password = {0};
    token_password(hmac, &password);
    kept->hmac = *hmac;
    kept->mechanism = mechanism;
    scram_text(random, kept->salt);
    scram_salt_password(mechanism, buf_slice(&password), slice_str(kept->salt),
                        SCRAM_ITERATIONS_MIN, &salted);
    scram_derive(mechanism, &salted, &made);
    kept->stored_key = made.stored_key;
    kept->server_key = made.server_key;
    secret_wipe(&salted, sizeof salted);
    secret_buf_fini(&password);
}

void token_keys_get(struct token_keys *keys, enum sasl_mechanism mechanism,
                    const struct scram_key *hmac, const uint8_t random[SASL_RANDOM_BYTES],
                    struct scram_credential *out)
{
    size_t place = (hmac->bytes[0] << 8 | hmac->bytes[1]) + (size_t)mechanism;
    struct kept *kept = &keys->kept[place % KEYS];
    if (kept->mechanism != mechanism ||
        !secret_eq(scram_key_slice(&kept->hmac), scram_key_slice(hmac))) {
        make(kept, mechanism, hmac, random);
    }
    *out = (struct scram_credential){.salt = slice_str(kept->salt),
                                     .stored_key = kept->stored_key,
                                     .server_key = kept->server_key,
                                     .iterations = SCRAM_ITERATIONS_MIN};
}
