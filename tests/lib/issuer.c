/* See issuer.h. */
#include "tests/lib/issuer.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rsa.h>

#include "base/mem.h"
#include "base/text.h"

/* Made once, as that takes a second: RSA, 2048 bits, of no use but here. */
static const char rsa_key[] =
    "MIIEowIBAAKCAQEAnCSaNCI4nUxf5M8F5GFpgjmiRuZuHYY0r/sJ9y3sP6UgVMO1LB1irzIm5keXGO8m"
    "C6ExKQGQdMsHLmRANjg2xniiqAyZFGEAr3SavIrsSto0T7w+FDaPG7WW3xc5ratqRw2rhrpQQbTfnLr9"
    "PBgCN8kqAx/izX/FAodJq/S796NFVxgpBT7mIYiKrRYsagt3BuWYaHA0s5CifMNhsZVBmPGGi3RIerRd"
    "33AldSCgQui6NJ2zOg53/J7n8NSPDwbISyeDoJXsain1JALI0YUzTzOq4uL/y6hSTqNdD2LrgQX83q3A"
    "pyxMMvetsynlHsRqgRAvMfYmbmg53I06M+BUgwIDAQABAoIBAA6KD/vTxe7LulAtgNBzy6XPJQ+yDEXe"
    "hdBvMU3dbla80wZhlOCvOc2zf1DJEMZHGoVRtKirVx6w+xG0TxBdaqhPemHojmaJ48zysCfnTbpomB9m"
    "mWc7b1b2sT5DxOCpigNkv/iTJ77+jyXieYsbdzVnm2xgDzfwclFadJ848jnMSnQqVc6ZeW9mGs0GfTkH"
    "pin9muaL3RQc+qLUqU+3CZTjnT3HX68+xMkrt1R8ePPhI45ESWkq6mslFXuUIif5gSaH65rVnu6ERgPu"
    "7Ea/sYuaUtK+wfM01kFLSRi7KVw9ySIfjQRqu4SBSm0kZLRoTw7li6ONVU+LymVpEQcsLLkCgYEA0kC3"
    "mE1Xp9Jil9DRMJgIiUy3dfns4jnjvoZ8qKX5rkVfj5bfADn/0dTqzKRkaNM8FbnP6l3cU3esmg5/ssDd"
    "zLbXSBrd+wPuUs3wIULmJKauNaHPtN6yf6JN84DtPm39iph2Z6Keiz1ZXZZ6vVEzoj2PcujNI84yhwl4"
    "gmI08/kCgYEAvh3qhOQmFUQylpX9sz77Y/UhMo4cefji6WGtQ4GusTgK8WwoJpqVy97fLtCeHraAzrTT"
    "zAd+3Zmrcf8KmWP3pO4avZPjXvzuBnZVxAiyd8Bq2AXL7XEHIQJkdLxHfDpFZ6+Lg7lpJ7TAMMHZV7fg"
    "d8DC46F8tNBHvU25L4jLM1sCgYBbAKP2idNc0hTWfQ1uKP/Y3ZmyuKAtMr0+Y9tk66HsKh64eaa/5Fqz"
    "qaKPPMAxFuy0wp4ZZNLOVcghThE7f3sA9kqr7OUTlpn6wSQkYV5XksVodUb/lDxSPh/bO3x0Pws0h9UH"
    "+j0BK2aYuV8aviDJIjgKlnTkAIWiKRk95d/hkQKBgEXamCDb82I8/Jl34w/JRHUlzFzW+n+Wg0ldKlxz"
    "ecyD2wF5zAbjJccSzM5WuMJwLEPHDUsaNfMWU3g/TZWutX9UPV8Kx7BPHuYg9MJir7BwctGMz7Eepo/q"
    "YR7DT0DF6FqAlbKAnbKJJ1TC5Sjl1wQpP3KEE14caT+VH0Xn7UGhAoGBALj4XlDO0el65j5CtqviyGjF"
    "4uVAN9+pkteZi21kJOx0YOh8SwZhZejzlnDt8TlzLRGSw2Wzd5xWpJEQM8IK94h/D47XQXGk4UXYWQNe"
    "z02fhB1wyOKZ4FU9TZmihvoawmuFp7hrwVGwCSbEHYB1fTZfJvSFeS8KPqtB4pbLSKIK";

struct issuer {
    EVP_PKEY *rsa;
    EVP_PKEY *ec;
};

static EVP_PKEY *read_rsa_key(void)
{
    struct buf der = {0};
    bool good = text_take_base64(slice_str(rsa_key), &der);
    ASSERT(good);
    const uint8_t *at = der.data;
    EVP_PKEY *key = d2i_PrivateKey(EVP_PKEY_RSA, NULL, &at, (long)der.len);
    buf_fini(&der);
    return key;
}

struct issuer *issuer_new(void)
{
    struct issuer *issuer = MEM_NEW(struct issuer);
    issuer->rsa = read_rsa_key();
    issuer->ec = EVP_EC_gen("P-256");
    ASSERT(issuer->rsa != NULL);
    ASSERT(issuer->ec != NULL);
    return issuer;
}

