/* See source.h. */
#include "broker/mirroring/source.h"

#include "base/grow.h"
#include "base/mem.h"
#include "broker/mirror/survey.h"
#include "broker/mirroring/security.h"
#include "metadata/settings/addresses.h"

#include <stdio.h>

enum {
    SILENCE_MS = 15000,
    CONNECT_MS = 5000,
    BROKERS_TRIED = 2,
    CHECK_VERSION = 7, /* of Metadata; the first with leader epochs, in Kafka 2.1 */
    HOST_BYTES_MAX = 255,
};

struct pending {
    struct list node;
    struct mirror_source *source;
    struct peer *peer;
    const struct mirror_call *call;
    struct net_call *sent; /* NULL: it waits for the check */
    size_t attempts;
    source_done_fn *done;
    void *arg;
};

struct peer {
    struct mirror_source *source;
    int32_t id;
    char host[HOST_BYTES_MAX + 1];
    int port;
    struct net_client *client; /* NULL: not needed yet */
    struct net_call *check;
    uint64_t connection; /* 0: none has passed the check */
    bool is_silent;
    bool has_moved; /* since its connection was made */
    struct list calls;
    struct net_timer timer;
};

struct mirror_source {
    const struct broker *broker;
    struct arena arena;
    const char *client_id;
    struct slice cluster_id;
    struct net_security security;
    struct mirror_problem problem; /* of its settings */
    struct peer **servers;
    size_t server_count;
    struct map brokers; /* struct peer, by id */
    int32_t listed[MIRROR_SOURCE_BROKERS_MAX];
    size_t listed_count;
    size_t turn;
    uint64_t connections;
    struct list unrouted; /* calls that fail when the timer fires */
    struct net_timer timer;
};

static void route(struct pending *p);

/* ---- results ---- */

static void finish(struct pending *p, const struct source_result *result)
{
    list_remove(&p->node);
    p->done(p->arg, p->call, result);
    mem_free(p);
}

static size_t brokers_to_try(const struct mirror_source *source)
{
    return min_size(source->listed_count, BROKERS_TRIED);
}

static void fail(struct pending *p, enum err e, const char *problem)
{
    const struct mirror_source *source = p->source;
    if (p->call->node == MIRROR_ANY_BROKER && e != ERR_UNSUPPORTED &&
        ++p->attempts < brokers_to_try(source) + source->server_count) {
        list_remove(&p->node);
        route(p);
    } else {
        finish(p, &(struct source_result){.result = {.error = e, .problem = problem}});
    }
}

/* Calls that are added meanwhile stay. */
static void fail_all(struct list *calls, enum err e, const char *problem)
{
    struct list failing;
    list_init(&failing);
    LIST_EACH(node, calls)
    {
        if (LIST_ENTRY(node, struct pending, node)->sent == NULL) {
            list_remove(node);
            list_add_tail(&failing, node);
        }
    }
    LIST_EACH(node, &failing)
    {
        fail(LIST_ENTRY(node, struct pending, node), e, problem);
    }
}

static void fail_unrouted(void *arg)
{
    struct mirror_source *source = arg;
    fail_all(&source->unrouted, ERR_CLOSED,
             mirror_has_problem(&source->problem) ? source->problem.text
                                                  : "the source names a broker without an address");
}

/* A listener of another security protocol only closes the connection. */
static const char *hint(const struct peer *peer)
{
    const struct net_security *security = &peer->source->security;
    enum net_step step = net_client_step(peer->client);
    if (step == NET_STEP_TLS) {
        return "; check that it uses TLS, and the certificates of both sides";
    }
    if (step == NET_STEP_API_VERSIONS && security->tls == NULL &&
        !net_client_is_misdirected(peer->client)) {
        return "; does it need TLS?";
    }
    bool may_need_sasl = step == NET_STEP_OPEN && peer->connection == 0 && security->login == NULL;
    return may_need_sasl ? "; does it need SASL?" : "";
}

