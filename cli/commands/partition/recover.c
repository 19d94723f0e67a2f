/* craft partition recover: chooses between a leader's log and that of a follower which holds
 * committed records that the leader lacks (broker/replica/log/conflict.h). */
#include <stdlib.h>

#include "base/grow.h"
#include "cli/client/admin/election.h"
#include "proto/kafka/elect_leaders.h"

struct holder {
    struct wire_log_conflict log;
    int32_t broker;
    const char *skipped; /* why --all leaves it out; NULL: it does not */
};

struct holders {
    struct holder *items;
    int32_t count;
};

static void check(struct cli *cli)
{
    cli_require(cli, (cli->args.word_count > 0) != cli_has(cli, "all"),
                "give TOPIC[:PARTITION,…] or --all");
}

/* `wanted` NULL: of all partitions. A broker that cannot be queried may have the best log, so the
 * command ends then. */
static void query_broker(struct cli *cli, int32_t broker, struct parts *wanted, struct holders *out)
{
    struct wire_describe_broker_stats_request request = {0};
    const void *body = NULL;
    client_restart_clock(cli);
    enum err e = ask_try(cli, NULL, CLIENT_CALL(broker, DESCRIBE_BROKER_STATS, 0, &request), &body);
    if (e == ERR_UNSUPPORTED_VERSION) {
        return; /* Apache Kafka holds nothing */
    }
    ask_need(cli, arena_printf(&cli->arena, "broker %" PRId32, broker), e);
    const struct wire_describe_broker_stats_response *stats = body;
    if (wanted == NULL && stats->conflicts_count < stats->conflict_count) {
        cli_complain(cli,
                     "broker %" PRId32
                     ": some partitions are left out; this needs DESCRIBE on their topics",
                     broker);
    }
    for (int32_t i = 0; i < stats->conflicts_count; i++) {
        const struct wire_log_conflict *log = &stats->conflicts[i];
        if (wanted == NULL || parts_find(wanted, log->topic, log->partition) != NULL) {
            out->items = GROW(&cli->arena, out->items, out->count);
            out->items[out->count++] = (struct holder){.log = *log, .broker = broker};
        }
    }
}

/* By partition, and there the longest log of the newest epoch first. */
static int compare_holders(const void *left, const void *right)
{
    const struct wire_log_conflict *a = left;
    const struct wire_log_conflict *b = right;
    int order = parts_compare(a, b);
    int64_t more = a->last_epoch != b->last_epoch ? (int64_t)a->last_epoch - b->last_epoch
                                                  : a->end_offset - b->end_offset;
    return order != 0 ? order : (more < 0) - (more > 0);
}

/* The best one of each partition. */
static struct holders find_holders(struct cli *cli)
{
    bool of_all = cli_has(cli, "all");
    struct parts wanted = of_all ? (struct parts){0} : cluster_parts_of_words(cli);
    struct holders all = {0};
    cluster_ask_brokers(cli);
    const struct wire_metadata_response *metadata = cli->metadata;
    for (int32_t i = 0; i < metadata->brokers_count; i++) {
        query_broker(cli, metadata->brokers[i].node_id, of_all ? NULL : &wanted, &all);
    }
    if (all.count == 0) {
        return all;
    }
    qsort(all.items, (size_t)all.count, sizeof *all.items, compare_holders);
    struct holders best = {all.items, 1};
    for (int32_t i = 1; i < all.count; i++) {
        if (parts_compare(&all.items[i], &best.items[best.count - 1]) != 0) {
            best.items[best.count++] = all.items[i];
        }
    }
    return best;
}

/* A holder does not always learn its leader's high watermark, so the leaders are queried. It is -1
 * where that fails. */
static void query_leaders(struct cli *cli, struct holders *holders)
{
    struct parts ends = {0};
    for (int32_t i = 0; i < holders->count; i++) {
        parts_add(&ends, &cli->arena, holders->items[i].log.topic, holders->items[i].log.partition);
    }
    client_restart_clock(cli);
    ask_need(cli, "the leaders' offsets", cluster_offsets(cli, &ends, CLUSTER_LATEST));
    for (int32_t i = 0; i < holders->count; i++) {
        struct wire_log_conflict *log = &holders->items[i].log;
        const struct part *end = parts_find(&ends, log->topic, log->partition);
        log->leader_high_watermark = end->error == ERR_NONE ? end->offset : -1;
    }
}

/* NULL: --all may restore the held records. */
static const char *reason_to_skip(const struct wire_log_conflict *log)
{
    if (cluster_is_internal(log->topic)) {
        return "restoring an internal topic sets groups or transactions back";
    }
    if (log->leader_high_watermark < 0) {
        return "its leader has not reported how many records it has committed since";
    }
    return log->leader_high_watermark > log->end_offset
               ? "restoring it takes out more acknowledged records than it brings back"
               : NULL;
}

static struct parts designate(struct cli *cli, const struct holders *holders, bool accepts_loss)
{
    struct wire_elect_leaders_request request = {.election_type = WIRE_ELECTION_DESIGNATED};
    request.topic_partitions = wire_new_array(&wire_msg_elect_leaders_request_topic_partitions,
                                              &cli->arena, holders->count);
    for (int32_t i = 0; i < holders->count; i++) {
        struct holder *h = &holders->items[i];
        if (h->skipped != NULL) {
            continue;
        }
        request.topic_partitions[request.topic_partitions_count++] =
            (struct wire_elect_leaders_request_topic_partitions){
                .topic = h->log.topic,
                .partitions = &h->log.partition,
                .partitions_count = 1,
                .designated_leader = accepts_loss ? h->log.leader : h->broker,
                .leader_epoch = h->log.leader_epoch};
    }
    client_restart_clock(cli);
    return request.topic_partitions_count == 0 ? (struct parts){0} : election_send(cli, &request);
}

