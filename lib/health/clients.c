/* Findings about clients whose requests are refused because of their version. */
#include "health/private.h"
#include "proto/kafka/wire.h"

/* A finding ends this long after the client was upgraded or stopped. */
enum { RECENT_MS = 3600 * 1000 };

static void add_client(const struct health_broker *broker, const struct wire_refused_client *client,
                       struct health_report *report)
{
    const struct wire_api_info *api = wire_api(client->api_key);
    /* The target is a label of a metric, so it has nothing that a client chooses. */
    struct health_finding *finding = health_add(
        report, HEALTH_CLIENT, arena_printf(report->arena, "broker %" PRId32, broker->id),
        "refused %s version %d of client \"%.*s\" at %.*s; %" PRId64 " in all, the last %" PRId64
        " s ago",
        api == NULL ? "an unknown API" : api->name, client->api_version,
        SLICE_ARG(client->client_id), SLICE_ARG(client->host), client->count,
        client->age_ms / 1000);
    health_warn(finding, "old_client", HEALTH_NOBODY,
                "upgrade the client, or change the protocol version that it is configured for");
}

void health_find_refused_clients(const struct health_facts *facts, struct health_report *report)
{
    for (size_t i = 0; i < facts->broker_count; i++) {
        const struct health_broker *broker = &facts->brokers[i];
        for (int32_t k = 0; broker->stats != NULL && k < broker->stats->refused_clients_count;
             k++) {
            if (broker->stats->refused_clients[k].age_ms < RECENT_MS) {
                add_client(broker, &broker->stats->refused_clients[k], report);
            }
        }
    }
}
