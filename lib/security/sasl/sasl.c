/* The names of the mechanisms. */
#include "security/sasl/sasl.h"

static const char *const names[SASL_MECHANISMS] = {
    [SASL_PLAIN] = "PLAIN",
    [SASL_SCRAM_SHA_256] = "SCRAM-SHA-256",
    [SASL_SCRAM_SHA_512] = "SCRAM-SHA-512",
    [SASL_OAUTHBEARER] = "OAUTHBEARER",
    [SASL_GSSAPI] = "GSSAPI",
};

const char *sasl_mechanism_name(enum sasl_mechanism mechanism)
{
    ASSERT(mechanism < SASL_MECHANISMS);
    return names[mechanism];
}

bool sasl_mechanism_parse(struct slice name, enum sasl_mechanism *out)
{
    for (int i = 0; i < SASL_MECHANISMS; i++) {
        if (slice_eq_str(name, names[i])) {
            *out = (enum sasl_mechanism)i;
            return true;
        }
    }
    return false;
}
