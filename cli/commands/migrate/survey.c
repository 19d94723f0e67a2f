/* See survey.h. */
#include "cli/commands/migrate/survey.h"

#include "base/grow.h"
#include "cli/client/admin/health.h"
#include "cli/commands/migrate/running.h"
#include "health/exposure.h"

const char *migration_held_records(const struct health_facts *facts, struct arena *arena)
{
    for (size_t i = 0; i < facts->broker_count; i++) {
        const struct health_broker *broker = &facts->brokers[i];
        if (broker->stats != NULL && broker->stats->conflict_count > 0) {
            return arena_printf(arena,
                                "broker %" PRId32 " holds committed records that a leader lacks, "
                                "and Apache Kafka would truncate them. Decide on them with `craft "
                                "partition recover`; `craft doctor` has the details",
                                broker->id);
        }
    }
    return NULL;
}

/* Returns whether any broker is unfenced, with that listener or without. */
static bool find_brokers(const struct metadata_image *image, const char *listener,
                         struct arena *arena, struct observer_target *out)
{
    struct metadata_address *servers = NULL;
    size_t count = 0;
    bool has_unfenced = false;
    struct metadata_iter it = metadata_brokers(image);
    for (const struct metadata_broker *b; (b = metadata_broker_next(&it)) != NULL;) {
        const struct metadata_endpoint *endpoint =
            metadata_endpoint_find(b->endpoints, slice_str(listener));
        has_unfenced |= !b->fenced;
        if (!b->fenced && endpoint != NULL) {
            servers = GROW(arena, servers, count);
            servers[count++] =
                (struct metadata_address){arena_str(arena, endpoint->host), endpoint->port};
        }
    }
    *out = (struct observer_target){.servers = servers, .count = count};
    return has_unfenced;
}

static void observe(struct cli *cli, const struct observer_target *target,
                    struct migration_survey *out)
{
    struct observer *observer = observer_new_at(cli, target);
    client_pause(cli, 0); /* the loop's clock is old */
    const struct health_facts *facts = observer_survey(observer);
    if (slice_is_null(facts->cluster_id)) {
        struct hint doctor = HINT("doctor", .connection = out->exposed.connection);
        out->failure =
            arena_printf(&cli->arena, "no broker responds; run %s", hint_text(&cli->arena, doctor));
    }
    health_find_refused_clients(facts, &out->refused);
    health_outlook(&(struct health_site){.facts = facts}, &out->outlook);
    health_foresee_exposure(&(struct health_site){.facts = facts}, &out->exposed);
    out->held = migration_held_records(facts, &cli->arena);
    observer_close(observer);
}

struct migration_survey migration_survey(struct remote *remote, const struct metadata_image *image)
{
    struct migration *m = remote->m;
    struct arena *arena = &m->cli->arena;
    struct migration_survey out = {
        .refused.arena = arena, .outlook.arena = arena, .exposed.arena = arena};
    struct observer_target target;
    struct remote_security security;
    struct buf why = {0};
    enum err e = running_security_here(remote, &security, &why);
    bool has_unfenced = find_brokers(image, security.listener, arena, &target);
    if (e != ERR_NONE) {
        out.failure = arena_str(arena, buf_slice(&why));
    } else if (target.count > 0) {
        target.security = security.net;
        out.exposed.connection = out.outlook.connection =
            remote_broker_connection(m, security.settings, target.servers[0], NULL);
        observe(m->cli, &target, &out);
    } else if (has_unfenced) {
        out.failure = arena_printf(arena, "no broker has the listener %s", security.listener);
    }
    buf_fini(&why);
    remote_security_fini(&security);
    return out;
}
