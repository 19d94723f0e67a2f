/* JWK sets, and signatures by their keys; see bearer.h. */
#include <jansson.h>
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include "base/mem.h"
#include "base/text.h"
#include "security/sasl/bearer_private.h"

enum {
    KEYS_MAX = 1000, /* an issuer has a handful */
    RSA_BITS_MIN = 2048
};

enum key_kind { KEY_RSA, KEY_EC };

struct bearer_key {
    char *id;        /* NULL: only tokens without a key id can be signed by it */
    char *algorithm; /* the only one that it signs with; NULL: any of its kind */
    enum key_kind kind;
    int ec_bytes; /* of a coordinate */
    EVP_PKEY *key;
};

struct bearer_keys {
    struct bearer_key *items;
    size_t count;
};

/* ---- numbers and texts ---- */

/* In either alphabet, with or without padding: issuers publish their keys in all these forms. */
static bool take_any_base64(struct slice text, struct buf *out)
{
    struct buf padded = {0};
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        buf_put_u8(&padded, c == '-' ? '+' : c == '_' ? '/' : c);
    }
    while (padded.len % 4 != 0) {
        buf_put_u8(&padded, '=');
    }
    bool good = text_take_base64(buf_slice(&padded), out);
    buf_fini(&padded);
    return good;
}

bool bearer_take_base64(struct slice text, struct buf *out)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == '+' || text.data[i] == '/' || text.data[i] == '=') {
            return false;
        }
    }
    return take_any_base64(text, out);
}

static bool take_member(const json_t *object, const char *name, struct buf *out)
{
    const json_t *value = json_object_get(object, name);
    buf_reset(out);
    return json_is_string(value) && take_any_base64(slice_str(json_string_value(value)), out) &&
           out->len > 0;
}

/* ---- keys ---- */

static EVP_PKEY *make_key(const char *type, OSSL_PARAM_BLD *build)
{
    EVP_PKEY *key = NULL;
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(build);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    if (ctx == NULL || params == NULL || EVP_PKEY_fromdata_init(ctx) <= 0 ||
        EVP_PKEY_fromdata(ctx, &key, EVP_PKEY_PUBLIC_KEY, params) <= 0) {
        key = NULL;
    }
    EVP_PKEY_CTX_free(ctx);
    OSSL_PARAM_free(params);
    return key;
}

static EVP_PKEY *read_rsa(const json_t *jwk)
{
    struct buf n = {0};
    struct buf e = {0};
    EVP_PKEY *key = NULL;
    if (take_member(jwk, "n", &n) && take_member(jwk, "e", &e) && n.len <= INT16_MAX &&
        e.len <= sizeof(uint64_t)) {
        BIGNUM *modulus = BN_bin2bn(n.data, (int)n.len, NULL);
        BIGNUM *exponent = BN_bin2bn(e.data, (int)e.len, NULL);
        OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
        OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_N, modulus);
        OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_E, exponent);
        key = make_key("RSA", build);
        OSSL_PARAM_BLD_free(build);
        BN_free(modulus);
        BN_free(exponent);
    }
    buf_fini(&n);
    buf_fini(&e);
    if (key != NULL && EVP_PKEY_get_bits(key) < RSA_BITS_MIN) {
        EVP_PKEY_free(key);
        key = NULL;
    }
    return key;
}

static const struct curve {
    const char *name;
    const char *group;
    const char *algorithm;
    int bytes;
} curves[] = {
    {"P-256", "prime256v1", "ES256", 32},
    {"P-384", "secp384r1", "ES384", 48},
    {"P-521", "secp521r1", "ES512", 66},
};

static const struct curve *find_curve(const json_t *jwk)
{
    const char *name = json_string_value(json_object_get(jwk, "crv"));
    for (size_t i = 0; name != NULL && i < ARRAY_LEN(curves); i++) {
        if (strcmp(name, curves[i].name) == 0) {
            return &curves[i];
        }
    }
    return NULL;
}

static EVP_PKEY *read_ec(const json_t *jwk, const struct curve *curve)
{
    struct buf x = {0};
    struct buf y = {0};
    EVP_PKEY *key = NULL;
    if (take_member(jwk, "x", &x) && take_member(jwk, "y", &y) && x.len == (size_t)curve->bytes &&
        y.len == (size_t)curve->bytes) {
        struct buf point = {0};
        buf_put_u8(&point, POINT_CONVERSION_UNCOMPRESSED);
        buf_put_slice(&point, buf_slice(&x));
        buf_put_slice(&point, buf_slice(&y));
        OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
        OSSL_PARAM_BLD_push_utf8_string(build, OSSL_PKEY_PARAM_GROUP_NAME, curve->group, 0);
        OSSL_PARAM_BLD_push_octet_string(build, OSSL_PKEY_PARAM_PUB_KEY, point.data, point.len);
        key = make_key("EC", build);
        OSSL_PARAM_BLD_free(build);
        buf_fini(&point);
    }
    buf_fini(&x);
    buf_fini(&y);
    return key;
}

