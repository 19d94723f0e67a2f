/* The cause of a failed call of OpenSSL. In FIPS mode it refuses short keys and old algorithms. */
#ifndef SECURITY_REFUSAL_H
#define SECURITY_REFUSAL_H

#include <openssl/err.h>

/* Returns a constant such as "invalid key length", and empties the thread's queue of errors. */
static inline const char *security_refusal(void)
{
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    ERR_clear_error();
    return reason == NULL ? "no reason given" : reason;
}

#endif
