/* craft migrate plan --online: what the tree, the brokers' settings and running brokers say of
 * Apache Kafka's own migration to KRaft. */
#include "cli/client/client.h"
#include "cli/commands/migrate/migration.h"
#include "metadata/metadata.h"

/* Requests of this version have no fields, and every release answers them. */
enum { API_VERSIONS_VERSION = 0, TIMEOUT_S = 10 };

static void note_silent(struct migration *m, int32_t id, const char *why)
{
    migrate_find(&m->findings, MIGRATE_NOTE,
                 slice_str(arena_printf(&m->cli->arena, "broker %" PRId32, id)),
                 "its release is not known, as %s: see that it is 3.9", why);
}

static void ask_release(struct migration *m, int32_t id)
{
    struct cli *cli = m->cli;
    struct wire_api_versions_request request;
    const void *answer;
    wire_init(&wire_msg_api_versions_request, &request);
    client_restart_clock(cli);
    if (client_call_once(cli, CLIENT_CALL(id, API_VERSIONS, API_VERSIONS_VERSION, &request),
                         &answer) != ERR_NONE) {
        note_silent(m, id, client_why(cli));
        return;
    }
    const struct wire_api_versions_response *response = answer;
    migrate_check_vendor(wire_vendor_of(response),
                         slice_str(arena_printf(&cli->arena, "broker %" PRId32, id)),
                         migration_ignored(m), &m->findings);
    for (int32_t i = 0; i < response->api_keys_count; i++) {
        if (response->api_keys[i].api_key == WIRE_API_FETCH) {
            migrate_online_release(id, response->api_keys[i].max_version, &m->findings);
        }
    }
}

/* Those whose listener needs neither TLS nor a login. */
static void ask_releases(struct migration *m)
{
    struct cli *cli = m->cli;
    struct metadata_ids running = migrate_running(&m->tree, &cli->arena);
    const struct migrate_znode *znode = migrate_first(migrate_tree_at(&m->tree, "/brokers/ids"));
    for (size_t i = 0; i < running.count; i++, znode = znode->next) {
        struct metadata_address address;
        if (!migrate_online_address(znode, &cli->arena, &address)) {
            note_silent(m, running.items[i], "it has no listener without TLS and SASL");
            continue;
        }
        if (cli->client == NULL) {
            client_open(cli, &(struct client_options){
                                 .name = "zookeeper",
                                 .servers = client_address(&cli->arena, slice_str(address.host),
                                                           address.port),
                                 .timeout_ms = 1000 * cli_number(cli, "timeout", TIMEOUT_S)});
        }
        client_set_node(cli, running.items[i], slice_str(address.host), address.port);
        ask_release(m, running.items[i]);
    }
}

/* What the translation found counts for craft's own way alone. */
void migration_check_online(struct migration *m)
{
    migrate_findings_fini(&m->findings);
    if (migrate_kraft(&m->tree) == MIGRATE_KRAFT_NONE) {
        migrate_check(&m->tree, m->state.attempt, &m->findings);
    } else {
        migrate_check_requests(&m->tree, &m->findings);
    }
    migrate_online_cluster(&m->tree, m->image, &m->findings);
    if (m->zookeeper != NULL) { /* who is in a saved tree may have gone since */
        ask_releases(m);
    }
    for (size_t i = 0; i < m->broker_count; i++) {
        migrate_online_broker(&m->brokers[i], &m->findings);
    }
}
