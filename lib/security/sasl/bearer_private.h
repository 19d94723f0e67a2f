/* Between the tokens and the keys. Private to security/sasl/. */
#ifndef SECURITY_SASL_BEARER_PRIVATE_H
#define SECURITY_SASL_BEARER_PRIVATE_H

#include "security/sasl/bearer.h"

/* Base64 for URLs, without padding (RFC 7515). False: it is none. */
bool bearer_take_base64(struct slice text, struct buf *out) MUST_USE;

enum bearer_signed { BEARER_SIGNED, BEARER_FORGED, BEARER_NO_KEY, BEARER_NO_ALGORITHM };

/* Has the key `id` signed `text` by `algorithm` ("RS256")? With a null `id`: has any key? */
enum bearer_signed bearer_keys_verify(const struct bearer_keys *keys, struct slice id,
                                      struct slice algorithm, struct slice text,
                                      struct slice signature);

#endif
