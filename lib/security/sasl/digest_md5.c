/* See digest_md5.h. */
#include "security/sasl/digest_md5.h"

#include <openssl/evp.h>
#include <stdio.h>

#include "base/text.h"
#include "security/sasl/secret.h"

enum { MD5_BYTES = 16, CHALLENGE_BYTES_MAX = 2048 /* RFC 2831, 2.1.1 */ };

#define NONCE_COUNT "00000001"

/* ---- directives: name=value or name="value", between commas ---- */

static bool is_separator(uint8_t c)
{
    return c == ',' || c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* Reads the value at `*at` without its quotes. False: they are not closed. */
static bool read_value(struct slice text, size_t *at, struct buf *value)
{
    if (*at == text.len || text.data[*at] != '"') {
        for (; *at < text.len && !is_separator(text.data[*at]); (*at)++) {
            buf_put_u8(value, text.data[*at]);
        }
        return true;
    }
    for ((*at)++; *at < text.len; (*at)++) {
        if (text.data[*at] == '"') {
            (*at)++;
            return true;
        }
        *at += text.data[*at] == '\\' && *at + 1 < text.len;
        buf_put_u8(value, text.data[*at]);
    }
    return false;
}

/* The value of the first directive of that name. False: there is none. */
static bool find_directive(struct slice text, const char *name, struct buf *value)
{
    size_t at = 0;
    for (;;) {
        while (at < text.len && is_separator(text.data[at])) {
            at++;
        }
        const uint8_t *equals = at == text.len ? NULL : memchr(text.data + at, '=', text.len - at);
        if (equals == NULL) {
            return false;
        }
        struct slice found = slice_of(text.data + at, (size_t)(equals - text.data) - at);
        at += found.len + 1;
        bool is_whole = read_value(text, &at, value);
        if (is_whole && slice_eq_str(found, name)) {
            return true;
        }
        buf_reset(value);
    }
}

static void put_quoted(struct buf *out, const char *name, struct slice value)
{
    buf_printf(out, "%s=", name);
    text_put_quoted(out, value);
    buf_put_u8(out, ',');
}

/* Without the directive qop, "auth" is implied. */
static bool offers_auth(struct slice challenge)
{
    struct buf list = {0};
    bool is_offered = !find_directive(challenge, "qop", &list);
    for (size_t at = 0, start = 0; at <= list.len && list.len > 0; at++) {
        if (at == list.len || is_separator(list.data[at])) {
            is_offered |= slice_eq_str(slice_of(list.data + start, at - start), "auth");
            start = at + 1;
        }
    }
    buf_fini(&list);
    return is_offered;
}

/* ---- hashes ---- */

/* A text that ISO 8859-1 can express is hashed in that encoding (RFC 2831, 2.1.2.1). */
static void put_for_hash(struct buf *out, struct slice text)
{
    size_t start = out->len;
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if ((c == 0xc2 || c == 0xc3) && i + 1 < text.len) {
            c = (uint8_t)(c << 6 | (text.data[++i] & 0x3f));
        } else if (c >= 0x80) {
            out->len = start;
            buf_put_slice(out, text);
            return;
        }
        buf_put_u8(out, c);
    }
}

/* Replaces the text by its hash. False: OpenSSL has no MD5, as in FIPS mode. */
static bool hash(struct buf *text)
{
    uint8_t sum[MD5_BYTES] = {0};
    bool is_done = EVP_Digest(text->data, text->len, sum, NULL, EVP_md5(), NULL) == 1;
    secret_wipe(text->data, text->len);
    buf_reset(text);
    buf_put(text, sum, sizeof sum);
    return is_done;
}

static bool hash_to_hex(struct buf *text, char out[DIGEST_MD5_HEX_BYTES])
{
    bool is_done = hash(text);
    for (size_t i = 0; i < MD5_BYTES; i++) {
        (void)snprintf(out + 2 * i, 3, "%02x", text->data[i]);
    }
    buf_reset(text);
    return is_done;
}

/* `method` is "AUTHENTICATE" for the client's proof and "" for the server's. */
static bool compute_proof(const struct digest_md5 *d, struct slice realm, struct slice nonce,
                          const char *method, char out[DIGEST_MD5_HEX_BYTES])
{
    char a1[DIGEST_MD5_HEX_BYTES];
    char a2[DIGEST_MD5_HEX_BYTES];
    struct buf text = {0};
    put_for_hash(&text, slice_str(d->user));
    buf_put_u8(&text, ':');
    put_for_hash(&text, realm);
    buf_put_u8(&text, ':');
    put_for_hash(&text, slice_str(d->password));
    bool is_done = hash(&text);
    buf_printf(&text, ":%.*s:%s", SLICE_ARG(nonce), d->client_nonce);
    is_done &= hash_to_hex(&text, a1);
    buf_printf(&text, "%s:%s", method, d->uri);
    is_done &= hash_to_hex(&text, a2);
    buf_printf(&text, "%s:%.*s:" NONCE_COUNT ":%s:auth:%s", a1, SLICE_ARG(nonce), d->client_nonce,
               a2);
    is_done &= hash_to_hex(&text, out);
    secret_wipe(a1, sizeof a1);
    secret_buf_fini(&text);
    return is_done;
}

/* ---- the exchange ---- */

enum err digest_md5_respond(struct digest_md5 *exchange, struct slice challenge,
                            struct buf *response)
{
    if (challenge.len > CHALLENGE_BYTES_MAX) {
        return ERR_MALFORMED;
    }
    struct buf realm = {0};
    struct buf nonce = {0};
    char proof[DIGEST_MD5_HEX_BYTES];
    (void)find_directive(challenge, "realm", &realm);
    bool is_valid =
        find_directive(challenge, "nonce", &nonce) && nonce.len > 0 && offers_auth(challenge) &&
        compute_proof(exchange, buf_slice(&realm), buf_slice(&nonce), "AUTHENTICATE", proof) &&
        compute_proof(exchange, buf_slice(&realm), buf_slice(&nonce), "", exchange->server_proof);
    if (is_valid) {
        buf_put_str(response, "charset=utf-8,");
        put_quoted(response, "username", slice_str(exchange->user));
        put_quoted(response, "realm", buf_slice(&realm));
        put_quoted(response, "nonce", buf_slice(&nonce));
        put_quoted(response, "cnonce", slice_str(exchange->client_nonce));
        put_quoted(response, "digest-uri", slice_str(exchange->uri));
        buf_printf(response, "nc=" NONCE_COUNT ",response=%s,qop=auth", proof);
    }
    buf_fini(&realm);
    buf_fini(&nonce);
    return is_valid ? ERR_NONE : ERR_MALFORMED;
}

bool digest_md5_is_proof(const struct digest_md5 *exchange, struct slice message)
{
    struct buf proof = {0};
    bool is_proof = find_directive(message, "rspauth", &proof) && proof.len > 0 &&
                    secret_eq(buf_slice(&proof), slice_str(exchange->server_proof));
    buf_fini(&proof);
    return is_proof;
}
