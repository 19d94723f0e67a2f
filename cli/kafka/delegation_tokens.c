/* kafka-delegation-tokens. */
#include <stdio.h>
#include <time.h>

#include "base/text.h"
#include "cli/kafka/tool.h"
#include "cli/client/admin/tokens.h"

/* ---- the command line ---- */

static void check(struct cli *cli)
{
    cli_require(cli, tool_count(cli, "create,renew,expire,describe") == 1,
                "Command must include exactly one action: --create, --renew, --expire or "
                "--describe");
    tool_require(cli, "bootstrap-server,command-config");
    if (cli_has(cli, "create")) {
        tool_require(cli, "max-life-time-period");
        tool_allow(cli, "create", "hmac,renew-time-period,expiry-time-period");
    } else if (cli_has(cli, "renew")) {
        tool_require(cli, "hmac,renew-time-period");
        tool_allow(cli, "renew",
                   "renewer-principal,max-life-time-period,expiry-time-period,owner-principal");
    } else if (cli_has(cli, "expire")) {
        tool_require(cli, "hmac,expiry-time-period");
        tool_allow(cli, "expire", "renew,max-life-time-period,renew-time-period,owner-principal");
    } else {
        tool_allow(cli, "describe",
                   "renew-time-period,max-life-time-period,hmac,expiry-time-period");
    }
}

/* All of them, NULL at the end. */
static const char **principals(struct cli *cli, const char *option)
{
    const char **texts = cli_texts(cli, option);
    for (size_t i = 0; texts[i] != NULL; i++) {
        texts[i] = arena_str(&cli->arena, text_strip(slice_str(texts[i]), " \t"));
        if (strchr(texts[i], ':') == NULL) {
            tool_fail(cli, "expected a string in format principalType:principalName but got %s",
                      texts[i]);
        }
    }
    return texts;
}

/* ---- output ---- */

/* "[User:a, User:b]" */
static const char *listed(struct cli *cli, const char **texts)
{
    const char *out = "[";
    for (size_t i = 0; texts[i] != NULL; i++) {
        out = arena_printf(&cli->arena, "%s%s%s", out, i == 0 ? "" : ", ", texts[i]);
    }
    return arena_printf(&cli->arena, "%s]", out);
}

enum { DATE_BYTES = 40 };

/* In the zone of who reads it. */
static const char *date(int64_t ms, char out[DATE_BYTES])
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm;
    (void)strftime(out, DATE_BYTES, "%Y-%m-%dT%H:%M", localtime_r(&seconds, &tm));
    return out;
}

static void print_tokens(const struct token_info *tokens, size_t count)
{
    char issued[DATE_BYTES];
    char expires[DATE_BYTES];
    char ends[DATE_BYTES];
    printf("\n%-15s %-30s %-15s %-15s %-25s %-15s %-15s %-15s\n", "TOKENID", "HMAC", "OWNER",
           "REQUESTER", "RENEWERS", "ISSUEDATE", "EXPIRYDATE", "MAXDATE");
    for (size_t i = 0; i < count; i++) {
        const struct token_info *t = &tokens[i];
        printf("\n%-15.*s %-30.*s %-15s %-15s %-25s %-15s %-15s %-15s\n", SLICE_ARG(t->id),
               SLICE_ARG(t->hmac), t->owner, t->requester, t->renewers, date(t->issued_ms, issued),
               date(t->expires_ms, expires), date(t->ends_ms, ends));
    }
}

/* ---- actions ---- */

static void create(struct cli *cli)
{
    const char **owners = principals(cli, "owner-principal");
    struct token_wish wish = {owners[0], principals(cli, "renewer-principal"),
                              tool_long(cli, "max-life-time-period", -1)};
    printf("Calling create token operation with renewers :%s , max-life-time-period :%" PRId64 "\n",
           listed(cli, wish.renewers), wish.lifetime_ms);
    struct token_info token = tokens_create(cli, &wish);
    printf("Created delegation token with tokenId : %.*s\n", SLICE_ARG(token.id));
    print_tokens(&token, 1);
}

static void renew(struct cli *cli)
{
    char text[DATE_BYTES];
    const char *hmac = cli_text(cli, "hmac");
    int64_t period_ms = tool_long(cli, "renew-time-period", -1);
    printf("Calling renew token operation with hmac :%s , renew-time-period :%" PRId64 "\n", hmac,
           period_ms);
    printf("Completed renew operation. New expiry date : %s",
           date(tokens_renew(cli, hmac, period_ms), text));
}

static void expire(struct cli *cli)
{
    char text[DATE_BYTES];
    const char *hmac = cli_text(cli, "hmac");
    int64_t period_ms = tool_long(cli, "expiry-time-period", -1);
    printf("Calling expire token operation with hmac :%s , expire-time-period :%" PRId64 "\n", hmac,
           period_ms);
    printf("Completed expire operation. New expiry date : %s",
           date(tokens_expire(cli, hmac, period_ms), text));
}

static void describe(struct cli *cli)
{
    const char **owners = principals(cli, "owner-principal");
    size_t count;
    if (owners[0] == NULL) {
        puts("Calling describe token operation for current user.");
    } else {
        printf("Calling describe token operation for owners: %s\n", listed(cli, owners));
    }
    const struct token_info *tokens = tokens_list(cli, owners, &count);
    printf("Total number of tokens : %zu", count);
    print_tokens(tokens, count);
}

static void run(struct cli *cli)
{
    if (cli_has(cli, "create")) {
        create(cli);
    } else if (cli_has(cli, "renew")) {
        renew(cli);
    } else if (cli_has(cli, "expire")) {
        expire(cli);
    } else {
        describe(cli);
    }
}

static void complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    (void)about;
    tool_say("%s", tool_exception(cli, e, text));
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file with credentials"),
    ARGS_FLAG("create", "create a token"),
    ARGS_FLAG("renew", "renew a token"),
    ARGS_FLAG("expire", "expire a token"),
    ARGS_FLAG("describe", "list the tokens of the given owners, or all visible ones"),
    ARGS_TEXT("owner-principal", "PRINCIPAL", "the token's owner, such as User:alice"),
    ARGS_TEXT("renewer-principal", "PRINCIPAL", "a renewer, such as User:bob"),
    ARGS_TEXT("max-life-time-period", "MS", "maximum lifetime; -1: the cluster's setting"),
    ARGS_TEXT("renew-time-period", "MS", "the new validity; -1: the cluster's setting"),
    ARGS_TEXT("expiry-time-period", "MS", "the time until it expires; -1: immediately"),
    ARGS_TEXT("hmac", "HMAC", "the token's HMAC, in Base64"),
    {0}};

const struct cli_verb kafka_delegation_tokens = {
    .name = "kafka-delegation-tokens",
    .about = "This tool helps to create, renew, expire, or describe delegation tokens.",
    .options = options,
    .repeats = "owner-principal,renewer-principal",
    .check = check,
    .ask = run,
    .complain = complain,
};
