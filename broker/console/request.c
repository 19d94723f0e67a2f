/* Sends a Kafka request on behalf of the console's user, so that the page needs no endpoint of its
 * own for each subject, and the user has exactly the permissions of a client with that name.
 *
 *     POST /console/request  {"api": "DescribeConfigs", "broker": 2, "body": {…}}
 *                         →  {"response": {…}, "error": {"name": …, "message": …}}
 *
 * `error` is the response's first error, if it has one. Requests for the controller travel in an
 * Envelope with the user's principal. Others are authorized here, by the table that applies to
 * clients, and then sent to `broker` (default: this one) over the inter-broker listener. An
 * optional `version` chooses among an API's rows in `apis`. */
#include "base/mem.h"
#include "broker/console/far_groups.h"
#include "broker/console/private.h"
#include "broker/console/request_json.h"
#include "broker/link/channel.h"
#include "broker/link/forward.h"
#include "broker/link/peers.h"
#include "daemon/front/door.h"
#include "metadata/record/quote.h"
#include "metadata/settings/settings.h"
#include "net/http/http_request.h"
#include "broker/permit.h"

enum { CALLS_MAX = 256, TIMEOUT_MS = 15000 };

struct console_api {
    int16_t key;
    int16_t version;
    bool to_controller;
    /* Set for requests that change something: the one resource that the request names, or null if
     * it names several or one that the console must not change. */
    struct slice (*changed)(const void *request);
    const char *kind; /* of that resource */
};

struct call {
    struct list node;
    struct broker_console *console;
    struct net_http_request *req;
    const struct console_api *api;
    int32_t broker;
    struct arena arena;
    struct acl_request acl; /* has the decoded body */
    struct acl_pass *pass;
    struct slice resource; /* null: the request changes nothing */
    struct net_call *peer_call;
};

/* ---- the requests ---- */

static struct slice produced(const void *request)
{
    const struct wire_produce_request *r = request;
    bool plain = r->acks == -1 && slice_is_null(r->transactional_id);
    return plain && r->topic_data_count == 1 ? r->topic_data[0].name : SLICE_NULL;
}

static struct slice created(const void *request)
{
    const struct wire_create_topics_request *r = request;
    return r->topics_count == 1 ? r->topics[0].name : SLICE_NULL;
}

static struct slice deleted_topic(const void *request)
{
    const struct wire_delete_topics_request *r = request;
    return r->topic_names_count == 1 ? r->topic_names[0] : SLICE_NULL;
}

/* Not brokers: a broker must validate such a change first (daemon/settings/alter.h). */
static struct slice configured(const void *request)
{
    const struct wire_incremental_alter_configs_request *r = request;
    return r->resources_count == 1 && r->resources[0].resource_type == METADATA_CONFIG_TOPIC
               ? r->resources[0].resource_name
               : SLICE_NULL;
}

static struct slice committed(const void *request)
{
    return ((const struct wire_offset_commit_request *)request)->group_id;
}

static struct slice restarted(const void *request)
{
    return ((const struct wire_alter_share_group_offsets_request *)request)->group_id;
}

static struct slice deleted_group(const void *request)
{
    const struct wire_delete_groups_request *r = request;
    return r->groups_names_count == 1 ? r->groups_names[0] : SLICE_NULL;
}

/* An API whose handler checks ACLs itself (ACL_HANDLER in security/acl/needs.h) must not be listed
 * for brokers: it would check those of this node. */
