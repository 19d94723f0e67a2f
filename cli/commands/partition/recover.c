/* craft partition recover: chooses between a leader's log and that of a follower which holds
 * committed records that the leader lacks (broker/replica/log/conflict.h). */
#include <stdlib.h>

#include "base/grow.h"
#include "cli/client/admin/election.h"
#include "proto/kafka/elect_leaders.h"

struct holder {
    struct wire_log_conflict log;
    int32_t broker;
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
            out->items[out->count++] = (struct holder){*log, broker};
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

static struct parts designate(struct cli *cli, const struct holders *holders, bool accepts_loss)
{
    struct wire_elect_leaders_request request = {.election_type = WIRE_ELECTION_DESIGNATED,
                                                 .topic_partitions_count = holders->count};
    request.topic_partitions = wire_new_array(&wire_msg_elect_leaders_request_topic_partitions,
                                              &cli->arena, holders->count);
    for (int32_t i = 0; i < holders->count; i++) {
        struct holder *h = &holders->items[i];
        request.topic_partitions[i] = (struct wire_elect_leaders_request_topic_partitions){
            .topic = h->log.topic,
            .partitions = &h->log.partition,
            .partitions_count = 1,
            .designated_leader = accepts_loss ? h->log.leader : h->broker,
            .leader_epoch = h->log.leader_epoch};
    }
    return election_send(cli, &request);
}

static void recover(struct cli *cli)
{
    struct holders holders = find_holders(cli);
    bool accepts_loss = cli_has(cli, "accept-loss");
    struct parts results = {0};
    if (holders.count == 0) {
        cli_say(cli, "no running replica holds records that its leader lacks");
    } else if (!cli_has(cli, "dry-run")) {
        results = designate(cli, &holders, accepts_loss);
    }
    for (int32_t i = 0; i < holders.count; i++) {
        const struct wire_log_conflict *log = &holders.items[i].log;
        const struct part *result = parts_find(&results, log->topic, log->partition);
        const char *status = "held";
        if (result != NULL && result->error == ERR_NONE) {
            status = accepts_loss ? "given up" : "restored";
        } else if (result != NULL) {
            cli_complain(cli, "%s: %s; run the command again", part_name(result, &cli->arena),
                         err_text(result->error));
        }
        TABLE_ROW(&cli->out, log->topic, log->partition, log->first_offset, holders.items[i].broker,
                  log->end_offset - log->first_offset, log->leader,
                  max_i64(log->leader_high_watermark - log->first_offset, 0), status);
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
    .more = "The two logs differ from OFFSET on. Broker HOLDER has HELD records there, and the "
            "leader has\n"
            "committed WRITTEN-SINCE others. The holder becomes the leader, and the other replicas "
            "set\n"
            "their records aside in .truncated files. No record is deleted.",
    .examples = "craft partition recover --all --dry-run {B}\n"
                "craft partition recover clicks:0 {B}",
    .options = options,
    .columns = columns,
    .check = check,
    .ask = recover,
};
