/* Blocking calls to the servers of a cluster; see client.h. */
#include "cli/client/client.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/mem.h"
#include "cli/frame/profiles.h"
#include "metadata/metadata.h"
#include "net/client/rotation.h"

enum {
    SERVERS_MAX = 64,
    TIMEOUT_S = 10,
    STEP_MS = 1000,
    PAUSE_FIRST_MS = 50,
    PAUSE_MAX_MS = 500,
    /* One server that hangs must not use up the time of the others. */
    ATTEMPT_MS = 5000,
    REQUEST_MS = 30000,
    CONNECT_MS_MAX = 10000, /* Kafka's socket.connection.setup.timeout.ms */
    OPTIONAL_MS = 2000,
    STALL_MS = 5000,
    STALL_REPEAT_MS = 30000,
    /* The servers share the timeout, so brokers extend their list only up to this length. */
    SERVERS_LEARNED_MAX = 8,
    /* About a second of attempts, in which a user that was just created reaches all servers. */
    REJECTIONS_MAX = 6,
};

struct peer {
    struct list link;
    int32_t id; /* CLIENT_ANY: of the list of servers */
    const char *address;
    struct metadata_address given;
    struct net_client *net;
    struct net_client *coordinator_net; /* NULL: not needed yet */
    char *reason;   /* why it could not be reached the last time; NULL: it could */
    int rejections; /* consecutive attempts in which it rejected the credentials */
    bool is_silent; /* its last call got no response */
    bool is_named;  /* by client_name_silent() */
};

struct kept {
    struct list link;
    struct net_kept *response;
};

struct client {
    struct net_loop *loop;
    struct list servers; /* the first is asked next */
    struct list nodes;
    struct list kept;
    struct buf why;
    int64_t timeout_ms;
    int64_t deadline_ms;
    int64_t pause_ms;
    int64_t slowest_ms;      /* the longest wait for a response that came */
    int64_t longest_ms;      /* or that did not come, since the clock was restarted */
    int64_t optional_end_ms; /* INT64_MAX: no call is optional */
    int64_t stall_report_ms; /* the earliest time for the next report */
    int lost_changes;
    int turns; /* of servers that the time must do for: that of the one asked, and of the next */
    const char *client_id;
    const struct net_security *security;
    bool tells_of_waiting; /* once */
    bool controllers;
    bool outlasts_failures;
    bool has_met_silence; /* of a node, not of a server in the list */
};

/* ---- servers ---- */

const char *client_address(struct arena *arena, struct slice host, int32_t port)
{
    bool is_v6 = host.len > 0 && memchr(host.data, ':', host.len) != NULL;
    return arena_printf(arena, "%s%.*s%s:%" PRId32, is_v6 ? "[" : "", SLICE_ARG(host),
                        is_v6 ? "]" : "", port);
}

static struct net_client *new_net(const struct cli *cli, const struct metadata_address *address)
{
    int64_t connect_ms = min_i64(max_i64(cli->client->timeout_ms / 2, ATTEMPT_MS), CONNECT_MS_MAX);
    struct net_client_options options = {.host = address->host,
                                         .port = address->port,
                                         .client_id = cli->client->client_id,
                                         .connect_timeout_ms = connect_ms,
                                         .security = cli->client->security,
                                         .api_versions = true};
    return net_client_new(cli->client->loop, &options);
}

static struct peer *add_peer(struct cli *cli, struct list *list, int32_t id,
                             const struct metadata_address *address)
{
    struct peer *peer = ARENA_NEW(&cli->arena, struct peer);
    peer->id = id;
    peer->given = *address;
    peer->address = client_address(&cli->arena, slice_str(address->host), address->port);
    peer->net = new_net(cli, address);
    list_add_tail(list, &peer->link);
    return peer;
}

static struct peer *find_node(const struct client *client, int32_t id)
{
    LIST_EACH(at, &client->nodes)
    {
        struct peer *peer = LIST_ENTRY(at, struct peer, link);
        if (peer->id == id) {
            return peer;
        }
    }
    return NULL;
}

