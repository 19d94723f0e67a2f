/* Shared libraries that are loaded at run time, so that only a node that uses one pays for it. */
#ifndef BASE_LIBRARY_H
#define BASE_LIBRARY_H

#include <stddef.h>

struct library_function {
    const char *name; /* NULL ends a list */
    size_t offset;    /* of its pointer in `out` */
};

/* Loads the library for good, and stores the addresses of the functions. Returns NULL, or the
 * reason of the failure, which is valid until the next call. */
const char *library_load(const char *file, const struct library_function *functions, void *out);

#endif
