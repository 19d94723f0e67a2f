/* kafka-metadata-quorum: its command line, and describe. */
#include <stdio.h>

#include "cli/kafka/quorum_tool.h"
#include "cli/kafka/subcommand.h"

/* ---- describe --status ---- */

static void put_replica(struct arena *arena, struct buf *out, const struct quorum_replica *replica)
{
    buf_printf(out, "{\"id\": %" PRId32, replica->id);
    if (!uuid_is_zero(replica->directory_id)) {
        buf_printf(out, ", \"directoryId\": \"%s\"", uuid_text(replica->directory_id).text);
    }
    const struct wire_describe_quorum_response_nodes *node = replica->node;
    for (int32_t i = 0; node != NULL && i < node->listeners_count; i++) {
        buf_printf(out, "%s%.*s://%s%s", i == 0 ? ", \"endpoints\": [\"" : ", \"",
                   SLICE_ARG(node->listeners[i].name),
                   client_address(arena, node->listeners[i].host, node->listeners[i].port),
                   i + 1 == node->listeners_count ? "\"]" : "\"");
    }
    buf_put_str(out, "}");
}

static void put_replicas(struct arena *arena, struct buf *out,
                         const struct quorum_replica *replicas, int count)
{
    buf_put_str(out, "[");
    for (int i = 0; i < count; i++) {
        buf_put_str(out, i == 0 ? "" : ", ");
        put_replica(arena, out, &replicas[i]);
    }
    buf_put_str(out, "]\n");
}

static void print_status(struct cli *cli, const struct quorum *quorum)
{
    const struct quorum_replica *leader = quorum_voter(quorum, quorum->leader_id);
    const struct quorum_replica *last = &quorum->voters[0];
    for (int i = 1; i < quorum->voter_count; i++) {
        last = quorum->voters[i].log_end_offset < last->log_end_offset ? &quorum->voters[i] : last;
    }
    bool is_known = leader->last_caught_up_ms >= 0 && last->last_caught_up_ms >= 0;
    int64_t lag_ms = leader == last ? 0
                     : is_known     ? leader->last_caught_up_ms - last->last_caught_up_ms
                                    : -1;
    struct buf out = {0};
    buf_printf(&out, "ClusterId:              %.*s\n", SLICE_ARG(quorum->cluster_id));
    buf_printf(&out, "LeaderId:               %" PRId32 "\n", quorum->leader_id);
    buf_printf(&out, "LeaderEpoch:            %" PRId32 "\n", quorum->epoch);
    buf_printf(&out, "HighWatermark:          %" PRId64 "\n", quorum->high_watermark);
    buf_printf(&out, "MaxFollowerLag:         %" PRId64 "\n",
               leader->log_end_offset - last->log_end_offset);
    buf_printf(&out, "MaxFollowerLagTimeMs:   %" PRId64 "\n", lag_ms);
    buf_put_str(&out, "CurrentVoters:          ");
    put_replicas(&cli->arena, &out, quorum->voters, quorum->voter_count);
    buf_put_str(&out, "CurrentObservers:       ");
    put_replicas(&cli->arena, &out, quorum->observers, quorum->observer_count);
    cli_print(cli, &out);
}

/* ---- describe --replication ---- */

/* A clock that is behind the leader's counts as "now". */
static const char *time_text(struct cli *cli, int64_t time_ms)
{
    bool is_for_people = time_ms >= 0 && cli_has(cli, "human-readable");
    int64_t ago_ms = max_i64(net_wall_ms(client_loop(cli)) - time_ms, 0);
    return arena_printf(&cli->arena, "%" PRId64 "%s", is_for_people ? ago_ms : time_ms,
                        is_for_people ? " ms ago" : "");
}

static void add_row(struct cli *cli, const struct quorum *quorum,
                    const struct quorum_replica *replica, const char *status)
{
    int64_t end = quorum_voter(quorum, quorum->leader_id)->log_end_offset;
    TABLE_ROW(&cli->out, replica->id, replica->directory_id, replica->log_end_offset,
              end - replica->log_end_offset, time_text(cli, replica->last_fetch_ms),
              time_text(cli, replica->last_caught_up_ms), status);
}

