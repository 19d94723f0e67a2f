/* --source-config: the brokers have none of the operator's files, so stores become PEM text. */
#include "cli/commands/mirror/mirror.h"
#include "security/sasl/sasl.h"
#include "security/tls/export.h"

/* Other properties of a client concern no mirror. */
static const char *const passed[] = {WIRE_MIRROR_CLIENT_SETTINGS};

static void put_line(struct buf *out, const char *name, struct slice value)
{
    buf_printf(out, "%s=", name);
    for (size_t i = 0; i < value.len; i++) {
        if (value.data[i] <= ' ' || value.data[i] == '\\') {
            buf_printf(out, "\\u%04x", value.data[i]);
        } else {
            buf_put_u8(out, value.data[i]);
        }
    }
    buf_put_u8(out, '\n');
}

static void put_stores(struct buf *out, const struct client_properties *file, struct tls *tls)
{
    static const char certificate[] = "-----BEGIN CERTIFICATE";
    struct buf pem = {0};
    tls_export_identity(tls, &pem);
    if (pem.len > 0) {
        const uint8_t *chain = memmem(pem.data, pem.len, certificate, strlen(certificate));
        size_t key_len = (size_t)(chain - pem.data);
        put_line(out, "ssl.keystore.key", slice_of(pem.data, key_len));
        put_line(out, "ssl.keystore.certificate.chain", slice_of(chain, pem.len - key_len));
    }
    if (slice_str(file->get(file->arg, "ssl.truststore.location")).len > 0 ||
        slice_str(file->get(file->arg, "ssl.truststore.certificates")).len > 0) {
        buf_reset(&pem);
        tls_export_trusted(tls, &pem);
        put_line(out, "ssl.truststore.certificates", buf_slice(&pem));
    }
    buf_fini(&pem);
}

/* Or the operator would first have to make Kerberos work here, only to be refused by the broker. */
static void check_mechanism(struct cli *cli, const struct client_properties *file)
{
    const char *name = file->get == NULL ? NULL : file->get(file->arg, "sasl.mechanism");
    enum sasl_mechanism mechanism = SASL_GSSAPI;
    if (name != NULL &&
        (!sasl_mechanism_parse(slice_str(name), &mechanism) || mechanism == SASL_GSSAPI)) {
        cli_fail(
            cli,
            "sasl.mechanism=%s: a mirror takes PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER",
            name);
    }
    const char *handler =
        name == NULL ? NULL : file->get(file->arg, "sasl.login.callback.handler.class");
    if (handler != NULL && strstr(handler, "software.amazon.msk.") != NULL) {
        cli_fail(cli, "a mirror cannot use Amazon MSK's IAM: enable SCRAM or mutual TLS there");
    }
}

struct slice mirror_client_settings(struct cli *cli)
{
    struct client_properties file = client_read_properties(cli, "source-config");
    check_mechanism(cli, &file);
    const struct net_security *security = client_secure(cli, &file);
    struct buf text = {0};
    for (size_t i = 0; security != NULL && i < ARRAY_LEN(passed); i++) {
        const char *value = file.get(file.arg, passed[i]);
        if (value != NULL) {
            put_line(&text, passed[i], slice_str(value));
        }
    }
    if (security != NULL && security->tls != NULL) {
        put_stores(&text, &file, security->tls);
    }
    return arena_take(&cli->arena, &text);
}
