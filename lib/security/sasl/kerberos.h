/* Kerberos for a listener: the keys by which it recognises tickets for it, and what it calls their
 * owners. MIT's library does the work. Keys are read from a local file, as those of TLS are. A step
 * of an exchange notes who came, in a file against replays: it is for threads that may wait. */
#ifndef SECURITY_SASL_KERBEROS_H
#define SECURITY_SASL_KERBEROS_H

#include "base/buf.h"
#include "base/err.h"

struct kerberos;

struct kerberos_from {
    const char *keytab;       /* the file with the keys; NULL: the system's */
    const char *principal;    /* "kafka/host@REALM" */
    const char *const *rules; /* of kerberos_rules.h, NULL at the end */
};

/* As in Kafka, the rule DEFAULT takes the names of default_realm of krb5.conf, whatever the realm
 * of `principal` is. Errors: ERR_CONFIG with a sentence in `why`. */
enum err kerberos_new(const struct kerberos_from *from, struct kerberos **out,
                      struct buf *why) MUST_USE;

/* Any thread. */
struct kerberos *kerberos_ref(struct kerberos *kerberos);

/* NULL is allowed. Any thread. */
void kerberos_unref(struct kerberos *kerberos);

#endif
