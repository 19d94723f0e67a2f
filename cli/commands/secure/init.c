/* craft secure init: keys, certificates and settings of a secured cluster, as files. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>

#include "base/text.h"
#include "base/uuid.h"
#include "cli/commands/secure/dir.h"
#include "cli/frame/node_user.h"
#include "security/tls/issue.h"

static void share(const struct secure_dir *dir, const char *parent, const char *path)
{
    if (node_user_share(parent, path) != ERR_NONE) {
        cli_fail(dir->cli, "%s: %s", path, strerror(errno));
    }
}

/* ---- the authority ---- */

static void make_authority(struct secure_dir *dir)
{
    const char *certificate = secure_path(dir, "ca", ".pem");
    const char *key = secure_path(dir, "ca", ".key");
    struct buf public = {0};
    struct buf secret = {0};
    dir->authority = tls_authority_new("craft");
    tls_authority_put(dir->authority, &public, &secret);
    secure_record_mode(dir, &secret);
    secure_write(dir, key, SECURE_SECRET, &secret,
                 "key of the certificate authority: keep it apart");
    secure_write(dir, certificate, SECURE_PUBLIC, &public,
                 "certificate authority: nodes and clients trust it");
}

static void make_token(struct secure_dir *dir)
{
    struct buf text = {0};
    buf_printf(&text, "%s\n", uuid_text(uuid_random()).text);
    secure_write(dir, secure_path(dir, "metrics", ".token"), SECURE_SECRET, &text,
                 "token of /metrics: for Prometheus");
}

/* ---- nodes ---- */

/* Nodes show each other certificates in any case. */
static void put_listeners(const struct secure_dir *dir, struct buf *out)
{
    buf_printf(out,
               "# For the settings of the node. Controllers listen on CONTROLLER, brokers\n"
               "# on CLIENT for clients and on NODES for each other.\n"
               "listener.security.protocol.map=CONTROLLER:SSL,NODES:SSL,CLIENT:%s\n"
               "controller.listener.names=CONTROLLER\n"
               "inter.broker.listener.name=NODES\n"
               "ssl.client.auth=required\n",
               dir->passwords ? "SASL_SSL" : "SSL");
    if (dir->passwords) {
        buf_put_str(out,
                    "listener.name.client.sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256\n"
                    "authorizer.class.name="
                    "org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
                    "super.users=User:CN=" SECURE_NODE ";User:CN=" SECURE_ADMIN
                    ";User:" SECURE_ADMIN "\n");
    }
}

static void make_node(struct secure_dir *dir, const char *name, const char *hosts)
{
    struct buf text = {0};
    secure_issue(dir, name, hosts, "key and certificate of a node");
    share(dir, dir->path, secure_path(dir, name, ".pem"));
    share(dir, dir->path, secure_path(dir, "ca", ".pem"));
    put_listeners(dir, &text);
    secure_put_stores(dir, name, &text);
    const char *token = secure_path(dir, "metrics", ".token");
    if (secure_exists(token)) {
        buf_printf(&text, SECURE_TOKEN_LINE "%.*s\n",
                   SLICE_ARG(text_strip(secure_read(dir, token), TEXT_SPACE)));
    }
    const char *settings = secure_path(dir, name, ".properties");
    secure_write_settings(dir, settings, SECURE_SECRET, &text, "settings to add to the node's");
    share(dir, dir->path, settings);
}

/* ---- the command ---- */

static void check_new(struct secure_dir *dir, const char *name, const char *const *endings)
{
    size_t good = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._");
    cli_require(dir->cli,
                name[0] != '\0' && name[0] != '.' && name[good] == '\0' && strcmp(name, "ca") != 0,
                "\"%s\" cannot be the name of a file: letters, digits, - . _ are allowed", name);
    for (; *endings != NULL; endings++) {
        const char *path = secure_path(dir, name, *endings);
        if (secure_exists(path)) {
            cli_fail(dir->cli,
                     "%s already exists; craft secure renew renews a certificate. For other host "
                     "names, remove the file first",
                     path);
        }
    }
}

/* "NAME=HOST,…". */
static void take_node(struct secure_dir *dir, const char *text, bool make)
{
    static const char *const endings[] = {".pem", NULL};
    const char *equals = strchr(text, '=');
    cli_require(dir->cli, equals != NULL && equals[1] != '\0',
                "--node %s: it must have the form NAME=HOST,HOST…", text);
    const char *name = arena_str(&dir->cli->arena, slice_of(text, (size_t)(equals - text)));
    if (make) {
        make_node(dir, name, equals + 1);
    } else {
        check_new(dir, name, endings);
    }
}

