/* Findings about disks that have failed, hang or run full, and about damaged replicas. */
#include "health/private.h"
#include "metadata/disk_limits.h"
#include "metadata/topic_name.h"

/* Returns the used percentage above which a disk is reported, also if plans ignore the space. */
static int64_t limit_of(const struct health_broker *broker)
{
    int64_t limit = metadata_disk_limit(broker->settings);
    return limit == METADATA_DISK_NO_LIMIT ? METADATA_DISK_DEFAULT_PERCENT
                                           : min_i64(limit, METADATA_DISK_CRITICAL_PERCENT);
}

/* Adds the command that shrinks the largest topic in a directory, if the sizes were requested. */
static void advise_retention(const struct evaluation *e,
                             const struct wire_describe_log_dirs_response_results *dir)
{
    struct slice largest = slice_str("TOPIC");
    double most = 0;
    for (int32_t i = 0; i < dir->topics_count; i++) {
        double sum = 0;
        for (int32_t k = 0; k < dir->topics[i].partitions_count; k++) {
            sum += (double)dir->topics[i].partitions[k].partition_size;
        }
        if (sum > most && !metadata_topic_is_internal(dir->topics[i].name)) {
            most = sum;
            largest = dir->topics[i].name;
        }
    }
    if (e->facts->archive != NULL) {
        health_advise(
            e->report, "if the largest topic is tiered, keep its older records only in the store",
            HINT("config set topic", .names = {largest, slice_str("local.retention.ms=MS")}));
    }
    health_advise_own_retention(e, largest);
    health_advise(e->report,
                  "keep less of the largest topic, which deletes its older records for good "
                  "(without effect if it is only compacted)",
                  HINT("config set topic", .names = {largest, slice_str("retention.ms=MS")}));
}

static void check_dir(const struct evaluation *e, const struct health_broker *broker,
                      const struct wire_describe_log_dirs_response_results *dir)
{
    int32_t id = broker->id;
    const char *target =
        arena_printf(e->arena, "broker %" PRId32 ", %.*s", id, SLICE_ARG(dir->log_dir));
    if (dir->error_code != ERR_NONE) {
        health_fail(
            health_add(e->report, HEALTH_DISK, target, "%s", err_text((enum err)dir->error_code)),
            "directory_failed", id,
            "the broker's log says why. Fix the disk and restart the broker, or take the "
            "directory out of its log.dirs, which loses the records that only it has");
        health_name_problem(e->report, "directory_failed");
    } else if (dir->total_bytes <= 0) {
        health_add(e->report, HEALTH_DISK, target, "it works");
    } else if (dir->usable_bytes == 0) {
        health_fail(health_add(e->report, HEALTH_DISK, target,
                               "0 %% are free: the disk is full, and takes no records"),
                    "disk_full", id,
                    "the broker resumes by itself once there is space: grow the disk, delete a "
                    "topic, or keep less");
        advise_retention(e, dir);
        health_name_problem(e->report, "disk_full");
    } else {
        int percent = (int)((double)dir->usable_bytes * 100 / (double)dir->total_bytes);
        struct health_finding *f =
            health_add(e->report, HEALTH_DISK, target, "%d %% are free", percent);
        if (100 - percent > limit_of(broker)) {
            health_warn(f, "low_space", id,
                        "when it is full, producers are refused: grow the disk, move replicas, or "
                        "keep less");
            health_advise(e->report, "see what other brokers can take", HINT("rebalance plan"));
            advise_retention(e, dir);
            f->problem = "low_space";
            f->severity =
                100 - percent > METADATA_DISK_CRITICAL_PERCENT ? HEALTH_ERROR : HEALTH_WARNING;
        }
    }
}