static void maybe_add_server(struct cli *cli, const struct metadata_address *address)
{
    int count = 0;
    LIST_EACH(at, &cli->client->servers)
    {
        const struct metadata_address *other = &LIST_ENTRY(at, struct peer, link)->given;
        if (++count == SERVERS_LEARNED_MAX ||
            (other->port == address->port && strcmp(other->host, address->host) == 0)) {
            return;
        }
    }
    add_peer(cli, &cli->client->servers, CLIENT_ANY, address);
}

/* Only commands that wait for a leader check their peers. Others may work through any broker. */
static void expect_node(const struct cli *cli, struct net_client *net, int32_t id)
{
    if (cli->client->outlasts_failures && cli->metadata != NULL) {
        net_client_expect(net, cli->metadata->cluster_id, id);
    }
}

void client_set_node(struct cli *cli, int32_t id, struct slice host, int32_t port)
{
    struct metadata_address address = {arena_str(&cli->arena, host), port};
    struct peer *peer = find_node(cli->client, id);
    if (peer == NULL) {
        peer = add_peer(cli, &cli->client->nodes, id, &address);
    } else {
        peer->given = address;
        net_client_set_address(peer->net, address.host, port);
    }
    expect_node(cli, peer->net, id);
    if (cli->client->outlasts_failures) {
        maybe_add_server(cli, &address);
    }
}

struct net_client *client_coordinator_net(struct cli *cli, int32_t id)
{
    struct peer *peer = find_node(cli->client, id);
    ASSERT(peer != NULL);
    if (peer->coordinator_net == NULL) {
        peer->coordinator_net = new_net(cli, &peer->given);
    }
    net_client_set_address(peer->coordinator_net, peer->given.host, peer->given.port);
    expect_node(cli, peer->coordinator_net, id);
    return peer->coordinator_net;
}

bool client_has_node(const struct cli *cli, int32_t id)
{
    return find_node(cli->client, id) != NULL;
}

const char *client_node_address(const struct cli *cli, int32_t id)
{
    struct peer *peer = find_node(cli->client, id);
    return peer == NULL ? "(unknown)" : peer->address;
}

struct net_client *client_node_net(struct cli *cli, int32_t id)
{
    struct peer *peer = id == CLIENT_ANY ? LIST_ENTRY(cli->client->servers.next, struct peer, link)
                                         : find_node(cli->client, id);
    return peer == NULL ? NULL : peer->net;
}

static int server_count(const struct client *client)
{
    int count = 0;
    LIST_EACH(at, &client->servers)
    {
        count++;
    }
    return count;
}

size_t client_servers(struct cli *cli, const struct metadata_address **out)
{
    struct metadata_address *all = ARENA_ARRAY(&cli->arena, SERVERS_MAX, struct metadata_address);
    size_t count = 0;
    LIST_EACH(at, &cli->client->servers)
    {
        all[count++] = LIST_ENTRY(at, struct peer, link)->given;
    }
    *out = all;
    return count;
}

const struct net_security *client_security(const struct cli *cli)
{
    return cli->client->security;
}

void client_turn(struct cli *cli)
{
    struct list *first = cli->client->servers.next;
    struct net_client *net = LIST_ENTRY(first, struct peer, link)->net;
    if (net_client_is_open(net) && net_client_address_count(net) > 1) {
        net_client_disconnect(net);
    }
    list_remove(first);
    list_add_tail(&cli->client->servers, first);
}

/* ---- opening ---- */

static void read_servers(struct cli *cli, const struct client_options *options)
{
    struct slice rest = slice_str(options->servers);
    struct slice item;
    int count = 0;
    while (args_item(&rest, ',', &item)) {
        struct metadata_address address;
        /* Java's clients take "PLAINTEXT://host:port" here. */
        const uint8_t *scheme = item.len == 0 ? NULL : memmem(item.data, item.len, "://", 3);
        struct slice text = item;
        if (scheme != NULL) {
            text = slice_of(scheme + 3, (size_t)(item.data + item.len - scheme) - 3);
        }
        cli_require(cli,
                    metadata_address_parse(&cli->arena, text, &address) && address.port != 0 &&
                        address.host[0] != '\0',
                    "--%s: \"%.*s\" is not HOST:PORT", options->name, SLICE_ARG(item));
        cli_require(cli, ++count <= SERVERS_MAX, "--%s names more than %d servers", options->name,
                    SERVERS_MAX);
        add_peer(cli, &cli->client->servers, CLIENT_ANY, &address);
    }
}

