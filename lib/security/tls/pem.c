/* Blocks of PEM. */
#include "security/tls/pem.h"

#include <ctype.h>
#include <openssl/crypto.h>

#include "base/text.h"

static const char BEGIN[] = "-----BEGIN ";
static const char DASHES[] = "-----";

static const uint8_t *find(struct slice in, const char *what)
{
    return memmem(in.data, in.len, what, strlen(what));
}

static struct slice behind(struct slice in, const uint8_t *at, size_t len)
{
    return slice_of(at + len, in.len - (size_t)(at - in.data) - len);
}

bool pem_is(struct slice text)
{
    return find(text, BEGIN) != NULL;
}

/* "RSA PRIVATE KEY". What is none may be part of a key, and is not to be told. */
static bool is_label(struct slice text)
{
    enum { LABEL_MAX = 64 };
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < ' ') {
            return false;
        }
    }
    return text.len <= LABEL_MAX;
}

/* White space counts for nothing, and the padding may be missing. */
static bool decode_base64(struct slice text, struct buf *out)
{
    struct buf digits = {0};
    text = text_strip(text, "=" TEXT_SPACE);
    (void)buf_room(&digits, text.len + 4); /* so that no part of a key is left behind */
    for (size_t i = 0; i < text.len; i++) {
        buf_put(&digits, text.data + i, isspace(text.data[i]) ? 0 : 1);
    }
    buf_put(&digits, "===", (4 - digits.len % 4) % 4);
    bool is_valid = digits.len > 0 && text_take_base64(buf_slice(&digits), out);
    OPENSSL_cleanse(digits.data, digits.len);
    buf_fini(&digits);
    return is_valid;
}

enum err pem_next(struct slice *rest, struct pem_block *block, struct buf *why)
{
    const uint8_t *begin = find(*rest, BEGIN);
    if (begin == NULL) {
        return ERR_NOT_FOUND;
    }
    struct slice text = behind(*rest, begin, strlen(BEGIN));
    const uint8_t *label_end = find(text, DASHES);
    block->label = slice_of(text.data, label_end == NULL ? 0 : (size_t)(label_end - text.data));
    if (label_end == NULL || !is_label(block->label)) {
        buf_put_str(why, "a PEM block begins without its name");
        return ERR_CONFIG;
    }
    text = behind(text, label_end, strlen(DASHES));
    const uint8_t *end = find(text, DASHES);
    if (end == NULL) {
        buf_printf(why, "the PEM block %.*s has no end", SLICE_ARG(block->label));
        return ERR_CONFIG;
    }
    struct slice body = slice_of(text.data, (size_t)(end - text.data));
    text = behind(text, end, strlen(DASHES));
    const uint8_t *closed = find(text, DASHES); /* behind "END CERTIFICATE" */
    *rest = closed == NULL ? slice_of(text.data, 0) : behind(text, closed, strlen(DASHES));
    buf_reset(&block->der);
    if (memmem(body.data, body.len, "ENCRYPTED", 9) != NULL) {
        buf_put_str(why, "the private key is encrypted in OpenSSL's old form; rewrite it with "
                         "`openssl pkcs8 -topk8`");
        return ERR_CONFIG;
    }
    if (!decode_base64(body, &block->der)) {
        buf_printf(why, "the PEM block %.*s is not base64", SLICE_ARG(block->label));
        return ERR_CONFIG;
    }
    return ERR_NONE;
}
