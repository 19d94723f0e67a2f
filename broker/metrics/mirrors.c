/* Mirrors. Every broker reports the state and the checkpoint's age, so that they are there without
 * a coordinator. Only the coordinator walks the partitions. */
#include "health/mirrors.h"

#include "broker/metrics/private.h"
#include "broker/mirroring/mirroring.h"

enum {
    AGE,
    BYTES,
    SKIPPED_OFFSETS,
    UNCOMPARED,
    LAG,
    TOPICS,
    UNCOVERED,
    OMITTED,
    FAILED,
    SKIPPED,
    LATE
};

#define NAME(what) "craft_mirror_" what
static const struct metric metrics[] = {
    [AGE] =
        {NAME("checkpoint_age_seconds"), METRIC_GAUGE,
         "Age of the checkpoint; before the first, the time in this state. Absent once stopped."},
    [BYTES] = {NAME("bytes_total"), METRIC_COUNTER,
               "Bytes that this broker has copied from the source."},
    [SKIPPED_OFFSETS] = {NAME("skipped_offsets_total"), METRIC_COUNTER,
                         "Offsets that the source deleted before this broker had copied them."},
    [UNCOMPARED] = {NAME("uncompared_checks_total"), METRIC_COUNTER,
                    "Comparisons in which the source no longer had the last copied batch."},
    [LAG] = {NAME("lag_offsets"), METRIC_GAUGE,
             "Offsets that are not copied yet. Absent while that of a healthy topic is unknown."},
    [TOPICS] = {NAME("topics"), METRIC_GAUGE, "Topics of the mirror in this cluster."},
    [UNCOVERED] = {NAME("uncovered_topics"), METRIC_GAUGE,
                   "Topics outside the checkpoint: failed, or in their first copy."},
    [OMITTED] = {NAME("omitted_topics"), METRIC_GAUGE,
                 "Topics of the source that cannot be created or changed here."},
    [FAILED] = {NAME("failed_partitions"), METRIC_GAUGE,
                "Partitions that copy nothing until an operator acts."},
    [SKIPPED] = {NAME("skipped_partitions"), METRIC_GAUGE,
                 "Partitions that have skipped offsets since the last craft mirror resume."},
    [LATE] = {NAME("late_records"), METRIC_GAUGE,
              "Offsets at the source beyond those that a stopped mirror has copied."},
};

static const struct metric states = {NAME("state"), METRIC_GAUGE,
                                     "1, with the mirror's state as a label."};

static void add_status(const struct broker *broker, const struct metadata_mirror *mirror,
                       double *row)
{
    struct arena arena = {0};
    struct wire_describe_mirror_response status;
    broker_mirror_status(broker, mirror, &arena, &status);
    struct health_mirror_sums sums = health_mirror_sums(&status);
    row[TOPICS] = status.topics_count;
    row[UNCOVERED] = (double)sums.uncovered_topics;
    row[OMITTED] = status.omitted_count;
    row[FAILED] = (double)sums.failed.count;
    row[SKIPPED] = (double)sums.skipped.count;
    if (mirror->state == METADATA_MIRROR_STOPPED) {
        row[LATE] = (double)status.late_records;
    } else if (status.lag >= 0) {
        row[LAG] = (double)status.lag;
    }
    arena_fini(&arena);
}

static void fill_row(const struct broker *broker, const struct metadata_mirror *mirror, double *row)
{
    const struct metadata_partition *home = metadata_mirror_home(broker->image, mirror);
    struct broker_mirror_counts counts = broker_mirror_counts(broker, mirror->id);
    row[BYTES] = (double)counts.bytes;
    row[SKIPPED_OFFSETS] = (double)counts.skipped;
    row[UNCOMPARED] = (double)counts.uncompared;
    if (mirror->state != METADATA_MIRROR_STOPPED) {
        int64_t checkpoint_ms = metadata_mirror_checkpoint(broker->image, mirror->id).time_ms;
        int64_t now_ms = net_wall_ms(broker->loop);
        row[AGE] = (double)health_checkpoint_age_ms(checkpoint_ms, mirror->since_ms, now_ms) / 1000;
    }
    if (home != NULL && home->leader == broker->id) {
        add_status(broker, mirror, row);
    }
}

void broker_metrics_mirrors(struct broker_metrics *m, struct metrics_page *page)
{
    struct metadata_iter it = metadata_mirrors(m->broker->image);
    const struct metadata_mirror *mirror = metadata_mirror_next(&it);
    if (mirror == NULL) {
        return;
    }
    struct metrics_sheet *figures = metrics_sheet(page, metrics, ARRAY_LEN(metrics));
    struct metrics_sheet *by_state = metrics_sheet(page, &states, 1);
    for (; mirror != NULL; mirror = metadata_mirror_next(&it)) {
        metrics_label(figures, "mirror", mirror->name);
        fill_row(m->broker, mirror, metrics_row(figures));
        metrics_label(by_state, "mirror", mirror->name);
        metrics_label(by_state, "state", slice_str(metadata_mirror_state_name(mirror->state)));
        metrics_row(by_state)[0] = 1;
    }
}
