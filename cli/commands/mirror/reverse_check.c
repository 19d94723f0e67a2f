/* What a reverse would keep, delete and fail on, before the topics become read-only. */
#include "base/grow.h"
#include "base/text.h"
#include "cli/commands/mirror/mirror.h"
#include "metadata/mirror_reverse.h"
#include "metadata/settings/rows.h"
#include "cli/frame/hints.h"

#include <inttypes.h>

struct check {
    struct cli *cli;
    struct mirror_reverse_check *out;
    bool has_own_retention;
    struct mirror_compared_log *logs; /* that their starts and ends do not fail */
    int32_t log_count;
};

static struct parts offsets_at(struct cli *cli, struct slice topic, int32_t count,
                               int64_t timestamp)
{
    struct parts parts = {0};
    for (int32_t i = 0; i < count; i++) {
        (void)parts_add(&parts, &cli->arena, topic, i);
    }
    cluster_need_offsets(cli, &parts, timestamp);
    return parts;
}

static const char *tail_obstacle(const struct metadata_reversed_log *log)
{
    if (log->is_compacted) {
        return "the topic is compacted";
    }
    return log->end > log->join_offset ? "the source has used some of them"
                                       : "the source's log now begins after them";
}

static const char *accept_loss_hint(struct cli *cli, const char *verb)
{
    return hints_text(
        cli, HINT(verb, .names = {slice_str(cli->args.words[0])}, .options = {"--accept-loss"}));
}

/* `retained` has the first offset that this cluster's own retention.ms keeps, or -1. */
static void check_log(struct check *c, const struct part *retained,
                      const struct metadata_reversed_log *log)
{
    struct cli *cli = c->cli;
    const char *name = part_name(retained, &cli->arena);
    enum metadata_mirror_failure failure = metadata_reverse_failure(log);
    if (failure == METADATA_MIRROR_TAIL_IN_THE_WAY) {
        c->out->has_obstacle = true;
        cli_complain(cli, "%s: offsets %" PRId64 " to %" PRId64 " were never mirrored, and %s",
                     name, log->fork_offset, log->end - 1, tail_obstacle(log));
        return;
    }
    if (failure == METADATA_MIRROR_OVERTAKEN) {
        cli_say(cli,
                "%s: the source has deleted records below %" PRId64 " that were never copied. With "
                "--accept-loss it fails and keeps its own, until %s",
                name, log->source_start, accept_loss_hint(cli, "mirror resume"));
        cli->has_failed |= !cli_has(cli, "accept-loss");
    } else {
        c->logs = GROW(&cli->arena, c->logs, c->log_count);
        c->logs[c->log_count++] =
            (struct mirror_compared_log){.log = {.topic = retained->topic,
                                                 .partition = retained->partition,
                                                 .start_offset = log->start,
                                                 .end_offset = log->end,
                                                 .is_compacted = log->is_compacted},
                                         .last_offset = min_i64(log->end, log->fork_offset) - 1};
    }
    if (log->end > log->fork_offset) {
        TABLE_ROW(&c->out->tails, retained->topic, retained->partition, log->fork_offset,
                  log->end - 1);
    }
    int64_t start = metadata_reverse_start(log);
    if (retained->offset >= 0 && start > max_i64(retained->offset, log->start)) {
        TABLE_ROW(&c->out->deleted, retained->topic, retained->partition, log->start, start - 1);
    }
}

/* Returns our limit. */
static int64_t compare_retention(const struct check *c,
                                 const struct wire_mirror_probed_topic *source, const char *name)
{
    int64_t ours = mirror_retention(c->cli, source->name, name);
    int64_t theirs = -1;
    bool deletes = false;
    for (int32_t i = 0; i < source->settings_count; i++) {
        const struct wire_mirror_setting *s = &source->settings[i];
        deletes |= slice_eq_str(s->name, "cleanup.policy") && settings_list_has(s->value, "delete");
        if (slice_eq_str(s->name, name)) {
            (void)text_signed(s->value, &theirs);
        }
    }
    if (deletes && theirs >= 0 && (ours < 0 || theirs < ours)) {
        json_array_append_new(c->out->shortened,
                              json_sprintf("%.*s: %s from %" PRId64 " to %" PRId64,
                                           SLICE_ARG(source->name), name, ours, theirs));
    }
    return ours;
}

static void check_topic(struct check *c, const struct wire_mirror_adopted *topic,
                        const struct wire_mirror_probed_topic *source)
{
    struct cli *cli = c->cli;
    struct slice policy = mirror_topic_setting(cli, topic->name, "cleanup.policy");
    int64_t retention_ms = compare_retention(c, source, "retention.ms");
    int64_t now_ms = net_wall_ms(client_loop(cli));
    (void)compare_retention(c, source, "retention.bytes");
    int32_t count = cluster_need(cli, topic->name, -1)->partitions_count;
    if (count > topic->fork_offsets_count) {
        c->out->has_obstacle = true;
        cli_complain(cli, "%.*s has more partitions here than at the source",
                     SLICE_ARG(topic->name));
        return;
    }
    struct parts starts = offsets_at(cli, topic->name, count, CLUSTER_EARLIEST);
    struct parts ends = offsets_at(cli, topic->name, count, CLUSTER_LATEST);
    struct parts retained = retention_ms >= 0 && retention_ms < now_ms
                                ? offsets_at(cli, topic->name, count, now_ms - retention_ms)
                                : starts;
    for (int32_t i = 0; i < count; i++) {
        struct metadata_reversed_log log = {
            .start = starts.items[i].offset,
            .end = ends.items[i].offset,
            .fork_offset = topic->fork_offsets[i],
            .join_offset = topic->join_offsets[i],
            .source_start = i < source->log_start_offsets_count ? source->log_start_offsets[i] : -1,
            .is_compacted = settings_list_has(policy, "compact"),
            .has_own_retention = c->has_own_retention};
        check_log(c, &retained.items[i], &log);
    }
}

void mirror_check_reverse(struct cli *cli, const struct wire_mirror_options *options,
                          const struct wire_probe_mirror_response *probed,
                          struct mirror_reverse_check *out)
{
    struct check c = {.cli = cli, .out = out, .has_own_retention = options->own_retention > 0};
    *out = (struct mirror_reverse_check){.tails = mirror_ranges(),
                                         .deleted = mirror_ranges(),
                                         .copied_whole = json_array(),
                                         .shortened = json_array()};
    for (int32_t t = 0; t < probed->topics_count; t++) {
        int32_t i = 0;
        while (i < probed->adopted_count &&
               !slice_eq(probed->adopted[i].name, probed->topics[t].name)) {
            i++;
        }
        if (i < probed->adopted_count) {
            check_topic(&c, &probed->adopted[i], &probed->topics[t]);
        } else {
            json_array_append_new(out->copied_whole, table_json_text(probed->topics[t].name));
        }
    }
    out->has_obstacle |= !mirror_compare_logs(cli, options, c.logs, c.log_count);
    table_sort(&out->tails);
    table_sort(&out->deleted);
    if (out->tails.count > 0) {
        cli_say(cli, "export the records that only this cluster has: they are never copied, and %s",
                c.has_own_retention ? "its retention deletes them"
                                    : arena_printf(&cli->arena, "their partitions grow until %s",
                                                   accept_loss_hint(cli, "mirror alter")));
    }
    if (out->deleted.count > 0 && !cli_has(cli, "accept-loss")) {
        cli_complain(cli, "this cluster has older records than the source, which following its log "
                          "start deletes: keep them with --own-retention, or add --accept-loss");
    }
}
