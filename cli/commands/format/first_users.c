/* See first_users.h. */
#include "cli/commands/format/first_users.h"

#include "base/system.h"
#include "base/text.h"
#include "daemon/daemon.h"
#include "security/sasl/scram_user.h"
#include "security/sasl/secret.h"
#include "store/fs/cause.h"

/* "SCRAM-SHA-256=[name="admin",salt=…,saltedpassword=…]": no password in it. */
static const char *written(struct cli *cli, enum sasl_mechanism mechanism, struct slice name,
                           struct slice password)
{
    uint8_t random[SASL_RANDOM_BYTES];
    struct buf text = {0};
    struct scram_user user = {.mechanism = mechanism, .iterations = SCRAM_ITERATIONS_MIN};
    system_random(random, sizeof random);
    const char *refusal = scram_user_set_password(&user, password, random, &cli->arena);
    if (refusal != NULL) {
        cli_fail(cli, "%s", refusal);
    }
    buf_printf(&text, "%s=[name=\"%.*s\",salt=", sasl_mechanism_name(mechanism), SLICE_ARG(name));
    text_put_base64(&text, user.salt);
    buf_put_str(&text, ",saltedpassword=");
    text_put_base64(&text, scram_key_slice(&user.salted));
    buf_put_u8(&text, ']');
    const char *out = arena_str(&cli->arena, buf_slice(&text));
    secret_buf_fini(&text);
    secret_wipe(&user, sizeof user);
    return out;
}

/* The first line of the file. */
static struct slice read_password(struct cli *cli, const char *path)
{
    struct slice text;
    struct slice line = SLICE_NULL;
    enum err e = cli_read_file(cli, path, &text);
    if (e != ERR_NONE) {
        cli_fail(cli, "--add-user: %s: %s", path, store_cause(e));
    }
    if (!text_item(&text, '\n', &line) || line.len == 0 || !text_is_utf8(line)) {
        cli_fail(cli, "--add-user: %s: its first line %s", path,
                 text_is_utf8(line) ? "has no password" : "is not UTF-8: save the file as UTF-8");
    }
    return line;
}

int first_users_write(struct cli *cli, struct slice name, struct slice password,
                      const char *out[FIRST_USERS_ENTRIES])
{
    out[0] = written(cli, SASL_SCRAM_SHA_256, name, password);
    out[1] = written(cli, SASL_SCRAM_SHA_512, name, password);
    return FIRST_USERS_ENTRIES;
}

void first_users_read(struct cli *cli, struct daemon_format_options *options)
{
    int written_count = args_times(&cli->args, "add-scram");
    int named_count = args_times(&cli->args, "add-user");
    size_t most = (size_t)written_count + FIRST_USERS_ENTRIES * (size_t)named_count;
    const char **users = ARENA_ARRAY(&cli->arena, most + 1, const char *);
    int at = 0;
    for (const char *user; (user = args_next(&cli->args, "add-scram", &at)) != NULL;) {
        users[options->user_count++] = user;
    }
    at = 0;
    for (const char *user; (user = args_next(&cli->args, "add-user", &at)) != NULL;) {
        struct slice name;
        struct slice path;
        cli_require(cli, args_pair(user, &name, &path), "--add-user %s: it has the form NAME=FILE",
                    user);
        struct slice password = read_password(cli, arena_str(&cli->arena, path));
        options->user_count += first_users_write(cli, name, password, users + options->user_count);
    }
    options->users = users;
}
