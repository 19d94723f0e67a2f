/* See secret.h. */
#include "security/sasl/secret.h"

#include <openssl/crypto.h>

#include "base/mem.h"

bool secret_eq(struct slice a, struct slice b)
{
    if (slice_is_null(a) || slice_is_null(b)) {
        return false;
    }
    /* As long as the longer one is, so that the time does not say how much was right. */
    size_t len = max_size(a.len, b.len);
    unsigned different = a.len != b.len;
    for (size_t i = 0; i < len; i++) {
        uint8_t x = i < a.len ? a.data[i] : 0;
        uint8_t y = i < b.len ? b.data[i] : 0;
        different |= (unsigned)CRYPTO_memcmp(&x, &y, 1);
    }
    return different == 0;
}

void secret_wipe(void *bytes, size_t len)
{
    OPENSSL_cleanse(bytes, len);
}

void secret_free(char *text)
{
    if (text != NULL) {
        secret_wipe(text, strlen(text));
        mem_free(text);
    }
}

void secret_buf_fini(struct buf *b)
{
    if (b->data != NULL) {
        secret_wipe(b->data, b->cap);
    }
    buf_fini(b);
}
