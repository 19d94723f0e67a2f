/* The table of clients; see door_clients.h. */
#include "daemon/front/door_clients.h"

#include "base/mem.h"
#include "base/text.h"

enum { PRINCIPAL, CLIENT_ID, HOST, LIBRARY, VERSION, NAMES };
enum { NAME_BYTES_MAX = 255 }; /* a longer principal is truncated */

/* In net_conn_door_state(), from a connection's first request until it closes. */
struct connection {
    struct daemon_clients *clients;
    struct net_conn *conn;
    struct daemon_client *client; /* NULL: it has not authenticated */
    int64_t muted_until_ms;
    bool is_probe; /* its last request was that of controller/liveness/reach.h */
    size_t id_len;
    uint8_t id[DAEMON_REFUSED_TEXT_MAX]; /* the last request's client id */
    struct daemon_library library;
};

/* Finds or adds a row. In a map that has `max` rows, all new names become "other". */
static struct daemon_client *row_of(struct map *map, const char *const names[NAMES], size_t max)
{
    char key[NAMES * (NAME_BYTES_MAX + 1)];
    const char *others[NAMES];
    size_t len = 0;
    for (int i = 0; i < NAMES; i++) {
        size_t size = strnlen(names[i], NAME_BYTES_MAX);
        others[i] = size == 0 ? "" : "other";
        memcpy(key + len, names[i], size);
        key[len + size] = '\0';
        len += size + 1;
    }
    struct daemon_client *row = map_get(map, slice_of(key, len));
    if (row != NULL || map->count >= max) {
        return row != NULL ? row : row_of(map, others, SIZE_MAX);
    }
    row = mem_zalloc(1, sizeof *row + len);
    struct wire_client_usage *u = &row->usage;
    struct slice *fields[] = {&u->principal, &u->client_id, &u->host, &u->library, &u->version};
    memcpy(row->key, key, len);
    for (int i = 0; i < NAMES; i++) {
        *fields[i] = slice_str(row->key + row->key_len);
        row->key_len += fields[i]->len + 1;
    }
    u->produce_version = u->fetch_version = -1;
    map_put(map, slice_of(row->key, row->key_len), row);
    return row;
}

static void dequeue(struct daemon_client *client)
{
    if (client->queue != NULL) {
        list_remove(&client->link);
        client->queue->count--;
        client->queue = NULL;
    }
}

/* A connection leaves the client. */
static void release(struct daemon_clients *clients, struct daemon_client *client)
{
    ASSERT(client->usage.connections > 0);
    client->library->usage.connections--;
    if (--client->usage.connections > 0) {
        return;
    }
    client->queue = &clients->queues[client->usage.requests >= DAEMON_CLIENT_BUSY_REQUESTS];
    list_add_tail(&client->queue->rows, &client->link);
    if (++client->queue->count > DAEMON_CLIENTS_QUEUED_MAX) {
        struct daemon_client *old =
            LIST_ENTRY(client->queue->rows.next, struct daemon_client, link);
        dequeue(old);
        mem_free(map_remove(&clients->rows, slice_of(old->key, old->key_len)));
    }
}

/* Any client can take these names. So the row of nodes keeps the principal, which it cannot. */
static bool is_node(const struct connection *c, const char *id)
{
    return c->is_probe ||
           (strcmp(c->library.name, "craft") == 0 &&
            (text_begins(slice_str(id), "broker-") || strcmp(id, "craft-health") == 0));
}

/* Moves the connection to the row that has its present names. */
static void assign(struct connection *c)
{
    char id[DAEMON_REFUSED_TEXT_MAX + 1];
    daemon_copy_printable(slice_of(c->id, c->id_len), id);
    const char *principal = net_conn_principal(c->conn);
    const char *own[] = {principal, id, net_conn_peer_host(c->conn), c->library.name,
                         c->library.version};
    const char *nodes[] = {principal, "(nodes)", "", "craft", "unknown"};
    const char *const *names = is_node(c, id) ? nodes : own;
    struct daemon_client *client = row_of(&c->clients->rows, names, SIZE_MAX);
    if (client->principal == NULL) {
        const char *user[] = {names == own ? principal : nodes[CLIENT_ID], "", "", "", ""};
        const char *library[] = {"", "", "", names[LIBRARY], names[VERSION]};
        client->principal = row_of(&c->clients->principals, user, DAEMON_CLIENT_SUMS_MAX);
        client->library = row_of(&c->clients->libraries, library, DAEMON_CLIENT_SUMS_MAX);
    }
    dequeue(client);
    client->usage.connections++;
    client->library->usage.connections++;
    client->last_us = net_now_ms(net_conn_loop(c->conn)) * 1000;
    if (c->client == NULL) {
        client->usage.opened++;
        client->principal->usage.opened++;
    } else {
        release(c->clients, c->client);
    }
    c->client = client;
}

