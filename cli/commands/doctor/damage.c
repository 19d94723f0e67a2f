/* craft doctor: replicas with damage that is not repaired. Without any there is no finding. */
#include "cli/commands/doctor/subjects.h"

static void examine_broker(struct doctor *d, int32_t id)
{
    struct arena *arena = &d->cli->arena;
    struct finding f = {.check = "damage", .verdict = DOCTOR_BAD, .start_ms = doctor_begin(d)};
    const void *response;
    struct wire_describe_broker_stats_request request = {0};
    if (client_call_once(d->cli, CLIENT_CALL(id, DESCRIBE_BROKER_STATS, 0, &request), &response) !=
        ERR_NONE) {
        return; /* it is Apache Kafka, or other findings say why it is silent */
    }
    const struct wire_describe_broker_stats_response *stats = response;
    if (stats->damaged_replicas <= 0) {
        return;
    }
    f.target = arena_printf(arena, "broker %" PRId32, id);
    f.text = arena_printf(arena, "damaged replicas: %" PRId32, stats->damaged_replicas);
    if (stats->damage_count > 0) {
        const struct wire_damaged_range *first = stats->damage;
        f.text = arena_printf(arena, "%s; %.*s-%" PRId32 " at offset %" PRId64 ": %.*s", f.text,
                              SLICE_ARG(first->topic), first->partition, first->first_offset,
                              SLICE_ARG(first->reason));
    }
    f.advice = "a repair needs an intact replica in the ISR; craft log scrub lists the ranges";
    doctor_add(d, &f);
}

void doctor_damage(struct doctor *d)
{
    const struct wire_metadata_response *metadata = d->cli->metadata;
    for (int32_t i = 0; i < metadata->brokers_count; i++) {
        examine_broker(d, metadata->brokers[i].node_id);
    }
}