static const struct console_api apis[] = {
    {.key = WIRE_API_API_VERSIONS, .version = 2},
    {.key = WIRE_API_CONSUMER_GROUP_DESCRIBE},
    {.key = WIRE_API_DESCRIBE_ACLS, .version = 2},
    {.key = WIRE_API_DESCRIBE_BROKERS, .to_controller = true},
    {.key = WIRE_API_DESCRIBE_BROKER_STATS},
    {.key = WIRE_API_DESCRIBE_CONFIGS, .version = 4},
    {.key = WIRE_API_DESCRIBE_GROUPS, .version = 5},
    {.key = WIRE_API_DESCRIBE_LOG_DIRS, .version = 4},
    {.key = WIRE_API_DESCRIBE_QUORUM, .version = 1, .to_controller = true},
    {.key = WIRE_API_DESCRIBE_SHARE_GROUP_OFFSETS, .version = 1},
    {.key = WIRE_API_DESCRIBE_USER_SCRAM_CREDENTIALS},
    {.key = WIRE_API_LIST_OFFSETS, .version = 5},
    {.key = WIRE_API_LIST_OFFSETS, .version = 9}, /* for tiers; older brokers lack it */
    {.key = WIRE_API_LIST_PARTITION_REASSIGNMENTS, .to_controller = true},
    {.key = WIRE_API_OFFSET_FETCH, .version = 5},
    {.key = WIRE_API_SHARE_GROUP_DESCRIBE, .version = 1},
    {.key = WIRE_API_STREAMS_GROUP_DESCRIBE},
    {WIRE_API_ALTER_SHARE_GROUP_OFFSETS, 0, false, restarted, "GROUP"},
    {WIRE_API_CREATE_TOPICS, 7, true, created, "TOPIC"},
    {WIRE_API_DELETE_GROUPS, 2, false, deleted_group, "GROUP"},
    {WIRE_API_DELETE_TOPICS, 5, true, deleted_topic, "TOPIC"},
    {WIRE_API_INCREMENTAL_ALTER_CONFIGS, 1, true, configured, "TOPIC"},
    {WIRE_API_OFFSET_COMMIT, 8, false, committed, "GROUP"},
    {WIRE_API_PRODUCE, 9, false, produced, "TOPIC"},
};

bool console_sends_to_brokers(int16_t api)
{
    for (size_t i = 0; i < ARRAY_LEN(apis); i++) {
        if (apis[i].key == api && !apis[i].to_controller) {
            return true;
        }
    }
    return false;
}

static const struct console_api *find_api(const char *name, const json_t *version)
{
    for (size_t i = 0; name != NULL && i < ARRAY_LEN(apis); i++) {
        if (strcmp(wire_api(apis[i].key)->name, name) == 0 &&
            (version == NULL || json_integer_value(version) == apis[i].version)) {
            return &apis[i];
        }
    }
    return NULL;
}

/* ---- responses ---- */

static void call_free(struct call *call)
{
    list_remove(&call->node);
    call->console->call_count--;
    arena_fini(&call->arena);
    mem_free(call);
}

static void refuse(struct call *call, int status, const char *why)
{
    console_refuse(call->req, status, why);
    call_free(call);
}

static void audit(struct call *call, enum err result)
{
    if (!slice_is_null(call->resource)) {
        const char *resource =
            arena_printf(&call->arena, "%s:%.*s", call->api->kind, SLICE_ARG(call->resource));
        daemon_audit_console(&call->console->broker->door->audit, &call->acl.client, call->api->key,
                             slice_str(resource), result);
    }
}

static void respond(struct call *call, const void *response)
{
    const struct wire_message *message = wire_response(call->api->key);
    struct slice text;
    enum err e = wire_error(message, response, true, &text);
    struct buf out = {0};
    buf_put_str(&out, "{\"response\":");
    wire_print_json(message, call->api->version, response, &out);
    if (e != ERR_NONE) {
        buf_printf(&out, ",\"error\":{\"name\":\"%s\",\"message\":", err_name(e));
        metadata_quote(&out, text.len > 0 ? text : slice_str(err_text(e)));
        buf_put_str(&out, "}");
    }
    buf_put_str(&out, "}\n");
    if (e == ERR_NONE && call->api->changed != NULL && strcmp(call->api->kind, "GROUP") == 0) {
        far_groups_forget(call->console->far_groups, call->broker);
    }
    audit(call, e);
    net_http_reply(call->req, NET_HTTP_OK, CONSOLE_JSON, buf_slice(&out));
    buf_fini(&out);
    call_free(call);
}

