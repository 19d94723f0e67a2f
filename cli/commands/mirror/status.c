/* craft mirror status. */
#include "cli/commands/mirror/mirror.h"

#include <inttypes.h>

static struct slice held_back_by(const MIRROR_STATUS *status)
{
    bool lacks = !status->has_progress && status->state != METADATA_MIRROR_STOPPED;
    return lacks ? slice_str("its coordinator, a leader of __consumer_offsets, does not respond")
                 : status->held_back_by;
}

/* After the stop, the two logs have nothing to do with each other. */
static json_t *lag_cell(const MIRROR_STATUS *status, int64_t lag)
{
    return table_cell_known(status->state == METADATA_MIRROR_STOPPED ? -1 : lag);
}

static void list_mirrors(struct cli *cli)
{
    static const struct table_column columns[] = {
        {"MIRROR", "name", TABLE_TEXT},
        {"STATE", "state", TABLE_TEXT},
        {"SOURCE", "source", TABLE_TEXT},
        {"TOPICS", "topics", TABLE_NUMBER},
        {"LAG", "lag", TABLE_NUMBER},
        {"CHECKPOINT-AGE-MS", "checkpointAgeMs", TABLE_NUMBER},
        {"HELD-BACK-BY", "heldBackBy", TABLE_TEXT}};
    const MIRROR_STATUS *all = mirror_status(cli, SLICE_NULL);
    struct table *table = ARENA_NEW(&cli->arena, struct table);
    table_init(table, columns, ARRAY_LEN(columns));
    for (int32_t i = 0; i < all->names_count; i++) {
        const MIRROR_STATUS *s = mirror_status(cli, all->names[i]);
        TABLE_ROW(
            table, all->names[i], metadata_mirror_state_name(s->state), s->options.servers,
            s->topics_count, lag_cell(s, s->lag),
            table_cell_known(s->checkpoint_ms < 0 ? -1 : max_i64(s->now_ms - s->checkpoint_ms, 0)),
            held_back_by(s));
    }
    table_sort(table);
    struct mirror_report report = mirror_report_new(cli);
    MIRROR_FIELD(&report, "mirrors", "count", all->names_count);
    MIRROR_FIELD(&report, "frozen topics", "frozenTopics",
                 mirror_texts(all->frozen_topics, all->frozen_topics_count));
    mirror_report_table(&report, "", "mirrors", table);
    mirror_report_print(&report);
}

static void add_topics(struct mirror_report *report, const MIRROR_STATUS *status)
{
    static const struct table_column columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                                  {"PARTITIONS", "partitions", TABLE_NUMBER},
                                                  {"STATE", "state", TABLE_TEXT},
                                                  {"IN-CHECKPOINT", "inCheckpoint", TABLE_BOOL},
                                                  {"LAG", "lag", TABLE_NUMBER}};
    struct table table;
    table_init(&table, columns, ARRAY_LEN(columns));
    for (int32_t t = 0; t < status->topics_count; t++) {
        const struct wire_mirror_topic *topic = &status->topics[t];
        bool is_stopped = status->state == METADATA_MIRROR_STOPPED;
        const char *state = topic->is_first_copy && status->state == METADATA_MIRROR_MIRRORING
                                ? "first copy"
                                : metadata_mirror_state_name(status->state);
        int64_t lag = 0;
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            const struct wire_mirror_partition *p = &topic->partitions[i];
            lag = lag < 0 || p->lag < 0 ? -1 : lag + min_i64(p->lag, INT64_MAX - lag);
            state = p->failure != METADATA_MIRROR_NO_FAILURE && !is_stopped ? "failed" : state;
        }
        TABLE_ROW(&table, topic->name, topic->partitions_count, state, topic->is_covered,
                  lag_cell(status, lag));
    }
    mirror_report_table(report, "", "topics", &table);
}

