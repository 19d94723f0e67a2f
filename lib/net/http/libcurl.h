/* libcurl, loaded by the first HTTP request or S3 store. It needs some thirty other libraries, and
 * linking them would cost every node and every command start time and memory. */
#ifndef NET_HTTP_LIBCURL_H
#define NET_HTTP_LIBCURL_H

#include <curl/curl.h>

#include "base/buf.h"
#include "base/err.h"

#define LIBCURL_FUNCTIONS(X) \
    X(global_init) \
    X(version_info) \
    X(easy_init) \
    X(easy_perform) \
    X(easy_setopt) \
    X(easy_getinfo) \
    X(easy_strerror) \
    X(easy_cleanup) \
    X(slist_append) \
    X(slist_free_all) \
    X(multi_init) \
    X(multi_setopt) \
    X(multi_add_handle) \
    X(multi_remove_handle) \
    X(multi_assign) \
    X(multi_socket_action) \
    X(multi_info_read) \
    X(multi_cleanup)

struct libcurl {
#define X(name) __typeof__(curl_##name) *(name);
    LIBCURL_FUNCTIONS(X)
#undef X
};

/* On any thread; it stays loaded. Errors: ERR_CONFIG, with a sentence that begins with `purpose`.
 */
enum err libcurl_load(struct libcurl *out, const char *purpose, struct buf *why) MUST_USE;

/* The text of an error buffer. That of the code instead, if the buffer is empty or shows the URL of
 * the proxy (NULL: none), which may hold a password. */
const char *libcurl_error_text(const struct libcurl *curl, CURLcode code, const char *buffer,
                               const char *proxy);

#endif
