/* See client_secure.h. What would protect something is never left out silently. */
#include "cli/client_secure.h"

#include <errno.h>

#include "cli/grow.h"
#include "metadata/metadata.h"
#include "metadata/settings_file.h"
#include "net/tokens.h"
#include "security/sasl/client.h"
#include "security/tls/tls.h"

/* ---- a file ---- */

struct file {
    struct cli *cli;
    const char *path;
    const char **names;
    const char **values;
    size_t count;
};

static enum err take_pair(void *arg, int line, struct slice name, struct slice value)
{
    (void)line;
    struct file *file = arg;
    struct arena *arena = &file->cli->arena;
    file->names = GROW(arena, file->names, file->count);
    file->values = GROW(arena, file->values, file->count);
    file->names[file->count] = arena_str(arena, name);
    file->values[file->count++] = arena_str(arena, value);
    return ERR_NONE;
}

static enum err bad_line(void *arg, int line)
{
    struct file *file = arg;
    cli_fail(file->cli, "%s:%d: a NUL, or a wrong \\u escape", file->path, line);
}

/* The last one counts. */
static const char *get(void *arg, const char *name)
{
    const struct file *file = arg;
    for (size_t i = file->count; i-- > 0;) {
        if (strcmp(file->names[i], name) == 0) {
            return file->values[i];
        }
    }
    return NULL;
}

struct client_properties client_properties_of(struct cli *cli, const char *option, const char *path)
{
    struct slice text;
    struct file *file = ARENA_NEW(&cli->arena, struct file);
    file->cli = cli;
    file->path = path;
    if (cli_read_file(cli, path, &text) != ERR_NONE) {
        cli_fail(cli, "--%s %s: %s", option, path, strerror(errno));
    }
    struct settings_file_sink sink = {file, take_pair, bad_line};
    (void)!settings_file_read(text, &sink);
    return (struct client_properties){get, file};
}

struct client_properties client_read_properties(struct cli *cli, const char *option)
{
    return cli_has(cli, option) ? client_properties_of(cli, option, cli_text(cli, option))
                                : (struct client_properties){0};
}

/* ---- what it asks for ---- */

static const struct sasl_login *read_login(struct cli *cli,
                                           const struct client_properties *properties)
{
    const char *name = properties->get(properties->arg, "sasl.mechanism");
    const char *text = properties->get(properties->arg, "sasl.jaas.config");
    enum sasl_mechanism mechanism;
    struct jaas_entry entry;
    struct sasl_login *login;
    struct buf why = {0};
    name = name == NULL ? "GSSAPI" : name; /* Kafka's default */
    if (!sasl_mechanism_parse(slice_str(name), &mechanism)) {
        cli_fail(
            cli,
            "sasl.mechanism=%s: there are PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER and "
            "GSSAPI",
            name);
    }
    if (text == NULL) {
        cli_fail(cli, "sasl.jaas.config is not set: it says who logs in by %s", name);
    }
    if (jaas_parse(slice_str(text), &cli->arena, &entry, &why) != ERR_NONE) {
        cli_fail(cli, "sasl.jaas.config %.*s", SLICE_ARG(buf_slice(&why)));
    }
    void *file = properties->arg;
    struct sasl_login_from from = {
        .mechanism = mechanism,
        .entry = &entry,
        .endpoint = properties->get(file, "sasl.oauthbearer.token.endpoint.url"),
        .service = properties->get(file, "sasl.kerberos.service.name"),
        .client_id = properties->get(file, "sasl.oauthbearer.client.credentials.client.id"),
        .client_secret = properties->get(file, "sasl.oauthbearer.client.credentials.client.secret"),
        .scope = properties->get(file, "sasl.oauthbearer.scope")};
    if (sasl_login_read(&from, &login, &cli->why) != ERR_NONE) {
        cli_fail_why(cli);
    }
    login->tokens = net_tokens_new(login);
    return login;
}

const struct net_security *client_secure(struct cli *cli,
                                         const struct client_properties *properties)
{
    const char *name =
        properties->get == NULL ? NULL : properties->get(properties->arg, "security.protocol");
    enum metadata_security_protocol protocol = METADATA_PLAINTEXT;
    if (name != NULL && !metadata_protocol_parse(name, &protocol)) {
        cli_fail(cli, "security.protocol=%s: there are PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL",
                 name);
    }
    if (protocol == METADATA_PLAINTEXT) {
        return NULL;
    }
    struct net_security *security = ARENA_NEW(&cli->arena, struct net_security);
    if (metadata_protocol_has_sasl(protocol)) {
        security->login = read_login(cli, properties);
    }
    if (!metadata_protocol_has_tls(protocol)) {
        return security;
    }
    struct tls_from from = {properties->get, properties->arg, TLS_CLIENT, false};
    if (tls_new(&from, &security->tls, &cli->why) != ERR_NONE) {
        cli_fail_why(cli);
    }
    return security;
}