static void note_error(const struct peer *peer, int16_t api, enum err e, struct mirror_problem *out)
{
    const char *failure = net_client_failure(peer->client);
    if (peer->is_silent) {
        mirror_note(out, "%s:%d has not responded for %d s", peer->host, peer->port,
                    SILENCE_MS / 1000);
    } else if (e == ERR_UNSUPPORTED) {
        mirror_note(out, "%s:%d lacks the %s of a broker of Kafka 2.1 or later", peer->host,
                    peer->port, wire_api(api)->name);
    } else if (failure != NULL && net_client_step(peer->client) <= NET_STEP_CONNECT) {
        mirror_note(out, "cannot connect to the source: %s", failure);
    } else {
        mirror_note(out, "%s:%d: %s%s", peer->host, peer->port,
                    failure != NULL ? failure : err_text(e), hint(peer));
    }
}

/* ---- peers ---- */

static void on_silence(void *arg)
{
    struct peer *peer = arg;
    if (net_client_is_receiving(peer->client)) {
        net_timer_set(&peer->timer, SILENCE_MS);
    } else if (!list_empty(&peer->calls)) {
        peer->connection = 0;
        peer->is_silent = true;
        net_client_disconnect(peer->client);
        peer->is_silent = false;
    }
}

static struct peer *peer_new(struct mirror_source *source, int32_t id)
{
    struct peer *peer = MEM_NEW(struct peer);
    peer->source = source;
    peer->id = id;
    list_init(&peer->calls);
    net_timer_init(&peer->timer, source->broker->loop, on_silence, peer);
    return peer;
}

static void set_address(struct peer *peer, struct slice host, int port)
{
    peer->has_moved |= peer->port != port || !slice_eq_str(host, peer->host);
    (void)snprintf(peer->host, sizeof peer->host, "%.*s", SLICE_ARG(host));
    peer->port = (uint16_t)port;
}

static void cancel_all(struct list *calls)
{
    LIST_EACH(node, calls)
    {
        struct pending *p = LIST_ENTRY(node, struct pending, node);
        if (p->sent != NULL) {
            net_call_cancel(p->sent);
        }
        mem_free(p);
    }
}

static void peer_free(struct peer *peer)
{
    cancel_all(&peer->calls);
    if (peer->check != NULL) {
        net_call_cancel(peer->check);
    }
    net_timer_stop(&peer->timer);
    net_client_free(peer->client);
    mem_free(peer);
}

/* A broker on ZooKeeper that has just started knows no brokers, and no topics either. */
static enum err learn_brokers(struct mirror_source *source,
                              const struct wire_metadata_response *response)
{
    size_t at = 0;
    if (response->brokers_count <= 0 || response->brokers_count > MIRROR_SOURCE_BROKERS_MAX) {
        return ERR_BROKER_NOT_AVAILABLE;
    }
    for (struct peer *peer; source->brokers.count > MIRROR_SOURCE_BROKERS_MAX &&
                            (peer = map_next(&source->brokers, &at)) != NULL;) {
        if (list_empty(&peer->calls)) {
            peer_free(map_remove(&source->brokers, MAP_KEY(peer->id)));
        }
    }
    source->listed_count = 0;
    for (int32_t i = 0; i < response->brokers_count; i++) {
        const struct wire_metadata_response_brokers *broker = &response->brokers[i];
        struct peer *peer = map_get(&source->brokers, MAP_KEY(broker->node_id));
        if (peer == NULL) {
            peer = peer_new(source, broker->node_id);
            map_put(&source->brokers, MAP_KEY(peer->id), peer);
        }
        set_address(peer, broker->host, broker->port);
        source->listed[source->listed_count++] = peer->id;
    }
    return ERR_NONE;
}

/* ---- sending ---- */

