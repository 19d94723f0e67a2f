/* See tokens.h. */
#include "cli/client/admin/tokens.h"

#include "base/text.h"
#include "metadata/record/cause.h"
#include "base/search.h"

enum { CREATE_VERSION = 3, CHANGE_VERSION = 2, DESCRIBE_VERSION = 3 };

#define ABOUT "delegation token"

static struct slice written(struct cli *cli, struct slice hmac)
{
    struct buf text = {0};
    text_put_base64(&text, hmac);
    return arena_take(&cli->arena, &text);
}

static struct slice read_hmac(struct cli *cli, const char *text)
{
    struct buf hmac = {0};
    if (!text_take_base64(slice_str(text), &hmac)) {
        cli_fail(cli, "the HMAC of a delegation token is text in Base64");
    }
    return arena_take(&cli->arena, &hmac);
}

/* "User:alice"; an older cluster does not tell who asked. */
static const char *principal(struct cli *cli, struct slice type, struct slice name)
{
    return arena_printf(&cli->arena, "%.*s:%.*s", SLICE_ARG(type), SLICE_ARG(name));
}

static void split(const char *text, struct slice *type, struct slice *name)
{
    metadata_principal_split(slice_str(text), type, name);
}

/* ---- new ones ---- */

struct token_info tokens_create(struct cli *cli, const struct token_wish *wish)
{
    struct wire_create_delegation_token_request request;
    size_t count = strings_count(wish->renewers);
    const char *renewers = "";
    wire_init(wire_request(WIRE_API_CREATE_DELEGATION_TOKEN), &request);
    request.max_lifetime_ms = wish->lifetime_ms;
    request.renewers =
        ARENA_ARRAY(&cli->arena, count + 1, struct wire_create_delegation_token_request_renewers);
    request.renewers_count = (int32_t)count;
    for (size_t i = 0; i < count; i++) {
        split(wish->renewers[i], &request.renewers[i].principal_type,
              &request.renewers[i].principal_name);
        renewers =
            arena_printf(&cli->arena, "%s%s%s", renewers, i == 0 ? "" : ",", wish->renewers[i]);
    }
    if (wish->owner != NULL) {
        split(wish->owner, &request.owner_principal_type, &request.owner_principal_name);
    }
    const struct wire_create_delegation_token_response *answer = ask_cluster(
        cli, ABOUT, CLIENT_CALL(ASK_ACTIVE, CREATE_DELEGATION_TOKEN, CREATE_VERSION, &request));
    return (struct token_info){.id = answer->token_id,
                               .hmac = written(cli, answer->hmac),
                               .owner =
                                   principal(cli, answer->principal_type, answer->principal_name),
                               .requester = principal(cli, answer->token_requester_principal_type,
                                                      answer->token_requester_principal_name),
                               .renewers = renewers,
                               .issued_ms = answer->issue_timestamp_ms,
                               .expires_ms = answer->expiry_timestamp_ms,
                               .ends_ms = answer->max_timestamp_ms};
}

/* ---- those that are there ---- */

static struct token_info
read_token(struct cli *cli, const struct wire_describe_delegation_token_response_tokens *token)
{
    const char *renewers = "";
    for (int32_t i = 0; i < token->renewers_count; i++) {
        renewers = arena_printf(
            &cli->arena, "%s%s%s", renewers, i == 0 ? "" : ",",
            principal(cli, token->renewers[i].principal_type, token->renewers[i].principal_name));
    }
    return (struct token_info){.id = token->token_id,
                               .hmac = written(cli, token->hmac),
                               .owner =
                                   principal(cli, token->principal_type, token->principal_name),
                               .requester = principal(cli, token->token_requester_principal_type,
                                                      token->token_requester_principal_name),
                               .renewers = renewers,
                               .issued_ms = token->issue_timestamp,
                               .expires_ms = token->expiry_timestamp,
                               .ends_ms = token->max_timestamp};
}

struct token_info *tokens_list(struct cli *cli, const char **owners, size_t *count)
{
    struct wire_describe_delegation_token_request request;
    size_t owner_count = strings_count(owners);
    wire_init(wire_request(WIRE_API_DESCRIBE_DELEGATION_TOKEN), &request);
    request.owners = ARENA_ARRAY(&cli->arena, owner_count + 1,
                                 struct wire_describe_delegation_token_request_owners);
    request.owners_count = owner_count == 0 ? -1 : (int32_t)owner_count;
    for (size_t i = 0; i < owner_count; i++) {
        split(owners[i], &request.owners[i].principal_type, &request.owners[i].principal_name);
    }
    const struct wire_describe_delegation_token_response *answer = ask_cluster(
        cli, ABOUT, CLIENT_CALL(CLIENT_ANY, DESCRIBE_DELEGATION_TOKEN, DESCRIBE_VERSION, &request));
    *count = (size_t)answer->tokens_count;
    struct token_info *tokens = ARENA_ARRAY(&cli->arena, *count + 1, struct token_info);
    for (size_t i = 0; i < *count; i++) {
        tokens[i] = read_token(cli, &answer->tokens[i]);
    }
    return tokens;
}

int64_t tokens_renew(struct cli *cli, const char *hmac, int64_t period_ms)
{
    struct wire_renew_delegation_token_request request = {read_hmac(cli, hmac), period_ms};
    const struct wire_renew_delegation_token_response *answer = ask_cluster(
        cli, ABOUT, CLIENT_CALL(ASK_ACTIVE, RENEW_DELEGATION_TOKEN, CHANGE_VERSION, &request));
    return answer->expiry_timestamp_ms;
}

int64_t tokens_expire(struct cli *cli, const char *hmac, int64_t period_ms)
{
    struct wire_expire_delegation_token_request request = {read_hmac(cli, hmac), period_ms};
    const struct wire_expire_delegation_token_response *answer = ask_cluster(
        cli, ABOUT, CLIENT_CALL(ASK_ACTIVE, EXPIRE_DELEGATION_TOKEN, CHANGE_VERSION, &request));
    return answer->expiry_timestamp_ms;
}
