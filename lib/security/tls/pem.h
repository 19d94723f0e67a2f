/* PEM as people save it: blocks in any order with text between them, on lines or, as in the
 * variables and secrets of other systems, on one line with spaces. Private to security/tls/. */
#ifndef SECURITY_TLS_PEM_H
#define SECURITY_TLS_PEM_H

#include "base/buf.h"
#include "base/err.h"

struct pem_block {
    struct slice label; /* "CERTIFICATE", in the text */
    struct buf der;
};

/* Is there any block? */
bool pem_is(struct slice text);

/* Reads the next block of `*rest` and moves `*rest` behind it. ERR_NOT_FOUND: there is none;
 * ERR_CONFIG: a sentence is in `why`. The caller frees block->der, whose memory is used again. */
enum err MUST_USE pem_next(struct slice *rest, struct pem_block *block, struct buf *why);

#endif