static void on_response(void *arg, enum err e, const void *response, struct net_response *raw)
{
    struct pending *p = arg;
    struct peer *peer = p->peer;
    p->sent = NULL;
    net_timer_set(&peer->timer, SILENCE_MS);
    if (e == ERR_NONE && p->call->api == WIRE_API_METADATA) {
        e = learn_brokers(p->source, response);
    }
    if (e == ERR_NONE) {
        struct mirror_result result = {.response = response,
                                       .version = net_response_version(raw),
                                       .vendor = net_client_vendor(peer->client)};
        finish(p, &(struct source_result){result, raw, peer->connection});
        return;
    }
    struct mirror_problem problem = {0};
    note_error(peer, p->call->api, e, &problem);
    peer->connection = net_client_is_open(peer->client) ? peer->connection : 0;
    fail(p, e, problem.text);
}

static void send_call(struct pending *p)
{
    const struct mirror_call *call = p->call;
    int16_t offered = net_client_max_version(p->peer->client, call->api);
    struct net_call_args args = {
        .api = call->api,
        .version = (int16_t)max_i64(call->version_min, min_i64(call->version_max, offered)),
        .request = call->request,
        .done = on_response,
        .arg = p};
    p->sent = net_call(p->peer->client, &args);
}

static void check_cluster(struct peer *peer, struct slice id, struct mirror_problem *problem)
{
    struct mirror_source *source = peer->source;
    if (id.len == 0 || slice_eq(id, source->broker->cluster_id)) {
        mirror_note(problem, "%s:%d has %s", peer->host, peer->port,
                    id.len == 0 ? "no cluster id" : "this cluster's own id");
    } else if (source->cluster_id.len == 0) {
        source->cluster_id = arena_dup(&source->arena, id);
    } else if (!slice_eq(id, source->cluster_id)) {
        mirror_note(problem, "%s:%d belongs to cluster %.*s, but the source is %.*s", peer->host,
                    peer->port, SLICE_ARG(id), SLICE_ARG(source->cluster_id));
    }
}

static void on_checked(void *arg, enum err e, const void *response, struct net_response *raw)
{
    struct peer *peer = arg;
    struct mirror_problem problem = {0};
    (void)raw;
    peer->check = NULL;
    if (e != ERR_NONE) {
        note_error(peer, WIRE_API_METADATA, e, &problem);
    } else {
        check_cluster(peer, ((const struct wire_metadata_response *)response)->cluster_id,
                      &problem);
    }
    if (mirror_has_problem(&problem)) {
        if (net_client_is_open(peer->client)) {
            net_client_disconnect(peer->client); /* its name may lead elsewhere next time */
        }
        fail_all(&peer->calls, ERR_CLOSED, problem.text);
        return;
    }
    peer->connection = ++peer->source->connections;
    LIST_EACH(node, &peer->calls)
    {
        struct pending *p = LIST_ENTRY(node, struct pending, node);
        if (p->sent == NULL) {
            send_call(p);
        }
    }
}

static void on_closed(void *arg, enum err why)
{
    (void)why;
    ((struct peer *)arg)->connection = 0;
}

static void check(struct peer *peer)
{
    struct mirror_source *source = peer->source;
    if (peer->client == NULL) {
        struct net_client_options options = {.host = peer->host,
                                             .port = peer->port,
                                             .client_id = source->client_id,
                                             .connect_timeout_ms = CONNECT_MS,
                                             .security = &source->security,
                                             .api_versions = true,
                                             .offload = source->broker->offload,
                                             .on_closed = on_closed,
                                             .arg = peer};
        peer->client = net_client_new(source->broker->loop, &options);
    }
    peer->has_moved = false;
    net_client_set_address(peer->client, peer->host, peer->port);
    net_client_expect(peer->client, source->cluster_id, peer->id);
    struct wire_metadata_request request = {0};
    peer->check = net_call(peer->client, &(struct net_call_args){.api = WIRE_API_METADATA,
                                                                 .version = CHECK_VERSION,
                                                                 .request = &request,
                                                                 .done = on_checked,
                                                                 .arg = peer});
}

