/* craft secure rotate-ca: the first and the last step of replacing the CA.
 *
 * Each step changes ca.pem before ca.key, so one that is interrupted can be run again. One
 * that is done succeeds without a change, so that a script goes on to copy ca.pem. */
#include "base/text.h"
#include "base/uuid.h"
#include "cli/commands/secure/dir.h"
#include "security/sasl/secret.h"
#include "security/tls/issue.h"

/* They record how clients authenticate. */
static void put_comments(struct slice key, struct buf *out)
{
    for (struct slice line; text_item(&key, '\n', &line);) {
        if (line.len > 0 && line.data[0] == '#') {
            buf_printf(out, "%.*s\n", SLICE_ARG(line));
        }
    }
}

static void replace(struct secure_dir *dir, const char *ending, struct buf *text, const char *what)
{
    const char *path = secure_path(dir, "ca", ending);
    secure_replace(dir, path, text);
    TABLE_ROW(&dir->cli->out, path, what);
}

static void begin(struct secure_dir *dir, struct slice old_key)
{
    /* Some libraries try only the first trusted certificate that has the issuer's name. */
    struct tls_authority *next = tls_authority_new(
        arena_printf(&dir->cli->arena, "craft %.8s", uuid_text(uuid_random()).text));
    struct buf trusted = {0};
    struct buf key = {0};
    struct buf unused = {0};
    tls_authority_put(next, &trusted, &key);
    tls_authority_free(next);
    buf_put_slice(&trusted, secure_read(dir, secure_path(dir, "ca", ".pem")));
    put_comments(old_key, &key);
    buf_put_str(&key, SECURE_PREVIOUS);
    tls_authority_put(dir->authority, &key, &unused);
    secret_buf_fini(&unused);
    replace(dir, ".pem", &trusted, "the new and the previous CA: copy it to all nodes and clients");
    replace(dir, ".key", &key, "key of the new CA, which signs from now on");
}

static void finish(struct secure_dir *dir, struct slice own_key)
{
    struct cli *cli = dir->cli;
    for (const char **path = secure_keystores(dir); *path != NULL; path++) {
        if (tls_is_of_previous(dir->authority, secure_read(dir, *path))) {
            cli_fail(cli, "%s is still signed by the previous CA: run craft secure renew first",
                     *path);
        }
    }
    struct buf trusted = {0};
    struct buf key = {0};
    cli_must(cli, tls_put_without_previous(dir->authority,
                                           secure_read(dir, secure_path(dir, "ca", ".pem")),
                                           &trusted, &cli->why));
    buf_put_slice(&key, own_key);
    replace(dir, ".pem", &trusted, "without the previous CA: copy it to all nodes and clients");
    replace(dir, ".key", &key, "the same key");
}

static void run(struct cli *cli)
{
    struct secure_dir dir = {.cli = cli, .path = cli->args.words[0]};
    struct slice previous;
    struct slice key = secure_read_key(&dir, &previous);
    bool finishes = cli_has(cli, "finish");
    secure_read_authority(&dir);
    if (finishes == (previous.len > 0)) {
        (finishes ? finish : begin)(&dir, key);
    } else {
        cli_say(cli,
                finishes ? "the CA of %s is not being replaced, so there is nothing to finish"
                         : "the CA of %s is being replaced already, so no new one was created",
                dir.path);
        TABLE_ROW(&cli->out, secure_path(&dir, "ca", ".pem"),
                  "unchanged: copy it to all nodes and clients that lack it");
    }
    tls_authority_free(dir.authority);
}

static const struct args_option options[] = {
    ARGS_FLAG("finish", "remove the previous CA from ca.pem"), {0}};
static const struct table_column columns[] = {
    {"FILE", "file", TABLE_TEXT}, {"WHAT", "what", TABLE_TEXT}, {0}};

const struct cli_verb cli_secure_rotate_ca = {
    .name = "secure rotate-ca",
    .words = "DIR",
    .about = "Replaces the CA of craft secure init",
    .more = "It creates a new CA and adds it to DIR/ca.pem. Copy that file to all nodes and "
            "clients.\n"
            "Then run craft secure renew and copy the certificates. Last, run this command with\n"
            "--finish and copy ca.pem again. No node restarts. See docs/operators/security.md.",
    .examples = "craft secure rotate-ca /etc/craft/secure\n"
                "craft secure rotate-ca /etc/craft/secure --finish",
    .options = options,
    .columns = columns,
    .run = run,
};
