/* PKCS12, the form of today's keytool. */
#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>

#include "security/refusal.h"
#include "security/tls/store.h"

/* ---- as a keystore ---- */

static bool parse(PKCS12 *store, const char *password, EVP_PKEY **key,
                  STACK_OF(X509) * certificates)
{
    EVP_PKEY *found = NULL;
    X509 *own = NULL;
    STACK_OF(X509) *others = NULL;
    if (!PKCS12_parse(store, password, &found, &own, &others)) {
        return false;
    }
    if (own != NULL) {
        sk_X509_push(certificates, own);
    }
    while (sk_X509_num(others) > 0) {
        sk_X509_push(certificates, sk_X509_shift(others));
    }
    sk_X509_free(others);
    *key = found;
    return true;
}

/* ---- as a truststore ---- */

struct bags {
    STACK_OF(PKCS12_SAFEBAG) * all;
    bool has_key;
    bool links_keys; /* a certificate says which key it belongs to */
};

static bool is_of_a_key(const PKCS12_SAFEBAG *bag)
{
    return PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID) != NULL;
}

/* keytool gives this attribute to what `keytool -importcert` adds. */
static bool is_marked_as_trusted(const PKCS12_SAFEBAG *bag)
{
    ASN1_OBJECT *mark = OBJ_txt2obj("2.16.840.1.113894.746875.1.1", 1);
    bool marked = X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), mark, -1) >= 0;
    ASN1_OBJECT_free(mark);
    return marked;
}

/* False: a part of the store cannot be decrypted or decoded. Keys stay encrypted. */
static bool unpack(PKCS12 *store, const char *password, struct bags *out)
{
    STACK_OF(PKCS7) *safes = PKCS12_unpack_authsafes(store);
    bool whole = safes != NULL;
    for (int i = 0; i < sk_PKCS7_num(safes) && whole; i++) {
        PKCS7 *safe = sk_PKCS7_value(safes, i);
        STACK_OF(PKCS12_SAFEBAG) *bags = PKCS7_type_is_data(safe) ? PKCS12_unpack_p7data(safe)
                                         : password == NULL
                                             ? NULL
                                             : PKCS12_unpack_p7encdata(safe, password, -1);
        whole = bags != NULL;
        while (sk_PKCS12_SAFEBAG_num(bags) > 0) {
            PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_shift(bags);
            int kind = PKCS12_SAFEBAG_get_nid(bag);
            out->has_key |= kind == NID_keyBag || kind == NID_pkcs8ShroudedKeyBag;
            out->links_keys |= kind == NID_certBag && is_of_a_key(bag);
            sk_PKCS12_SAFEBAG_push(out->all, bag);
        }
        sk_PKCS12_SAFEBAG_free(bags);
    }
    sk_PKCS7_pop_free(safes, PKCS7_free);
    return whole;
}

/* As in Java, a key entry makes its own certificate trusted, but not the rest of its chain: else a
 * keystore that serves as truststore would admit everybody with a certificate of the same CA. In a
 * store without keys every certificate is trusted. */
static bool read_trusted(PKCS12 *store, const char *password, STACK_OF(X509) * certificates)
{
    struct bags bags = {.all = sk_PKCS12_SAFEBAG_new_null()};
    bool whole = unpack(store, password, &bags);
    bool is_first = true;
    for (int i = 0; whole && i < sk_PKCS12_SAFEBAG_num(bags.all); i++) {
        const PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_value(bags.all, i);
        if (PKCS12_SAFEBAG_get_nid(bag) != NID_certBag) {
            continue;
        }
        bool is_leaf = bags.links_keys ? is_of_a_key(bag) : is_first;
        bool is_trusted = !bags.has_key || is_leaf || is_marked_as_trusted(bag);
        X509 *certificate = is_trusted ? PKCS12_SAFEBAG_get1_cert(bag) : NULL;
        if (certificate != NULL) {
            sk_X509_push(certificates, certificate);
        }
        is_first = false;
    }
    sk_PKCS12_SAFEBAG_pop_free(bags.all, PKCS12_SAFEBAG_free);
    return whole;
}

/* ---- either ---- */

static bool read_contents(PKCS12 *store, const char *password, EVP_PKEY **key,
                          STACK_OF(X509) * certificates)
{
    return key == NULL ? read_trusted(store, password, certificates)
                       : parse(store, password, key, certificates);
}

/* Older keytools encrypt certificates with RC2, which OpenSSL keeps apart. */
static bool parse_with_old_ciphers(PKCS12 *store, const char *password, EVP_PKEY **key,
                                   STACK_OF(X509) * certificates)
{
    OSSL_PROVIDER *old = OSSL_PROVIDER_try_load(NULL, "legacy", 1);
    bool parsed = old != NULL && read_contents(store, password, key, certificates);
    if (old != NULL) {
        OSSL_PROVIDER_unload(old);
    }
    return parsed;
}

static enum err read_sealed(PKCS12 *store, const char *password, EVP_PKEY **key,
                            STACK_OF(X509) * certificates, struct buf *why)
{
    ERR_clear_error();
    if (PKCS12_mac_present(store) && !PKCS12_verify_mac(store, password, -1)) {
        if (ERR_peek_error() == 0) {
            buf_put_str(why, "the password is wrong");
        } else {
            buf_printf(why, "OpenSSL refuses its checksum (%s): use PEM", security_refusal());
        }
        return ERR_CONFIG;
    }
    if (!read_contents(store, password, key, certificates) &&
        !parse_with_old_ciphers(store, password, key, certificates)) {
        buf_put_str(why, "the password fits, but what it holds cannot be read");
        return ERR_CONFIG;
    }
    return ERR_NONE;
}

enum err pkcs12_read(struct slice bytes, const char *password, EVP_PKEY **key,
                     STACK_OF(X509) * certificates, struct buf *why)
{
    const uint8_t *at = bytes.data;
    PKCS12 *store = bytes.len > INT32_MAX ? NULL : d2i_PKCS12(NULL, &at, (long)bytes.len);
    enum err e = ERR_NONE;
    if (store == NULL) {
        buf_put_str(why, "it is neither PEM nor PKCS12 nor JKS");
        e = ERR_CONFIG;
    } else if (password != NULL) {
        e = read_sealed(store, password, key, certificates, why);
    } else if (!read_contents(store, NULL, key, certificates)) {
        buf_put_str(why, "it is encrypted: set its password");
        e = ERR_CONFIG;
    }
    PKCS12_free(store);
    ERR_clear_error();
    return e;
}
