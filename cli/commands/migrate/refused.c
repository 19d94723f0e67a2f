/* Refused clients in a migration's status; see refused.h. */
#include "cli/commands/migrate/refused.h"

#include "base/grow.h"
#include "cli/client/admin/health.h"
#include "cli/commands/migrate/running.h"

#define NOT_KNOWN "\nNot known whether clients are refused: "

void refused_print(const struct health_report *report, struct buf *out)
{
    for (size_t i = 0; i < report->count; i++) {
        buf_printf(out, "%s  %s: %s\n", i == 0 ? "\nClients with unsupported versions\n" : "",
                   report->items[i].target, report->items[i].text);
    }
}

static struct observer_target brokers_of(const struct metadata_image *image, const char *listener,
                                         struct arena *arena)
{
    struct metadata_address *servers = NULL;
    size_t count = 0;
    struct metadata_iter it = metadata_brokers(image);
    for (const struct metadata_broker *b; (b = metadata_broker_next(&it)) != NULL;) {
        const struct metadata_endpoint *endpoint =
            metadata_endpoint_find(b->endpoints, slice_str(listener));
        if (!b->fenced && endpoint != NULL) {
            servers = GROW(arena, servers, count);
            servers[count++] =
                (struct metadata_address){arena_str(arena, endpoint->host), endpoint->port};
        }
    }
    return (struct observer_target){.servers = servers, .count = count};
}

static bool has_unfenced_broker(const struct metadata_image *image)
{
    struct metadata_iter it = metadata_brokers(image);
    for (const struct metadata_broker *b; (b = metadata_broker_next(&it)) != NULL;) {
        if (!b->fenced) {
            return true;
        }
    }
    return false;
}

static void survey(struct cli *cli, const struct observer_target *target, struct buf *out)
{
    struct health_report report = {.arena = &cli->arena};
    struct observer *observer = observer_new_at(cli, target);
    client_pause(cli, 0); /* the loop's clock is old */
    const struct health_facts *facts = observer_survey(observer);
    if (slice_is_null(facts->cluster_id)) {
        buf_put_str(out, NOT_KNOWN "no broker responds; run craft doctor\n");
    }
    health_find_refused_clients(facts, &report);
    refused_print(&report, out);
    observer_close(observer);
}

/* It connects as one broker does to another. */
void refused_query(struct remote *remote, const struct metadata_image *image, struct buf *out)
{
    struct migration *m = remote->m;
    struct migrate_broker of_craft = {.settings = remote->settings, .id = -1};
    struct settings *settings =
        running_credentials(m, m->source_count > 0 ? m->sources[m->source_count - 1] : &of_craft);
    const char *listener = migrate_inter_broker_listener(settings);
    struct observer_target target = brokers_of(image, listener, &m->cli->arena);
    struct remote_security security;
    struct buf why = {0};
    if (remote_security_init(&security, settings, listener, &why) != ERR_NONE) {
        buf_printf(out, NOT_KNOWN "%.*s\n", SLICE_ARG(buf_slice(&why)));
    } else if (target.count > 0) {
        target.security = security.net;
        survey(m->cli, &target, out);
    } else if (has_unfenced_broker(image)) {
        buf_printf(out, NOT_KNOWN "no broker has the listener %s; run craft doctor\n", listener);
    }
    buf_fini(&why);
    remote_security_fini(&security);
    settings_free(settings);
}
