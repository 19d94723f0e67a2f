/* The users of PLAIN whose passwords a listener checks against LDAP (craft.sasl.ldap.*).
 *
 * Binds have threads of their own, and their number is bounded. Clients with the same name and
 * password share one bind, and its result is cached under a salted hash, so a fleet with an old
 * password does not lock its account at once. On the main loop. */
#ifndef DAEMON_LOGIN_LDAP_H
#define DAEMON_LOGIN_LDAP_H

#include "daemon/login/login_settings.h"
#include "net/net.h"
#include "security/sasl/server.h"

struct login_ldap;

/* *out is NULL if the listener has no LDAP servers. `loop` and `log` are used only by checks.
 * Errors: CONFIG, with a sentence in `why`. */
enum err login_ldap_new(const struct login_place *at, struct net_loop *loop, const struct log *log,
                        struct login_ldap **out, struct buf *why) MUST_USE;

/* Waits for the running binds, whose checks are not completed. NULL is allowed. */
void login_ldap_free(struct login_ldap *ldap);

/* Refuses a super user, since anyone who can create an account in the directory could become it. */
void login_ldap_check(struct login_ldap *ldap, struct sasl_check *check);

/* Returns why no server has decided the latest bind, if that was within a minute; else an empty
 * slice. Borrowed until the loop turns. */
struct slice login_ldap_failure(const struct login_ldap *ldap);

#endif