static void fail(struct call *call, enum err e)
{
    audit(call, e);
    refuse(call, NET_HTTP_UNAVAILABLE,
           arena_printf(&call->arena, "%s got no response: %s.", wire_api(call->api->key)->name,
                        err_text(e)));
}

static void on_broker_response(void *arg, enum err e, const void *response,
                               struct net_response *raw)
{
    (void)raw;
    struct call *call = arg;
    const struct broker *broker = call->console->broker;
    if (e != ERR_NONE) {
        fail(call, e);
    } else if (call->pass != NULL) {
        respond(call, acl_guard_leave(broker->guard, call->pass, broker->image, response));
    } else {
        respond(call, response);
    }
}

static void on_controller_response(void *arg, enum err e, const void *envelope,
                                   struct net_response *raw)
{
    struct call *call = arg;
    void *response = wire_new(wire_response(call->api->key), &call->arena);
    if (e == ERR_NONE) {
        e = broker_forward_decode(envelope, call->api->key, net_response_inner_version(raw),
                                  &call->arena, response);
    }
    if (e == ERR_NONE) {
        respond(call, response);
    } else {
        fail(call, e);
    }
}

/* ---- sending ---- */

static void send_to_controller(struct call *call)
{
    struct broker_forward_call forwarded = {.header = {.api_key = call->api->key,
                                                       .api_version = call->api->version,
                                                       .client_id = slice_str("craft-console")},
                                            .request = call->acl.body,
                                            .principal = call->acl.client.principal,
                                            .host = (const char *)call->acl.client.host.data,
                                            .timeout_ms = TIMEOUT_MS,
                                            .done = on_controller_response,
                                            .arg = call};
    if (!broker_forward_call(call->console->broker, &forwarded)) {
        fail(call, ERR_INVALID_REQUEST);
    }
}

static void send_to_broker(struct call *call)
{
    const struct broker *broker = call->console->broker;
    if (broker_has_authorizer(broker)) {
        const void *denial = NULL;
        enum acl_verdict verdict = acl_guard_enter(broker->guard, &call->acl, &call->pass, &denial);
        if (verdict == ACL_ANSWER) {
            respond(call, denial);
            return;
        }
        ASSERT(verdict == ACL_HANDLE); /* the others are for acks=0 */
    }
    struct net_call_args args = {.api = call->api->key,
                                 .version = call->api->version,
                                 .request = call->acl.body,
                                 .timeout_ms = TIMEOUT_MS,
                                 .done = on_broker_response,
                                 .arg = call};
    call->peer_call = broker_peers_call(call->console->peers, call->broker, &args);
    if (call->peer_call == NULL) {
        refuse(call, NET_HTTP_NOT_FOUND, "No such broker is registered.");
    }
}

/* ---- the HTTP request ---- */

/* Returns why the body is not a request, or NULL. The result has been encoded and decoded once, so
 * it is as valid as one from the network. */
static const char *parse(struct call *call, json_t *json)
{
    const json_t *broker = json_object_get(json, "broker");
    call->api =
        find_api(json_string_value(json_object_get(json, "api")), json_object_get(json, "version"));
    if (call->api == NULL || (broker != NULL && !json_is_integer(broker))) {
        return "Expected JSON with the name of a request that the console supports.";
    }
    call->broker = broker == NULL ? call->console->broker->id : (int32_t)json_integer_value(broker);
    const struct wire_message *message = wire_request(call->api->key);
    struct console_json_reader reader = {
        call->api->version, net_wall_ms(call->console->broker->loop), &call->arena, "body"};
    void *draft = wire_new(message, &call->arena);
    if (console_read_json(&reader, message, json_object_get(json, "body"), draft) != ERR_NONE) {
        return arena_printf(&call->arena, "The field %s is unknown or invalid.", reader.field);
    }
    struct buf bytes = {0};
    call->acl.body = wire_new(message, &call->arena);
    enum err e = wire_encode(message, reader.version, draft, &bytes);
    if (e == ERR_NONE) {
        struct slice copy =
            bytes.len == 0 ? slice_str("") : arena_dup(&call->arena, buf_slice(&bytes));
        e = wire_decode(message, reader.version, copy, &call->arena, call->acl.body);
    }
    buf_fini(&bytes);
    return e == ERR_NONE ? NULL : "A field is too long, or null where that is not allowed.";
}

