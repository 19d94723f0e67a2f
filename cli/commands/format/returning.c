/* Asks the quorum whether it knows a controller that is being formatted; see returning.h. */
#include "cli/commands/format/returning.h"

#include "base/search.h"
#include "cli/client/client.h"
#include "cli/commands/format/static_voter.h"
#include "cli/commands/migrate/remote.h"
#include "daemon/daemon.h"
#include "daemon/format/format_voters.h"
#include "metadata/settings/addresses.h"
#include "store/store.h"

enum { TIMEOUT_MS = 3000, ENDPOINT_CONTROLLERS = 2 };

static bool lists_controller(const struct wire_describe_cluster_response *response, int32_t id)
{
    bool lists = false;
    for (int32_t i = 0; i < response->brokers_count; i++) {
        lists |= response->brokers[i].broker_id == id;
    }
    return lists;
}

static bool has_registered(struct cli *cli, const struct daemon_format_options *options,
                           const struct format_voters *voters)
{
    int32_t own_id = settings_int(options->settings, "node.id");
    struct metadata_quorum_address *servers;
    int server_count;
    struct buf ignored = {0};
    if (metadata_quorum_read(options->settings, &cli->arena, &servers, &server_count, &ignored) !=
        ERR_NONE) {
        server_count = 0;
    }
    buf_fini(&ignored);
    int32_t count = 0; /* the client knows each address by its number */
    for (const struct node_voter *v = voters->items; v < voters->items + voters->count; v++) {
        if (v->id != own_id) {
            client_set_node(cli, count++, slice_str(v->host), v->port);
        }
    }
    for (int i = 0; i < server_count; i++) {
        client_set_node(cli, count++, slice_str(servers[i].address.host), servers[i].address.port);
    }
    struct wire_describe_cluster_request request = {.endpoint_type = ENDPOINT_CONTROLLERS};
    struct client_query *queries = ARENA_ARRAY(&cli->arena, (size_t)count, struct client_query);
    for (int32_t i = 0; i < count; i++) {
        queries[i].call = *CLIENT_CALL(i, DESCRIBE_CLUSTER, 1, &request);
    }
    client_call_together(cli, queries, count);
    bool has = false;
    for (int32_t i = 0; i < count; i++) {
        const struct wire_describe_cluster_response *response = queries[i].response;
        has |= queries[i].error == ERR_NONE && response->error_code == ERR_NONE &&
               slice_eq(response->cluster_id, options->cluster_id) &&
               lists_controller(response, own_id);
    }
    return has;
}

static bool ask(struct cli *cli, const struct daemon_format_options *options,
                const struct format_voters *voters, const char *listener)
{
    struct remote_security security = {0};
    struct buf why = {0};
    bool has = false;
    if (remote_security_init(&security, options->settings, listener, &why) == ERR_NONE) {
        const struct node_voter *first = voters->items;
        client_open(cli,
                    &(struct client_options){
                        .servers = client_address(&cli->arena, slice_str(first->host), first->port),
                        .name = "--initial-controllers",
                        .controllers = true,
                        .timeout_ms = TIMEOUT_MS,
                        .security = security.net});
        has = has_registered(cli, options, voters);
        client_close(cli);
    } else {
        cli_say(cli, "note: cannot ask the other controllers whether this one has run before: %.*s",
                SLICE_ARG(buf_slice(&why)));
    }
    remote_security_fini(&security);
    buf_fini(&why);
    return has;
}

bool format_is_returning_voter(struct cli *cli, const struct daemon_format_options *options)
{
    struct arena *arena = &cli->arena;
    const struct settings *settings = options->settings;
    const char *listener = settings_list(settings, "controller.listener.names", arena)[0];
    const char *dir = daemon_metadata_dir(settings, arena);
    struct format_voters voters;
    struct buf ignored = {0}; /* daemon_format() reports wrong options */
    bool founds = options->quorum == DAEMON_FORMAT_INITIAL && listener != NULL && dir != NULL &&
                  !store_fs_exists(options->fs, arena_printf(arena, "%s/" STORE_META_FILE, dir)) &&
                  format_voters_read(options, settings_int(settings, "node.id"), arena, &voters,
                                     &ignored) == ERR_NONE;
    buf_fini(&ignored);
    return founds && ask(cli, options, &voters, listener);
}

/* An election that is under way has its time. */
static void refuse_without_leader(struct cli *cli, int64_t paused_ms)
{
    if (paused_ms >= TIMEOUT_MS) {
        cli_fail(cli, "the static voters have no leader, and this one is empty. With another empty "
                      "voter it would elect an empty log. Start the other voters on their own "
                      "disks, and format again. If those are lost, see runbook-quorum-lost.md");
    }
}

void format_refuse_returning_voter(struct cli *cli, const struct daemon_format_options *options)
{
    /* Of an odd number, an empty voter would not help to elect one that has metadata anyway. */
    char **voters = settings_list(options->settings, "controller.quorum.voters", &cli->arena);
    if (strings_count(voters) % 2 == 1) {
        format_await_leader(cli, options->settings, options->cluster_id, refuse_without_leader);
    }
    if (format_is_returning_voter(cli, options)) {
        int32_t id = settings_int(options->settings, "node.id");
        cli_fail(
            cli,
            "controller %" PRId32 " has run in this cluster before. With --initial-controllers "
            "it would vote without its log, which can lose metadata and records. Format it "
            "with --no-initial-controllers, start it, and run `craft quorum replace %" PRId32 "`",
            id, id);
    }
}
