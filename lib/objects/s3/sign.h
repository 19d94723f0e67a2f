/* AWS Signature Version 4, in the Authorization header. */
#ifndef OBJECTS_S3_SIGN_H
#define OBJECTS_S3_SIGN_H

#include "objects/s3/call.h"

struct s3_keys {
    const char *id;
    const char *secret;
    const char *token; /* NULL: the keys are not temporary */
};

struct s3_signing {
    const struct s3_keys *keys;
    const char *region;
    const char *path;         /* encoded */
    const char *query;        /* encoded, sorted by name, each name with '='; may be empty */
    const char *payload_hash; /* hexadecimal SHA-256, or UNSIGNED-PAYLOAD */
    int64_t wall_ms;
};

/* Returns why OpenSSL refuses to sign with these keys. s3_sign() requires that it is NULL. */
const char *s3_sign_refusal(const struct s3_keys *keys, struct arena *arena);

/* Adds the x-amz-… headers and Authorization to the call, and signs all its headers. Those must
 * be in lower case, without spaces around the value, and include `host`. */
void s3_sign(const struct s3_signing *signing, struct s3_call *call, struct arena *arena);

/* Percent-encodes all but letters, digits, "-_.~" and the characters of `kept`. */
const char *s3_encode(const char *text, const char *kept, struct arena *arena);

/* The value of Content-MD5. NULL: OpenSSL is configured to have no MD5. */
const char *s3_content_md5(struct slice body, struct arena *arena);

/* Hexadecimal. */
const char *s3_sha256(struct slice text, struct arena *arena);

#endif