/* Of controllers, and of brokers that have a separate metadata.log.dir. */
static void check_metadata_logs(const struct evaluation *e)
{
    const struct health_quorum *quorum = &e->facts->quorum;
    for (size_t i = 0; i < quorum->full_disks.count; i++) {
        int32_t id = quorum->full_disks.items[i];
        bool votes = health_find_voter(e->facts, id) != NULL;
        if (votes || metadata_ids_contain(quorum->observers, id)) {
            const char *target = arena_printf(e->arena, "%s %" PRId32 ", metadata log",
                                              votes ? "controller" : "node", id);
            health_fail(health_add(e->report, HEALTH_DISK, target,
                                   "the disk is full; the node is using its reserved space"),
                        "metadata_disk_full", id,
                        "free space there or grow the disk; the node's log names the directory. It "
                        "resumes by itself");
        }
    }
}

static void check_metadata_damage(const struct evaluation *e)
{
    const struct health_quorum *quorum = &e->facts->quorum;
    for (size_t i = 0; i < quorum->damaged_logs.count; i++) {
        int32_t id = quorum->damaged_logs.items[i];
        if (health_find_voter(e->facts, id) != NULL ||
            metadata_ids_contain(quorum->observers, id)) {
            health_fail(health_add(e->report, HEALTH_DAMAGE, health_node_name(e, id),
                                   "its copy of the metadata log is damaged"),
                        "metadata_damaged", id,
                        "do not restart the node: it replaces the damage with a snapshot after the "
                        "next metadata record. Its log says why if that fails");
            health_name_problem(e->report, "damaged");
        }
    }
}

/* Adds the commands for a replica that cannot be repaired. */
static void advise_repair(const struct evaluation *e,
                          const struct wire_describe_broker_stats_response *stats)
{
    const struct wire_damaged_range *first = stats->damage;
    const char *partition =
        stats->damage_count <= 0
            ? "TOPIC:N"
            : arena_printf(e->arena, "%.*s:%" PRId32, SLICE_ARG(first->topic), first->partition);
    health_advise(e->report, "list the ranges", HINT("log scrub"));
    health_advise(
        e->report, "if no replica has them, lose their records for good",
        HINT("log repair", .names = {slice_str(partition)}, .options = {"--accept-loss"}));
}

static void check_stats(const struct evaluation *e, int32_t id,
                        const struct wire_describe_broker_stats_response *stats)
{
    if (stats->disk_wait_ms >= HEALTH_DISK_HUNG_MS) {
        health_fail(health_add(e->report, HEALTH_DISK, health_node_name(e, id),
                               "a write or sync has hung for %" PRId64 " s",
                               stats->disk_wait_ms / 1000),
                    "disk_hangs", id,
                    "the broker's log names the directory; check that disk and the kernel's log");
        health_name_problem(e->report, "disk_hangs");
    }
    if (stats->damaged_replicas > 0) {
        const struct wire_damaged_range *first = stats->damage;
        const char *example =
            stats->damage_count <= 0
                ? ""
                : arena_printf(e->arena, "; %.*s-%" PRId32 " at offset %" PRId64 ": %.*s",
                               SLICE_ARG(first->topic), first->partition, first->first_offset,
                               SLICE_ARG(first->reason));
        health_fail(health_add(e->report, HEALTH_DAMAGE, health_node_name(e, id),
                               "damaged replicas: %" PRId32 "%s", stats->damaged_replicas, example),
                    "damaged", id, "a repair needs an intact replica in the ISR");
        advise_repair(e, stats);
        health_name_problem(e->report, "damaged");
    }
}

void health_check_disks(const struct evaluation *e)
{
    check_metadata_logs(e);
    check_metadata_damage(e);
    for (size_t i = 0; i < e->facts->broker_count; i++) {
        const struct health_broker *broker = &e->facts->brokers[i];
        health_note_missing(e, HEALTH_DISK, broker, broker->dirs_error);
        for (int32_t k = 0; broker->dirs != NULL && k < broker->dirs->results_count; k++) {
            check_dir(e, broker, &broker->dirs->results[k]);
        }
        if (broker->stats != NULL) {
            check_stats(e, broker->id, broker->stats);
        }
    }
}