static void take_client(struct secure_dir *dir, const char *name, bool make)
{
    /* Settings hold the password; beside a certificate they may have been edited. */
    static const char *const endings[] = {".pem", ".password", ".properties", ".conf", NULL};
    static const char *const certificate[] = {".pem", NULL};
    if (make) {
        secure_make_client(dir, name);
        return;
    }
    cli_require(dir->cli, strcmp(name, SECURE_NODE) != 0,
                "--client " SECURE_NODE ": that is what nodes are called, who may do everything");
    check_new(dir, name, dir->passwords ? endings : certificate);
}

/* Twice: nothing is written before everything makes sense. */
static void take_all(struct secure_dir *dir, bool is_new, bool make)
{
    const char **clients = cli_texts(dir->cli, "client");
    const char **nodes = cli_texts(dir->cli, "node");
    if (nodes[0] == NULL && clients[0] == NULL) {
        take_node(dir, SECURE_NODE "=localhost,127.0.0.1,::1", make);
    }
    for (; *nodes != NULL; nodes++) {
        take_node(dir, *nodes, make);
    }
    for (; *clients != NULL; clients++) {
        is_new = is_new && strcmp(*clients, SECURE_ADMIN) != 0;
        take_client(dir, *clients, make);
    }
    if (is_new) {
        take_client(dir, SECURE_ADMIN, make);
    }
}

static void run(struct cli *cli)
{
    const char *given = cli->args.words[0];
    char full[PATH_MAX];
    cli_allow_one(cli, (const char *const[]){"passwords", "certificates", NULL});
    bool is_created = mkdir(given, 0700) == 0;
    if ((!is_created && errno != EEXIST) || realpath(given, full) == NULL) {
        cli_fail(cli, "%s: %s", given, strerror(errno));
    }
    struct secure_dir dir = {
        .cli = cli, .path = full, .days = (int)cli_number(cli, "days", SECURE_DAYS)};
    if (is_created) {
        share(&dir, secure_path(&dir, "..", ""), full);
    }
    bool is_new = !secure_exists(secure_path(&dir, "ca", ".pem")) &&
                  !secure_exists(secure_path(&dir, "ca", ".key"));
    if (is_new) {
        dir.passwords = !cli_has(cli, "certificates");
    } else {
        secure_find_mode(&dir);
    }
    take_all(&dir, is_new, false);
    if (is_new) {
        make_authority(&dir);
        make_token(&dir);
    } else {
        secure_read_authority(&dir);
    }
    take_all(&dir, is_new, true);
    tls_authority_free(dir.authority);
}

static const struct args_option options[] = {
    ARGS_TEXT("node", "NAME=HOST,…", "a node with its host names and addresses; may be repeated"),
    ARGS_TEXT("client", "NAME", "a client, with the principal User:NAME; may be repeated"),
    ARGS_FLAG("passwords", "clients use SCRAM, and nodes an authorizer; the default for a new DIR"),
    ARGS_FLAG("certificates", "clients use certificates instead of passwords: User:CN=NAME"),
    ARGS_NUMBER("days", "N", 1, 36500, "how long certificates are valid; default: 825"),
    {0}};
static const struct table_column columns[] = {
    {"FILE", "file", TABLE_TEXT}, {"WHAT", "what", TABLE_TEXT}, {0}};

const struct cli_verb cli_secure_init = {
    .name = "secure init",
    .words = "DIR",
    .about = "Generates a CA, certificates and settings for a secured cluster",
    .more =
        "Nodes use mutual TLS. Clients authenticate with SCRAM over TLS, or with a certificate "
        "under\n"
        "--certificates. The first client is the super user admin; create it with craft format\n"
        "--add-user admin=DIR/admin.password. The default is one node for this machine. Run it "
        "again\n"
        "to add nodes and clients under the same CA; they authenticate as the first run chose.",
    .examples = "craft secure init /etc/craft/secure\n"
                "craft secure init secure --node broker-4=broker-4.example,10.0.0.4\n"
                "craft secure init secure --client reports",
    .options = options,
    .columns = columns,
    .run = run,
};
