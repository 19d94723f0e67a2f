/* Producers that imitate client libraries; see library.h. */
#include "tests/sim/cluster/library.h"

#include "base/mem.h"

enum { API_VERSIONS_VERSION = 3, DELAYED_MAX = 4, DELAY_DOUBLINGS = 6, CLOSED_PORT = 1 };

struct row {
    const char *option;
    const char *software_name; /* NULL: it gives none */
    const char *software_version;
    unsigned habits;
};

static const struct row rows[] = {
    {"librdkafka", "librdkafka", "2.0.2",
     SIM_HABIT_PROTOCOL_1 | SIM_HABIT_KEEPS_EPOCH | SIM_HABIT_REUSES_SEQUENCES |
         SIM_HABIT_ABORTS_ANYWHERE | SIM_HABIT_RAISES_EPOCH | SIM_HABIT_RENUMBERS |
         SIM_HABIT_DRAINS | SIM_HABIT_ACKS_IMPLICITLY},
    {"java", "apache-kafka-java", "4.4.0", SIM_HABIT_KEEPS_EPOCH},
    {"kafkajs", NULL, NULL,
     SIM_HABIT_PROTOCOL_1 | SIM_HABIT_KEEPS_EPOCH | SIM_HABIT_REUSES_SEQUENCES |
         SIM_HABIT_REBUILDS_REQUESTS | SIM_HABIT_ENDS_ONCE},
};

struct connection {
    int32_t broker;
    struct net_client *net;
    bool is_greeting; /* its ApiVersions has no response yet */
};

/* A request that is held back on a connection which the producer has left. */
struct delayed {
    struct net_client *net; /* NULL: this entry is free */
    int16_t api;
    int16_t version;
    struct buf body;
    int64_t countdown; /* of the producer's requests; 0: it is sent */
    bool counts_ends;  /* only EndTxn counts */
};

struct sim_library {
    const struct row *row;
    struct sim_client *client;
    struct connection connections[SIM_PEERS_MAX];
    int connection_count;
    int64_t delay_percent;
    struct delayed delayed[DELAYED_MAX];
    struct net_client *nowhere; /* its calls fail with ERR_CLOSED */
};

/* ---- life ---- */

static const struct row *find_row(struct sim_worker *w)
{
    static const char *const drawn[] = {"librdkafka", "librdkafka", "java", "kafkajs", ""};
    const char *name = sim_load_str(w->load, "library", "");
    if (strcmp(name, "any") == 0) {
        name = drawn[prng_below(&w->client->prng, ARRAY_LEN(drawn))];
    }
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (strcmp(rows[i].option, name) == 0) {
            return &rows[i];
        }
    }
    if (name[0] != '\0') {
        sim_fail(w->client->world, "Scenario: there is no such library", "%s", name);
    }
    return NULL;
}

struct sim_library *sim_library_new(struct sim_worker *w)
{
    const struct row *row = find_row(w);
    if (row == NULL) {
        return NULL;
    }
    struct sim_library *library = MEM_NEW(struct sim_library);
    library->row = row;
    library->client = w->client;
    library->nowhere = net_client_new(
        w->client->loop,
        &(struct net_client_options){
            .host = "127.0.0.1", .port = CLOSED_PORT, .backoff_ms = 1, .backoff_max_ms = 1});
    return library;
}

static void free_delayed(struct delayed *d)
{
    struct net_client *net = d->net;
    buf_fini(&d->body);
    *d = (struct delayed){0};
    net_client_free(net);
}

void sim_library_free(struct sim_library *library)
{
    if (library == NULL) {
        return;
    }
    for (int i = 0; i < library->connection_count; i++) {
        net_client_free(library->connections[i].net);
    }
    for (int i = 0; i < DELAYED_MAX; i++) {
        free_delayed(&library->delayed[i]);
    }
    net_client_free(library->nowhere);
    mem_free(library);
}

bool sim_library_has(const struct sim_library *library, enum sim_habit habit)
{
    return library != NULL && (library->row->habits & habit) != 0;
}

/* ---- connections ---- */

static struct connection *connection_to(struct sim_library *library, int32_t broker)
{
    for (int i = 0; i < library->connection_count; i++) {
        if (library->connections[i].broker == broker) {
            return &library->connections[i];
        }
    }
    ASSERT(library->connection_count < SIM_PEERS_MAX);
    struct connection *c = &library->connections[library->connection_count++];
    *c = (struct connection){.broker = broker, .net = sim_client_dial(library->client, broker)};
    return c;
}

