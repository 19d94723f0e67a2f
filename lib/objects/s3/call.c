/* See call.h. */
#include "objects/s3/call.h"

#include "base/search.h"

#include <strings.h>

void s3_call_add_header(struct s3_call *call, const char *header)
{
    size_t count = strings_count(call->headers);
    ASSERT(count < S3_HEADERS_MAX);
    call->headers[count] = header;
}

const char *s3_call_header(const struct s3_call *call, const char *name)
{
    size_t len = strlen(name);
    for (size_t at = 0; at < call->response_headers.len;) {
        const char *line = (const char *)call->response_headers.data + at;
        if (strncasecmp(line, name, len) == 0 && line[len] == ':') {
            return line + len + 1 + strspn(line + len + 1, " \t");
        }
        at += strlen(line) + 1;
    }
    return NULL;
}

void s3_call_fini(struct s3_call *call)
{
    buf_fini(&call->response_headers);
    buf_fini(&call->response);
}
