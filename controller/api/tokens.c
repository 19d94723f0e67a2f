/* Delegation tokens (KIP-48, KIP-373): made, renewed and ended by the active controller. What
 * proves a token is made of its id and delegation.token.secret.key, and stored nowhere. */
#include "controller/decide/tokens.h"
#include "controller/api/handlers.h"
#include "controller/server_struct.h"
#include "security/sasl/secret.h"
#include "security/sasl/token.h"

struct token_request {
    struct slice requester; /* "User:alice"; null: nobody who could be told from others */
    bool by_token;          /* he has only a token, and gets no other by it */
    const char *secret;     /* NULL: there are no tokens here */
    struct token_index *index;
    int64_t now_ms;
};

static struct token_request read_request(const struct rpc *rpc)
{
    const struct settings *settings = rpc->server->options.settings;
    return (struct token_request){.requester = rpc->origin.principal,
                                  .by_token = rpc->by_token,
                                  .secret = token_secret(settings),
                                  .index = &rpc->server->tokens,
                                  .now_ms = net_wall_ms(rpc->server->options.loop)};
}

static enum err check(const struct token_request *r, const struct decide_input *in)
{
    if (slice_is_null(r->requester) || r->by_token) {
        return ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    }
    if (r->secret == NULL) {
        return ERR_DELEGATION_TOKEN_AUTH_DISABLED;
    }
    return decide_has(in->image, METADATA_RECORD_DELEGATION_TOKEN) ? ERR_NONE
                                                                   : ERR_UNSUPPORTED_VERSION;
}

/* The end of a requested period, within what the setting allows, which may be INT64_MAX. */
static int64_t period_end(const struct decide_input *in, int64_t now_ms, int64_t wanted_ms,
                          const char *setting)
{
    int64_t allowed_ms = min_i64(settings_long(in->settings, setting), INT64_MAX - now_ms);
    return now_ms + (wanted_ms > 0 ? min_i64(wanted_ms, allowed_ms) : allowed_ms);
}

/* ---- a new one ---- */

/* With "User:" in front, a name must fit into a string of a metadata record. */
enum { USER_NAME_MAX = INT16_MAX - (sizeof "User:" - 1) };

/* Only users own and renew tokens. A broker of Apache Kafka ignores the owner's type when a client
 * authenticates, so a token of Group:admin would stand for User:admin there. */
static enum err read_user(struct slice type, struct slice name, struct arena *arena,
                          struct slice *out)
{
    if (!slice_eq_str(type, "User")) {
        return ERR_INVALID_PRINCIPAL_TYPE;
    }
    if (name.len > USER_NAME_MAX || (name.len > 0 && memchr(name.data, '\0', name.len) != NULL)) {
        return ERR_INVALID_REQUEST;
    }
    *out = decide_text(arena, "User:%.*s", SLICE_ARG(name));
    return ERR_NONE;
}

static enum err read_renewers(const struct wire_create_delegation_token_request *request,
                              struct arena *arena, struct metadata_texts *out)
{
    struct slice *items = ARENA_ARRAY(arena, (size_t)request->renewers_count, struct slice);
    for (int32_t i = 0; i < request->renewers_count; i++) {
        TRY(read_user(request->renewers[i].principal_type, request->renewers[i].principal_name,
                      arena, &items[i]));
    }
    *out = (struct metadata_texts){items, (size_t)request->renewers_count};
    return ERR_NONE;
}

/* From version 3 on answers tell who asked for a token that is somebody else's (KIP-373). */
enum { REQUESTER_VERSION = 3 };

static void answer_created(const struct decide_input *in,
                           const struct metadata_delegation_token *token, const char *secret,
                           struct wire_create_delegation_token_response *out)
{
    struct scram_key hmac;
    token_hmac(slice_str(secret), token->token_id, &hmac);
    metadata_principal_split(token->owner, &out->principal_type, &out->principal_name);
    if (in->api_version >= REQUESTER_VERSION) {
        metadata_principal_split(token->requester, &out->token_requester_principal_type,
                                 &out->token_requester_principal_name);
    }
    out->issue_timestamp_ms = token->issue_timestamp_ms;
    out->expiry_timestamp_ms = token->expiration_timestamp_ms;
    out->max_timestamp_ms = token->max_timestamp_ms;
    out->token_id = token->token_id;
    out->hmac = arena_dup(in->arena, scram_key_slice(&hmac));
}

