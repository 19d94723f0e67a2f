/* craft token: delegation tokens, which stand for a user where his password should not be (KIP-48).
 * They are named by their ids; what proves them is printed when they are made, and never else. */
#include <stdio.h>

#include "cli/frame/times.h"
#include "cli/client/admin/tokens.h"

enum { MS_PER_SECOND = 1000 };

static const char *date(struct cli *cli, int64_t ms)
{
    char text[TIMES_DATE_BYTES];
    times_put_date(ms, text);
    return arena_printf(&cli->arena, "%s", text);
}

static int64_t seconds(const struct cli *cli, const char *option)
{
    int64_t given = cli_number(cli, option, -1);
    return given < 0 ? -1 : given * MS_PER_SECOND;
}

static void check_principals(struct cli *cli, const char *option)
{
    for (const char **text = cli_texts(cli, option); *text != NULL; text++) {
        cli_require(cli, strchr(*text, ':') != NULL, "--%s %s: it has the form User:NAME", option,
                    *text);
    }
}

/* ---- create ---- */

static void check_create(struct cli *cli)
{
    check_principals(cli, "owner");
    check_principals(cli, "renewer");
}

static void create(struct cli *cli)
{
    struct token_wish wish = {cli_text(cli, "owner"), cli_texts(cli, "renewer"),
                              seconds(cli, "lifetime")};
    struct token_info token = tokens_create(cli, &wish);
    TABLE_ROW(&cli->out, token.id, token.hmac, token.owner, date(cli, token.expires_ms),
              date(cli, token.ends_ms));
}

static const struct args_option create_options[] = {
    ARGS_TEXT("renewer", "User:NAME",
              "a principal that may renew it besides its owner; may be\n"
              "repeated"),
    ARGS_TEXT("owner", "User:NAME", "the token's owner; default: the requester"),
    ARGS_NUMBER("lifetime", "SECONDS", 1, 1000000000,
                "maximum lifetime; default: the cluster's setting"),
    {0}};
static const struct table_column create_columns[] = {
    {"ID", "id", TABLE_TEXT},
    {"PASSWORD", "password", TABLE_TEXT},
    {"OWNER", "owner", TABLE_TEXT},
    {"EXPIRES", "expires", TABLE_TEXT},
    {"RENEWABLE UNTIL", "renewableUntil", TABLE_TEXT},
    {0}};

const struct cli_verb cli_token_create = {
    .name = "token create",
    .uses = CLI_HAS_ONE_ROW,
    .about = "Creates a delegation token",
    .more = "Clients authenticate with SCRAM, using the token's id and password and "
            "tokenauth=\"true\" in\n"
            "sasl.jaas.config.",
    .examples = "craft token create {B} --command-config alice.properties\n"
                "craft token create --renewer User:scheduler --lifetime 86400 {B} "
                "--command-config alice.properties",
    .options = create_options,
    .columns = create_columns,
    .check = check_create,
    .ask = create,
};

/* ---- renew, expire ---- */

/* Requests want the proof, which the cluster tells to whoever may see the token. */
static const char *find_hmac(struct cli *cli)
{
    const char *id = cli->args.words[0];
    const char *nobody[] = {NULL};
    size_t count;
    const struct token_info *tokens = tokens_list(cli, nobody, &count);
    for (size_t i = 0; i < count; i++) {
        if (slice_eq_str(tokens[i].id, id)) {
            return arena_str(&cli->arena, tokens[i].hmac);
        }
    }
    cli_fail(cli, "token not found, or it is not yours: %s", id);
}

static void renew(struct cli *cli)
{
    int64_t expires_ms = tokens_renew(cli, find_hmac(cli), seconds(cli, "for"));
    printf("Token %s expires at %s.\n", cli->args.words[0], date(cli, expires_ms));
}

static const struct args_option renew_options[] = {
    ARGS_NUMBER("for", "SECONDS", 1, 1000000000,
                "the new validity, from now; default: the cluster's setting"),
    {0}};

const struct cli_verb cli_token_renew = {
    .name = "token renew",
    .words = "ID",
    .about = "Renews a delegation token",
    .examples = "craft token renew 4L6g3nShT-eMCtK--X86sw {B} --command-config alice.properties",
    .options = renew_options,
    .ask = renew,
};

static void expire(struct cli *cli)
{
    int64_t expires_ms = tokens_expire(cli, find_hmac(cli), seconds(cli, "in"));
    if (cli_has(cli, "in")) {
        printf("Token %s expires at %s.\n", cli->args.words[0], date(cli, expires_ms));
    } else {
        printf("Token %s is gone.\n", cli->args.words[0]);
    }
}

static const struct args_option expire_options[] = {
    ARGS_NUMBER("in", "SECONDS", 1, 1000000000, "expire after this time; default: immediately"),
    {0}};

const struct cli_verb cli_token_expire = {
    .name = "token expire",
    .words = "ID",
    .uses = CLI_DESTROYS,
    .about = "Expires a delegation token",
    .more = "Every node closes the connections that authenticated with it.",
    .examples = "craft token expire 4L6g3nShT-eMCtK--X86sw {B} --command-config alice.properties",
    .options = expire_options,
    .ask = expire,
};

/* ---- list ---- */

static void check_list(struct cli *cli)
{
    check_principals(cli, "owner");
}

static void list(struct cli *cli)
{
    size_t count;
    const struct token_info *tokens = tokens_list(cli, cli_texts(cli, "owner"), &count);
    for (size_t i = 0; i < count; i++) {
        TABLE_ROW(&cli->out, tokens[i].id, tokens[i].owner, tokens[i].renewers,
                  date(cli, tokens[i].issued_ms), date(cli, tokens[i].expires_ms),
                  date(cli, tokens[i].ends_ms));
    }
}

static const struct args_option list_options[] = {
    ARGS_TEXT("owner", "User:NAME",
              "only tokens that this principal owns or may renew; may be\n"
              "repeated"),
    {0}};
static const struct table_column list_columns[] = {
    {"ID", "id", TABLE_TEXT},
    {"OWNER", "owner", TABLE_TEXT},
    {"RENEWERS", "renewers", TABLE_TEXT},
    {"ISSUED", "issued", TABLE_TEXT},
    {"EXPIRES", "expires", TABLE_TEXT},
    {"RENEWABLE UNTIL", "renewableUntil", TABLE_TEXT},
    {0}};

const struct cli_verb cli_token_list = {
    .name = "token list",
    .about = "Lists the delegation tokens that you may see",
    .examples = "craft token list {B} --command-config alice.properties",
    .options = list_options,
    .columns = list_columns,
    .check = check_list,
    .ask = list,
};
