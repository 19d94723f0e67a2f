/* The controlled shutdown at Apache Kafka's controller. */
#include "broker/link/peers.h"
#include "broker/zookeeper/private.h"

enum {
    VERSION = 1, /* every release has it, and it needs no broker epoch */
    ATTEMPTS_MAX = 3,
    TIMEOUT_MS = 10000,
    RETRY_MS = 1000,
};

static void finish(struct broker_zookeeper *z)
{
    net_fn *left = z->left;
    z->left = NULL;
    broker_zookeeper_unregister(z);
    left(z->left_arg);
}

static void on_response(void *arg, enum err e, const void *body, struct net_response *raw)
{
    struct broker_zookeeper *z = arg;
    const struct wire_controlled_shutdown_response *response = body;
    (void)raw;
    if (z->left == NULL) {
        return;
    }
    int32_t remaining = e == ERR_NONE ? response->remaining_partitions_count : 0;
    e = e == ERR_NONE ? (enum err)response->error_code : e;
    log_info(z->broker->log, "zookeeper", "controlled shutdown", "error=%s still_led=%" PRId32,
             err_name(e), remaining);
    if ((e == ERR_NONE && remaining == 0) || z->attempts == ATTEMPTS_MAX) {
        finish(z);
    } else {
        net_timer_set(&z->retry, RETRY_MS);
    }
}

static void attempt(void *arg)
{
    struct broker_zookeeper *z = arg;
    const struct broker *broker = z->broker;
    struct wire_controlled_shutdown_request request;
    wire_init(&wire_msg_controlled_shutdown_request, &request);
    request.broker_id = broker->id;
    struct net_call_args args = {.api = WIRE_API_CONTROLLED_SHUTDOWN,
                                 .version = VERSION,
                                 .request = &request,
                                 .timeout_ms = TIMEOUT_MS,
                                 .done = on_response,
                                 .arg = z};
    z->attempts++;
    if (z->wanted.len == 0 || !settings_bool(broker->settings, "controlled.shutdown.enable") ||
        broker_peers_call(z->peers, metadata_kafka_controller(broker->image), &args) == NULL) {
        finish(z);
    }
}

void broker_zookeeper_leave(struct broker_zookeeper *z, net_fn *done, void *arg)
{
    if (z == NULL) {
        done(arg);
        return;
    }
    ASSERT(z->peers == NULL);
    z->left = done;
    z->left_arg = arg;
    z->broker->is_leaving_zookeeper = true;
    z->peers = broker_peers_new(z->broker, "shutdown");
    net_timer_init(&z->retry, z->broker->loop, attempt, z);
    attempt(z);
}