void controller_decide_create_token(struct rpc *rpc, const struct decide_input *in,
                                    struct decision *out)
{
    const struct wire_create_delegation_token_request *request = rpc->body;
    struct token_request r = read_request(rpc);
    struct metadata_delegation_token token = {.requester = r.requester, .owner = r.requester};
    struct wire_create_delegation_token_response *response =
        wire_new(wire_response(WIRE_API_CREATE_DELEGATION_TOKEN), in->arena);
    enum err e = check(&r, in);
    if (e == ERR_NONE && request->owner_principal_name.len > 0) { /* needs.c has authorized it */
        e = read_user(request->owner_principal_type, request->owner_principal_name, in->arena,
                      &token.owner);
    }
    if (e == ERR_NONE) {
        e = read_renewers(request, in->arena, &token.renewers);
    }
    out->response = response;
    response->error_code = err_wire(e);
    if (e != ERR_NONE) {
        return;
    }
    token.issue_timestamp_ms = r.now_ms;
    token.max_timestamp_ms =
        period_end(in, r.now_ms, request->max_lifetime_ms, "delegation.token.max.lifetime.ms");
    token.expiration_timestamp_ms = min_i64(
        token.max_timestamp_ms, period_end(in, r.now_ms, 0, "delegation.token.expiry.time.ms"));
    token.token_id = decide_text(in->arena, "%s", uuid_text(decide_new_id(in->prng)).text);
    decision_add(out, METADATA_RECORD_DELEGATION_TOKEN)->delegation_token = token;
    answer_created(in, &token, r.secret, response);
}

/* ---- one that is there ---- */

static enum err find_to_change(const struct token_request *r, const struct decide_input *in,
                               struct slice proof, const struct metadata_token **out)
{
    TRY(check(r, in));
    *out = token_index_find(r->index, in->image, slice_str(r->secret), proof);
    if (*out == NULL) {
        return ERR_DELEGATION_TOKEN_NOT_FOUND;
    }
    return metadata_token_belongs_to(*out, r->requester) ? ERR_NONE
                                                         : ERR_DELEGATION_TOKEN_OWNER_MISMATCH;
}

static void add_with_expiry(const struct metadata_token *token, int64_t expires_ms,
                            struct decision *out)
{
    struct metadata_record record = metadata_record_of_token(token);
    record.delegation_token.expiration_timestamp_ms = expires_ms;
    *decision_add(out, record.type) = record;
}

void controller_decide_renew_token(struct rpc *rpc, const struct decide_input *in,
                                   struct decision *out)
{
    const struct wire_renew_delegation_token_request *request = rpc->body;
    const struct metadata_token *token = NULL;
    struct token_request r = read_request(rpc);
    struct wire_renew_delegation_token_response *response =
        wire_new(wire_response(WIRE_API_RENEW_DELEGATION_TOKEN), in->arena);
    enum err e = find_to_change(&r, in, request->hmac, &token);
    if (e == ERR_NONE && decide_token_is_over(token, r.now_ms)) {
        e = ERR_DELEGATION_TOKEN_EXPIRED;
    }
    if (e == ERR_NONE) {
        int64_t end_ms =
            period_end(in, r.now_ms, request->renew_period_ms, "delegation.token.expiry.time.ms");
        response->expiry_timestamp_ms = min_i64(token->record.max_timestamp_ms, end_ms);
        add_with_expiry(token, response->expiry_timestamp_ms, out);
    }
    response->error_code = err_wire(e);
    out->response = response;
}

void controller_decide_expire_token(struct rpc *rpc, const struct decide_input *in,
                                    struct decision *out)
{
    const struct wire_expire_delegation_token_request *request = rpc->body;
    const struct metadata_token *token = NULL;
    struct token_request r = read_request(rpc);
    struct wire_expire_delegation_token_response *response =
        wire_new(wire_response(WIRE_API_EXPIRE_DELEGATION_TOKEN), in->arena);
    enum err e = find_to_change(&r, in, request->hmac, &token);
    if (e == ERR_NONE && request->expiry_time_period_ms < 0) {
        response->expiry_timestamp_ms = r.now_ms; /* KAFKA-17315 */
        decide_token_removal(token, out);
    } else if (e == ERR_NONE && decide_token_is_over(token, r.now_ms)) {
        e = ERR_DELEGATION_TOKEN_EXPIRED;
    } else if (e == ERR_NONE) {
        int64_t left_ms = token->record.max_timestamp_ms - r.now_ms;
        response->expiry_timestamp_ms = r.now_ms + min_i64(left_ms, request->expiry_time_period_ms);
        add_with_expiry(token, response->expiry_timestamp_ms, out);
    }
    response->error_code = err_wire(e);
    out->response = response;
}
