/* TLS settings for HTTPS requests to an OAuth issuer. As in Kafka they are the `ssl.` options of
 * the OAUTHBEARER login module, and independent of those of the Kafka listeners:
 *
 *     ….OAuthBearerLoginModule required ssl.truststore.location="/etc/craft/issuer-ca.pem";
 *
 * They are kept as a NULL-terminated list of "name=value" on the heap, so that a thread can take a
 * copy. NULL is the empty list. */
#ifndef SECURITY_SASL_ISSUER_TLS_H
#define SECURITY_SASL_ISSUER_TLS_H

#include "security/sasl/jaas.h"

char **issuer_tls_read(const struct jaas_entry *entry);
char **issuer_tls_dup(char *const *options);

/* Wipes and frees. */
void issuer_tls_free(char **options);

/* The value of an option, or NULL. Fits struct tls_from, with the list as its argument. */
const char *issuer_tls_setting(void *options, const char *name);

#endif