static void on_closed(void *arg)
{
    struct connection *c = arg;
    if (c->client == NULL && net_conn_is_authenticated(c->conn)) {
        assign(c); /* it has sent nothing since its authentication */
    }
    if (c->client != NULL) {
        release(c->clients, c->client);
    }
    *net_conn_door_state(c->conn) = NULL;
    mem_free(c);
}

/* Takes the first name that the client gives. With SASL, Java gives none before it has
 * authenticated. Returns whether the name is new. */
static bool take_library(struct connection *c, const struct wire_api_versions_request *request)
{
    if (request == NULL || request->client_software_name.len == 0 ||
        request->client_software_version.len == 0 || strcmp(c->library.name, "unknown") != 0) {
        return false;
    }
    daemon_copy_printable(request->client_software_name, c->library.name);
    daemon_copy_printable(request->client_software_version, c->library.version);
    return true;
}

void daemon_clients_see(struct daemon_clients *clients, const struct net_request *req)
{
    struct connection *c = *net_conn_door_state(req->conn);
    if (c == NULL) {
        if (net_conn_is_closed(req->conn)) {
            return;
        }
        c = *net_conn_door_state(req->conn) = MEM_NEW(struct connection);
        *c = (struct connection){clients, req->conn, .library = {"unknown", "unknown"}};
        net_conn_on_close(req->conn, on_closed, c);
    }
    const struct wire_header *h = &req->header;
    size_t len = min_size(h->client_id.len, sizeof c->id);
    bool is_new = h->api_key == WIRE_API_API_VERSIONS && take_library(c, req->body);
    if (len != c->id_len || (len > 0 && memcmp(c->id, h->client_id.data, len) != 0)) {
        memcpy(c->id, len > 0 ? h->client_id.data : (const uint8_t *)"", len);
        c->id_len = len;
        is_new = true;
    }
    bool is_probe = h->api_key == WIRE_API_API_VERSIONS && h->api_version == 0 &&
                    slice_eq_str(h->client_id, "controller-reach");
    is_new |= is_probe != c->is_probe;
    c->is_probe = is_probe;
    if (is_new || c->client == NULL) {
        if (!net_conn_is_authenticated(req->conn)) {
            return;
        }
        assign(c);
    }
    c->client->last_us = req->since_us;
    if (h->api_key == WIRE_API_PRODUCE || h->api_key == WIRE_API_FETCH) {
        struct wire_client_usage *u = &c->client->usage;
        int16_t *lowest = h->api_key == WIRE_API_FETCH ? &u->fetch_version : &u->produce_version;
        *lowest = (int16_t)(*lowest < 0 ? h->api_version : min_i64(*lowest, h->api_version));
    }
}

void daemon_clients_charge(struct net_conn *conn, const struct wire_client_usage *cost)
{
    const struct connection *c = *net_conn_door_state(conn);
    for (struct daemon_client *to = c == NULL ? NULL : c->client; to != NULL; to = to->principal) {
        to->usage.requests += cost->requests;
        to->usage.bytes_in += cost->bytes_in;
        to->usage.bytes_out += cost->bytes_out;
        to->usage.handler_us += cost->handler_us;
        to->usage.throttled_ms += cost->throttled_ms;
    }
}

void daemon_clients_mute(struct net_conn *conn, int64_t ms)
{
    struct connection *c = *net_conn_door_state(conn);
    ASSERT(c != NULL);
    int64_t now_ms = net_now_ms(net_conn_loop(conn));
    int64_t more_ms = max_i64(now_ms + ms - max_i64(now_ms, c->muted_until_ms), 0);
    c->muted_until_ms = max_i64(c->muted_until_ms, now_ms + ms);
    daemon_clients_charge(conn, &(struct wire_client_usage){.throttled_ms = more_ms});
    net_conn_mute(conn, ms);
}

const struct daemon_library *daemon_clients_library(struct net_conn *conn)
{
    const struct connection *c = *net_conn_door_state(conn);
    ASSERT(c != NULL);
    return &c->library;
}

void daemon_clients_describe(const struct daemon_clients *clients, struct net_request *req,
                             struct wire_describe_broker_stats_response *out)
{
    int64_t now_us = net_now_us(req->loop);
    out->clients = ARENA_ARRAY(&req->arena, clients->rows.count, struct wire_client_usage);
    size_t at = 0;
    for (const struct daemon_client *client; (client = map_next(&clients->rows, &at)) != NULL;) {
        out->clients[out->clients_count] = client->usage;
        out->clients[out->clients_count++].idle_ms = (now_us - client->last_us) / 1000;
    }
}

void daemon_clients_init(struct daemon_clients *clients)
{
    list_init(&clients->queues[0].rows);
    list_init(&clients->queues[1].rows);
}

void daemon_clients_fini(struct daemon_clients *clients)
{
    ASSERT(clients->rows.count == (size_t)(clients->queues[0].count + clients->queues[1].count));
    map_free_values(&clients->rows);
    map_free_values(&clients->principals);
    map_free_values(&clients->libraries);
    *clients = (struct daemon_clients){0};
}
