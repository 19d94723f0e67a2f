/* Encrypts and decrypts with a passphrase, by OpenSSL. After passphrase_refusal() has passed, its
 * calls fail only without memory, or for the iterations of a foreign object. */
#include "security/passphrase.h"

#include <limits.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include "security/refusal.h"

enum {
    ITERATIONS = 600000,        /* OWASP's advice of 2023 */
    ITERATIONS_MAX = 20000000,  /* bounds the work that a foreign object can cause */
    ITERATIONS_OF_TRIAL = 1000, /* the fewest that FIPS mode allows */
    NONCE_BYTES = 12,
    TAG_BYTES = 16,
};

static void require(int result)
{
    ASSERT(result == 1);
}

static bool derive(struct passphrase *p)
{
    return PKCS5_PBKDF2_HMAC(p->text, (int)strlen(p->text), p->salt, sizeof p->salt,
                             (int)p->iterations, EVP_sha256(), sizeof p->key, p->key) == 1;
}

const char *passphrase_refusal(const char *text)
{
    struct passphrase p = {.text = text, .iterations = ITERATIONS_OF_TRIAL};
    EVP_CIPHER *cipher = text == NULL ? NULL : EVP_CIPHER_fetch(NULL, "AES-256-GCM", NULL);
    bool works =
        EVP_Digest("", 0, p.key, NULL, EVP_sha256(), NULL) == 1 &&
        (text == NULL || (cipher != NULL && RAND_bytes(p.salt, sizeof p.salt) == 1 && derive(&p)));
    EVP_CIPHER_free(cipher);
    OPENSSL_cleanse(&p, sizeof p);
    return works ? NULL : security_refusal();
}

static EVP_CIPHER_CTX *begin(const struct passphrase *p, const uint8_t *nonce, bool encrypts,
                             struct slice associated)
{
    int len = 0;
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    ASSERT(cipher != NULL);
    require(EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), NULL, p->key, nonce, encrypts));
    require(EVP_CipherUpdate(cipher, NULL, &len, associated.data, (int)associated.len));
    return cipher;
}

/* GCM's output is as long as its input. */
static void transform(EVP_CIPHER_CTX *cipher, struct slice in, struct buf *out)
{
    int len = 0;
    ASSERT(in.len <= INT_MAX);
    require(EVP_CipherUpdate(cipher, buf_extend(out, in.len), &len, in.data, (int)in.len));
}

void passphrase_encrypt(struct passphrase *p, struct slice plain, struct slice associated,
                        struct buf *out)
{
    if (p->iterations != ITERATIONS) {
        p->iterations = ITERATIONS;
        require(RAND_bytes(p->salt, sizeof p->salt));
        require(derive(p));
    }
    uint8_t nonce[NONCE_BYTES];
    uint8_t tag[TAG_BYTES];
    int len = 0;
    require(RAND_bytes(nonce, sizeof nonce));
    buf_put_u32(out, p->iterations);
    buf_put(out, p->salt, sizeof p->salt);
    buf_put(out, nonce, sizeof nonce);
    EVP_CIPHER_CTX *cipher = begin(p, nonce, true, associated);
    transform(cipher, plain, out);
    require(EVP_CipherFinal_ex(cipher, tag, &len));
    require(EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, sizeof tag, tag));
    buf_put(out, tag, sizeof tag);
    EVP_CIPHER_CTX_free(cipher);
}

enum err passphrase_decrypt(struct passphrase *p, struct slice encrypted, struct slice associated,
                            struct buf *out)
{
    struct reader r = reader_of(encrypted);
    uint32_t iterations = reader_u32(&r);
    const uint8_t *salt = reader_take(&r, sizeof p->salt);
    const uint8_t *nonce = reader_take(&r, NONCE_BYTES);
    if (r.bad || reader_left(&r) < TAG_BYTES || reader_left(&r) > INT_MAX || iterations == 0 ||
        iterations > ITERATIONS_MAX) {
        return ERR_CORRUPT;
    }
    if (iterations != p->iterations || memcmp(salt, p->salt, sizeof p->salt) != 0) {
        p->iterations = iterations;
        memcpy(p->salt, salt, sizeof p->salt);
        if (!derive(p)) {
            p->iterations = 0;
            return ERR_CORRUPT;
        }
    }
    size_t before = out->len;
    uint8_t tag[TAG_BYTES];
    int len = 0;
    EVP_CIPHER_CTX *cipher = begin(p, nonce, false, associated);
    transform(cipher, reader_bytes(&r, reader_left(&r) - TAG_BYTES), out);
    memcpy(tag, r.p, sizeof tag);
    require(EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, sizeof tag, tag));
    bool authentic = EVP_CipherFinal_ex(cipher, tag, &len) == 1;
    EVP_CIPHER_CTX_free(cipher);
    out->len = authentic ? out->len : before;
    return authentic ? ERR_NONE : ERR_CORRUPT;
}

struct passphrase_digest passphrase_digest(struct slice plain)
{
    struct passphrase_digest digest;
    require(EVP_Digest(plain.data, plain.len, digest.bytes, NULL, EVP_sha256(), NULL));
    return digest;
}
