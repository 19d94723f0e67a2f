/* What answers over HTTP say (http.h): the status codes that our pages have. */
#ifndef NET_HTTP_HTTP_STATUS_H
#define NET_HTTP_HTTP_STATUS_H

enum net_http_status {
    NET_HTTP_OK = 200,
    NET_HTTP_BAD_REQUEST = 400,
    NET_HTTP_UNAUTHORIZED = 401,
    NET_HTTP_FORBIDDEN = 403,
    NET_HTTP_NOT_FOUND = 404,
    NET_HTTP_UNAVAILABLE = 503
};

#endif
