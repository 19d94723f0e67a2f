/* The keys of a listener that takes tickets of Kerberos (GSSAPI), as the line of Java's
 * Krb5LoginModule names them in sasl.jaas.config: keyTab and principal. */
#ifndef DAEMON_LOGIN_KERBEROS_H
#define DAEMON_LOGIN_KERBEROS_H

#include "daemon/login/login_settings.h"

struct kerberos;

/* Free it with kerberos_unref(). Errors: ERR_CONFIG with a sentence in `why`. */
enum err login_kerberos_read(const struct login_place *at, struct arena *arena,
                             struct kerberos **out, struct buf *why) MUST_USE;

#endif
