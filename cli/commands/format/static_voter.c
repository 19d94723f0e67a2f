/* See static_voter.h. */
#include "cli/commands/format/static_voter.h"

#include "cli/client/client.h"
#include "cli/commands/migrate/remote.h"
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
                      int32_t own_id, struct slice cluster_id)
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
            net_client_expect(client_node_net(cli, v->id), cluster_id, v->id);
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

void format_await_leader(struct cli *cli, const struct settings *settings, struct slice cluster_id,
                         void (*before_pause)(struct cli *cli, int64_t paused_ms))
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
        int32_t own_id = settings_int(settings, "node.id");
        for (int64_t paused_ms = 0; must_wait(cli, voters, count, own_id, cluster_id);
             paused_ms += PAUSE_MS) {
            before_pause(cli, paused_ms);
            client_pause(cli, PAUSE_MS);
        }
        client_close(cli);
    }
    if (may_lose) {
        remote_security_fini(&security);
    }
    buf_fini(&ignored);
}
