/* A user of SCRAM as people write him, for the first user of a cluster and for kafka-configs:
 *
 *     SCRAM-SHA-256=[name=alice,password=secret]
 *     SCRAM-SHA-512=[name="a,b",salt=…,saltedpassword=…,iterations=8192]     both in Base64
 */
#ifndef SECURITY_SASL_SCRAM_USER_H
#define SECURITY_SASL_SCRAM_USER_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "security/sasl/scram.h"

struct scram_user {
    enum sasl_mechanism mechanism;
    struct slice name;
    struct slice salt;
    struct scram_key salted; /* as good as the password */
    int32_t iterations;
};

/* Takes the password, with a new salt from the arena. user->iterations says how often.
 * Returns NULL, or a sentence on why OpenSSL refuses. */
const char *scram_user_set_password(struct scram_user *user, struct slice password,
                                    const uint8_t random[SASL_RANDOM_BYTES],
                                    struct arena *arena) MUST_USE;

/* Reads the text above; all of `out` is in the arena. Errors: ERR_CONFIG with a sentence in `why`,
 * which has no password in it. */
enum err scram_user_parse(struct slice text, const uint8_t random[SASL_RANDOM_BYTES],
                          struct arena *arena, struct scram_user *out, struct buf *why) MUST_USE;

#endif
