/* See response.h. */
#include "decode/response.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "decode/decode.h"

enum { REASON_BYTES_MAX = 300 };

static void respond(bool failed, const char *text, size_t len)
{
    struct decode_response response = {failed, (uint32_t)len};
    fwrite(&response, sizeof response, 1, stdout);
    fwrite(text, 1, len, stdout);
    fflush(stdout);
}

void decode_respond(const char *json, size_t len)
{
    respond(false, json, len);
}

void decode_fail(const char *what, const char *detail)
{
    char reason[REASON_BYTES_MAX];
    snprintf(reason, sizeof reason, "%s: %s", what, detail);
    respond(true, reason, strlen(reason));
    _exit(1);
}