static struct slice problem_of(struct cli *cli, const struct wire_mirror_partition *p)
{
    if (p->failure != METADATA_MIRROR_NO_FAILURE) {
        return slice_str(
            arena_printf(&cli->arena, "failed: %s", metadata_mirror_failure_text(p->failure)));
    }
    if (p->skipped_to > 0) {
        return slice_str(arena_printf(&cli->arena,
                                      "the source has deleted records below %" PRId64
                                      " before they were copied (resume clears this)",
                                      p->skipped_to));
    }
    if (p->problem.len == 0 && p->kept_below > 0) {
        return slice_str(
            arena_printf(&cli->arena,
                         "it keeps growing, because some records below %" PRId64
                         " were never mirrored (export them, then alter --accept-loss)",
                         p->kept_below));
    }
    return p->problem;
}

static void add_partitions(struct mirror_report *report, const MIRROR_STATUS *status)
{
    static const struct table_column columns[] = {
        {"TOPIC", "topic", TABLE_TEXT},     {"PARTITION", "partition", TABLE_NUMBER},
        {"OFFSET", "offset", TABLE_NUMBER}, {"SOURCE", "sourceOffset", TABLE_NUMBER},
        {"LAG", "lag", TABLE_NUMBER},       {"PROBLEM", "problem", TABLE_TEXT}};
    struct table table;
    table_init(&table, columns, ARRAY_LEN(columns));
    for (int32_t t = 0; t < status->topics_count; t++) {
        for (int32_t i = 0; i < status->topics[t].partitions_count; i++) {
            const struct wire_mirror_partition *p = &status->topics[t].partitions[i];
            struct slice problem = problem_of(report->cli, p);
            if (problem.len > 0 || cli_has(report->cli, "partitions")) {
                TABLE_ROW(&table, status->topics[t].name, i,
                          table_cell_known(p->end_offset >= 0 ? p->end_offset : p->high_watermark),
                          table_cell_known(p->source_end_offset), lag_cell(status, p->lag),
                          problem);
            }
        }
    }
    mirror_report_table(report, "", "partitions", &table);
    mirror_report_tails(report, mirror_tails(status));
}

static void add_omitted(struct mirror_report *report, const MIRROR_STATUS *status)
{
    static const struct table_column columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                                  {"REASON", "reason", TABLE_TEXT}};
    struct table table;
    table_init(&table, columns, ARRAY_LEN(columns));
    for (int32_t i = 0; i < status->omitted_count; i++) {
        TABLE_ROW(&table, status->omitted[i].name, status->omitted[i].reason);
    }
    mirror_report_table(report, "Topics that cannot be created or changed here", "omitted", &table);
}

static json_t *contested_groups(struct cli *cli, const MIRROR_STATUS *status)
{
    struct slice *ids =
        ARENA_ARRAY(&cli->arena, (size_t)status->contested_groups_count, struct slice);
    for (int32_t i = 0; i < status->contested_groups_count; i++) {
        ids[i] = status->contested_groups[i].group_id;
    }
    return mirror_texts(ids, status->contested_groups_count);
}

/* cli->state is the time of the first status, by the coordinator's clock. */
static struct slice uncovered(struct cli *cli, const MIRROR_STATUS *status)
{
    int64_t *since_ms = cli->state;
    if (status->state >= METADATA_MIRROR_STOPPING) {
        cli_fail(cli, "the mirror is %s, and takes no checkpoints",
                 metadata_mirror_state_name(status->state));
    }
    if (status->has_progress) {
        *since_ms = min_i64(*since_ms, status->now_ms);
    }
    struct slice missing = status->omitted_count > 0 ? status->omitted[0].name : SLICE_NULL;
    for (int32_t t = 0; t < status->topics_count; t++) {
        missing = status->topics[t].is_covered ? missing : status->topics[t].name;
    }
    /* The lag is also unknown while a topic of the source is still to be created. */
    if (status->checkpoint_ms > *since_ms && status->lag >= 0 && slice_is_null(missing)) {
        return SLICE_NULL;
    }
    if (held_back_by(status).len > 0) {
        return held_back_by(status);
    }
    return slice_str(
        slice_is_null(missing)
            ? "the next checkpoint"
            : arena_printf(&cli->arena, "topic %.*s is not in the checkpoint", SLICE_ARG(missing)));
}

