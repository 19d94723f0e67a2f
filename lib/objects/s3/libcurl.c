/* See libcurl.h. */
#include "objects/s3/libcurl.h"

#include "base/library.h"

static enum err refuse(const char *reason, struct buf *why)
{
    buf_printf(why, "the S3 store needs libcurl (Debian's package libcurl4): %s", reason);
    return ERR_CONFIG;
}

enum err libcurl_load(struct libcurl *out, struct buf *why)
{
#define X(name) {"curl_" #name, offsetof(struct libcurl, name)},
    static const struct library_function functions[] = {LIBCURL_FUNCTIONS(X){NULL, 0}};
#undef X
    const char *failure = library_load("libcurl.so.4", functions, out);
    if (failure != NULL) {
        return refuse(failure, why);
    }
    CURLcode code = out->global_init(CURL_GLOBAL_DEFAULT);
    return code == CURLE_OK ? ERR_NONE : refuse(out->easy_strerror(code), why);
}
