/* Users of SCRAM and delegation tokens: read here, changed by the controller. */
#include "broker/api/api.h"
#include "broker/link/forward.h"
#include "broker/permit.h"
#include "metadata/describe/users.h"
#include "security/security.h"
#include "security/sasl/token.h"
#include "proto/kafka/field.h"

void broker_api_describe_user_scram_credentials(void *arg, struct net_request *req)
{
    const struct broker *broker = arg;
    struct wire_describe_user_scram_credentials_response response;
    wire_init(wire_response(WIRE_API_DESCRIBE_USER_SCRAM_CREDENTIALS), &response);
    metadata_describe_users(broker->image, req->body, &req->arena, &response);
    net_reply(req, &response);
}

/* Who has only a token, or no name at all, gets none. */
static bool may_have_tokens(const struct net_conn *conn)
{
    return !net_conn_by_token(conn) && strcmp(net_conn_principal(conn), SECURITY_ANONYMOUS) != 0;
}

static void refuse(struct net_request *req, enum err e)
{
    const struct wire_message *m = wire_response(req->header.api_key);
    void *response = wire_new(m, &req->arena);
    wire_field_set(m, response, "errorCode", err_wire(e));
    net_reply(req, response);
}

void broker_api_delegation_token(void *arg, struct net_request *req)
{
    struct broker *broker = arg;
    if (may_have_tokens(req->conn)) {
        broker_forward(broker->forward, req);
    } else {
        refuse(req, ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    }
}

/* ---- DescribeDelegationToken ---- */

/* The principals that the request names, as keys. */
static struct map read_owners(struct net_request *req)
{
    const struct wire_describe_delegation_token_request *request = req->body;
    struct map owners = {0};
    for (int32_t i = 0; i < request->owners_count; i++) {
        const char *owner =
            arena_printf(&req->arena, "%.*s:%.*s", SLICE_ARG(request->owners[i].principal_type),
                         SLICE_ARG(request->owners[i].principal_name));
        map_put(&owners, slice_str(owner), req);
    }
    return owners;
}

static bool is_of_any(const struct metadata_token *token, const struct map *owners)
{
    for (size_t i = 0; i < token->record.renewers.count; i++) {
        if (map_get(owners, token->record.renewers.items[i]) != NULL) {
            return true;
        }
    }
    return map_get(owners, token->record.owner) != NULL ||
           map_get(owners, token->record.requester) != NULL;
}

/* The response has each token's password. The requester and the renewers of a token for another
 * owner see it only while the requester may create such a token: the metadata may hold tokens that
 * nobody authorized, and their authors must not learn the passwords that a new secret gives them.
 */
static bool may_describe(const struct broker *broker, const struct net_request *req,
                         const struct metadata_token *token)
{
    struct slice client = slice_str(net_conn_principal(req->conn));
    struct acl_question create = {METADATA_OPERATION_CREATE_TOKENS, METADATA_RESOURCE_USER,
                                  token->record.owner};
    struct acl_question by_id = {METADATA_OPERATION_DESCRIBE, METADATA_RESOURCE_DELEGATION_TOKEN,
                                 token->record.token_id};
    struct acl_question by_owner = {METADATA_OPERATION_DESCRIBE_TOKENS, METADATA_RESOURCE_USER,
                                    token->record.owner};
    if (metadata_token_belongs_to(token, client) &&
        (slice_eq(token->record.owner, client) ||
         slice_eq(token->record.owner, token->record.requester) ||
         broker_permits_as(broker, req, token->record.requester, &create, false))) {
        return true;
    }
    return broker_permits(broker, req, &by_id, false) ||
           broker_permits(broker, req, &by_owner, false);
}

/* From version 3 on answers tell who asked for a token that is somebody else's (KIP-373). */
enum { REQUESTER_VERSION = 3 };

static void describe(struct net_request *req, const struct metadata_token *token,
                     const char *secret, struct wire_describe_delegation_token_response_tokens *out)
{
    struct arena *arena = &req->arena;
    struct scram_key hmac;
    token_hmac(slice_str(secret), token->record.token_id, &hmac);
    metadata_principal_split(token->record.owner, &out->principal_type, &out->principal_name);
    if (req->header.api_version >= REQUESTER_VERSION) {
        metadata_principal_split(token->record.requester, &out->token_requester_principal_type,
                                 &out->token_requester_principal_name);
    }
    out->issue_timestamp = token->record.issue_timestamp_ms;
    out->expiry_timestamp = token->record.expiration_timestamp_ms;
    out->max_timestamp = token->record.max_timestamp_ms;
    out->token_id = token->record.token_id;
    out->hmac = arena_dup(arena, scram_key_slice(&hmac));
    WIRE_ALLOC(out->renewers, describe_delegation_token_response_tokens_renewers, arena,
               (int32_t)token->record.renewers.count);
    for (int32_t i = 0; i < out->renewers_count; i++) {
        metadata_principal_split(token->record.renewers.items[i], &out->renewers[i].principal_type,
                                 &out->renewers[i].principal_name);
    }
}

void broker_api_describe_delegation_token(void *arg, struct net_request *req)
{
    const struct broker *broker = arg;
    const char *secret = token_secret(broker->settings);
    if (!may_have_tokens(req->conn) || secret == NULL) {
        refuse(req, may_have_tokens(req->conn) ? ERR_DELEGATION_TOKEN_AUTH_DISABLED
                                               : ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
        return;
    }
    struct wire_describe_delegation_token_response response;
    wire_init(wire_response(WIRE_API_DESCRIBE_DELEGATION_TOKEN), &response);
    response.tokens = wire_new_array(&wire_msg_describe_delegation_token_response_tokens,
                                     &req->arena, (int32_t)metadata_token_count(broker->image));
    /* Null: everybody's; an empty list: nobody's. */
    const struct wire_describe_delegation_token_request *request = req->body;
    bool of_all = request->owners_count < 0;
    struct map owners = read_owners(req);
    struct metadata_iter it = metadata_tokens(broker->image);
    const struct metadata_token *token;
    while ((token = metadata_token_next(&it)) != NULL) {
        if ((of_all || is_of_any(token, &owners)) && may_describe(broker, req, token)) {
            describe(req, token, secret, &response.tokens[response.tokens_count++]);
        }
    }
    map_fini(&owners);
    net_reply(req, &response);
}

/* ---- the login itself: who gets so far has logged in, or need not ---- */

void broker_api_sasl(void *arg, struct net_request *req)
{
    (void)arg;
    refuse(req, ERR_ILLEGAL_SASL_STATE);
}
