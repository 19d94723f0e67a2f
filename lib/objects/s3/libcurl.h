/* libcurl, loaded when an S3 store is opened. It needs some thirty other libraries, and linking
 * them would cost every node and every command start time and memory. */
#ifndef OBJECTS_S3_LIBCURL_H
#define OBJECTS_S3_LIBCURL_H

#include <curl/curl.h>

#include "base/buf.h"
#include "base/err.h"

#define LIBCURL_FUNCTIONS(X) \
    X(global_init) \
    X(easy_init) \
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

/* It stays loaded. Errors: ERR_CONFIG. */
enum err libcurl_load(struct libcurl *out, struct buf *why) MUST_USE;

#endif
