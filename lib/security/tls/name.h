/* What a certificate calls its owner, as Java writes it: the subject by RFC 2253, the most specific
 * part first ("CN=Alice,OU=Dev,O=Acme\, Inc.,C=DE"). Of types Java knows CN, OU, O, L, ST, C,
 * STREET, DC and UID; others are their OID and the value's DER in hex. ACLs name principals by this
 * text, so each byte counts. Private to security/tls/. */
#ifndef SECURITY_TLS_NAME_H
#define SECURITY_TLS_NAME_H

#include <openssl/x509.h>

#include "base/buf.h"

void tls_name_put(const X509_NAME *name, struct buf *out);

#endif
