/* The settings that TLS is made of, by name. */
#ifndef SECURITY_TLS_SETTINGS_H
#define SECURITY_TLS_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>

enum tls_side {
    TLS_SERVER, /* needs a key and its certificate; ssl.client.auth counts */
    TLS_CLIENT  /* checks the server's certificate and, by default, its host name */
};

/* X(name in the code, name of the setting) */
#define TLS_SETTINGS(X) \
    X(KEYSTORE_LOCATION, "ssl.keystore.location") \
    X(KEYSTORE_PASSWORD, "ssl.keystore.password") \
    X(KEY_PASSWORD, "ssl.key.password") \
    X(KEYSTORE_KEY, "ssl.keystore.key") \
    X(KEYSTORE_CHAIN, "ssl.keystore.certificate.chain") \
    X(TRUSTSTORE_LOCATION, "ssl.truststore.location") \
    X(TRUSTSTORE_PASSWORD, "ssl.truststore.password") \
    X(TRUSTSTORE_CERTIFICATES, "ssl.truststore.certificates") \
    X(CLIENT_AUTH, "ssl.client.auth") \
    X(ENABLED_PROTOCOLS, "ssl.enabled.protocols") \
    X(PROTOCOL, "ssl.protocol") \
    X(CIPHER_SUITES, "ssl.cipher.suites") \
    X(ENDPOINT_IDENTIFICATION, "ssl.endpoint.identification.algorithm") \
    X(MAPPING_RULES, "ssl.principal.mapping.rules") \
    X(ALLOW_DN_CHANGES, "ssl.allow.dn.changes") \
    X(ALLOW_SAN_CHANGES, "ssl.allow.san.changes")

enum tls_setting {
#define TLS_SETTING_ENUM(code, name) TLS_##code,
    TLS_SETTINGS(TLS_SETTING_ENUM)
#undef TLS_SETTING_ENUM
        TLS_SETTING_COUNT
};

extern const char *const tls_setting_names[TLS_SETTING_COUNT];

struct tls_settings {
    char *values[TLS_SETTING_COUNT]; /* NULL: not set */
    enum tls_side side;
    bool between_nodes; /* see struct tls_from */
};

static inline const char *tls_value(const struct tls_settings *settings, enum tls_setting which)
{
    const char *value = settings->values[which];
    return value != NULL && *value != '\0' ? value : NULL;
}

#endif
