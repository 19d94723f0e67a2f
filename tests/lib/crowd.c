/* The brokers of tests/lib/crowd.h. */
#include "tests/lib/crowd.h"

#include <stdio.h>

#include "base/mem.h"
#include "base/uuid.h"
#include "metadata/features/supported.h"

enum {
    HEARTBEAT_MS = 2000, /* broker.heartbeat.interval.ms */
    AGAIN_MS = 10,
    ANSWER_MS = 4500,
    REGISTRATION_VERSION = 4,
    HEARTBEAT_VERSION = 1
};

static void next_after(struct crowd_broker *b, enum err e)
{
    net_timer_set(&b->timer, e == ERR_NONE && !b->fenced ? HEARTBEAT_MS : AGAIN_MS);
}

static void on_registered(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct crowd_broker *b = arg;
    const struct wire_broker_registration_response *answer = response;
    if (e == ERR_NONE && answer->error_code == 0) {
        b->epoch = answer->broker_epoch;
    }
    next_after(b, e);
}

static void on_heartbeat(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct crowd_broker *b = arg;
    const struct wire_broker_heartbeat_response *answer = response;
    if (e == ERR_NONE) {
        e = (enum err)answer->error_code;
    }
    if (e == ERR_NONE) {
        b->fenced = answer->is_fenced;
    }
    next_after(b, e);
}

static void send(struct crowd_broker *b, int16_t api, int16_t version, const void *request,
                 net_call_done *done)
{
    net_call(b->client, &(struct net_call_args){.api = api,
                                                .version = version,
                                                .request = request,
                                                .timeout_ms = ANSWER_MS,
                                                .done = done,
                                                .arg = b});
}

static void register_at(struct crowd_broker *b)
{
    struct metadata_supported supported;
    struct wire_broker_registration_request_features features[METADATA_SUPPORTED_MAX];
    struct wire_broker_registration_request_listeners listener = {
        slice_str("PLAINTEXT"), slice_str(sim_host_name(b->host)), HOUSE_BROKER_PORT, 0};
    struct uuid dir = {0xb0, (uint64_t)b->id + 1000};
    struct wire_broker_registration_request request;
    metadata_supported_init(&supported);
    for (size_t i = 0; i < supported.count; i++) {
        const struct metadata_supported_feature *row = &supported.rows[i];
        features[i] = (struct wire_broker_registration_request_features){slice_str(row->name),
                                                                         row->min, row->max};
    }
    wire_init(&wire_msg_broker_registration_request, &request);
    request.broker_id = b->id;
    request.cluster_id = slice_str(HOUSE_CLUSTER_ID);
    request.incarnation_id = uuid_random();
    request.listeners = &listener;
    request.listeners_count = 1;
    request.features = features;
    request.features_count = (int32_t)supported.count;
    request.log_dirs = &dir;
    request.log_dirs_count = 1;
    send(b, WIRE_API_BROKER_REGISTRATION, REGISTRATION_VERSION, &request, on_registered);
}

static void send_heartbeat(struct crowd_broker *b)
{
    struct wire_broker_heartbeat_request request;
    wire_init(&wire_msg_broker_heartbeat_request, &request);
    request.broker_id = b->id;
    request.broker_epoch = b->epoch;
    request.current_metadata_offset =
        metadata_image_offset(controller_server_image(b->asked->controller));
    b->sent_us = sim_net_now_us(b->house->net);
    send(b, WIRE_API_BROKER_HEARTBEAT, HEARTBEAT_VERSION, &request, on_heartbeat);
}

static void on_timer(void *arg)
{
    struct crowd_broker *b = arg;
    const struct house_node *active = house_active(b->house);
    if (active == NULL) {
        next_after(b, ERR_NOT_CONTROLLER);
        return;
    }
    if (active != b->asked) {
        net_client_free(b->client);
        b->client = net_client_new(b->loop,
                                   &(struct net_client_options){.host = sim_host_name(active->host),
                                                                .port = HOUSE_CONTROLLER_PORT});
        b->asked = active;
    }
    if (b->epoch < 0) {
        register_at(b);
    } else {
        send_heartbeat(b);
    }
}

void crowd_init(struct crowd *c, struct house *house, int count)
{
    *c = (struct crowd){mem_zalloc((size_t)count, sizeof *c->brokers), count};
    for (int i = 0; i < count; i++) {
        struct crowd_broker *b = &c->brokers[i];
        char name[16];
        snprintf(name, sizeof name, "b%d", i + 1);
        *b = (struct crowd_broker){.house = house, .id = i + 1, .epoch = -1, .fenced = true};
        b->host = sim_host_new(house->net, &(struct sim_host_options){.name = name});
        sim_host_enter(b->host);
        b->loop = net_loop_new(NULL);
        net_timer_init(&b->timer, b->loop, on_timer, b);
        net_timer_set(&b->timer, AGAIN_MS);
        sim_host_leave();
    }
}

static void free_process(struct crowd_broker *b)
{
    if (b->loop == NULL) {
        return;
    }
    sim_host_enter(b->host);
    net_client_free(b->client); /* an answer that is missing sets the timer */
    net_timer_stop(&b->timer);
    net_loop_free(b->loop);
    sim_host_leave();
    b->loop = NULL;
}

void crowd_fini(struct crowd *c)
{
    for (int i = 0; i < c->count; i++) {
        free_process(&c->brokers[i]);
    }
    mem_free(c->brokers);
}

bool crowd_serves(const struct crowd *c)
{
    for (int i = 0; i < c->count; i++) {
        if (c->brokers[i].fenced) {
            return false;
        }
    }
    return true;
}

void crowd_broker_dies(struct crowd_broker *b)
{
    sim_host_crash(b->host, SIM_CRASH_POWER);
    free_process(b);
}