void client_open(struct cli *cli, const struct client_options *options)
{
    struct client *client = cli->client = ARENA_NEW(&cli->arena, struct client);
    client->loop = net_loop_new(NULL);
    client->timeout_ms = options->timeout_ms;
    client->turns = 1;
    client->optional_end_ms = client->stall_report_ms = INT64_MAX;
    client->controllers = options->controllers;
    client->client_id = options->client_id == NULL ? "craft" : options->client_id;
    client->tells_of_waiting = options->tells_of_waiting;
    client->security =
        options->security != NULL ? options->security : client_secure(cli, &options->properties);
    list_init(&client->servers);
    list_init(&client->nodes);
    list_init(&client->kept);
    read_servers(cli, options);
    client_restart_clock(cli);
}

static void close_peers(struct list *peers)
{
    LIST_EACH(at, peers)
    {
        struct peer *peer = LIST_ENTRY(at, struct peer, link);
        net_client_free(peer->net);
        net_client_free(peer->coordinator_net);
        mem_free(peer->reason);
    }
}

void client_close(struct cli *cli)
{
    struct client *client = cli->client;
    while (client->kept.next != &client->kept) {
        struct kept *kept = LIST_ENTRY(client->kept.next, struct kept, link);
        list_remove(&kept->link);
        net_kept_free(kept->response);
        mem_free(kept);
    }
    close_peers(&client->servers);
    close_peers(&client->nodes);
    net_loop_free(client->loop);
    buf_fini(&client->why);
    cli->client = NULL;
}

/* Completes the arguments of a command that has no address; returns where that came from. */
static const char *choose_cluster(struct cli *cli)
{
    struct profile_target target = profiles_target(cli, cli_text(cli, "profile"));
    const char *source = target.source == NULL ? "the default" : target.source;
    args_add(&cli->args, &cli->arena, "bootstrap-server", target.servers);
    if (target.command_config != NULL && !cli_has(cli, "command-config")) {
        args_add(&cli->args, &cli->arena, "command-config", target.command_config);
    }
    return source;
}

void client_open_usual(struct cli *cli)
{
    bool may_ask_controllers = (cli->verb->uses & CLI_USES_CONTROLLERS) != 0;
    bool brokers = cli_has(cli, "bootstrap-server");
    bool controllers = may_ask_controllers && cli_has(cli, "bootstrap-controller");
    cli_require(cli, !brokers || !controllers,
                "give --bootstrap-server or --bootstrap-controller, not both");
    cli_require(cli, !(brokers || controllers) || !cli_has(cli, "profile"),
                "give --profile or an address, not both");
    const char *source = brokers || controllers ? NULL : choose_cluster(cli);
    const char *name = controllers ? "bootstrap-controller" : "bootstrap-server";
    client_open(
        cli,
        &(struct client_options){
            .name = source == NULL ? name : arena_printf(&cli->arena, "%s (from %s)", name, source),
            .servers = cli_text(cli, name),
            .controllers = controllers,
            .properties = client_read_properties(cli, "command-config"),
            .timeout_ms = cli_number(cli, "timeout", TIMEOUT_S) * 1000});
    if (source != NULL && (cli->verb->uses & CLI_DESTROYS) != 0) {
        cli_say(cli, "using the cluster at %s (%s)", cli_text(cli, name), source);
    }
}

bool client_asks_controllers(const struct cli *cli)
{
    return cli->client->controllers;
}

struct net_loop *client_loop(const struct cli *cli)
{
    return cli->client->loop;
}

int64_t client_now_ms(const struct cli *cli)
{
    return net_now_ms(cli->client->loop);
}

void client_pause(struct cli *cli, int64_t ms)
{
    int64_t until_ms = client_now_ms(cli) + ms;
    do {
        net_loop_step(cli->client->loop, until_ms - client_now_ms(cli));
    } while (client_now_ms(cli) < until_ms);
}

int64_t client_left_ms(const struct cli *cli)
{
    return max_i64(cli->client->deadline_ms - client_now_ms(cli), 0);
}

