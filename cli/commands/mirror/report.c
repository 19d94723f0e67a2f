/* The output of `craft mirror`; see mirror.h. */
#include "cli/client/parts.h"
#include "cli/commands/mirror/mirror.h"
#include "cli/frame/times.h"

#include <inttypes.h>
#include <stdlib.h>

enum { TITLE_WIDTH = 18 };

struct mirror_report mirror_report_new(struct cli *cli)
{
    return (struct mirror_report){.cli = cli, .json = json_object()};
}

static void put_line(struct buf *out, const char *title, const json_t *value)
{
    buf_printf(out, "%-*s", TITLE_WIDTH, title);
    if (json_is_string(value)) {
        table_put_escaped(out, table_text_of(value));
    } else if (json_is_boolean(value)) {
        buf_put_str(out, json_is_true(value) ? "yes" : "no");
    } else {
        buf_printf(out, "%" PRId64, (int64_t)json_integer_value(value));
    }
    buf_put_str(out, "\n");
}

void mirror_report_field(struct mirror_report *report, const char *title, const char *name,
                         json_t *value)
{
    if (report->cli->format == TABLE_FOR_PEOPLE && title != NULL && !json_is_null(value)) {
        for (size_t i = 0; i < json_array_size(value); i++) {
            put_line(&report->text, i == 0 ? title : "", json_array_get(value, i));
        }
        if (!json_is_array(value)) {
            put_line(&report->text, title, value);
        }
    }
    json_object_set_new(report->json, name, value);
}

json_t *mirror_texts(struct slice *texts, int32_t count)
{
    if (count > 0) {
        qsort(texts, (size_t)count, sizeof *texts, order_slices);
    }
    json_t *array = json_array();
    for (int32_t i = 0; i < count; i++) {
        json_array_append_new(array, table_json_text(texts[i]));
    }
    return array;
}

void mirror_report_table(struct mirror_report *report, const char *title, const char *name,
                         struct table *table)
{
    enum table_format format = report->cli->format;
    json_object_set_new(report->json, name, table_json(table));
    if (format == TABLE_FOR_PEOPLE && table->count > 0) {
        buf_printf(&report->text, "\n%s%s", title, title[0] == '\0' ? "" : ":\n");
        table_print(table, format, &report->text);
    } else if (format == TABLE_TSV && !report->has_table) {
        table_print(table, format, &report->text);
    }
    report->has_table = true;
    table_fini(table);
}

void mirror_report_print(struct mirror_report *report)
{
    if (report->cli->format == TABLE_JSON) {
        table_print_json(report->json, &report->text);
    } else {
        json_decref(report->json);
    }
    cli_print(report->cli, &report->text);
}

void mirror_report_head(struct mirror_report *report, const MIRROR_STATUS *status)
{
    const char *checkpoint = "none";
    int64_t age_ms =
        status->checkpoint_ms < 0 ? -1 : max_i64(status->now_ms - status->checkpoint_ms, 0);
    if (age_ms >= 0) {
        char date[TIMES_DATE_BYTES];
        times_put_date(status->checkpoint_ms, date);
        checkpoint =
            arena_printf(&report->cli->arena, "%s, %" PRId64 " s ago", date, age_ms / 1000);
    }
    MIRROR_FIELD(report, "mirror", "name", report->cli->args.words[0]);
    MIRROR_FIELD(report, "state", "state", metadata_mirror_state_name(status->state));
    MIRROR_FIELD(report, "source", "source", status->options.servers);
    MIRROR_FIELD(report, NULL, "sourceClusterId", status->source_cluster_id);
    MIRROR_FIELD(report, "checkpoint", "checkpoint", checkpoint);
    MIRROR_FIELD(report, NULL, "checkpointMs", table_cell_known(status->checkpoint_ms));
    MIRROR_FIELD(report, NULL, "checkpointAgeMs", table_cell_known(age_ms));
}

void mirror_report_access(struct mirror_report *report, const MIRROR_STATUS *status)
{
    MIRROR_FIELD(report, "copied denials", "denials",
                 mirror_texts(status->denials, status->denials_count));
    MIRROR_FIELD(
        report, "no SCRAM user for", "principalsWithoutUser",
        mirror_texts(status->principals_without_user, status->principals_without_user_count));
}

