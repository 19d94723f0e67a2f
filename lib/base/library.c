/* See library.h. */
#include "base/library.h"

#include <dlfcn.h>
#include <string.h>

const char *library_load(const char *file, const struct library_function *functions, void *out)
{
    void *library = dlopen(file, RTLD_NOW);
    if (library == NULL) {
        return dlerror();
    }
    for (; functions->name != NULL; functions++) {
        void *address = dlsym(library, functions->name);
        if (address == NULL) {
            return dlerror();
        }
        memcpy((char *)out + functions->offset, &address, sizeof address);
    }
    return NULL;
}
