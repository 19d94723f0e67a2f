/* Whose tokens a listener takes by OAUTHBEARER: the settings sasl.oauthbearer.…, and the issuer's
 * keys. */
#ifndef DAEMON_LOGIN_ISSUER_H
#define DAEMON_LOGIN_ISSUER_H

#include "daemon/login/login_settings.h"
#include "security/sasl/bearer.h"

struct issuer_keys;
struct log;
struct net_loop;

struct login_issuer {
    struct bearer_trust trust;
    struct issuer_keys *keys; /* NULL: none are needed */
};

struct login_issuer_options {
    struct net_loop *loop; /* NULL: the settings are only checked, and no keys are fetched */
    const struct log *log;
    bool may_wait; /* for the keys: they must be there. Else nobody can log in before they are. */
};

/* Rules are in the arena; keys that are there stay, as where they are cannot change. Errors:
 * ERR_CONFIG with a sentence in `why`. */
enum err login_issuer_read(struct login_issuer *issuer, const struct login_issuer_options *options,
                           const struct login_place *at, struct arena *arena,
                           struct buf *why) MUST_USE;

void login_issuer_fini(struct login_issuer *issuer);

/* Can tokens be checked yet? */
bool login_issuer_is_known(const struct login_issuer *issuer);

/* As struct sasl_directory has it. */
void login_issuer_check(struct login_issuer *issuer, struct slice token, int64_t now_ms,
                        struct arena *arena, struct sasl_bearer *out);

#endif
