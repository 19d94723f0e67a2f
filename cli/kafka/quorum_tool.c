/* kafka-metadata-quorum add-controller and remove-controller; see quorum_tool.h. */
#include "cli/kafka/quorum_tool.h"

#include <stdio.h>

#include "base/text.h"
#include "cli/frame/node_settings.h"
#include "daemon/daemon.h"
#include "metadata/settings/addresses.h"
#include "store/store.h"

/* ---- the quorum ---- */

struct quorum quorum_tool_ask(struct cli *cli)
{
    struct quorum quorum;
    enum err e = quorum_ask(cli, &quorum);
    if (e == ERR_NOT_LEADER_OR_FOLLOWER) {
        cli_fail(cli, "%s", quorum_leaderless(&quorum, &cli->arena));
    }
    ask_need(cli, NULL, e);
    if (quorum_voter(&quorum, quorum.leader_id) == NULL) {
        cli_fail(cli, "The leader %" PRId32 " is not one of the voters", quorum.leader_id);
    }
    return quorum;
}

/* Asks until the leader has answered for good; with --dry-run not at all. */
static void ask_leader(struct cli *cli, int16_t api, const void *request)
{
    int lost = client_lost_changes(cli);
    enum err e = ERR_NONE;
    do {
        if (!cli_has(cli, "dry-run")) {
            struct quorum quorum = quorum_tool_ask(cli);
            e = quorum_call(cli, &quorum, api, request);
        }
    } while (client_retry(cli, e));
    ask_need(cli, NULL, e == ERR_REQUEST_TIMED_OUT ? e : client_outcome(cli, lost, e));
}

/* ---- remove-controller ---- */

static struct uuid read_directory_id(struct cli *cli)
{
    enum { TEXT_MAX = 24 }; /* longer texts are not even looked at */
    const char *text = cli_text(cli, "controller-directory-id");
    const char *about = "Failed to parse --controller-directory-id:";
    size_t len = strlen(text);
    struct uuid id;
    if (uuid_parse(slice_str(text), &id)) {
        return id;
    }
    if (len > TEXT_MAX) {
        cli_fail(cli,
                 "%s Input string with prefix `%.*s` is too long to be decoded as a base64 UUID",
                 about, TEXT_MAX, text);
    }
    cli_fail(cli,
             "%s Input string `%s` decoded as %zu bytes, which is not equal to the expected 16 "
             "bytes of a base64-encoded UUID",
             about, text, len * 3 / 4);
}

void quorum_tool_remove(struct cli *cli)
{
    struct wire_remove_raft_voter_request request;
    const char *text = cli_text(cli, "controller-id");
    int64_t id;
    wire_init(&wire_msg_remove_raft_voter_request, &request);
    request.cluster_id = SLICE_NULL;
    cli_require(cli, text_signed(slice_str(text), &id) && id >= INT32_MIN && id <= INT32_MAX,
                "%sargument --controller-id/-i: could not convert '%s' to Integer", cli->verb->more,
                text);
    if (id < 0) {
        cli_fail(cli, "Invalid negative --controller-id: %" PRId64, id);
    }
    request.voter_id = (int32_t)id;
    request.voter_directory_id = read_directory_id(cli);
    ask_leader(cli, WIRE_API_REMOVE_RAFT_VOTER, &request);
    printf("%s KRaft controller %" PRId32 " with directory id %s\n",
           cli_has(cli, "dry-run") ? "DRY RUN of removing" : "Removed", request.voter_id,
           uuid_text(request.voter_directory_id).text);
}

/* ---- add-controller ---- */