static bool is_dropped(struct slice name)
{
    const struct setting *row = settings_find(SETTINGS_TOPIC, name);
    return row != NULL && row->is_dropped;
}

/* Returns a setting of the request that the controller would accept and not store, or null. */
static struct slice find_dropped(const struct call *call)
{
    const struct wire_create_topics_request *create = call->acl.body;
    const struct wire_incremental_alter_configs_request *alter = call->acl.body;
    int16_t api = call->api->key;
    for (int32_t i = 0; api == WIRE_API_CREATE_TOPICS && i < create->topics->configs_count; i++) {
        if (is_dropped(create->topics->configs[i].name)) {
            return create->topics->configs[i].name;
        }
    }
    for (int32_t i = 0;
         api == WIRE_API_INCREMENTAL_ALTER_CONFIGS && i < alter->resources->configs_count; i++) {
        if (is_dropped(alter->resources->configs[i].name)) {
            return alter->resources->configs[i].name;
        }
    }
    return SLICE_NULL;
}

/* Returns why a change is forbidden whatever the ACLs say, or NULL. */
static const char *check_change(struct call *call)
{
    if (!settings_bool(call->console->broker->settings, "craft.console.changes")) {
        return "The console is read-only. Set craft.console.changes=true on this broker.";
    }
    if (!viewer_is_private(call->req)) {
        return "Without TLS, changes are accepted only from this broker's own machine.";
    }
    call->resource = call->api->changed(call->acl.body);
    if (slice_is_null(call->resource)) {
        return "The console changes one topic or group at a time.";
    }
    struct slice dropped = find_dropped(call);
    return slice_is_null(dropped)
               ? NULL
               : arena_printf(&call->arena,
                              "%.*s is obsolete: it has no effect, and is not stored.",
                              SLICE_ARG(dropped));
}

static struct call *call_new(struct broker_console *console, struct net_http_request *req,
                             const struct viewer *viewer)
{
    struct call *call = MEM_NEW(struct call);
    call->console = console;
    call->req = req;
    call->acl.arena = &call->arena;
    call->acl.image = console->broker->image;
    call->acl.client.principal = arena_dup(&call->arena, viewer->client.principal);
    call->acl.client.host = slice_str(arena_str(&call->arena, viewer->client.host));
    list_add_tail(&console->calls, &call->node);
    console->call_count++;
    return call;
}

void console_request(void *arg, struct net_http_request *req)
{
    struct broker_console *console = arg;
    struct viewer viewer;
    if (!console_is_own_post(req) || !viewer_of(&console->viewers, req, &viewer)) {
        return;
    }
    if (console->call_count == CALLS_MAX) {
        console_refuse(req, NET_HTTP_UNAVAILABLE, "Too many requests are pending. Try again.");
        return;
    }
    struct call *call = call_new(console, req, &viewer);
    struct slice body = net_http_body(req);
    json_t *json = json_loadb((const char *)body.data, body.len,
                              JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, NULL);
    const char *why = parse(call, json);
    json_decref(json);
    if (why != NULL) {
        refuse(call, NET_HTTP_BAD_REQUEST, why);
        return;
    }
    why = call->api->changed == NULL ? NULL : check_change(call);
    call->acl.api = call->api->key;
    call->acl.version = call->api->version;
    if (why != NULL) {
        refuse(call, NET_HTTP_FORBIDDEN, why);
    } else if (call->api->to_controller) {
        send_to_controller(call);
    } else {
        send_to_broker(call);
    }
}

void console_cancel_requests(struct broker_console *console)
{
    LIST_EACH(at, &console->calls)
    {
        struct call *call = LIST_ENTRY(at, struct call, node);
        if (call->peer_call != NULL) {
            net_call_cancel(call->peer_call);
        } else {
            broker_channel_cancel(console->broker->channel, call);
        }
        audit(call, ERR_CLOSED);
        call_free(call);
    }
}
