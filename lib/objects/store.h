/* How open.c hands a backend to objects.c. Private to this folder. */
#ifndef OBJECTS_STORE_H
#define OBJECTS_STORE_H

#include "objects/backend.h"

/* `prefix` is empty or ends with '/'; it is copied. */
struct objects *objects_new(const struct objects_options *options,
                            const struct objects_backend *backend, const char *prefix);

/* False if a part of it is empty, "." or "..", which a directory or a URL would read as another
 * key. It may end with '/'. */
bool objects_key_is_plain(const char *key);

#endif