/* What is to be added, as its own settings say. */
static void read_node(struct cli *cli, const struct settings *settings,
                      struct wire_add_raft_voter_request *out)
{
    const char *about = "Is this a valid controller configuration file?";
    char **roles = settings_list(settings, "process.roles", &cli->arena);
    if (!settings_is_set(settings, "node.id")) {
        cli_fail(cli, "node.id not found in configuration file. %s", about);
    }
    out->voter_id = settings_int(settings, "node.id");
    if (!metadata_names_contain(roles, "controller")) {
        cli_fail(cli, "process.roles did not contain 'controller' in configuration file. %s",
                 about);
    }
    if (!settings_is_set(settings, "metadata.log.dir") && !settings_is_set(settings, "log.dirs")) {
        cli_fail(cli, "Neither metadata.log.dir nor log.dirs were found. %s", about);
    }
    if (!settings_is_set(settings, "controller.listener.names")) {
        cli_fail(cli, "controller.listener.names was not found. %s", about);
    }
    const char *dir = daemon_metadata_dir(settings, &cli->arena);
    struct store_meta meta = {0};
    struct store_error why = {""};
    if (store_meta_read(store_fs_posix(), dir, &meta, &why) != ERR_NONE) {
        cli_fail(cli, "Unable to read meta.properties from %s%s%s", dir,
                 why.text[0] == '\0' ? "" : ": ", why.text);
    }
    if (uuid_is_zero(meta.directory_id)) {
        cli_fail(cli, "No directory id found in %s", dir);
    }
    out->voter_directory_id = meta.directory_id;
    store_meta_fini(&meta);
}

static void read_endpoints(struct cli *cli, const struct settings *settings,
                           struct wire_add_raft_voter_request *out)
{
    struct metadata_listener *listeners;
    int count;
    cli_must(cli, metadata_controller_listeners_read(settings, &cli->arena, &listeners, &count,
                                                     &cli->why));
    out->listeners =
        ARENA_ARRAY(&cli->arena, (size_t)count, struct wire_add_raft_voter_request_listeners);
    for (char **name = settings_list(settings, "controller.listener.names", &cli->arena);
         *name != NULL; name++) {
        const struct metadata_listener *found = NULL;
        for (int i = 0; i < count; i++) {
            found = strcmp(listeners[i].name, *name) == 0 ? &listeners[i] : found;
        }
        if (found == NULL || out->listeners_count == count) {
            cli_fail(cli, "Cannot find information about controller listener name: %s", *name);
        }
        const char *host = found->advertised.host;
        out->listeners[out->listeners_count++] = (struct wire_add_raft_voter_request_listeners){
            slice_str(found->name), slice_str(host[0] == '\0' ? "localhost" : host),
            (uint16_t)found->advertised.port};
    }
}

void quorum_tool_add(struct cli *cli)
{
    const char *path = cli_text(cli, "command-config");
    if (path == NULL) {
        cli_fail(cli, "You must supply the configuration file of the controller you are adding "
                      "when using add-controller.");
    }
    struct wire_add_raft_voter_request request;
    wire_init(&wire_msg_add_raft_voter_request, &request);
    request.cluster_id = SLICE_NULL;
    struct settings *settings = settings_new();
    node_settings_load(cli, path, settings);
    read_node(cli, settings, &request);
    read_endpoints(cli, settings, &request);
    request.timeout_ms = client_request_timeout_ms(cli);
    ask_leader(cli, WIRE_API_ADD_RAFT_VOTER, &request);
    struct buf out = {0};
    buf_printf(&out, "%s controller %" PRId32 " with directory id %s and endpoints: ",
               cli_has(cli, "dry-run") ? "DRY RUN of adding" : "Added", request.voter_id,
               uuid_text(request.voter_directory_id).text);
    for (int32_t i = 0; i < request.listeners_count; i++) {
        const struct wire_add_raft_voter_request_listeners *l = &request.listeners[i];
        buf_printf(&out, "%s%.*s://%s", i == 0 ? "" : ", ", SLICE_ARG(l->name),
                   client_address(&cli->arena, l->host, l->port));
    }
    buf_put_str(&out, "\n");
    settings_free(settings);
    cli_print(cli, &out);
}