void issuer_free(struct issuer *issuer)
{
    EVP_PKEY_free(issuer->rsa);
    EVP_PKEY_free(issuer->ec);
    mem_free(issuer);
}

static void put_url_base64(struct buf *out, struct slice bytes)
{
    size_t from = out->len;
    text_put_base64(out, bytes);
    while (out->len > from && out->data[out->len - 1] == '=') {
        out->len--;
    }
    for (size_t i = from; i < out->len; i++) {
        uint8_t c = out->data[i];
        out->data[i] = c == '+' ? '-' : c == '/' ? '_' : c;
    }
}

static void put_number(struct buf *out, const EVP_PKEY *key, const char *name, int len)
{
    BIGNUM *number = NULL;
    uint8_t bytes[512];
    int ok = EVP_PKEY_get_bn_param(key, name, &number);
    ASSERT(ok == 1);
    len = len > 0 ? len : BN_num_bytes(number);
    BN_bn2binpad(number, bytes, len);
    put_url_base64(out, slice_of(bytes, (size_t)len));
    BN_free(number);
}

void issuer_keys(const struct issuer *issuer, struct buf *out)
{
    buf_put_str(out, "{\"keys\":[{\"kty\":\"RSA\",\"kid\":\"rsa\",\"use\":\"sig\",\"n\":\"");
    put_number(out, issuer->rsa, OSSL_PKEY_PARAM_RSA_N, 0);
    buf_put_str(out, "\",\"e\":\"");
    put_number(out, issuer->rsa, OSSL_PKEY_PARAM_RSA_E, 0);
    buf_put_str(out, "\"},{\"kty\":\"oct\",\"kid\":\"oct\",\"k\":\"c2VjcmV0\"},"
                     "{\"kty\":\"EC\",\"kid\":\"ec\",\"crv\":\"P-256\",\"x\":\"");
    put_number(out, issuer->ec, OSSL_PKEY_PARAM_EC_PUB_X, 32);
    buf_put_str(out, "\",\"y\":\"");
    put_number(out, issuer->ec, OSSL_PKEY_PARAM_EC_PUB_Y, 32);
    buf_put_str(out, "\"}]}");
}

/* From ASN.1 to two numbers. */
static size_t raw_signature(const uint8_t *der, size_t len, uint8_t out[64])
{
    ECDSA_SIG *sig = d2i_ECDSA_SIG(NULL, &der, (long)len);
    ASSERT(sig != NULL);
    BN_bn2binpad(ECDSA_SIG_get0_r(sig), out, 32);
    BN_bn2binpad(ECDSA_SIG_get0_s(sig), out + 32, 32);
    ECDSA_SIG_free(sig);
    return 64;
}

static size_t sign(const struct issuer *issuer, const char *algorithm, struct slice text,
                   uint8_t out[512])
{
    bool ec = algorithm[0] == 'E';
    uint8_t made[512];
    size_t len = sizeof made;
    EVP_PKEY_CTX *params = NULL;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    int ok = EVP_DigestSignInit_ex(ctx, &params, "SHA256", NULL, NULL,
                                   ec ? issuer->ec : issuer->rsa, NULL);
    if (algorithm[0] == 'P') {
        EVP_PKEY_CTX_set_rsa_padding(params, RSA_PKCS1_PSS_PADDING);
        EVP_PKEY_CTX_set_rsa_pss_saltlen(params, RSA_PSS_SALTLEN_DIGEST);
    }
    ok = ok == 1 && EVP_DigestSign(ctx, made, &len, text.data, text.len) == 1;
    ASSERT(ok);
    EVP_MD_CTX_free(ctx);
    if (ec) {
        return raw_signature(made, len, out);
    }
    memcpy(out, made, len);
    return len;
}

/* What somebody makes who has only the public key. */
static size_t sign_with_public(const struct issuer *issuer, struct slice text, uint8_t out[512])
{
    struct buf key = {0};
    unsigned len = 0;
    put_number(&key, issuer->rsa, OSSL_PKEY_PARAM_RSA_N, 0);
    HMAC(EVP_sha256(), key.data, (int)key.len, text.data, text.len, out, &len);
    buf_fini(&key);
    return len;
}

void issuer_sign(const struct issuer *issuer, const char *algorithm, const char *id,
                 const char *claims, struct buf *out)
{
    struct buf header = {0};
    uint8_t signature[512];
    size_t len = 0;
    if (id == NULL) {
        buf_printf(&header, "{\"alg\":\"%s\"}", algorithm);
    } else {
        buf_printf(&header, "{\"alg\":\"%s\",\"kid\":\"%s\"}", algorithm, id);
    }
    buf_reset(out);
    put_url_base64(out, buf_slice(&header));
    buf_put_u8(out, '.');
    put_url_base64(out, slice_str(claims));
    if (algorithm[0] == 'H') {
        len = sign_with_public(issuer, buf_slice(out), signature);
    } else if (algorithm[0] != 'n') {
        len = sign(issuer, algorithm, buf_slice(out), signature);
    }
    buf_put_u8(out, '.');
    put_url_base64(out, slice_of(signature, len));
    buf_fini(&header);
}