static const MIRROR_STATUS *awaited_status(struct cli *cli)
{
    if (cli_has(cli, "wait")) {
        int64_t *since_ms = ARENA_NEW(&cli->arena, int64_t);
        *since_ms = INT64_MAX;
        cli->state = since_ms;
        const MIRROR_STATUS *status = mirror_wait(cli, uncovered);
        if (status != NULL) {
            return status;
        }
        cli_complain(cli, "timed out waiting for a new checkpoint of all topics");
    }
    return mirror_status(cli, slice_str(cli->args.words[0]));
}

static void check(struct cli *cli)
{
    cli_require(cli,
                cli->args.word_count > 0 || (!cli_has(cli, "wait") && !cli_has(cli, "partitions")),
                "give the mirror's name");
}

static void show(struct cli *cli)
{
    if (cli->args.word_count == 0) {
        list_mirrors(cli);
        return;
    }
    const MIRROR_STATUS *s = awaited_status(cli);
    struct mirror_report report = mirror_report_new(cli);
    bool is_stopped = s->state == METADATA_MIRROR_STOPPED;
    mirror_report_head(&report, s);
    MIRROR_FIELD(&report, "held back by", "heldBackBy", held_back_by(s));
    MIRROR_FIELD(&report, "promotion awaits", "promotionAwaits",
                 s->state == METADATA_MIRROR_PROMOTING ? s->promotion_awaits : SLICE_NULL);
    MIRROR_FIELD(&report, "lag", "lag", lag_cell(s, s->lag));
    MIRROR_FIELD(&report, "late at source", "lateRecords",
                 table_cell_known(is_stopped && s->has_progress ? s->late_records : -1));
    MIRROR_FIELD(&report, is_stopped ? NULL : "groups", "groups", s->groups);
    MIRROR_FIELD(&report, "consuming here", "contestedGroups", contested_groups(cli, s));
    MIRROR_FIELD(&report, "coordinator", "coordinator", table_cell_known(s->coordinator_id));
    MIRROR_FIELD(&report, "topic pattern", "topicPattern", s->options.topics);
    MIRROR_FIELD(&report, "  without", "excludedTopics",
                 table_cell_filled(s->options.excluded_topics));
    MIRROR_FIELD(&report, "group pattern", "groupPattern", s->options.groups);
    MIRROR_FIELD(&report, "  without", "excludedGroups",
                 table_cell_filled(s->options.excluded_groups));
    MIRROR_FIELD(&report, s->options.rate_bytes > 0 ? "throttle" : NULL, "throttle",
                 s->options.rate_bytes);
    MIRROR_FIELD(&report, s->options.copies_acls ? NULL : "copies ACLs", "copiesAcls",
                 (bool)s->options.copies_acls);
    MIRROR_FIELD(&report, s->options.own_retention ? "own retention" : NULL, "ownRetention",
                 (bool)s->options.own_retention);
    mirror_report_access(&report, s);
    add_topics(&report, s);
    add_partitions(&report, s);
    add_omitted(&report, s);
    mirror_report_uncovered(&report, s);
    mirror_report_skips(&report, s->skips, s->skips_count);
    mirror_report_print(&report);
}

const struct cli_verb cli_mirror_status = {
    .name = "mirror status",
    .words = "[NAME]",
    .uses = CLI_USES_FORMAT,
    .about = "Shows a mirror's lag, its checkpoint and what holds that back; or lists all mirrors",
    .more =
        "A failover keeps all that the source had committed before the checkpoint, in the topics\n"
        "that are in it. The lag counts offsets, and is left out while it is not known.",
    .examples = "craft mirror status {B}\ncraft mirror status dr --partitions {B}",
    .options =
        (const struct args_option[]){
            ARGS_FLAG("partitions", "also those without a problem"),
            ARGS_NUMBER("wait", "SECONDS", 0, 86400,
                        "first wait at most so long for a new checkpoint of all topics"),
            {0}},
    .check = check,
    .ask = show,
};
