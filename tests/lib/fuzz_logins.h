/* What comes before a login, as any bytes: for tests/fuzz/fuzz_security.c. */
#ifndef TESTS_FUZZ_LOGINS_H
#define TESTS_FUZZ_LOGINS_H

#include "base/slice.h"

/* The first byte says what the rest is: messages of a client, text of JAAS, a token, keys, a
 * user, a JAAS file, or settings with placeholders. */
void fuzz_logins(struct slice bytes);

#endif
