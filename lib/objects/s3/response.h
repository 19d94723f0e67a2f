/* From S3's response to the outcome of an attempt.
 *
 * A success must look like S3's: a web server that says 200 to everything has stored nothing, and
 * its 404 does not mean that a key is missing. */
#ifndef OBJECTS_S3_RESPONSE_H
#define OBJECTS_S3_RESPONSE_H

#include "objects/s3/sign.h"

enum s3_advice {
    S3_NO_ADVICE,
    S3_KEYS_REJECTED,
    S3_KEYS_EXPIRED,
    S3_WRONG_REGION,
    S3_NO_BULK_DELETE, /* with no error in the outcome */
};

/* Fills in call->outcome; may take the body of the response over. `keys` are those that signed the
 * request, and are kept out of messages. */
enum s3_advice s3_read_response(const struct objects_request *request, struct s3_call *call,
                                const struct s3_keys *keys);

#endif