/* Queries a leader that was elected after the conflict for the holder's last epoch. */
static enum err query_new_leader(struct cli *cli, const struct wire_log_conflict *log,
                                 struct election_epoch *out)
{
    const struct wire_metadata_response_topics_partitions *p =
        cluster_find_partition(cli, log->topic, log->partition);
    if (p == NULL || p->leader_id < 0 || p->leader_epoch <= log->leader_epoch) {
        return ERR_LEADER_NOT_AVAILABLE;
    }
    *out = (struct election_epoch){log->topic,      log->partition,  p->leader_id,
                                   p->leader_epoch, log->last_epoch, -1};
    return election_epoch_end(cli, out);
}

/* Returns the status after the holder's election. The former leader may have copied its own records
 * to the object store just before, and then the holder had to give way to those. */
static const char *check_restored(struct cli *cli, const struct wire_log_conflict *log)
{
    struct election_epoch found = {0};
    enum err e = query_new_leader(cli, log, &found);
    for (bool retries = e != ERR_NONE; retries; retries = client_retry(cli, e)) {
        e = cluster_refresh(cli, &log->topic, 1);
        e = e == ERR_NONE ? query_new_leader(cli, log, &found) : e;
    }
    if (e != ERR_NONE) {
        cli_complain(cli,
                     "%.*s:%" PRId32 ": the holder was elected, but its log cannot be checked: %s",
                     SLICE_ARG(log->topic), log->partition, err_text(e));
        return "unknown";
    }
    if (found.epoch != log->last_epoch || found.end_offset < log->end_offset) {
        cli_complain(
            cli, "%.*s:%" PRId32 ": the held records have not returned; see craft set-aside list",
            SLICE_ARG(log->topic), log->partition);
        return "lost";
    }
    return "restored";
}

/* `result` NULL: no election was requested. */
static void add_row(struct cli *cli, const struct holder *h, const struct part *result)
{
    const struct wire_log_conflict *log = &h->log;
    const char *status = "held";
    if (h->skipped != NULL && cli_has(cli, "dry-run")) {
        cli_say(cli, "--all would skip %.*s:%" PRId32 ": %s", SLICE_ARG(log->topic), log->partition,
                h->skipped);
    } else if (h->skipped != NULL) {
        status = "skipped";
        cli_complain(cli,
                     "skipped %.*s:%" PRId32 ": %s. Name the partition to restore it anyway, or "
                     "keep the leader's log with --accept-loss",
                     SLICE_ARG(log->topic), log->partition, h->skipped);
    } else if (result != NULL && result->error == ERR_NONE) {
        status = cli_has(cli, "accept-loss") ? "given up" : check_restored(cli, log);
    } else if (result != NULL) {
        cli_complain(cli, "%s: %s; run the command again", part_name(result, &cli->arena),
                     err_text(result->error));
    }
    int64_t since = log->leader_high_watermark < 0
                        ? -1
                        : max_i64(log->leader_high_watermark - log->first_offset, 0);
    TABLE_ROW(&cli->out, log->topic, log->partition, log->first_offset, h->broker,
              log->end_offset - log->first_offset, log->leader, since, status);
}

static void recover(struct cli *cli)
{
    struct holders holders = find_holders(cli);
    bool accepts_loss = cli_has(cli, "accept-loss");
    if (holders.count == 0) {
        cli_say(cli, "no running replica holds records that its leader lacks");
    } else {
        query_leaders(cli, &holders);
    }
    for (int32_t i = 0; i < holders.count && cli_has(cli, "all") && !accepts_loss; i++) {
        holders.items[i].skipped = reason_to_skip(&holders.items[i].log);
    }
    struct parts results =
        cli_has(cli, "dry-run") ? (struct parts){0} : designate(cli, &holders, accepts_loss);
    for (int32_t i = 0; i < holders.count; i++) {
        const struct holder *h = &holders.items[i];
        add_row(cli, h, parts_find(&results, h->log.topic, h->log.partition));
    }
    cli_print_rows(cli);
}

static const struct table_column columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                              {"PARTITION", "partition", TABLE_NUMBER},
                                              {"OFFSET", "offset", TABLE_NUMBER},
                                              {"HOLDER", "holder", TABLE_NUMBER},
                                              {"HELD", "held", TABLE_NUMBER},
                                              {"LEADER", "leader", TABLE_NUMBER},
                                              {"WRITTEN-SINCE", "written_since", TABLE_NUMBER},
                                              {"STATUS", "status", TABLE_TEXT},
                                              {0}};

static const struct args_option options[] = {
    ARGS_FLAG("all", "all partitions"),
    ARGS_FLAG("accept-loss", "keep the leader's log, and set the held records aside"),
    ARGS_FLAG("dry-run", "only compare the two logs"),
    {0}};

const struct cli_verb cli_partition_recover = {
    .name = "partition recover",
    .words = "[TOPIC[:P,…]…]",
    .uses = CLI_DESTROYS,
    .about = "Restores committed records that a leader lacks, from the replica that holds them",
    .more = "The two logs differ from OFFSET on. Broker HOLDER has HELD records there, and the\n"
            "leader has committed WRITTEN-SINCE others (-1: unknown). The holder becomes the\n"
            "leader, which takes those others out of the topic and into .truncated files.\n\n"
            "Without --accept-loss, --all skips internal topics and partitions with more\n"
            "WRITTEN-SINCE than HELD, and then exits with 1. Name them to restore them anyway.",
    .examples = "craft partition recover --all --dry-run {B}\n"
                "craft partition recover clicks:0 {B}",
    .options = options,
    .columns = columns,
    .check = check,
    .ask = recover,
};
