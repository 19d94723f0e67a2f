/* See libcurl.h. */
#include "net/http/libcurl.h"

#include <pthread.h>

#include "base/library.h"

/* curl_global_init() is not thread-safe before libcurl 7.84. */
static pthread_mutex_t init_lock = PTHREAD_MUTEX_INITIALIZER;

enum err libcurl_load(struct libcurl *out, const char *purpose, struct buf *why)
{
#define X(name) {"curl_" #name, offsetof(struct libcurl, name)},
    static const struct library_function functions[] = {LIBCURL_FUNCTIONS(X){NULL, 0}};
#undef X
    const char *failure = library_load("libcurl.so.4", functions, out);
    if (failure == NULL) {
        pthread_mutex_lock(&init_lock);
        CURLcode code = out->global_init(CURL_GLOBAL_DEFAULT);
        pthread_mutex_unlock(&init_lock);
        if (code == CURLE_OK) {
            return ERR_NONE;
        }
        failure = out->easy_strerror(code);
    }
    buf_printf(why, "%s needs libcurl (Debian's package libcurl4): %s", purpose, failure);
    return ERR_CONFIG;
}

const char *libcurl_error_text(const struct libcurl *curl, CURLcode code, const char *buffer,
                               const char *proxy)
{
    bool shows_proxy = proxy != NULL && strstr(buffer, proxy) != NULL;
    return buffer[0] == '\0' || shows_proxy ? curl->easy_strerror(code) : buffer;
}
