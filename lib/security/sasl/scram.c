/* Keys, hashes and attributes; see scram.h. */
#include "security/sasl/scram.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "base/system.h"
#include "base/text.h"
#include "security/refusal.h"
#include "security/sasl/secret.h"

/* ---- keys ---- */

static const EVP_MD *digest_of(enum sasl_mechanism mechanism)
{
    ASSERT(sasl_mechanism_is_scram(mechanism));
    return mechanism == SASL_SCRAM_SHA_256 ? EVP_sha256() : EVP_sha512();
}

size_t scram_key_len(enum sasl_mechanism mechanism)
{
    return mechanism == SASL_SCRAM_SHA_256 ? 32 : 64;
}

bool scram_key_set(struct scram_key *key, struct slice bytes)
{
    if (slice_is_null(bytes) || bytes.len > sizeof key->bytes) {
        return false;
    }
    memcpy(key->bytes, bytes.data, bytes.len);
    key->len = bytes.len;
    return true;
}

static const char *finish(enum sasl_mechanism mechanism, bool is_done, struct scram_key *out)
{
    out->len = scram_key_len(mechanism);
    if (!is_done) {
        system_random(out->bytes, out->len);
    }
    return is_done ? NULL : security_refusal();
}

const char *scram_salt_password(enum sasl_mechanism mechanism, struct slice password,
                                struct slice salt, int32_t iterations, struct scram_key *out)
{
    int ok = PKCS5_PBKDF2_HMAC((const char *)password.data, (int)password.len, salt.data,
                               (int)salt.len, iterations, digest_of(mechanism),
                               (int)scram_key_len(mechanism), out->bytes);
    return finish(mechanism, ok == 1, out);
}

const char *scram_hmac(enum sasl_mechanism mechanism, struct slice key, struct slice text,
                       struct scram_key *out)
{
    const uint8_t *done =
        HMAC(digest_of(mechanism), key.data, (int)key.len, text.data, text.len, out->bytes, NULL);
    return finish(mechanism, done != NULL, out);
}

const char *scram_hash(enum sasl_mechanism mechanism, struct slice text, struct scram_key *out)
{
    int ok = EVP_Digest(text.data, text.len, out->bytes, NULL, digest_of(mechanism), NULL);
    return finish(mechanism, ok == 1, out);
}

void scram_xor(struct scram_key *key, const struct scram_key *with)
{
    ASSERT(key->len == with->len);
    for (size_t i = 0; i < key->len; i++) {
        key->bytes[i] ^= with->bytes[i];
    }
}

const char *scram_derive(enum sasl_mechanism mechanism, const struct scram_key *salted,
                         struct scram_credential *out)
{
    struct scram_key client_key;
    struct slice key = scram_key_slice(salted);
    const char *first = scram_hmac(mechanism, key, slice_str("Client Key"), &client_key);
    const char *second = scram_hash(mechanism, scram_key_slice(&client_key), &out->stored_key);
    const char *third = scram_hmac(mechanism, key, slice_str("Server Key"), &out->server_key);
    secret_wipe(&client_key, sizeof client_key);
    return first != NULL ? first : second != NULL ? second : third;
}

void scram_text(const uint8_t random[SASL_RANDOM_BYTES], char out[SCRAM_NONCE_CHARS + 1])
{
    static const char letters[] = "0123456789abcdefghijklmnopqrstuvwxyz";
    for (int i = 0; i < SCRAM_NONCE_CHARS; i++) {
        out[i] = letters[random[i] % (sizeof letters - 1)];
    }
    out[SCRAM_NONCE_CHARS] = '\0';
}

/* ---- attributes ---- */

bool scram_take(struct slice *text, char attribute, struct slice *value)
{
    if (text->len < 2 || text->data[0] != attribute || text->data[1] != '=') {
        return false;
    }
    if (!text_split(slice_of(text->data + 2, text->len - 2), ',', value, text)) {
        *text = slice_of(value->data + value->len, 0);
    }
    return true;
}

void scram_put_name(struct buf *out, struct slice name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (name.data[i] == ',') {
            buf_put_str(out, "=2C");
        } else if (name.data[i] == '=') {
            buf_put_str(out, "=3D");
        } else {
            buf_put_u8(out, name.data[i]);
        }
    }
}

bool scram_take_name(struct slice text, struct buf *out)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] != '=') {
            buf_put_u8(out, text.data[i]);
            continue;
        }
        struct slice code = slice_of(text.data + i, min_size(3, text.len - i));
        if (slice_eq_str(code, "=2C")) {
            buf_put_u8(out, ',');
        } else if (slice_eq_str(code, "=3D")) {
            buf_put_u8(out, '=');
        } else {
            return false;
        }
        i += 2;
    }
    return text.len > 0;
}