static void on_greeted(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)e;
    (void)response;
    (void)raw;
    ((struct connection *)arg)->is_greeting = false;
}

/* The request has no timeout, so it stays the first one of the next connection. */
static void connect_with_name(const struct sim_library *library, struct connection *c)
{
    if (net_client_is_open(c->net) || c->is_greeting) {
        return;
    }
    if (library->row->software_name == NULL) {
        net_client_connect(c->net);
        return;
    }
    struct wire_api_versions_request request;
    wire_init(wire_request(WIRE_API_API_VERSIONS), &request);
    request.client_software_name = slice_str(library->row->software_name);
    request.client_software_version = slice_str(library->row->software_version);
    c->is_greeting = true;
    net_call(c->net, &(struct net_call_args){.api = WIRE_API_API_VERSIONS,
                                             .version = API_VERSIONS_VERSION,
                                             .request = &request,
                                             .done = on_greeted,
                                             .arg = c});
}

/* ---- requests that arrive late ---- */

void sim_library_delay(struct sim_library *library, int64_t percent)
{
    if (library != NULL) {
        library->delay_percent = percent;
    }
}

static bool draw_fault(struct sim_library *library)
{
    return library->delay_percent > 0 && !library->client->world->quiet &&
           prng_chance(&library->client->prng, (uint64_t)library->delay_percent, 100);
}

static void on_delivered(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)e;
    (void)response;
    (void)raw;
    free_delayed(arg);
}

/* A request is lost if its connection has ended. Only a proxy would repeat it on a new one. */
static void deliver_due(struct sim_library *library, int16_t next_api)
{
    for (struct delayed *d = library->delayed; d < library->delayed + DELAYED_MAX; d++) {
        if (d->countdown == 0 || (d->counts_ends && next_api != WIRE_API_END_TXN) ||
            --d->countdown > 0) {
            continue;
        }
        if (!net_client_is_open(d->net)) {
            free_delayed(d);
            continue;
        }
        sim_net_trace(library->client->world->net, "a late %s", wire_api(d->api)->name);
        sim_tally(library->client->world->report, "load requests that arrive late", 1);
        struct net_call_args args = {.api = d->api,
                                     .version = d->version,
                                     .timeout_ms = SIM_CALL_MS,
                                     .done = on_delivered,
                                     .arg = d};
        net_client_raw_call(d->net, &args, buf_slice(&d->body));
    }
}

static bool maybe_delay(struct sim_library *library, struct connection *c,
                        const struct sim_ask *ask)
{
    struct delayed *d = library->delayed;
    while (d < library->delayed + DELAYED_MAX && d->net != NULL) {
        d++;
    }
    if (d == library->delayed + DELAYED_MAX || !net_client_is_open(c->net) || c->is_greeting ||
        !draw_fault(library)) {
        return false;
    }
    struct prng *prng = &library->client->prng;
    /* Late offsets do harm only between the next transaction's own offsets and its end. */
    bool counts_ends = ask->api == WIRE_API_TXN_OFFSET_COMMIT && prng_chance(prng, 2, 3);
    int64_t longest = counts_ends ? 2 : (int64_t)1 << prng_below(prng, DELAY_DOUBLINGS);
    *d = (struct delayed){.net = c->net,
                          .api = ask->api,
                          .version = ask->version,
                          .countdown = prng_range(prng, 1, longest),
                          .counts_ends = counts_ends};
    enum err e = wire_encode(wire_request(ask->api), ask->version, ask->request, &d->body);
    ASSERT(e == ERR_NONE);
    /* The next connection opens at once, so that its first request can be a late one too. */
    c->net = sim_client_dial(library->client, c->broker);
    connect_with_name(library, c);
    return true;
}

bool sim_library_loses_response(struct sim_library *library, int32_t broker)
{
    if (library == NULL || !draw_fault(library)) {
        return false;
    }
    struct connection *c = connection_to(library, broker);
    net_client_disconnect(c->net);
    connect_with_name(library, c);
    return true;
}

struct net_call *sim_library_ask(struct sim_library *library, int32_t broker,
                                 struct net_client *shared, const struct sim_ask *ask)
{
    if (library == NULL) {
        return sim_client_ask(shared, ask);
    }
    struct connection *c = connection_to(library, broker);
    deliver_due(library, ask->api);
    /* X-UNKNOWN: a late InitProducerId would only fence its own producer. */
    if (ask->api != WIRE_API_INIT_PRODUCER_ID && maybe_delay(library, c, ask)) {
        return sim_client_ask(library->nowhere, ask);
    }
    connect_with_name(library, c);
    return sim_client_ask(c->net, ask);
}
