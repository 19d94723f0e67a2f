/* kafka-delete-records. */
#include <stdio.h>

#include "cli/kafka/java_order.h"
#include "cli/kafka/tool.h"
#include "cli/formats/partition_file.h"
#include "cli/client/cluster.h"

static void check(struct cli *cli)
{
    struct parts *parts = cli->state = ARENA_NEW(&cli->arena, struct parts);
    tool_require(cli, "bootstrap-server,offset-json-file");
    cli_must(cli, partition_file_load(cli_text(cli, "offset-json-file"), PARTITION_FILE_OFFSET,
                                      &cli->arena, parts, &cli->why));
    const struct part *twice = parts_twice(parts);
    if (twice != NULL) {
        cli_fail(cli, "Offset json file contains duplicate topic partitions: %s",
                 part_name(twice, &cli->arena));
    }
}

static void delete_records(struct cli *cli)
{
    struct parts *parts = cli->state;
    puts("Executing records delete operation");
    ask_need(cli, NULL, cluster_delete_records(cli, parts));
    puts("Records delete operation completed:");
    java_sort(parts->items, (size_t)parts->count, sizeof *parts->items, JAVA_PARTITION,
              JAVA_CAPACITY);
    for (int32_t i = 0; i < parts->count; i++) {
        const struct part *part = &parts->items[i];
        const char *name = part_name(part, &cli->arena);
        if (part->error == ERR_NONE) {
            printf("partition: %s\tlow_watermark: %" PRId64 "\n", name, part->offset);
        } else {
            printf("partition: %s\terror: %s\n", name,
                   tool_exception(cli, part->error, arena_str(&cli->arena, part->message)));
        }
    }
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    ARGS_TEXT(
        "offset-json-file", "FILE",
        "{\"version\": 1, \"partitions\": [{\"topic\": \"t\", \"partition\": 0, \"offset\": 7}]}"),
    {0}};

const struct cli_verb kafka_delete_records = {
    .name = "kafka-delete-records",
    .about = "Deletes records before an offset",
    .options = options,
    .check = check,
    .ask = delete_records,
    .complain = tool_complain,
};
