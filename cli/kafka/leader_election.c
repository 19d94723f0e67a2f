/* kafka-leader-election. */
#include <stdio.h>
#include <strings.h>

#include "cli/client/admin/election.h"
#include "cli/kafka/java_order.h"
#include "cli/kafka/tool.h"
#include "cli/formats/partition_file.h"

/* ---- the command line ---- */

/* No partitions are all of them. */
static void read_partitions(struct cli *cli)
{
    struct parts *parts = cli->state = ARENA_NEW(&cli->arena, struct parts);
    const char *path = cli_text(cli, "path-to-json-file");
    if (cli_has(cli, "topic")) {
        parts_add(parts, &cli->arena, slice_str(cli_text(cli, "topic")),
                  tool_int(cli, "partition", 0));
    } else if (path != NULL) {
        *parts = partition_file_need(cli, path, 0);
    }
    const struct part *twice = parts_twice(parts);
    cli_require(cli, twice == NULL, "Replica election data contains duplicate partitions: [%s]",
                twice == NULL ? "" : part_name(twice, &cli->arena));
}

static void check(struct cli *cli)
{
    static const char *const required[] = {"bootstrap-server", "election-type"};
    const char *missing = "";
    for (size_t i = 0; i < ARRAY_LEN(required); i++) {
        if (!cli_has(cli, required[i])) {
            missing = arena_printf(&cli->arena, "%s%s%s", missing, missing[0] == '\0' ? "" : ", ",
                                   required[i]);
        }
    }
    cli_require(cli, missing[0] == '\0', "Missing required option(s): %s", missing);
    cli_require(cli, tool_count(cli, "topic,all-topic-partitions,path-to-json-file") == 1,
                "One and only one of the following options is required: topic, "
                "all-topic-partitions, path-to-json-file");
    cli_require(cli, !cli_has(cli, "topic") || cli_has(cli, "partition"),
                "Missing required option(s): partition");
    cli_require(cli, cli_has(cli, "topic") || !cli_has(cli, "partition"),
                "Option partition is only allowed if topic is used");
    const char *type = cli_text(cli, "election-type");
    cli_require(cli, strcasecmp(type, "unclean") == 0 || strcasecmp(type, "preferred") == 0,
                "Value [%s] must be one of [preferred, unclean]", type);
    read_partitions(cli);
}

/* ---- the answer ---- */

enum outcome { SUCCEEDED, NOT_NEEDED, FAILED };

static enum outcome outcome_of(enum err e)
{
    return e == ERR_NONE ? SUCCEEDED : e == ERR_ELECTION_NOT_NEEDED ? NOT_NEEDED : FAILED;
}

/* Those that ended so. */
static struct parts with(struct cli *cli, const struct parts *all, enum outcome outcome)
{
    struct parts found = {0};
    for (int32_t i = 0; i < all->count; i++) {
        const struct part *part = &all->items[i];
        if (outcome_of(part->error) == outcome) {
            *parts_add(&found, &cli->arena, part->topic, part->partition) = *part;
        }
    }
    java_sort(found.items, (size_t)found.count, sizeof *found.items, JAVA_PARTITION, JAVA_CAPACITY);
    return found;
}

static void print_list(struct cli *cli, const char *title, const struct parts *parts)
{
    for (int32_t i = 0; i < parts->count; i++) {
        printf("%s%s", i == 0 ? title : ", ", part_name(&parts->items[i], &cli->arena));
    }
    fputs(parts->count > 0 ? "\n" : "", stdout);
}

static void elect(struct cli *cli)
{
    bool is_unclean = strcasecmp(cli_text(cli, "election-type"), "unclean") == 0;
    const char *type = is_unclean ? "UNCLEAN" : "PREFERRED";
    struct parts all =
        election_hold(cli, cli_has(cli, "all-topic-partitions") ? NULL : cli->state, is_unclean);
    struct parts succeeded = with(cli, &all, SUCCEEDED);
    struct parts not_needed = with(cli, &all, NOT_NEEDED);
    struct parts failed = with(cli, &all, FAILED);
    print_list(cli,
               arena_printf(&cli->arena,
                            "Successfully completed leader election (%s) for partitions ", type),
               &succeeded);
    /* Kafka's own does not say it. */
    for (int32_t i = 0; i < succeeded.count; i++) {
        const struct part *part = &succeeded.items[i];
        if (part->message.len > 0) {
            fprintf(stderr, "%s: %.*s\n", part_name(part, &cli->arena), SLICE_ARG(part->message));
        }
    }
    print_list(cli, "Valid replica already elected for partitions ", &not_needed);
    for (int32_t i = 0; i < failed.count; i++) {
        const struct part *part = &failed.items[i];
        const char *text = part->message.len > 0 ? arena_str(&cli->arena, part->message) : NULL;
        printf("Error completing leader election (%s) for partition: %s: %s\n", type,
               part_name(part, &cli->arena), tool_exception(cli, part->error, text));
    }
    if (failed.count > 0) {
        cli_fail(cli, "%" PRId32 " replica(s) could not be elected", failed.count);
    }
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    ARGS_TEXT("admin.config", "FILE", "the name of this option before Kafka 4.2"),
    ARGS_TEXT("election-type", "TYPE", "preferred, or unclean to allow an out-of-sync leader"),
    ARGS_TEXT("topic", "NAME", "the topic"),
    ARGS_TEXT("partition", "N", "its partition"),
    ARGS_FLAG("all-topic-partitions", "all partitions"),
    ARGS_TEXT("path-to-json-file", "FILE",
              "{\"partitions\": [{\"topic\": \"t\", \"partition\": 0}]}"),
    {0}};

const struct cli_verb kafka_leader_election = {
    .name = "kafka-leader-election",
    .about = "Elects leaders of partitions",
    .options = options,
    .check = check,
    .ask = elect,
    .complain = tool_complain,
};