void client_restart_clock(struct cli *cli)
{
    cli->client->deadline_ms = client_now_ms(cli) + cli->client->timeout_ms;
    cli->client->pause_ms = PAUSE_FIRST_MS;
    cli->client->longest_ms = cli->client->slowest_ms;
}

void client_outlast_failures(struct cli *cli, int64_t timeout_ms)
{
    cli->client->outlasts_failures = true;
    cli->client->timeout_ms = timeout_ms;
    client_restart_clock(cli);
    LIST_EACH(at, &cli->client->nodes)
    {
        struct peer *peer = LIST_ENTRY(at, struct peer, link);
        maybe_add_server(cli, &peer->given);
        expect_node(cli, peer->net, peer->id);
    }
}

int64_t client_attempt_ms(int64_t timeout_ms, int64_t request_ms)
{
    return min_i64(timeout_ms / 3 + 1, request_ms > 0 ? request_ms : REQUEST_MS);
}

int64_t client_slowest_ms(const struct cli *cli)
{
    return cli->client->slowest_ms;
}

void client_begin_optional(struct cli *cli)
{
    if (cli->client->optional_end_ms != INT64_MAX) {
        return;
    }
    cli->client->optional_end_ms = client_now_ms(cli) + OPTIONAL_MS;
    LIST_EACH(at, &cli->client->nodes)
    {
        net_client_connect(LIST_ENTRY(at, struct peer, link)->net);
    }
}

/* ---- reports ---- */

void client_enable_stall_reports(struct cli *cli)
{
    cli->client->stall_report_ms = 0;
}

void client_report_stall(struct cli *cli, int64_t since_ms, const char *fmt, ...)
{
    int64_t now_ms = client_now_ms(cli);
    if (now_ms - since_ms >= STALL_MS && now_ms >= cli->client->stall_report_ms) {
        char text[512];
        va_list args;
        va_start(args, fmt);
        (void)vsnprintf(text, sizeof text, fmt, args);
        va_end(args);
        cli_say(cli, "still retrying after %" PRId64 " s: %s", (now_ms - since_ms) / 1000, text);
        cli->client->stall_report_ms = now_ms + STALL_REPEAT_MS;
    }
}

bool client_name_silent(struct cli *cli, const char *missing)
{
    bool has_any = false;
    LIST_EACH(at, &cli->client->nodes)
    {
        struct peer *peer = LIST_ENTRY(at, struct peer, link);
        if (peer->is_silent && !peer->is_named) {
            cli_say(cli, "the %s of broker %" PRId32 " are missing: %s: %s", missing, peer->id,
                    peer->address, peer->reason == NULL ? "no response in time" : peer->reason);
            peer->is_named = true;
        }
        has_any |= peer->is_silent;
    }
    return has_any;
}

const char *client_why(const struct cli *cli)
{
    const struct buf *why = &cli->client->why;
    return why->len == 0 ? "" : (const char *)why->data;
}

PRINTF_LIKE(3, 4)
static enum err fail(struct client *client, enum err e, const char *fmt, ...)
{
    char text[512];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    buf_reset(&client->why);
    buf_put(&client->why, text, strlen(text) + 1);
    return e;
}

int client_lost_changes(const struct cli *cli)
{
    return cli->client->lost_changes;
}

enum err client_outcome(struct cli *cli, int lost_before, enum err e)
{
    if (e == ERR_NONE || cli->client->lost_changes == lost_before) {
        return e;
    }
    cli->message = SLICE_NULL;
    return fail(cli->client, ERR_REQUEST_TIMED_OUT,
                "the outcome is unknown, so check whether the change was made: %s",
                cli->client->why.len > 0 ? client_why(cli)
                                         : "one attempt got no result, and the next was refused");
}

/* ---- connecting ---- */

static void wait_for_peer(struct cli *cli, const struct peer *peer, int64_t ms)
{
    client_report_stall(cli, cli->client->deadline_ms - cli->client->timeout_ms, "waiting for %s",
                        peer->address);
    net_loop_step(cli->client->loop, ms);
}

/* craft and Apache Kafka begin their message for wrong credentials with these words. */
static bool is_rejection(const char *failure)
{
    static const char prefix[] = "Authentication failed";
    return strncmp(failure, prefix, sizeof prefix - 1) == 0;
}

