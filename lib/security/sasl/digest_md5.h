/* DIGEST-MD5 (RFC 2831), the client's end, for authentication only (qop=auth).
 *
 * It is here for ZooKeeper, which has no other mechanism with a password. No listener offers it. */
#ifndef SECURITY_SASL_DIGEST_MD5_H
#define SECURITY_SASL_DIGEST_MD5_H

#include "base/buf.h"
#include "base/err.h"

enum { DIGEST_MD5_HEX_BYTES = 33 }; /* with the NUL */

/* All texts are borrowed, and are UTF-8. */
struct digest_md5 {
    const char *user;
    const char *password;
    const char *uri;                         /* "service/host" */
    const char *client_nonce;                /* random, and new for each exchange */
    char server_proof[DIGEST_MD5_HEX_BYTES]; /* set by digest_md5_respond() */
};

/* Appends the response to the server's challenge. Errors: ERR_MALFORMED (no such challenge, or one
 * that demands a security layer). */
enum err digest_md5_respond(struct digest_md5 *exchange, struct slice challenge,
                            struct buf *response) MUST_USE;

/* Whether the server's last message proves that it knows the password too. */
bool digest_md5_is_proof(const struct digest_md5 *exchange, struct slice message) MUST_USE;

#endif
