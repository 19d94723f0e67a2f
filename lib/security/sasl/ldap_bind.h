/* Checks a password by a simple bind (RFC 4513) over TLS. libldap is loaded at run time. */
#ifndef SECURITY_SASL_LDAP_BIND_H
#define SECURITY_SASL_LDAP_BIND_H

#include "base/buf.h"
#include "base/err.h"

/* For each step at each address: connect, handshake, bind. */
enum { SASL_LDAP_TIMEOUT_MS = 5000 };

/* A directory ignores case and outer spaces, and ACLs do not, so only one spelling of a name is
 * accepted: lower-case ASCII letters, digits and "._-". Such a name needs no escaping in a DN. */
bool sasl_ldap_is_name(struct slice user);

/* The values of craft.sasl.ldap.*, which are copied. */
struct sasl_ldap_options {
    char *const *urls; /* at least one; NULL at the end */
    const char *user_dn;
    const char *ca_file;
};

struct sasl_ldap;

/* Connects to nothing. Errors: CONFIG, with a sentence in `why`. */
enum err sasl_ldap_new(const struct sasl_ldap_options *options, struct sasl_ldap **out,
                       struct buf *why) MUST_USE;
void sasl_ldap_free(struct sasl_ldap *ldap);

/* Blocks; any thread. Tries all addresses of all servers until one decides, beginning with the one
 * that did so last. The password must not be empty, as that would be an anonymous bind.
 * Errors, with the cause in `why`: SASL_AUTHENTICATION_FAILED; BUSY if none has decided. */
enum err sasl_ldap_bind(struct sasl_ldap *ldap, const char *user, char *password,
                        struct buf *why) MUST_USE;

/* Running and later binds try no further address. */
void sasl_ldap_stop(struct sasl_ldap *ldap);

#endif
