/* Which TLS is spoken; see versions.h. */
#include "security/tls/versions.h"

#include <openssl/err.h>

struct version {
    const char *name;
    uint64_t off; /* the option that forbids it */
};

/* Older ones are broken and nobody needs them. */
static const struct version versions[] = {
    {"TLSv1.2", SSL_OP_NO_TLSv1_2},
    {"TLSv1.3", SSL_OP_NO_TLSv1_3},
};
enum { ALL_OFF = SSL_OP_NO_TLSv1_2 | SSL_OP_NO_TLSv1_3 };

/* The next item of a comma list, trimmed. */
static bool next_item(struct slice *rest, struct slice *item)
{
    while (rest->len > 0 && strchr(", \t", rest->data[0]) != NULL) {
        *rest = slice_of(rest->data + 1, rest->len - 1);
    }
    size_t len = 0;
    while (len < rest->len && strchr(", \t", rest->data[len]) == NULL) {
        len++;
    }
    *item = slice_of(rest->data, len);
    *rest = slice_of(rest->data + len, rest->len - len);
    return len > 0;
}

static enum err read_versions(const char *text, uint64_t *off, struct buf *why)
{
    struct slice rest = slice_str(text);
    struct slice item;
    *off = ALL_OFF;
    while (next_item(&rest, &item)) {
        for (size_t i = 0; i < ARRAY_LEN(versions); i++) {
            *off &= slice_eq_str(item, versions[i].name) ? ~versions[i].off : ~0ULL;
        }
    }
    if (*off == ALL_OFF) {
        buf_printf(why, "ssl.enabled.protocols = %s: TLSv1.2 and TLSv1.3 are spoken", text);
        return ERR_CONFIG;
    }
    return ERR_NONE;
}

/* Names of IANA; OpenSSL has its own for those of TLS 1.2, which are taken too. */
static enum err set_ciphers(SSL_CTX *ctx, const char *text, uint64_t *off, struct buf *why)
{
    struct slice rest = slice_str(text);
    struct slice item;
    struct buf older = {0};
    struct buf newer = {0};
    while (next_item(&rest, &item)) {
        char name[96];
        snprintf(name, sizeof name, "%.*s", SLICE_ARG(item));
        const char *known = OPENSSL_cipher_name(name);
        bool is_newer = strncmp(name, "TLS_", 4) == 0 && strstr(name, "_WITH_") == NULL;
        buf_printf(is_newer ? &newer : &older,
                   "%s:", is_newer || strcmp(known, "(NONE)") == 0 ? name : known);
    }
    *off |= older.len == 0 ? SSL_OP_NO_TLSv1_2 : 0;
    *off |= newer.len == 0 ? SSL_OP_NO_TLSv1_3 : 0;
    buf_put_u8(&older, '\0');
    buf_put_u8(&newer, '\0');
    bool good = *off != ALL_OFF &&
                (older.len == 1 || SSL_CTX_set_cipher_list(ctx, (const char *)older.data) == 1) &&
                (newer.len == 1 || SSL_CTX_set_ciphersuites(ctx, (const char *)newer.data) == 1);
    buf_fini(&older);
    buf_fini(&newer);
    ERR_clear_error();
    if (!good) {
        buf_printf(why,
                   "ssl.cipher.suites = %s: OpenSSL has none of these for the protocols that "
                   "are enabled",
                   text);
        return ERR_CONFIG;
    }
    return ERR_NONE;
}

enum err tls_set_versions(SSL_CTX *ctx, const struct tls_settings *settings, struct buf *why)
{
    const char *enabled = tls_value(settings, TLS_ENABLED_PROTOCOLS);
    const char *protocol = tls_value(settings, TLS_PROTOCOL);
    const char *ciphers = tls_value(settings, TLS_CIPHER_SUITES);
    uint64_t off = 0;
    if (enabled != NULL) {
        TRY(read_versions(enabled, &off, why));
    }
    if (settings->side == TLS_CLIENT && protocol != NULL && strcmp(protocol, "TLSv1.2") == 0) {
        off |= SSL_OP_NO_TLSv1_3;
    }
    if (ciphers != NULL) {
        TRY(set_ciphers(ctx, ciphers, &off, why));
        SSL_CTX_set_dh_auto(ctx, 1); /* DHE is costly, so only suites that are named get it */
    }
    SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION);
    SSL_CTX_set_options(ctx, off);
    return ERR_NONE;
}
