/* Authenticated encryption with a passphrase: PBKDF2-HMAC-SHA256, then AES-256-GCM.
 *
 *     iterations (u32), salt (16 bytes), nonce (12 bytes), ciphertext, tag (16 bytes)
 *
 * Deriving a key takes some 0.2 s of CPU time, so these functions are for worker threads. */
#ifndef SECURITY_PASSPHRASE_H
#define SECURITY_PASSPHRASE_H

#include "base/buf.h"
#include "base/err.h"

/* Begins as zeros but for `text`, and remembers the key that was derived last. One thread at a
 * time. */
struct passphrase {
    const char *text;    /* borrowed */
    uint32_t iterations; /* 0: no key yet */
    uint8_t salt[16];
    uint8_t key[32];
};

/* Returns why OpenSSL refuses the functions below, or NULL. A node must check that at its start.
 * With a NULL `text`, only the digest is tried. */
const char *passphrase_refusal(const char *text);

/* Appends to `out`. `associated` is authenticated, but not included. */
void passphrase_encrypt(struct passphrase *p, struct slice plain, struct slice associated,
                        struct buf *out);

/* Appends to `out`. Errors: ERR_CORRUPT (another passphrase, or changed bytes). */
enum err passphrase_decrypt(struct passphrase *p, struct slice encrypted, struct slice associated,
                            struct buf *out) MUST_USE;

struct passphrase_digest {
    uint8_t bytes[32];
};

/* SHA-256, to recognize a plaintext without keeping it. */
struct passphrase_digest passphrase_digest(struct slice plain);

#endif
