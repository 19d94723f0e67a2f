/* SCRAM users from a controller's own JAAS configuration (craft.controller.scram.users=jaas).
 *
 * Controllers cannot authenticate each other with the users in the metadata log, as they must
 * authenticate to learn what is committed. With this setting the first controller listener has only
 * the users user_NAME="password" of its JAAS entry, as with PLAIN. So no stale or deleted SCRAM
 * record can lock the quorum out or bring a revoked password back. */
#ifndef DAEMON_LOGIN_SCRAM_H
#define DAEMON_LOGIN_SCRAM_H

#include "daemon/login/login_settings.h"
#include "security/sasl/scram.h"

/* Zeroed, it has no users. */
struct login_scram {
    struct login_scram_user *users;
    size_t count;
    uint8_t decoy_key[SASL_RANDOM_BYTES]; /* see struct sasl_directory */
};

/* The mechanism's number in the metadata. */
int8_t login_scram_code(enum sasl_mechanism mechanism);

/* Whether the listener takes its SCRAM users from its JAAS entry. */
bool login_scram_is_from_jaas(const struct settings *settings, const char *listener);

/* Adds the users of one mechanism, in `arena`. Errors: ERR_CONFIG with a sentence in `why`, also if
 * there is no user, or if the node would refuse its own username and password. */
enum err login_scram_read(struct login_scram *scram, const struct login_place *at,
                          struct arena *arena, struct buf *why) MUST_USE;

bool login_scram_find(const struct login_scram *scram, enum sasl_mechanism mechanism,
                      struct slice name, struct scram_credential *out);

#endif