static enum err connect_peer(struct cli *cli, struct peer *peer, int64_t until_ms)
{
    struct client *client = cli->client;
    net_client_connect(peer->net);
    while (!net_client_is_open(peer->net)) {
        const char *failure = net_client_failure(peer->net);
        if (failure != NULL && strcmp(failure, err_text(ERR_CLOSED)) == 0) {
            failure = client->security != NULL && client->security->tls != NULL
                          ? "it closes the connection at once (does this listener require a client "
                            "certificate, or another security.protocol?)"
                          : "it closes the connection at once, or does not speak the Kafka "
                            "protocol in plain text (is it a TLS listener?)";
        }
        if (failure != NULL) {
            mem_free(peer->reason);
            peer->reason = mem_strdup(failure);
            peer->rejections = is_rejection(failure) ? peer->rejections + 1 : 0;
            return fail(client, ERR_CLOSED, "cannot reach %s: %s", peer->address, failure);
        }
        int64_t left_ms = until_ms - net_now_ms(client->loop);
        if (left_ms <= 0) {
            return fail(client, ERR_TIMED_OUT, "cannot reach %s: %s", peer->address,
                        peer->reason == NULL ? "no answer in time" : peer->reason);
        }
        wait_for_peer(cli, peer, min_i64(left_ms, STEP_MS));
    }
    mem_free(peer->reason);
    peer->reason = NULL;
    peer->rejections = 0;
    return ERR_NONE;
}

/* `wanted`, or the highest below that the peer has; −1: none. */
static int16_t version_for(const struct net_client *peer, int16_t api, int16_t wanted)
{
    int16_t max = net_client_max_version(peer, api);
    int16_t min = net_client_min_version(peer, api);
    if (max < 0 || min > wanted) {
        return -1;
    }
    return max < wanted ? max : wanted;
}

/* ---- calls ---- */

/* A call that is waited for. */
struct pending_call {
    struct client *client;
    bool is_done;
    enum err error;
    const void *response;
};

static void answered(void *arg, enum err e, const void *response, struct net_response *raw)
{
    struct pending_call *wait = arg;
    wait->is_done = true;
    wait->error = e;
    wait->response = response;
    if (e == ERR_NONE) {
        struct kept *kept = MEM_NEW(struct kept);
        kept->response = net_response_take(raw);
        list_add_tail(&wait->client->kept, &kept->link);
    }
}

/* A second attempt at a change would not report what the first one did, so the first gets longer.
 */
enum change {
    CHANGE_NONE,         /* or one with the same result however often it is sent */
    CHANGE_CONFLICTING,  /* it leaves a quarter of the time for other servers */
    CHANGE_IRREVERSIBLE, /* it gets time even when --timeout is nearly over */
    CHANGE_UNREPEATABLE, /* likewise, and a second attempt would make it twice */
};

static enum change change_of(int16_t api)
{
    switch (api) {
    case WIRE_API_CREATE_TOPICS:
    case WIRE_API_CREATE_PARTITIONS:
    case WIRE_API_DELETE_ACLS:
    case WIRE_API_DELETE_SHARE_GROUP_OFFSETS:
    case WIRE_API_ALTER_USER_SCRAM_CREDENTIALS:
    case WIRE_API_EXPIRE_DELEGATION_TOKEN:
    case WIRE_API_ADD_RAFT_VOTER:
    case WIRE_API_REMOVE_RAFT_VOTER:
    case WIRE_API_UNREGISTER_CONTROLLER:
    case WIRE_API_ALTER_MIRROR:
    case WIRE_API_ALTER_SET_ASIDE:
    case WIRE_API_RESTORE_ARCHIVE:
        return CHANGE_CONFLICTING;
    case WIRE_API_ELECT_LEADERS:
    case WIRE_API_DELETE_RECORDS:
    case WIRE_API_DELETE_TOPICS:
    case WIRE_API_DELETE_GROUPS:
    case WIRE_API_OFFSET_DELETE:
    case WIRE_API_WRITE_TXN_MARKERS:
    case WIRE_API_ALTER_PARTITION_REASSIGNMENTS:
    case WIRE_API_UNREGISTER_BROKER:
    case WIRE_API_UPDATE_FEATURES:
        return CHANGE_IRREVERSIBLE;
    case WIRE_API_CREATE_DELEGATION_TOKEN:
        return CHANGE_UNREPEATABLE;
    default:
        return CHANGE_NONE;
    }
}