static struct peer *choose(struct mirror_source *source, const struct pending *p)
{
    int32_t id = p->call->node;
    if (mirror_has_problem(&source->problem)) {
        return NULL;
    }
    if (id == MIRROR_ANY_BROKER && p->attempts >= brokers_to_try(source)) {
        return source->servers[p->attempts % source->server_count];
    }
    if (id == MIRROR_ANY_BROKER) {
        id = source->listed[source->turn++ % source->listed_count];
    }
    return map_get(&source->brokers, MAP_KEY(id));
}

static void route(struct pending *p)
{
    struct peer *peer = choose(p->source, p);
    p->peer = peer;
    if (peer == NULL) {
        list_add_tail(&p->source->unrouted, &p->node);
        net_timer_set(&p->source->timer, 0);
        return;
    }
    if (list_empty(&peer->calls) && peer->has_moved) {
        peer->connection = 0;
    }
    if (list_empty(&peer->calls) || !net_timer_is_set(&peer->timer)) {
        net_timer_set(&peer->timer, SILENCE_MS);
    }
    list_add_tail(&peer->calls, &p->node);
    if (peer->connection != 0) {
        send_call(p);
    } else if (peer->check == NULL) {
        check(peer);
    }
}

void mirror_source_call(struct mirror_source *source, const struct mirror_call *call,
                        source_done_fn *done, void *arg)
{
    struct pending *p = MEM_NEW(struct pending);
    *p = (struct pending){.source = source, .call = call, .done = done, .arg = arg};
    route(p);
}

/* ---- life ---- */

static void read_servers(struct mirror_source *source, struct slice list)
{
    char *rest = arena_str(&source->arena, list);
    for (const char *item; (item = strsep(&rest, ", ")) != NULL;) {
        struct metadata_address address;
        if (metadata_address_parse(&source->arena, slice_str(item), &address) &&
            address.host[0] != '\0' && address.port > 0) {
            source->servers =
                grow(&source->arena, source->servers, source->server_count, sizeof(struct peer *));
            source->servers[source->server_count] = peer_new(source, -1);
            set_address(source->servers[source->server_count++], slice_str(address.host),
                        address.port);
        } else if (item[0] != '\0') {
            mirror_note(&source->problem, "%s is not HOST:PORT", item);
        }
    }
    if (source->server_count == 0) {
        mirror_note(&source->problem, "the source has no address");
    }
}

struct mirror_source *mirror_source_new(const struct broker *broker,
                                        const struct metadata_mirror *mirror)
{
    struct mirror_source *source = MEM_NEW(struct mirror_source);
    struct buf why = {0};
    source->broker = broker;
    source->client_id = arena_printf(&source->arena, "craft-mirror-%.*s", SLICE_ARG(mirror->name));
    source->cluster_id = arena_dup(&source->arena, mirror->source_cluster_id);
    list_init(&source->unrouted);
    net_timer_init(&source->timer, broker->loop, fail_unrouted, source);
    read_servers(source, mirror->servers);
    if (mirror_security_init(&source->security, mirror->client_settings, &why) != ERR_NONE) {
        mirror_note(&source->problem, "%.*s", SLICE_ARG(buf_slice(&why)));
    }
    buf_fini(&why);
    return source;
}

void mirror_source_free(struct mirror_source *source)
{
    if (source == NULL) {
        return;
    }
    size_t at = 0;
    for (struct peer *peer; (peer = map_next(&source->brokers, &at)) != NULL;) {
        peer_free(peer);
    }
    for (size_t i = 0; i < source->server_count; i++) {
        peer_free(source->servers[i]);
    }
    cancel_all(&source->unrouted);
    net_timer_stop(&source->timer);
    mirror_security_fini(&source->security);
    map_fini(&source->brokers);
    arena_fini(&source->arena);
    mem_free(source);
}
