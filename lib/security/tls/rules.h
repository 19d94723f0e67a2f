/* ssl.principal.mapping.rules: from the name in a certificate to that of a principal.
 *
 * A comma list of `RULE:pattern/replacement/` with L or U behind it for lower or upper case, and
 * DEFAULT, which keeps the name. A pattern must match the whole name; then each match of it in the
 * name is replaced. `\/` is a slash, $1 a group. The first rule that matches counts. */
#ifndef SECURITY_TLS_RULES_H
#define SECURITY_TLS_RULES_H

#include "base/buf.h"
#include "base/err.h"

struct tls_rules;

/* Errors: ERR_CONFIG with a sentence in `why`. */
enum err MUST_USE tls_rules_new(const char *text, struct tls_rules **out, struct buf *why);
void tls_rules_free(struct tls_rules *rules);

/* Appends the name; false: no rule matches, or the patterns took too long. */
bool tls_rules_apply(const struct tls_rules *rules, struct slice name, struct buf *out);

#endif
