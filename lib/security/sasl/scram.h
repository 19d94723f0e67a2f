/* SCRAM (RFC 5802): what is derived from a password, and what of it is stored.
 *
 *     salted password   PBKDF2-HMAC(password, salt, iterations); as good as the password
 *     stored key        knows a client that has the salted password, without having it itself
 *     server key        proves to the client that the server knows him
 *
 * The password's UTF-8 is taken as it is, as Kafka does (no SASLprep). */
#ifndef SECURITY_SASL_SCRAM_H
#define SECURITY_SASL_SCRAM_H

#include "base/buf.h"
#include "security/sasl/sasl.h"

enum {
    SCRAM_KEY_BYTES_MAX = 64, /* SHA-512 */
    /* Kafka's bounds: fewer protect a stolen password too little, more keep a server busy. */
    SCRAM_ITERATIONS_MIN = 4096,
    SCRAM_ITERATIONS_MAX = 16384,
    SCRAM_NONCE_CHARS = 26 /* of 36 each: some 134 bits */
};

struct scram_key {
    uint8_t bytes[SCRAM_KEY_BYTES_MAX];
    size_t len;
};

/* What a server knows of a user; `salt` is borrowed. */
struct scram_credential {
    struct slice salt;
    struct scram_key stored_key;
    struct scram_key server_key;
    int32_t iterations;
};

static inline struct slice scram_key_slice(const struct scram_key *key)
{
    return slice_of(key->bytes, key->len);
}

/* Length of the mechanism's keys. */
size_t scram_key_len(enum sasl_mechanism mechanism);

/* Copies the bytes; false: there are too many. */
bool scram_key_set(struct scram_key *key, struct slice bytes) MUST_USE;

/* The next four return NULL, or why OpenSSL refuses (security/refusal.h). Their result is then
 * random, so that it matches nothing. It must not be stored. */
const char *scram_salt_password(enum sasl_mechanism mechanism, struct slice password,
                                struct slice salt, int32_t iterations, struct scram_key *out);

/* Both keys of the credential from the salted password. */
const char *scram_derive(enum sasl_mechanism mechanism, const struct scram_key *salted,
                         struct scram_credential *out);

const char *scram_hmac(enum sasl_mechanism mechanism, struct slice key, struct slice text,
                       struct scram_key *out);
const char *scram_hash(enum sasl_mechanism mechanism, struct slice text, struct scram_key *out);
void scram_xor(struct scram_key *key, const struct scram_key *with);

/* Random printable text without comma, for nonces and salts. */
void scram_text(const uint8_t random[SASL_RANDOM_BYTES], char out[SCRAM_NONCE_CHARS + 1]);

/* ---- the attributes of its messages: "r=abc,s=def,i=4096" ---- */

/* Takes the value of the attribute that is next, up to the comma or the end. False: another one is
 * next, or none. */
bool scram_take(struct slice *text, char attribute, struct slice *value) MUST_USE;

/* A name with its commas and equal signs written as =2C and =3D, and back. False: there is another
 * "=" in it, or it is empty. */
void scram_put_name(struct buf *out, struct slice name);
bool scram_take_name(struct slice text, struct buf *out) MUST_USE;

#endif
