/* Questions and answers; see ask.h. */
#include "cli/client/ask.h"

#include "cli/frame/hints.h"

enum { ENDPOINT_BROKERS = 1, ENDPOINT_CONTROLLERS = 2 };
enum { METADATA_VERSION = 7, FIND_VERSION = 3, KEY_GROUP = 0, KEY_TRANSACTION = 1 };

/* ---- nodes ---- */

static enum err describe_cluster(struct cli *cli, int32_t node, enum ask_nodes kind, bool once,
                                 const struct wire_describe_cluster_response **out)
{
    struct wire_describe_cluster_request request;
    wire_init(&wire_msg_describe_cluster_request, &request);
    request.endpoint_type = kind == ASK_CONTROLLERS ? ENDPOINT_CONTROLLERS : ENDPOINT_BROKERS;
    request.include_fenced_brokers = kind == ASK_BROKERS_AND_FENCED;
    struct client_call call = {.node = node,
                               .api = WIRE_API_DESCRIBE_CLUSTER,
                               .version = kind == ASK_BROKERS_AND_FENCED ? 2 : 1,
                               .request = &request};
    const void *answer;
    TRY(once ? client_call_once(cli, &call, &answer) : client_call(cli, &call, &answer));
    *out = answer;
    return (enum err)(*out)->error_code;
}

enum err ask_nodes(struct cli *cli, int32_t node, enum ask_nodes kind,
                   const struct wire_describe_cluster_response **out)
{
    return describe_cluster(cli, node, kind, false, out);
}

enum err ask_nodes_once(struct cli *cli, int32_t node, enum ask_nodes kind,
                        const struct wire_describe_cluster_response **out)
{
    return describe_cluster(cli, node, kind, true, out);
}

void ask_learn(struct cli *cli, const struct wire_describe_cluster_response *response)
{
    for (int32_t i = 0; i < response->brokers_count; i++) {
        const struct wire_describe_cluster_response_brokers *node = &response->brokers[i];
        client_set_node(cli, node->broker_id, node->host, node->port);
    }
}

enum err ask_active(struct cli *cli, int32_t *out)
{
    const struct wire_describe_cluster_response *response;
    TRY(ask_nodes(cli, CLIENT_ANY, ASK_CONTROLLERS, &response));
    ask_learn(cli, response);
    *out = response->controller_id;
    if (response->brokers_count == 0 && *out >= 0) {
        *out = CLIENT_ANY; /* below metadata.version 3.7-IV0 nobody says where they are */
        return ERR_NONE;
    }
    return client_has_node(cli, *out) ? ERR_NONE : ERR_NOT_CONTROLLER; /* none is elected yet */
}

/* ---- questions ---- */

static enum err find_coordinator(struct cli *cli, int8_t type, const char *name, int32_t *out)
{
    struct wire_find_coordinator_request request;
    wire_init(&wire_msg_find_coordinator_request, &request);
    request.key = slice_str(name);
    request.key_type = type;
    struct client_call call = {CLIENT_ANY, WIRE_API_FIND_COORDINATOR, FIND_VERSION, &request, 0};
    const void *answer;
    TRY(client_call(cli, &call, &answer));
    const struct wire_find_coordinator_response *response = answer;
    TRY((enum err)response->error_code);
    client_set_node(cli, response->node_id, response->host, response->port);
    *out = response->node_id;
    return ERR_NONE;
}

enum err ask_coordinator(struct cli *cli, const char *group, int32_t *out)
{
    enum err e;
    do {
        e = find_coordinator(cli, KEY_GROUP, group, out);
    } while (client_retry(cli, e));
    return e;
}

/* On ZooKeeper, and during a rolling migration off it, brokers forward nothing to the controller.
 */
static enum err find_controlling_broker(struct cli *cli, int32_t *out)
{
    struct wire_metadata_request request;
    const void *answer;
    wire_init(&wire_msg_metadata_request, &request);
    request.topics_count = 0;
    TRY(client_call(cli, CLIENT_CALL(CLIENT_ANY, METADATA, METADATA_VERSION, &request), &answer));
    const struct wire_metadata_response *response = answer;
    for (int32_t i = 0; i < response->brokers_count; i++) {
        const struct wire_metadata_response_brokers *broker = &response->brokers[i];
        client_set_node(cli, broker->node_id, broker->host, broker->port);
    }
    *out = client_has_node(cli, response->controller_id) ? response->controller_id : CLIENT_ANY;
    return ERR_NONE;
}

/* Who can answer; it may be somebody else in the next moment. */
static enum err find_node(struct cli *cli, const char *about, int32_t *node)
{
    switch (*node) {
    case ASK_ACTIVE:
        *node = CLIENT_ANY;
        return client_asks_controllers(cli) ? ask_active(cli, node) : ERR_NONE;
    case ASK_GROUP:
        return find_coordinator(cli, KEY_GROUP, about, node);
    case ASK_TRANSACTION:
        return find_coordinator(cli, KEY_TRANSACTION, about, node);
    default:
        return ERR_NONE;
    }
}