static enum err fail_call(struct client *client, const struct peer *peer,
                          const struct client_call *call, enum err e)
{
    const char *api = wire_api(call->api)->name;
    const char *doubt =
        change_of(call->api) != CHANGE_NONE ? "; the request may still take effect" : "";
    switch ((int)e) {
    case ERR_CLOSED:
        return fail(client, e, "%s closed the connection while it was asked (%s)%s", peer->address,
                    api, doubt);
    case ERR_TIMED_OUT:
        return fail(client, e, "%s did not answer in time (%s)%s", peer->address, api, doubt);
    case ERR_MALFORMED:
        return fail(client, e, "%s gave an answer that cannot be read (%s)", peer->address, api);
    default:
        return fail(client, e, "%s cannot be asked this (%s): %s", peer->address, api, err_text(e));
    }
}

static int64_t attempt_ms_max(const struct client *client, const struct peer *peer)
{
    bool has_others = server_count(client) > 1;
    if (client->outlasts_failures && (peer->id != CLIENT_ANY || !has_others)) {
        return max_i64(client_attempt_ms(client->timeout_ms, 0),
                       min_i64(client->timeout_ms / 2, ATTEMPT_MS));
    }
    return has_others ? max_i64(ATTEMPT_MS, 2 * client->longest_ms) : INT64_MAX;
}

/* Returns how long to wait for the connection, or for the response to a request. */
static int64_t attempt_ms(const struct cli *cli, const struct peer *peer, enum change change)
{
    const struct client *client = cli->client;
    int64_t left_ms = client_left_ms(cli);
    if (change >= CHANGE_IRREVERSIBLE) {
        return max_i64(left_ms, min_i64(client->timeout_ms, ATTEMPT_MS));
    }
    if (client->optional_end_ms != INT64_MAX && peer->id != CLIENT_ANY) {
        return client->has_met_silence && (peer->is_silent || !net_client_is_open(peer->net))
                   ? client->optional_end_ms - client_now_ms(cli)
                   : OPTIONAL_MS;
    }
    int64_t ms = max_i64(min_i64(left_ms / client->turns, attempt_ms_max(client, peer)),
                         change == CHANGE_CONFLICTING ? left_ms / 4 * 3
                                                      : min_i64(left_ms, 2 * client->slowest_ms));
    bool may_overrun = client->has_met_silence && !peer->is_silent;
    return max_i64(ms, may_overrun ? min_i64(client->timeout_ms, ATTEMPT_MS) : 0);
}

/* Records how a wait for the peer has ended, and returns `e`. */
static enum err end_wait(struct client *client, struct peer *peer, int64_t begin_ms, enum err e)
{
    int64_t took_ms = net_now_ms(client->loop) - begin_ms;
    client->longest_ms = max_i64(client->longest_ms, took_ms);
    client->slowest_ms = max_i64(client->slowest_ms, e == ERR_NONE ? took_ms : 0);
    peer->is_silent |= err_class(e) == ERR_CLASS_RETRY;
    client->has_met_silence |= peer->is_silent && peer->id != CLIENT_ANY;
    return e;
}