static void print_replication(struct cli *cli, const struct quorum *quorum)
{
    static const struct table_column columns[] = {{"NodeId", NULL, TABLE_NUMBER},
                                                  {"DirectoryId", NULL, TABLE_TEXT},
                                                  {"LogEndOffset", NULL, TABLE_NUMBER},
                                                  {"Lag", NULL, TABLE_NUMBER},
                                                  {"LastFetchTimestamp", NULL, TABLE_TEXT},
                                                  {"LastCaughtUpTimestamp", NULL, TABLE_TEXT},
                                                  {"Status", NULL, TABLE_TEXT},
                                                  {0}};
    tool_table(cli, columns);
    add_row(cli, quorum, quorum_voter(quorum, quorum->leader_id), "Leader");
    for (int i = 0; i < quorum->voter_count; i++) {
        if (quorum->voters[i].id != quorum->leader_id) {
            add_row(cli, quorum, &quorum->voters[i], "Follower");
        }
    }
    for (int i = 0; i < quorum->observer_count; i++) {
        add_row(cli, quorum, &quorum->observers[i], "Observer");
    }
    tool_print_table(cli, true, "");
}

static void describe(struct cli *cli)
{
    bool has_status = cli_has(cli, "status");
    if (has_status == cli_has(cli, "replication")) {
        cli_fail(cli, has_status ? "Only one of --status or --replication should be specified with "
                                   "describe sub-command"
                                 : "One of --status or --replication must be specified with "
                                   "describe sub-command");
    }
    if (has_status && cli_has(cli, "human-readable")) {
        cli_fail(cli, "The option --human-readable is only supported along with --replication");
    }
    struct quorum quorum = quorum_tool_ask(cli);
    (has_status ? print_status : print_replication)(cli, &quorum);
}

/* ---- the command line ---- */

static const struct subcommand commands[] = {
    {"describe", "status,replication,human-readable", NULL, describe},
    {"add-controller", "dry-run", NULL, quorum_tool_add},
    {"remove-controller", "controller-id,controller-directory-id,dry-run",
     "controller-directory-id,controller-id", quorum_tool_remove},
    {0}};

static void check(struct cli *cli)
{
    subcommand_check(cli, commands, "bootstrap-server,bootstrap-controller,command-config");
    subcommand_require_one(cli, "bootstrap-server,bootstrap-controller");
}

static void ask(struct cli *cli)
{
    subcommand_run(cli, commands);
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("bootstrap-controller", "SERVERS", "host:port,… of controllers"),
    ARGS_TEXT("command-config", "FILE",
              "a client properties file; for add-controller also the\n"
              "controller's settings"),
    ARGS_FLAG("status", "describe: a summary of the quorum"),
    ARGS_FLAG("replication", "describe: each replica's progress"),
    ARGS_FLAG("human-readable", "with --replication: print relative times"),
    ARGS_TEXT("controller-id,i", "ID", "remove-controller: its node id"),
    ARGS_TEXT("controller-directory-id,d", "ID", "remove-controller: the id of its log directory"),
    ARGS_FLAG("dry-run", "only show what would be done"),
    {0}};

const struct cli_verb kafka_metadata_quorum = {
    .name = "kafka-metadata-quorum",
    .words = "describe|add-controller|remove-controller",
    .words_max = 1,
    .uses = CLI_USES_CONTROLLERS,
    .about = "Describes the metadata quorum, and adds or removes voters",
    .more = "usage: kafka-metadata-quorum [-h] [--command-config COMMAND_CONFIG]\n"
            "                             (--bootstrap-server BOOTSTRAP_SERVER |\n"
            "                             --bootstrap-controller BOOTSTRAP_CONTROLLER)\n"
            "                             {describe,add-controller,remove-controller}\n"
            "                             ...\n"
            "kafka-metadata-quorum: error: ",
    .options = options,
    .check = check,
    .ask = ask,
    .complain = tool_complain,
};
