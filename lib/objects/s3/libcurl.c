/* See libcurl.h. */
#include "objects/s3/libcurl.h"

#include <dlfcn.h>

static enum err refuse(const char *reason, struct buf *why)
{
    buf_printf(why, "the S3 store needs libcurl (Debian's package libcurl4): %s", reason);
    return ERR_CONFIG;
}

enum err libcurl_load(struct libcurl *out, struct buf *why)
{
    static const struct {
        const char *name;
        size_t offset;
    } functions[] = {
#define X(name) {"curl_" #name, offsetof(struct libcurl, name)},
        LIBCURL_FUNCTIONS(X)
#undef X
    };
    void *library = dlopen("libcurl.so.4", RTLD_NOW);
    if (library == NULL) {
        return refuse(dlerror(), why);
    }
    for (size_t i = 0; i < ARRAY_LEN(functions); i++) {
        void *function = dlsym(library, functions[i].name);
        if (function == NULL) {
            return refuse(dlerror(), why);
        }
        memcpy((char *)out + functions[i].offset, &function, sizeof function);
    }
    CURLcode code = out->global_init(CURL_GLOBAL_DEFAULT);
    return code == CURLE_OK ? ERR_NONE : refuse(out->easy_strerror(code), why);
}
