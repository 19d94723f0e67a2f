/* Requests that a broker forwards for a client (KIP-590). The Envelope holds the client's request,
 * header included, as it came to the broker; the answer is wrapped by rpc.c. */
#include <arpa/inet.h>

#include "controller/api/api.h"
#include "controller/api/dispatch.h"
#include "controller/api/handlers.h"
#include "controller/server_struct.h"
#include "proto/kafka/lists.h"
#include "security/acl/groups.h"

/* The principal as "type:name", null for the one that everybody is without authentication. */
static enum err read_principal(struct slice bytes, bool has_groups, struct arena *arena,
                               struct slice *out, bool *by_token)
{
    struct wire_default_principal_data principal;
    struct reader r = reader_of(bytes);
    int16_t version = reader_i16(&r);
    *out = SLICE_NULL;
    if (slice_is_null(bytes)) {
        return ERR_NONE;
    }
    if (version == ACL_GROUPS_PRINCIPAL_VERSION && has_groups) {
        version = 0;
    }
    if (r.bad || wire_decode(&wire_msg_default_principal_data, version,
                             slice_of(r.p, reader_left(&r)), arena, &principal) != ERR_NONE) {
        return ERR_PRINCIPAL_DESERIALIZATION_FAILURE;
    }
    *by_token = principal.token_authenticated;
    if (!slice_eq_str(principal.type, "User") || !slice_eq_str(principal.name, "ANONYMOUS")) {
        *out =
            decide_text(arena, "%.*s:%.*s", SLICE_ARG(principal.type), SLICE_ARG(principal.name));
    }
    return ERR_NONE;
}

static struct slice read_address(struct slice bytes, struct arena *arena)
{
    char text[INET6_ADDRSTRLEN] = "";
    if (bytes.len != 4 && bytes.len != 16) {
        return SLICE_NULL;
    }
    const char *done =
        inet_ntop(bytes.len == 4 ? AF_INET : AF_INET6, bytes.data, text, sizeof text);
    return done == NULL ? SLICE_NULL : arena_dup(arena, slice_str(text));
}

/* The broker tells who its client is. */
static enum err read_origin(const struct rpc *outer, struct rpc *inner)
{
    const struct wire_envelope_request *envelope = outer->body;
    struct arena *arena = controller_rpc_arena(outer);
    inner->origin = daemon_header_cause(&inner->header);
    inner->origin.via = outer->header.client_id;
    inner->origin.host = read_address(envelope->client_host_address, arena);
    return read_principal(envelope->request_principal, outer->server->front.groups_file != NULL,
                          arena, &inner->origin.principal, &inner->by_token);
}

static enum err open_envelope(struct rpc *outer, struct rpc *inner)
{
    const struct wire_envelope_request *envelope = outer->body;
    struct reader r = reader_of(envelope->request_data);
    TRY(wire_header_decode(&r, &inner->header));
    TRY(read_origin(outer, inner));
    inner->api = controller_api_find(inner->header.api_key);
    if (inner->api == NULL || !inner->api->forwarded) {
        return ERR_INVALID_REQUEST;
    }
    if (inner->header.api_version < inner->api->min_version ||
        inner->header.api_version > wire_api(inner->api->key)->version_max) {
        daemon_door_unsupported(&outer->server->front.door, &inner->origin);
        return ERR_UNSUPPORTED_VERSION;
    }
    const struct wire_message *message = wire_request(inner->header.api_key);
    void *body = wire_new(message, controller_rpc_arena(outer));
    inner->body = body;
    struct slice bytes = slice_of(r.p, reader_left(&r));
    struct wire_input input = net_input_of(bytes, inner->header.api_version);
    return wire_decode_within(message, &input, controller_rpc_arena(outer), body);
}

/* The client is judged, not the broker, which has been. False: the request is answered. */
static bool may_enter(struct rpc *inner)
{
    struct acl_request asks = daemon_door_asks(inner->door, inner->request);
    const void *answer;
    asks.api = inner->header.api_key;
    asks.version = inner->header.api_version;
    asks.body = (void *)(uintptr_t)inner->body;
    asks.client.principal = metadata_principal_name(inner->origin.principal);
    asks.client.host = slice_is_null(inner->origin.host) ? slice_str("") : inner->origin.host;
    asks.by_token = inner->by_token;
    enum acl_verdict verdict = acl_guard_enter(&inner->door->guard, &asks, &inner->pass, &answer);
    if (verdict == ACL_HANDLE) {
        return true;
    }
    ASSERT(verdict == ACL_ANSWER); /* only a Produce goes without one */
    if (inner->server->has_acls) {
        controller_rpc_reply(inner, answer);
    } else {
        controller_rpc_refuse(inner, ERR_NOT_CONTROLLER); /* the broker asks the active one */
    }
    return false;
}

void controller_serve_envelope(struct rpc *outer)
{
    struct rpc *inner = ARENA_NEW(controller_rpc_arena(outer), struct rpc);
    inner->server = outer->server;
    inner->request = outer->request;
    inner->enveloped = true;
    enum err e = open_envelope(outer, inner);
    if (e != ERR_NONE) {
        controller_rpc_refuse(outer, e);
        return;
    }
    const struct wire_envelope_request *envelope = outer->body;
    inner->expected = (struct metadata_size){envelope->expected_brokers, envelope->expected_cause};
    inner->door = &outer->server->front.door;
    inner->since_us =
        daemon_door_enter(inner->door, inner->header.api_key, envelope->request_data.len);
    const char *why;
    const void *refusal =
        wire_lists_apply(&inner->header, (void *)(uintptr_t)inner->body, envelope->request_data.len,
                         controller_rpc_arena(outer), &why);
    if (refusal != NULL) {
        controller_rpc_reply(inner, refusal);
    } else if (!daemon_door_is_guarded(inner->door) || may_enter(inner)) {
        controller_dispatch(inner);
    }
}