/* What does not exist is not waited for. */
static bool may_pass(enum err e)
{
    switch ((int)e) {
    case ERR_UNKNOWN_TOPIC_OR_PARTITION:
    case ERR_UNKNOWN_TOPIC_ID:
    case ERR_ELECTION_NOT_NEEDED:
    case ERR_PREFERRED_LEADER_NOT_AVAILABLE:
    case ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE:
        return false;
    default:
        return true;
    }
}

/* Apache Kafka on ZooKeeper says this for each topic or partition of some requests. */
static bool says_not_controller(const struct client_call *call, const void *answer)
{
    struct slice message = SLICE_NULL;
    return call->node == ASK_ACTIVE &&
           wire_error(wire_response(call->api), answer, true, &message) == ERR_NOT_CONTROLLER;
}

/* Is the command content with this error, whichever attempt has caused it? */
static bool is_accepted(const struct cli *cli, enum err e)
{
    bool is_absent = e == ERR_UNKNOWN_TOPIC_OR_PARTITION || e == ERR_GROUP_ID_NOT_FOUND;
    const char *option = is_absent                       ? "if-exists"
                         : e == ERR_TOPIC_ALREADY_EXISTS ? "if-not-exists"
                                                         : "";
    for (int i = 0; i < cli->args.given_count; i++) {
        if (strcmp(cli->args.given[i].option->name, option) == 0) {
            return true;
        }
    }
    return e == ERR_NONE || e == ERR_ELECTION_NOT_NEEDED;
}

enum err ask_try(struct cli *cli, const char *about, const struct client_call *call,
                 const void **answer)
{
    int lost = client_lost_changes(cli);
    bool was_waiting = client_begin_step(cli);
    enum err e = ERR_NONE;
    do {
        struct client_call to = *call;
        *answer = NULL;
        cli->message = SLICE_NULL;
        bool is_misdirected =
            e == ERR_NOT_CONTROLLER && to.node == ASK_ACTIVE && !client_asks_controllers(cli);
        e = is_misdirected ? find_controlling_broker(cli, &to.node)
                           : find_node(cli, about, &to.node);
        if (e == ERR_NONE) {
            bool is_found = to.node != call->node && to.node != CLIENT_ANY;
            e = is_found ? client_call_once(cli, &to, answer) : client_call(cli, &to, answer);
        }
        if (e == ERR_NONE) {
            cli->node = to.node;
            e = wire_error(wire_response(call->api), *answer,
                           about != NULL || says_not_controller(call, *answer), &cli->message);
        }
        if (e != ERR_NONE && client_why(cli)[0] == '\0') {
            client_turn(cli); /* another server may know more */
        }
    } while (may_pass(e) && client_retry(cli, e));
    client_end_step(cli, was_waiting, may_pass(e) ? e : ERR_NONE);
    if (client_lost_changes(cli) > lost) {
        enum err first =
            e != ERR_NONE ? e : wire_error(wire_response(call->api), *answer, true, &cli->message);
        if (first != ERR_REQUEST_TIMED_OUT && !is_accepted(cli, first)) {
            *answer = NULL;
            return client_outcome(cli, lost, first);
        }
    }
    return e;
}

const void *ask_cluster(struct cli *cli, const char *about, const struct client_call *call)
{
    const void *answer;
    ask_need(cli, about, ask_try(cli, about, call, &answer));
    return answer;
}

/* ---- complaints ---- */

void ask_complain(struct cli *cli, const char *about, enum err e)
{
    const char *why = client_why(cli);
    const char *text = why[0] != '\0' ? why : arena_str(&cli->arena, cli->message);
    bool has_text = text != NULL && text[0] != '\0';
    if (why[0] == '\0' && (e == ERR_TIMED_OUT || e == ERR_CLOSED)) {
        (void)client_name_silent(cli, "responses"); /* a later call has succeeded */
    }
    if (cli->verb->complain != NULL) {
        cli->has_failed = true;
        cli->verb->complain(cli, about, e, has_text ? text : NULL);
    } else if (why[0] != '\0') {
        cli_complain(cli, "%s", why);
    } else if (about == NULL) {
        cli_complain(cli, "the cluster refuses: %s (%s)%s%s", err_text(e), err_name(e),
                     has_text ? ": " : "", has_text ? text : "");
    } else {
        /* A message that repeats the name would add the lines that the name has. */
        has_text &= strchr(about, '\n') == NULL;
        cli_complain(cli, "%s: %s%s%s", hints_name(cli, slice_str(about)),
                     has_text ? err_name(e) : err_text(e), has_text ? ": " : "",
                     has_text ? text : "");
    }
}

void ask_fail(struct cli *cli, const char *about, enum err e)
{
    ask_complain(cli, about, e);
    cli_end(cli, CLI_OK); /* unless cli->has_failed, which some tools take back */
}

void ask_need_most(struct cli *cli, const char *missing, enum err e)
{
    if (e != ERR_NONE && (err_class(e) != ERR_CLASS_RETRY || !client_name_silent(cli, missing))) {
        ask_fail(cli, NULL, e);
    }
    if (e != ERR_NONE && e != ERR_TIMED_OUT && e != ERR_CLOSED) {
        cli_say(cli, "further %s are missing: %s", missing, err_text(e));
    }
    cli->has_failed |= e != ERR_NONE;
}

void ask_need(struct cli *cli, const char *about, enum err e)
{
    if (e != ERR_NONE) {
        ask_fail(cli, about, e);
    }
}
