/* See voters.h. */
#include "cli/commands/run/voters.h"

#include "cli/client/client.h"
#include "cli/commands/migrate/remote.h"
#include "cli/commands/run/peers.h"
#include "daemon/daemon.h"
#include "daemon/format/format_state.h"

enum { TIMEOUT_MS = 2000, PAUSE_MS = 500 };

/* A leader writes one record at once, and more only when that is committed. Releases before 0.11.0
 * do not say where their logs end. */
static bool lacks_metadata(const struct wire_describe_quorum_response_topics_partitions *voter)
{
    return voter->current_voters_count == 1 &&
           voter->current_voters->log_end_offset <= voter->leader_epoch;
}

static bool must_wait(struct cli *cli, const struct metadata_quorum_address *voters, int count,
                      int32_t own_id)
{
    struct wire_describe_quorum_request_topics_partitions partition = {0};
    struct wire_describe_quorum_request_topics topic = {.topic_name =
                                                            slice_str("__cluster_metadata"),
                                                        .partitions = &partition,
                                                        .partitions_count = 1};
    struct wire_describe_quorum_request request = {.topics = &topic, .topics_count = 1};
    struct client_query *queries = ARENA_ARRAY(&cli->arena, (size_t)count, struct client_query);
    int32_t asked = 0;
    for (const struct metadata_quorum_address *v = voters; v < voters + count; v++) {
        if (v->id >= 0 && v->id != own_id) {
            client_set_node(cli, v->id, slice_str(v->address.host), v->address.port);
            queries[asked++].call = *CLIENT_CALL(v->id, DESCRIBE_QUORUM, 0, &request);
        }
    }
    client_restart_clock(cli);
    client_call_together(cli, queries, asked);
    bool has_seen_quorum = false;
    int without_metadata = 0;
    for (int32_t i = 0; i < asked; i++) {
        const struct wire_describe_quorum_response *r = queries[i].response;
        if (queries[i].error != ERR_NONE || r->topics_count < 1 ||
            r->topics->partitions_count < 1) {
            continue;
        }
        if (r->topics->partitions->error_code == ERR_NONE) {
            return false;
        }
        has_seen_quorum |= r->topics->partitions->leader_epoch > 0;
        without_metadata += lacks_metadata(r->topics->partitions);
    }
    return has_seen_quorum && without_metadata <= count / 2;
}

void run_voters_await(struct cli *cli, const struct settings *settings)
{
    struct arena *arena = &cli->arena;
    char **listed = settings_list(settings, "controller.quorum.voters", arena);
    const char *listener = settings_list(settings, "controller.listener.names", arena)[0];
    const char *dir = daemon_metadata_dir(settings, arena);
    struct metadata_quorum_address *voters;
    int count;
    struct buf ignored = {0}; /* the node reports wrong settings */
    struct remote_security security = {0};
    /* Of two voters, the other one has every committed record. */
    bool may_lose =
        listed[0] != NULL && listed[1] != NULL && listed[2] != NULL &&
        metadata_names_contain(settings_list(settings, "process.roles", arena), "controller") &&
        dir != NULL && listener != NULL && format_state_is_unused(store_fs_posix(), dir) &&
        !store_fs_exists(store_fs_posix(), arena_printf(arena, "%s/" STORE_META_FILE, dir)) &&
        metadata_quorum_read(settings, arena, &voters, &count, &ignored) == ERR_NONE;
    if (may_lose && remote_security_init(&security, settings, listener, &ignored) == ERR_NONE) {
        client_open(cli, &(struct client_options){
                             .servers = client_address(arena, slice_str(voters->address.host),
                                                       voters->address.port),
                             .name = "controller.quorum.voters",
                             .controllers = true,
                             .timeout_ms = TIMEOUT_MS,
                             .security = security.net});
        for (bool is_first = true; must_wait(cli, voters, count, settings_int(settings, "node.id"));
             is_first = false) {
            if (is_first) {
                cli_say(cli,
                        "waiting for a leader: the volume is empty, so a vote of this node could "
                        "lose metadata. Start the other voters. If they have lost their "
                        "volumes too, see runbook-quorum-lost.md");
            }
            client_pause(cli, PAUSE_MS);
            if (run_must_stop()) {
                cli_end(cli, CLI_OK);
            }
        }
        client_close(cli);
    }
    if (may_lose) {
        remote_security_fini(&security);
    }
    buf_fini(&ignored);
}
