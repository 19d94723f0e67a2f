/* Notices a running copy of this controller; see copies.h. */
#include "controller/copies.h"

#include <stdio.h>

enum {
    /* Fewer may be late requests of the process that ran before this one. */
    SIGHTINGS_MIN = 3,
    SIGHTINGS_PER_LOG = 30,
    FORGET_MS = 10 * 1000,
    FIRST_PROBE_MS = 5000, /* longer than an election */
    PROBE_MS = 2000,
    CHECKS_NODE_ID_VERSION = 5, /* of ApiVersions (KIP-1242) */
};

static bool is_recent(const struct copies *c)
{
    return net_now_ms(c->registration->loop) - c->sighted_ms < FORGET_MS;
}

const char *controller_copies_describe(const struct copies *c, struct arena *arena)
{
    const struct metadata_address *own = &c->registration->config->listeners[0].advertised;
    return c->sightings < SIGHTINGS_MIN || !is_recent(c)
               ? NULL
               : arena_printf(arena, "%s:%d%s and %s:%d%s", own->host, own->port, c->own_source,
                              c->other_host, c->other_port, c->other_source);
}

static void count_sighting(struct copies *c)
{
    const struct registration *r = c->registration;
    c->sightings = is_recent(c) ? c->sightings + 1 : 1;
    c->sighted_ms = net_now_ms(r->loop);
    if (c->sightings % SIGHTINGS_PER_LOG == SIGHTINGS_MIN) {
        struct arena arena = {0};
        log_error(r->log, "controller", "another process runs as this controller",
                  "node=%d addresses=\"%s\" hint=\"stop the copy now, or metadata can be lost\"",
                  r->config->node_id, controller_copies_describe(c, &arena));
        arena_fini(&arena);
    }
}

/* A copy may advertise the name of its original, so the source of its request is named too. */
static void read_source(const struct node_batch *batch, char out[COPIES_HOST_BYTES])
{
    struct arena arena = {0};
    struct metadata_cause cause =
        metadata_cause_of_batch(batch->record_values, (size_t)batch->count, &arena);
    out[0] = '\0';
    if (cause.api_key == WIRE_API_CONTROLLER_REGISTRATION && cause.host.len > 0) {
        snprintf(out, COPIES_HOST_BYTES, " (from %.*s)", SLICE_ARG(cause.host));
    }
    arena_fini(&arena);
}

void controller_copies_on_commit(struct copies *c, const struct node_batch *batch)
{
    const struct registration *r = c->registration;
    const struct metadata_controller *self =
        metadata_controller(controller_committed(r->controller), r->config->node_id);
    if (self == NULL || uuid_eq(self->record.incarnation_id, c->registered)) {
        return;
    }
    bool was_own = uuid_eq(c->registered, r->incarnation_id);
    c->registered = self->record.incarnation_id;
    if (controller_is_registered(r)) {
        read_source(batch, c->own_source);
    } else if (was_own && self->record.endpoints.count > 0) {
        const struct metadata_endpoint *at = &self->record.endpoints.items[0];
        c->sightings = uuid_eq(c->other, c->registered) ? c->sightings : 0;
        c->other = c->registered;
        c->other_port = at->port;
        snprintf(c->other_host, sizeof c->other_host, "%.*s", SLICE_ARG(at->host));
        read_source(batch, c->other_source);
        count_sighting(c);
    }
}

/* ---- without a leader ---- */

static void on_probed(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct copies *c = arg;
    const struct controller_config *config = c->registration->config;
    const struct wire_controller_registration_response *response = body;
    if (e != ERR_NONE || response->error_code != 0 ||
        net_client_max_version(c->client, WIRE_API_API_VERSIONS) < CHECKS_NODE_ID_VERSION) {
        c->probed = (c->probed + 1) % config->voter_count;
        return;
    }
    c->other_port = config->voters[c->probed].port;
    snprintf(c->other_host, sizeof c->other_host, "%s", config->voters[c->probed].host);
    count_sighting(c);
}

static void probe(void *arg)
{
    struct copies *c = arg;
    const struct registration *r = c->registration;
    controller_copies_stop(c);
    if (r->config->voter_count == 0 || !controller_is_voter(r)) {
        return;
    }
    const struct node_voter *at = &r->config->voters[c->probed];
    struct net_client_options options = {
        .host = at->host, .port = at->port, .security = r->security, .negotiate = true};
    c->client = net_client_new(r->loop, &options);
    net_client_expect(c->client, slice_str(r->config->cluster_id), r->config->node_id);
    net_call(c->client, &(struct net_call_args){.api = WIRE_API_CONTROLLER_REGISTRATION,
                                                .request = &r->request,
                                                .done = on_probed,
                                                .arg = c});
    net_timer_set(&c->timer, PROBE_MS);
}

void controller_copies_on_leader(struct copies *c, bool is_known)
{
    if (is_known || c->registration->closing) {
        controller_copies_stop(c);
    } else if (!net_timer_is_set(&c->timer)) {
        net_timer_set(&c->timer, FIRST_PROBE_MS);
    }
}

void controller_copies_init(struct copies *c, const struct registration *registration)
{
    c->registration = registration;
    net_timer_init(&c->timer, registration->loop, probe, c);
    controller_copies_on_leader(c, false);
}

void controller_copies_stop(struct copies *c)
{
    net_timer_stop(&c->timer);
    net_client_free(c->client);
    c->client = NULL;
}
