/* craft topic list, delete: all topics, and their end. */
#include <stdio.h>

#include "cli/client/admin/exposure.h"
#include "cli/client/admin/topics.h"

/* ---- list ---- */

static void list(struct cli *cli)
{
    const struct slice *exposures = exposure_of_topics(cli);
    for (int32_t i = 0; i < cli->metadata->topics_count; i++) {
        const struct wire_metadata_response_topics *t = &cli->metadata->topics[i];
        int32_t replicas = t->partitions_count > 0 ? t->partitions[0].replica_nodes_count : -1;
        TABLE_ROW(&cli->out, t->name, t->partitions_count, table_cell_known(replicas),
                  t->is_internal, t->topic_id, exposures[i]);
    }
    table_sort(&cli->out);
}

static const struct table_column list_columns[] = {
    {"NAME", "name", TABLE_TEXT},
    {"PARTITIONS", "partitions", TABLE_NUMBER},
    {"REPLICATION", "replicationFactor", TABLE_NUMBER},
    {"INTERNAL", "internal", TABLE_BOOL},
    {"ID", "topicId", TABLE_TEXT},
    {"CAN LOSE RECORDS WITH", "exposure", TABLE_TEXT},
    {0}};

const struct cli_verb cli_topic_list = {
    .name = "topic list",
    .about = "Lists all topics",
    .more =
        "The last column says what can lose a topic's acknowledged records, and why: one disk, a\n"
        "power cut, a late replica, or nothing. It is unknown without DESCRIBE_CONFIGS on the "
        "topic\n"
        "and the cluster, and DESCRIBE on the cluster. See craft topic harden.",
    .examples = "craft topic list {B}\n"
                "craft topic list {B} --format tsv | cut -f 1",
    .columns = list_columns,
    .ask = list,
};

/* ---- delete ---- */

static void delete_topics(struct cli *cli)
{
    for (int i = 0; i < cli->args.word_count; i++) {
        const char *name = cli->args.words[i];
        enum err e = topics_delete(cli, slice_str(name));
        if (client_why(cli)[0] != '\0') {
            ask_fail(cli, name, e); /* the others are out of reach, too */
        }
        if (e == ERR_NONE) {
            printf("deleted %s\n", name);
        } else if (e != ERR_UNKNOWN_TOPIC_OR_PARTITION || !cli_has(cli, "if-exists")) {
            ask_complain(cli, name, e);
        }
    }
}

static const struct args_option delete_options[] = {
    ARGS_FLAG("if-exists", "succeed if the topic does not exist"), {0}};

const struct cli_verb cli_topic_delete = {
    .name = "topic delete",
    .words = "NAME…",
    .uses = CLI_DESTROYS,
    .about = "Deletes topics and all their records",
    .examples = "craft topic delete clicks {B}\n"
                "craft topic delete clicks payments --if-exists {B}",
    .options = delete_options,
    .ask = delete_topics,
};
