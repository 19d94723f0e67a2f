/* What the actions of kafka-reassign-partitions share; see tool.h. */
#include "cli/kafka/reassign/tool.h"

#include <stdio.h>

#include "cli/formats/partition_file.h"

void reassign_load(struct cli *cli)
{
    struct reassign_tool *tool = cli->state = ARENA_NEW(&cli->arena, struct reassign_tool);
    if (partition_file_load(cli_text(cli, "reassignment-json-file"),
                            PARTITION_FILE_REPLICAS | PARTITION_FILE_LOG_DIRS, &cli->arena,
                            &tool->file, &cli->why) != ERR_NONE) {
        tool_fail(cli, "%.*s", SLICE_ARG(buf_slice(&cli->why)));
    }
    parts_sort(&tool->file);
    if (!client_asks_controllers(cli)) { /* a controller does not know leaders */
        cluster_ask(cli, parts_topics(&tool->file, &cli->arena), tool->file.count);
    }
    tool->moves = reassignments_need(cli);
}

struct log_dir_move *reassign_dir_moves(struct cli *cli, int32_t *count)
{
    const struct parts *file = &((const struct reassign_tool *)cli->state)->file;
    int32_t total = 0;
    for (int32_t i = 0; i < file->count; i++) {
        total += file->items[i].replica_count;
    }
    struct log_dir_move *moves = ARENA_ARRAY(&cli->arena, (size_t)total + 1, struct log_dir_move);
    *count = 0;
    for (int32_t i = 0; i < file->count; i++) {
        const struct part *part = &file->items[i];
        for (int32_t k = 0; part->log_dirs != NULL && k < part->replica_count; k++) {
            if (!slice_eq_str(part->log_dirs[k], "any")) {
                moves[(*count)++] = (struct log_dir_move){part->topic, part->partition,
                                                          part->replicas[k], part->log_dirs[k]};
            }
        }
    }
    return moves;
}

void reassign_print_json(const struct parts *parts)
{
    json_t *list = json_array();
    for (int32_t i = 0; i < parts->count; i++) {
        const struct part *part = &parts->items[i];
        json_t *dirs = json_array();
        for (int32_t k = 0; k < part->replica_count; k++) {
            json_array_append_new(dirs, part->log_dirs == NULL
                                            ? json_string("any")
                                            : table_json_text(part->log_dirs[k]));
        }
        json_array_append_new(list, json_pack("{s:o, s:i, s:o, s:o}", "topic",
                                              table_json_text(part->topic), "partition",
                                              part->partition, "replicas",
                                              table_cell_list(part->replicas, part->replica_count),
                                              "log_dirs", dirs));
    }
    struct buf out = {0};
    table_put_json(json_pack("{s:i, s:o}", "version", 1, "partitions", list), &out);
    printf("%.*s", SLICE_ARG(buf_slice(&out)));
    buf_fini(&out);
}
