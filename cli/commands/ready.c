/* craft ready: is a cluster, or one of its nodes, ready for work? For scripts and probes. */
#include <stdarg.h>
#include <stdio.h>

#include "cli/client/cluster.h"
#include "cli/client/ask.h"
#include "cli/client/admin/quorum.h"

enum { PAUSE_MS = 100 };

struct probe {
    struct cli *cli;
    int64_t brokers;    /* so many must serve */
    const int32_t *ids; /* these must serve, too; -1 at the end */
    struct quorum quorum;
    char why[512]; /* what is not ready */
};

PRINTF_LIKE(2, 3)
static bool no(struct probe *p, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(p->why, sizeof p->why, fmt, args);
    va_end(args);
    return false;
}

static bool failed(struct probe *p, enum err e)
{
    const char *why = client_why(p->cli);
    return no(p, "%s", why[0] == '\0' ? err_text(e) : why);
}

/* ---- checks; false: not ready, and why ---- */

/* A leader is known, and a majority of the voters is with it: so the high watermark moves. */
static bool check_quorum(struct probe *p)
{
    const struct quorum *quorum = &p->quorum;
    enum err e = quorum_ask_once(p->cli, &p->quorum);
    if (e == ERR_UNSUPPORTED_VERSION) {
        return true; /* it has no quorum to be asked for */
    }
    if (e == ERR_NOT_LEADER_OR_FOLLOWER) {
        return no(p, "%s", quorum_leaderless(quorum, &p->cli->arena));
    }
    if (e != ERR_NONE) {
        return failed(p, e);
    }
    int with_leader = 0;
    for (int i = 0; i < quorum->voter_count; i++) {
        with_leader += quorum_state(p->cli, quorum, &quorum->voters[i], HEALTH_VOTER_LATE_MS) ==
                       HEALTH_VOTER_FOLLOWS;
    }
    return with_leader * 2 > quorum->voter_count ||
           no(p, "only %d of %d controllers have the newest metadata", with_leader,
              quorum->voter_count);
}

static bool check_brokers(struct probe *p)
{
    const struct wire_describe_cluster_response *response;
    enum err e = ask_nodes_once(p->cli, CLIENT_ANY, ASK_BROKERS_AND_FENCED, &response);
    if (e != ERR_NONE) {
        return failed(p, e);
    }
    int64_t serving = 0;
    for (int32_t i = 0; i < response->brokers_count; i++) {
        serving += !response->brokers[i].is_fenced;
    }
    for (const int32_t *id = p->ids; *id >= 0; id++) {
        bool serves = false;
        for (int32_t i = 0; i < response->brokers_count; i++) {
            serves |= response->brokers[i].broker_id == *id && !response->brokers[i].is_fenced;
        }
        if (!serves) {
            return no(p, "broker %" PRId32 " does not serve", *id);
        }
    }
    return serving >= p->brokers ||
           no(p, "%" PRId64 " of %" PRId64 " brokers serve", serving, p->brokers);
}

static bool check_topic(struct probe *p, struct slice name)
{
    const struct wire_metadata_response_topics *topic = cluster_find(p->cli, name);
    enum err e = topic == NULL ? ERR_UNKNOWN_TOPIC_OR_PARTITION : (enum err)topic->error_code;
    if (e != ERR_NONE) {
        return no(p, "%.*s: %s", SLICE_ARG(name), err_text(e));
    }
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct wire_metadata_response_topics_partitions *partition = &topic->partitions[i];
        if (partition->leader_id < 0) {
            return no(p, "%.*s-%" PRId32 " has no leader", SLICE_ARG(name),
                      partition->partition_index);
        }
        if (cli_has(p->cli, "in-sync") &&
            partition->isr_nodes_count < partition->replica_nodes_count) {
            return no(p, "%.*s-%" PRId32 " has %" PRId32 " of %" PRId32 " replicas in sync",
                      SLICE_ARG(name), partition->partition_index, partition->isr_nodes_count,
                      partition->replica_nodes_count);
        }
    }
    return true;
}

static bool check_topics(struct probe *p)
{
    struct cli *cli = p->cli;
    const char **texts = cli_texts(cli, "topic");
    int count = args_times(&cli->args, "topic");
    bool all = cli_has(cli, "in-sync") && count == 0;
    if (count == 0 && !all) {
        return true;
    }
    struct slice *names = ARENA_ARRAY(&cli->arena, (size_t)count, struct slice);
    for (int i = 0; i < count; i++) {
        names[i] = slice_str(texts[i]);
    }
    enum err e = cluster_refresh(cli, all ? NULL : names, count);
    bool is_ready = e == ERR_NONE || failed(p, e);
    for (int i = 0; i < count && is_ready; i++) {
        is_ready = check_topic(p, names[i]);
    }
    for (int32_t i = 0; is_ready && all && i < cli->metadata->topics_count; i++) {
        is_ready = check_topic(p, cli->metadata->topics[i].name);
    }
    return is_ready;
}

static bool is_ready(struct probe *p)
{
    return client_asks_controllers(p->cli) ? check_quorum(p)
                                           : check_brokers(p) && check_quorum(p) && check_topics(p);
}

/* ---- the command ---- */

static void ready(struct cli *cli)
{
    struct probe p = {
        .cli = cli, .brokers = cli_number(cli, "brokers", 1), .ids = cli_ids(cli, "broker")};
    bool is_good;
    (void)client_begin_step(cli); /* all requests share one timeout */
    /* An attempt without time would hide the reason of the one before. */
    while (!(is_good = is_ready(&p)) && client_left_ms(cli) > PAUSE_MS * 2) {
        client_pause(cli, PAUSE_MS);
    }
    cli->has_printed = cli->format == TABLE_FOR_PEOPLE;
    if (!cli->has_printed) {
        TABLE_ROW(&cli->out, is_good, is_good ? NULL : p.why);
        cli_print_rows(cli);
    } else if (is_good) {
        puts("ready");
    }
    if (!is_good) {
        cli_fail(cli, "%s", p.why);
    }
}

static const struct table_column columns[] = {
    {"READY", "ready", TABLE_BOOL}, {"REASON", "reason", TABLE_TEXT}, {0}};

static const struct args_option options[] = {
    ARGS_NUMBER("brokers", "N", 1, 100000,
                "the number of brokers that must be unfenced; default: 1"),
    ARGS_NUMBER("broker", "ID", 0, INT32_MAX, "this broker must be unfenced"),
    ARGS_TEXT("topic", "NAME",
              "every partition of this topic must have a leader; may be\n"
              "repeated"),
    ARGS_FLAG("in-sync", "every replica must be in sync, of these topics or of all"),
    {0}};

const struct cli_verb cli_ready = {
    .name = "ready",
    .uses = CLI_USES_CONTROLLERS | CLI_HAS_ONE_ROW,
    .about = "Waits until a cluster is ready; exit code 1 on timeout",
    .more = "A cluster is ready when brokers are unfenced and a controller leads with a majority. "
            "With\n"
            "--bootstrap-controller only the quorum is checked. Use --timeout 1 in a probe.",
    .examples = "craft ready --brokers 3 --timeout 60 {B}\n"
                "craft ready --topic clicks --in-sync {B}\n"
                "craft ready --timeout 1 {C}",
    .options = options,
    .columns = columns,
    .ask = ready,
};
