/* Secrets: compared in a time that says nothing about them, and wiped when they are not needed. */
#ifndef SECURITY_SASL_SECRET_H
#define SECURITY_SASL_SECRET_H

#include "base/buf.h"

/* Same bytes? Takes a time that depends on the lengths alone. Null equals nothing, itself neither.
 */
bool secret_eq(struct slice a, struct slice b) MUST_USE;

/* Overwrites them, whatever the compiler thinks of it. */
void secret_wipe(void *bytes, size_t len);

/* Wipes and frees; NULL is allowed. */
void secret_free(char *text);
void secret_buf_fini(struct buf *b);

#endif
