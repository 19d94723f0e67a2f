/* See security.h. */
#include "broker/mirroring/security.h"

#include "base/search.h"
#include "base/text.h"
#include "metadata/settings/addresses.h"
#include "metadata/settings/lines.h"
#include "net/client/tokens.h"
#include "proto/kafka/mirror.h"
#include "security/sasl/client.h"
#include "security/sasl/jaas.h"
#include "security/tls/tls.h"

#define REFUSE(why, ...) (buf_printf(why, __VA_ARGS__), ERR_CONFIG)

static const char *const allowed[] = {WIRE_MIRROR_CLIENT_SETTINGS, "ssl.key.password",
                                      "ssl.keystore.certificate.chain", "ssl.keystore.key",
                                      "ssl.truststore.certificates"};

static const char *get(void *lines, const char *name)
{
    return settings_lines_get(lines, name);
}

static enum err check_no_files(const struct sasl_login_from *from, struct buf *why)
{
    bool has_file = from->endpoint != NULL && strncmp(from->endpoint, "http", strlen("http")) != 0;
    for (size_t i = 0; i < from->entry->count; i++) {
        has_file |= text_has(from->entry->options[i].name, ".location");
    }
    return has_file ? REFUSE(why, "a mirror's SASL settings must not name a file") : ERR_NONE;
}

static enum err read_login(struct net_security *out, struct settings_lines *lines, struct buf *why)
{
    const char *mechanism = get(lines, "sasl.mechanism");
    const char *jaas = get(lines, "sasl.jaas.config");
    struct jaas_entry entry;
    struct sasl_login *login = NULL;
    struct sasl_login_from from = {
        .entry = &entry,
        .endpoint = get(lines, "sasl.oauthbearer.token.endpoint.url"),
        .client_id = get(lines, "sasl.oauthbearer.client.credentials.client.id"),
        .client_secret = get(lines, "sasl.oauthbearer.client.credentials.client.secret"),
        .scope = get(lines, "sasl.oauthbearer.scope")};
    if (mechanism == NULL || jaas == NULL ||
        !sasl_mechanism_parse(slice_str(mechanism), &from.mechanism) ||
        from.mechanism == SASL_GSSAPI) {
        return REFUSE(why, "a mirror needs sasl.jaas.config, and PLAIN, SCRAM-SHA-256, "
                           "SCRAM-SHA-512 or OAUTHBEARER as sasl.mechanism");
    }
    TRY(jaas_parse(slice_str(jaas), lines->arena, &entry, why));
    TRY(check_no_files(&from, why));
    TRY(sasl_login_read(&from, &login, why));
    login->tokens = net_tokens_new(login);
    out->login = login;
    return ERR_NONE;
}

static enum err read_lines(struct net_security *out, struct settings_lines *lines, struct buf *why)
{
    const char *name = get(lines, "security.protocol");
    enum metadata_security_protocol protocol = METADATA_PLAINTEXT;
    for (size_t i = 0; i < lines->count; i++) {
        if (!strings_contain(allowed, ARRAY_LEN(allowed), slice_str(lines->items[i].name))) {
            return REFUSE(why, "a mirror does not take the setting %s", lines->items[i].name);
        }
    }
    if (name != NULL && !metadata_protocol_parse(name, &protocol)) {
        return REFUSE(why,
                      "security.protocol=%s: there are PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL",
                      name);
    }
    if (metadata_protocol_has_sasl(protocol)) {
        TRY(read_login(out, lines, why));
    }
    struct tls_from from = {get, lines, TLS_CLIENT, false};
    return metadata_protocol_has_tls(protocol) ? tls_new(&from, &out->tls, why) : ERR_NONE;
}

enum err mirror_security_init(struct net_security *out, struct slice properties, struct buf *why)
{
    struct arena arena = {0};
    /* What an earlier release has stored need not be UTF-8. */
    struct settings_lines lines = {.arena = &arena, .encoding = SETTINGS_ANY_BYTES};
    *out = (struct net_security){0};
    enum err e = settings_lines_parse(&lines, properties, "the source's settings", why);
    e = e == ERR_NONE ? read_lines(out, &lines, why) : e;
    arena_fini(&arena);
    return e;
}

void mirror_security_fini(struct net_security *security)
{
    tls_free(security->tls);
    if (security->login != NULL) {
        net_tokens_free(security->login->tokens);
        sasl_login_free((struct sasl_login *)security->login);
    }
}
