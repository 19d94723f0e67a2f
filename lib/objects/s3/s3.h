/* S3 as a backend: PutObject, GetObject, ListObjectsV2, DeleteObjects and DeleteObject.
 *
 *   config.h       the settings
 *   credentials.h  the keys in use; renewal.h fetches them, profile.h reads files
 *   sign.h         Signature Version 4
 *   transport.h    HTTP on threads, by libcurl; call.h is what it carries
 *   response.h     what a response means; xml.h
 *
 * Each lane has its own transport, so hashing and encrypting an upload never delay a read. The
 * main loop only hands pointers over. */
#ifndef OBJECTS_S3_S3_H
#define OBJECTS_S3_S3_H

#include "objects/backend.h"

/* Sends nothing. Errors: ERR_CONFIG. */
enum err objects_s3_new(const struct objects_options *options, const char *prefix,
                        struct objects_backend *out, struct buf *why) MUST_USE;

#endif
