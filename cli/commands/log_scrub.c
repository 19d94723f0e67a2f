/* craft log scrub: has brokers verify their logs now, and waits for the result. */
#include "base/grow.h"
#include "cli/client/cluster.h"

enum { POLL_MS_MIN = 20, POLL_MS_MAX = 2000 };

struct target {
    int32_t broker;
    struct uuid scrub_id;
    bool done;
};

struct scrub {
    struct slice topic; /* null: all */
    struct target *targets;
    int32_t count;
    int64_t replicas;
    int64_t bytes;
    int64_t repaired;
    int64_t damaged;
};

static void add_target(struct cli *cli, struct scrub *scrub, int32_t broker)
{
    for (int32_t i = 0; i < scrub->count; i++) {
        if (scrub->targets[i].broker == broker) {
            return;
        }
    }
    scrub->targets = GROW(&cli->arena, scrub->targets, scrub->count);
    scrub->targets[scrub->count++] = (struct target){.broker = broker};
}

/* A broker that is down is a target too: its replicas must not pass for verified. */
static void add_all_targets(struct cli *cli, struct scrub *scrub)
{
    const struct wire_metadata_response *metadata = cli->metadata;
    for (int32_t i = 0; i < metadata->brokers_count && slice_is_null(scrub->topic); i++) {
        add_target(cli, scrub, metadata->brokers[i].node_id);
    }
    for (int32_t t = 0; t < metadata->topics_count; t++) {
        const struct wire_metadata_response_topics *topic = &metadata->topics[t];
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            for (int32_t i = 0; i < topic->partitions[p].replica_nodes_count; i++) {
                add_target(cli, scrub, topic->partitions[p].replica_nodes[i]);
            }
        }
    }
}

static void add_result(struct cli *cli, struct scrub *scrub, int32_t broker,
                       const struct wire_scrub_logs_response *result)
{
    scrub->replicas += result->replicas;
    scrub->bytes += result->bytes;
    for (int32_t i = 0; i < result->damage_count; i++) {
        const struct wire_damaged_range *range = &result->damage[i];
        const char *status = range->repaired ? "repaired" : "damaged";
        TABLE_ROW(&cli->out, range->topic, range->partition, broker, range->first_offset,
                  range->end_offset, status, range->reason);
        scrub->repaired += range->repaired;
        scrub->damaged += !range->repaired;
    }
    if (result->offline_replicas > 0) {
        cli_complain(cli, "broker %" PRId32 ": %" PRId32 " offline replicas were not verified",
                     broker, result->offline_replicas);
    }
}

/* Starts the broker's scrub, or polls it. Returns whether it has ended. */
static bool poll_broker(struct cli *cli, struct scrub *scrub, struct target *target)
{
    struct wire_scrub_logs_request request = {
        .scrub_id = target->scrub_id, .topic = scrub->topic, .accept_loss_of = -1};
    const void *body = NULL;
    if (!client_has_node(cli, target->broker)) {
        cli_complain(cli, "broker %" PRId32 " is not running and was not verified", target->broker);
        return true;
    }
    enum err e = ask_try(cli, NULL, CLIENT_CALL(target->broker, SCRUB_LOGS, 0, &request), &body);
    if (e != ERR_NONE) {
        ask_complain(cli, arena_printf(&cli->arena, "broker %" PRId32, target->broker), e);
        return true;
    }
    const struct wire_scrub_logs_response *response = body;
    target->scrub_id = response->scrub_id;
    if (response->done) {
        add_result(cli, scrub, target->broker, response);
    }
    return response->done;
}

static void wait_for_all(struct cli *cli, struct scrub *scrub)
{
    int32_t left = scrub->count;
    for (int64_t pause_ms = 0; left > 0; pause_ms = min_i64(pause_ms + POLL_MS_MIN, POLL_MS_MAX)) {
        client_pause(cli, pause_ms);
        client_restart_clock(cli);
        for (int32_t i = 0; i < scrub->count; i++) {
            struct target *target = &scrub->targets[i];
            if (!target->done && poll_broker(cli, scrub, target)) {
                target->done = true;
                left--;
            }
        }
    }
}

static void ask(struct cli *cli)
{
    bool has_topic = cli->args.word_count > 0;
    struct scrub scrub = {.topic = has_topic ? slice_str(cli->args.words[0]) : SLICE_NULL};
    cluster_ask(cli, has_topic ? &scrub.topic : NULL, has_topic);
    if (has_topic) {
        const struct wire_metadata_response_topics *topic = cluster_find(cli, scrub.topic);
        enum err e = topic == NULL ? ERR_UNKNOWN_TOPIC_OR_PARTITION : (enum err)topic->error_code;
        if (e != ERR_NONE) {
            cluster_complain_topic(cli, scrub.topic, e);
            return;
        }
    }
    for (const int32_t *id = cli_ids(cli, "broker"); *id >= 0; id++) {
        add_target(cli, &scrub, *id);
    }
    if (!cli_has(cli, "broker")) {
        add_all_targets(cli, &scrub);
    }
    wait_for_all(cli, &scrub);
    table_sort(&cli->out);
    cli_print_rows(cli);
    cli_say(cli, "verified %" PRId64 " replicas, %" PRId64 " bytes; ranges repaired: %" PRId64,
            scrub.replicas, scrub.bytes, scrub.repaired);
    if (scrub.damaged > 0) {
        cli_complain(cli,
                     "ranges still damaged: %" PRId64
                     "; the brokers' logs say why. If no replica has them: craft log repair "
                     "TOPIC:N --accept-loss",
                     scrub.damaged);
    }
}

static const struct args_option options[] = {
    ARGS_NUMBER("broker", "ID", 0, INT32_MAX, "only the replicas of this broker"), {0}};

static const struct table_column columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                              {"PARTITION", "partition", TABLE_NUMBER},
                                              {"BROKER", "broker", TABLE_NUMBER},
                                              {"FIRST-OFFSET", "first_offset", TABLE_NUMBER},
                                              {"END-OFFSET", "end_offset", TABLE_NUMBER},
                                              {"STATUS", "status", TABLE_TEXT},
                                              {"REASON", "reason", TABLE_TEXT},
                                              {0}};

const struct cli_verb cli_log_scrub = {
    .name = "log scrub",
    .words = "[TOPIC]",
    .about = "Verifies the logs on the brokers' disks now, and lists the damaged ranges",
    .more =
        "Brokers read at craft.log.scrub.bytes.per.second, and repair what they find from other\n"
        "replicas. The command waits for both. Its exit status is 1 if damage is left or a "
        "replica\nwas not verified. END-OFFSET is the first offset behind the range.",
    .examples = "craft log scrub {B}\n"
                "craft log scrub clicks --broker 1 {B}",
    .options = options,
    .columns = columns,
    .ask = ask,
};