static enum err call_peer(struct cli *cli, struct peer *peer, const struct client_call *call,
                          const void **response)
{
    struct client *client = cli->client;
    enum change change = change_of(call->api);
    int64_t begin_ms = client_now_ms(cli);
    enum err e = connect_peer(cli, peer, begin_ms + attempt_ms(cli, peer, CHANGE_NONE));
    TRY(end_wait(client, peer, begin_ms, e));
    int16_t version = version_for(peer->net, call->api, call->version);
    if (version < 0) {
        return fail(client, ERR_UNSUPPORTED_VERSION, "%s does not support %s", peer->address,
                    wire_api(call->api)->name);
    }
    begin_ms = client_now_ms(cli);
    int64_t timeout_ms = attempt_ms(cli, peer, change) + call->wait_ms;
    struct pending_call wait = {.client = client};
    struct net_call_args args = {.api = call->api,
                                 .version = version,
                                 .request = call->request,
                                 .timeout_ms = max_i64(timeout_ms, 1),
                                 .done = answered,
                                 .arg = &wait};
    net_call(peer->net, &args);
    while (!wait.is_done) {
        wait_for_peer(cli, peer, STEP_MS);
    }
    *response = wait.response;
    peer->is_silent = false;
    e = end_wait(client, peer, begin_ms + call->wait_ms, wait.error);
    if (e != ERR_NONE) {
        client->lost_changes += change != CHANGE_NONE && peer->is_silent;
        e = fail_call(client, peer, call, e);
        return change == CHANGE_UNREPEATABLE ? ERR_UNKNOWN_SERVER_ERROR : e; /* ends the retries */
    }
    struct slice message;
    client->lost_changes +=
        change != CHANGE_NONE &&
        wire_error(wire_response(call->api), *response, true, &message) == ERR_REQUEST_TIMED_OUT;
    buf_reset(&client->why);
    return ERR_NONE;
}

enum err client_call_once(struct cli *cli, const struct client_call *call, const void **response)
{
    *response = NULL;
    if (call->node == CLIENT_ANY) {
        struct peer *peer = LIST_ENTRY(cli->client->servers.next, struct peer, link);
        enum err e = call_peer(cli, peer, call, response);
        if (e != ERR_NONE) {
            client_turn(cli);
        }
        return e;
    }
    struct peer *peer = find_node(cli->client, call->node);
    if (peer == NULL) {
        return fail(cli->client, ERR_NOT_FOUND, "broker %" PRId32 " is not known", call->node);
    }
    return call_peer(cli, peer, call, response);
}

/* Every server of the list has its turn before there is a pause; then all that failed is told. */
static enum err call_around(struct cli *cli, const struct client_call *call, const void **response)
{
    int attempts = call->node == CLIENT_ANY ? server_count(cli->client) : 1;
    struct buf why = {0};
    enum err e;
    do {
        cli->client->turns = attempts;
        e = client_call_once(cli, call, response);
        buf_printf(&why, "%s%s", why.len == 0 ? "" : "; ", client_why(cli));
    } while (err_class(e) == ERR_CLASS_RETRY && --attempts > 0 && client_left_ms(cli) > 0);
    cli->client->turns = 1;
    if (e != ERR_NONE) {
        buf_put(&why, "", 1);
        buf_fini(&cli->client->why);
        cli->client->why = why;
    } else {
        buf_fini(&why);
    }
    return e;
}

/* Scripts let a tool wait until the cluster is there; people want to know why nothing happens. */
static void maybe_tell(struct cli *cli, enum err e)
{
    if (cli->client->tells_of_waiting && err_class(e) == ERR_CLASS_RETRY) {
        cli_say(cli, "%s; trying for another %" PRId64 " s", client_why(cli),
                client_left_ms(cli) / 1000);
        cli->client->tells_of_waiting = false;
    }
}

enum err client_call(struct cli *cli, const struct client_call *call, const void **response)
{
    enum err e;
    do {
        e = call_around(cli, call, response);
        maybe_tell(cli, e);
    } while (client_retry(cli, e));
    return e;
}

/* ---- trying again ---- */

static bool is_rejected_everywhere(const struct client *client)
{
    LIST_EACH(at, &client->servers)
    {
        if (LIST_ENTRY(at, struct peer, link)->rejections < REJECTIONS_MAX) {
            return false;
        }
    }
    return !list_empty(&client->servers);
}

bool client_retry(struct cli *cli, enum err e)
{
    if (err_class(e) != ERR_CLASS_RETRY || is_rejected_everywhere(cli->client) ||
        client_now_ms(cli) >= cli->client->optional_end_ms) {
        return false;
    }
    int64_t pause_ms = min_i64(cli->client->pause_ms, client_left_ms(cli));
    cli->client->pause_ms = min_i64(cli->client->pause_ms * 2, PAUSE_MAX_MS);
    client_pause(cli, pause_ms);
    return client_left_ms(cli) > 0;
}