/* False: it signs no tokens. */
static bool read_key(const json_t *jwk, struct bearer_key *out)
{
    const char *type = json_string_value(json_object_get(jwk, "kty"));
    const char *id = json_string_value(json_object_get(jwk, "kid"));
    const char *use = json_string_value(json_object_get(jwk, "use"));
    const struct curve *curve = find_curve(jwk);
    if (type == NULL || (use != NULL && strcmp(use, "sig") != 0)) {
        return false;
    }
    *out = (struct bearer_key){0};
    const char *algorithm = json_string_value(json_object_get(jwk, "alg"));
    if (strcmp(type, "RSA") == 0) {
        out->kind = KEY_RSA;
        out->key = read_rsa(jwk);
    } else if (strcmp(type, "EC") == 0 && curve != NULL) {
        out->kind = KEY_EC;
        out->ec_bytes = curve->bytes;
        algorithm = curve->algorithm;
        out->key = read_ec(jwk, curve);
    }
    if (out->key == NULL) {
        return false;
    }
    out->id = mem_strdup(id);
    out->algorithm = mem_strdup(algorithm);
    return true;
}

struct bearer_keys *bearer_keys_parse(struct slice json, struct buf *why)
{
    json_error_t error;
    json_t *root = json_loadb((const char *)json.data, json.len, JSON_REJECT_DUPLICATES, &error);
    const json_t *list = json_object_get(root, "keys");
    struct bearer_keys *keys = MEM_NEW(struct bearer_keys);
    size_t count = min_size(json_array_size(list), KEYS_MAX);
    keys->items = mem_zalloc(count + 1, sizeof *keys->items);
    for (size_t i = 0; i < count; i++) {
        keys->count += read_key(json_array_get(list, i), &keys->items[keys->count]);
    }
    if (keys->count == 0) {
        buf_put_str(why, root == NULL   ? "it is not JSON"
                         : list == NULL ? "it has no \"keys\""
                                        : "it has no key that could sign a token");
        bearer_keys_free(keys);
        keys = NULL;
    }
    json_decref(root);
    return keys;
}

void bearer_keys_free(struct bearer_keys *keys)
{
    if (keys == NULL) {
        return;
    }
    for (size_t i = 0; i < keys->count; i++) {
        mem_free(keys->items[i].id);
        mem_free(keys->items[i].algorithm);
        EVP_PKEY_free(keys->items[i].key);
    }
    mem_free(keys->items);
    mem_free(keys);
}

/* ---- signatures ---- */

static const struct algorithm {
    const char *name;
    const char *digest;
    enum key_kind kind;
    bool pss;
} algorithms[] = {
    {"RS256", "SHA256", KEY_RSA, false}, {"RS384", "SHA384", KEY_RSA, false},
    {"RS512", "SHA512", KEY_RSA, false}, {"PS256", "SHA256", KEY_RSA, true},
    {"PS384", "SHA384", KEY_RSA, true},  {"PS512", "SHA512", KEY_RSA, true},
    {"ES256", "SHA256", KEY_EC, false},  {"ES384", "SHA384", KEY_EC, false},
    {"ES512", "SHA512", KEY_EC, false},
};

/* Two numbers of the curve's size; OpenSSL wants them in ASN.1. */
static bool ec_signature(const struct bearer_key *key, struct slice signature, struct buf *out)
{
    int bytes = key->ec_bytes;
    if (signature.len != 2 * (size_t)bytes) {
        return false;
    }
    ECDSA_SIG *sig = ECDSA_SIG_new();
    ECDSA_SIG_set0(sig, BN_bin2bn(signature.data, bytes, NULL),
                   BN_bin2bn(signature.data + bytes, bytes, NULL));
    uint8_t *der = NULL;
    int len = i2d_ECDSA_SIG(sig, &der);
    if (len > 0) {
        buf_put(out, der, (size_t)len);
    }
    OPENSSL_free(der);
    ECDSA_SIG_free(sig);
    return len > 0;
}

static bool verify(const struct bearer_key *key, const struct algorithm *algorithm,
                   struct slice text, struct slice signature)
{
    struct buf der = {0};
    EVP_PKEY_CTX *params = NULL;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool good =
        EVP_DigestVerifyInit_ex(ctx, &params, algorithm->digest, NULL, NULL, key->key, NULL) == 1;
    if (good && algorithm->pss) {
        good = EVP_PKEY_CTX_set_rsa_padding(params, RSA_PKCS1_PSS_PADDING) > 0 &&
               EVP_PKEY_CTX_set_rsa_pss_saltlen(params, RSA_PSS_SALTLEN_DIGEST) > 0;
    }
    if (good && key->kind == KEY_EC) {
        good = ec_signature(key, signature, &der);
        signature = buf_slice(&der);
    }
    good = good && EVP_DigestVerify(ctx, signature.data, signature.len, text.data, text.len) == 1;
    EVP_MD_CTX_free(ctx);
    buf_fini(&der);
    return good;
}

enum bearer_signed bearer_keys_verify(const struct bearer_keys *keys, struct slice id,
                                      struct slice algorithm, struct slice text,
                                      struct slice signature)
{
    const struct algorithm *wanted = NULL;
    for (size_t i = 0; i < ARRAY_LEN(algorithms); i++) {
        if (slice_eq_str(algorithm, algorithms[i].name)) {
            wanted = &algorithms[i];
        }
    }
    if (wanted == NULL) {
        return BEARER_NO_ALGORITHM;
    }
    enum bearer_signed result = BEARER_NO_KEY;
    for (size_t i = 0; keys != NULL && i < keys->count; i++) {
        const struct bearer_key *key = &keys->items[i];
        if (!slice_is_null(id) && (key->id == NULL || !slice_eq_str(id, key->id))) {
            continue;
        }
        bool fits = key->kind == wanted->kind &&
                    (key->algorithm == NULL || strcmp(key->algorithm, wanted->name) == 0);
        if (fits && verify(key, wanted, text, signature)) {
            return BEARER_SIGNED;
        }
        result = BEARER_FORGED;
    }
    return result;
}