struct table mirror_ranges(void)
{
    static const struct table_column columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                                  {"PARTITION", "partition", TABLE_NUMBER},
                                                  {"FIRST", "firstOffset", TABLE_NUMBER},
                                                  {"LAST", "lastOffset", TABLE_NUMBER}};
    return (struct table){.columns = columns, .column_count = ARRAY_LEN(columns)};
}

struct table mirror_tails(const MIRROR_STATUS *status)
{
    struct table tails = mirror_ranges();
    for (int32_t t = 0; t < status->topics_count; t++) {
        for (int32_t i = 0; i < status->topics[t].partitions_count; i++) {
            const struct wire_mirror_partition *p = &status->topics[t].partitions[i];
            if (p->tail_end_offset > max_i64(p->fork_offset, p->log_start_offset)) {
                TABLE_ROW(&tails, status->topics[t].name, i, p->fork_offset,
                          p->tail_end_offset - 1);
            }
        }
    }
    return tails;
}

void mirror_report_tails(struct mirror_report *report, struct table take_tails)
{
    mirror_report_table(report,
                        "Records that only this cluster has, and that groups may have to replay",
                        "tails", &take_tails);
}

void mirror_check_old_tails(struct cli *cli, const MIRROR_STATUS *status)
{
    for (int32_t t = 0; !cli_has(cli, "accept-loss") && t < status->topics_count; t++) {
        const struct wire_mirror_topic *topic = &status->topics[t];
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            if (topic->partitions[i].kept_below > 0) {
                cli_complain(cli,
                             "%.*s-%d: retention may delete records below %" PRId64
                             " that were never mirrored: export them, and add --accept-loss",
                             SLICE_ARG(topic->name), i, topic->partitions[i].kept_below);
            }
        }
    }
}

void mirror_report_uncovered(struct mirror_report *report, const MIRROR_STATUS *status)
{
    static const struct table_column columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                                  {"LAST-CHECKPOINT", "lastCheckpoint", TABLE_TEXT},
                                                  {"READ-BY", "groups", TABLE_TEXT},
                                                  {"PROBLEM", "problem", TABLE_TEXT}};
    struct table table;
    table_init(&table, columns, ARRAY_LEN(columns));
    for (int32_t t = 0; t < status->topics_count; t++) {
        const struct wire_mirror_topic *topic = &status->topics[t];
        char date[TIMES_DATE_BYTES] = "none";
        if (topic->complete_ms > 0) {
            times_put_date(topic->complete_ms, date);
        }
        if (!topic->is_covered) {
            struct buf groups = {0};
            for (int32_t i = 0; i < topic->groups_count; i++) {
                buf_printf(&groups, "%s%.*s", i == 0 ? "" : ",", SLICE_ARG(topic->groups[i]));
            }
            TABLE_ROW(&table, topic->name, slice_str(date), buf_slice(&groups), topic->problem);
            buf_fini(&groups);
        }
    }
    mirror_report_table(
        report,
        "Topics outside the checkpoint. After a failover, their readers repeat all work since\n"
        "the topic's last checkpoint, and their writers do not repeat what is missing here",
        "uncovered", &table);
}

void mirror_report_skips(struct mirror_report *report, const struct wire_mirror_skip *skips,
                         int32_t count)
{
    static const struct table_column columns[] = {{"GROUP", "group", TABLE_TEXT},
                                                  {"TOPIC", "topic", TABLE_TEXT},
                                                  {"PARTITION", "partition", TABLE_NUMBER},
                                                  {"FIRST", "firstOffset", TABLE_NUMBER},
                                                  {"LAST", "lastOffset", TABLE_NUMBER}};
    struct table table;
    table_init(&table, columns, ARRAY_LEN(columns));
    for (int32_t i = 0; i < count; i++) {
        TABLE_ROW(&table, skips[i].group_id, skips[i].topic, skips[i].partition,
                  skips[i].first_offset, skips[i].last_offset);
    }
    table_sort(&table);
    mirror_report_table(
        report,
        "Unread records that this cluster lacks, and that groups skip when the mirror stops",
        "skips", &table);
}
