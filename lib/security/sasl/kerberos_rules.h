/* sasl.kerberos.principal.to.local.rules: from Kerberos' names to those of principals, as Kafka has
 * them.
 *
 *     DEFAULT                                the first part of a name of the default realm
 *     RULE:[n:format](match)s/from/to/g/L    for names of n parts: $0 is the realm, $1 and $2 the
 *                                            parts; what matches is changed, L and U set its case
 *
 * The first rule that fits counts. What comes out has neither "/" nor "@". */
#ifndef SECURITY_SASL_KERBEROS_RULES_H
#define SECURITY_SASL_KERBEROS_RULES_H

#include "base/buf.h"
#include "base/err.h"

struct kerberos_rules;

/* `items` ends with NULL, `realm` is the default one. Errors: ERR_CONFIG with a sentence in `why`.
 */
enum err kerberos_rules_new(const char *const *items, const char *realm,
                            struct kerberos_rules **out, struct buf *why) MUST_USE;

/* NULL is allowed. */
void kerberos_rules_free(struct kerberos_rules *rules);

/* Appends the short name of "alice/host@REALM". False: no rule fits. Any thread. */
bool kerberos_rules_apply(const struct kerberos_rules *rules, struct slice name, struct buf *out);

#endif
