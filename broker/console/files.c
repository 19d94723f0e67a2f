/* The static files of page/, embedded by the assembler. */
#include "broker/console/private.h"

#define EMBED(name, file, type) \
    extern const char console_##name##_begin[]; \
    extern const char console_##name##_end[]; \
    __asm__(".pushsection .rodata\n" \
            "console_" #name "_begin:\n" \
            ".incbin \"broker/console/page/" file "\"\n" \
            "console_" #name "_end:\n" \
            ".popsection\n"); \
    void console_say_##name(void *console, struct net_http_request *req) \
    { \
        (void)console; \
        net_http_reply(req, NET_HTTP_OK, type "; charset=utf-8", \
                       slice_of(console_##name##_begin, \
                                (size_t)(console_##name##_end - console_##name##_begin))); \
    }
#define EMBED_SCRIPT(name) EMBED(name##_js, #name ".js", "text/javascript")

EMBED(html, "index.html", "text/html")
EMBED(css, "console.css", "text/css")
CONSOLE_SCRIPTS(EMBED_SCRIPT)
