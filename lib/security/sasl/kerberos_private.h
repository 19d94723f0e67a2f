/* Between the keys and the exchange. Private to security/sasl/. */
#ifndef SECURITY_SASL_KERBEROS_PRIVATE_H
#define SECURITY_SASL_KERBEROS_PRIVATE_H

#include <gssapi/gssapi.h>
#include <stdatomic.h>

#include "security/sasl/kerberos.h"
#include "security/sasl/kerberos_rules.h"

struct kerberos {
    atomic_int refs;
    gss_cred_id_t keys;
    struct kerberos_rules *rules;
};

/* Appends what the library says of its error. */
void kerberos_put_problem(OM_uint32 major, OM_uint32 minor, struct buf *out);

#endif
