/* SASL: the mechanisms by which somebody proves who he is, both ends of each. Pure: bytes go in,
 * bytes and a verdict come out; time and chance are arguments.
 *
 *     secret.h    comparing and forgetting secrets
 *     scram.h     what is stored of a password (RFC 5802), and who gets it
 *     scram_user.h a user with a password, as people write him
 *     server.h    the server's end of an exchange
 *     client.h    the client's end
 *     digest_md5.h the client's end of DIGEST-MD5, for ZooKeeper
 *     jaas.h      the text of sasl.jaas.config
 *     kerberos.h  the keys of a listener of GSSAPI, and the names of its users
 *     gate.h      what a connection may say until it is logged in, and when it must do so again
 *     token.h     delegation tokens
 *     bearer.h    the tokens of OAUTHBEARER and the keys that sign them
 *     bearer_client.h  what a client reads of its own tokens
 *
 * Rules that everything here keeps:
 *  - Who it is comes from what was proved, never from what was asked for (CVE-2017-12610).
 *  - Secrets, proofs and hashes are compared by secret_eq() alone (CVE-2021-38153).
 *  - No secret is in a text that is logged or sent. Refusals tell clients the same whatever the
 *    cause; the cause is for the log.
 *  - A check whose setting is missing refuses; nothing falls back to a weaker one. */
#ifndef SECURITY_SASL_SASL_H
#define SECURITY_SASL_SASL_H

#include "base/slice.h"

enum sasl_mechanism {
    SASL_PLAIN,
    SASL_SCRAM_SHA_256,
    SASL_SCRAM_SHA_512,
    SASL_OAUTHBEARER,
    SASL_GSSAPI,
    SASL_MECHANISMS /* how many there are */
};

/* "SCRAM-SHA-256". */
const char *sasl_mechanism_name(enum sasl_mechanism mechanism);

/* The mechanism of that name, which is in capitals. False: there is none. */
bool sasl_mechanism_parse(struct slice name, enum sasl_mechanism *out);

static inline bool sasl_mechanism_is_scram(enum sasl_mechanism mechanism)
{
    return mechanism == SASL_SCRAM_SHA_256 || mechanism == SASL_SCRAM_SHA_512;
}

/* May a step wait, for files or the network? Then a thread takes it. */
static inline bool sasl_mechanism_may_wait(enum sasl_mechanism mechanism)
{
    return mechanism == SASL_GSSAPI;
}

/* Random bytes that an exchange needs, from system_random(). */
enum { SASL_RANDOM_BYTES = 32 };

/* What a step of an exchange leads to. */
enum sasl_status {
    SASL_GOES_ON, /* what was put out is sent, and the other end answers */
    SASL_DONE,    /* proved; a server's last bytes are still sent */
    SASL_REFUSED
};

#endif
