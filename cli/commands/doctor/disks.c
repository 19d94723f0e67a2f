/* craft doctor: log directories that have failed, are full or about to be. */
#include "cli/commands/doctor/subjects.h"
#include "cli/client/admin/log_dirs.h"
#include "cli/client/admin/quorum.h"

enum { LOW_PERCENT = 15, FULL_PERCENT = 3 };

/* The topic that takes the most there. */
static struct slice largest_topic(const struct log_dir *dir)
{
    struct slice largest = slice_str("TOPIC");
    int64_t most = 0;
    int64_t sum = 0;
    for (int32_t i = 0; i < dir->partition_count; i++) {
        const struct log_dir_partition *p = &dir->partitions[i];
        bool same = i > 0 && slice_eq(p->topic, dir->partitions[i - 1].topic);
        sum = (same ? sum : 0) + p->size;
        if (sum > most && !cluster_is_internal(p->topic)) {
            most = sum;
            largest = p->topic;
        }
    }
    return largest;
}

static void judge(struct doctor *d, int32_t broker, const struct log_dir *dir, struct finding *f)
{
    struct arena *arena = &d->cli->arena;
    f->target = arena_printf(arena, "broker %" PRId32 ", %.*s", broker, SLICE_ARG(dir->path));
    if (dir->error != ERR_NONE) {
        f->verdict = DOCTOR_BAD;
        f->text = err_text(dir->error);
        f->advice = "the broker's log says why. Mend the disk and restart the broker, or take the "
                    "directory out of its log.dirs";
        return;
    }
    if (dir->total_bytes <= 0) {
        f->text = "it works";
        return;
    }
    if (dir->usable_bytes == 0) {
        f->verdict = DOCTOR_BAD;
        f->text = "0 % are free: the disk is full, and takes no records";
        f->advice = arena_printf(arena,
                                 "delete a topic, or keep less, e.g. craft config set topic %.*s "
                                 "retention.ms=86400000; or grow the disk. The broker goes on by "
                                 "itself",
                                 SLICE_ARG(largest_topic(dir)));
        return;
    }
    int64_t percent = dir->usable_bytes * 100 / dir->total_bytes;
    f->text = arena_printf(arena, "%" PRId64 " %% are free", percent);
    if (percent < LOW_PERCENT) {
        f->verdict = percent < FULL_PERCENT ? DOCTOR_BAD : DOCTOR_DOUBTFUL;
        f->advice =
            arena_printf(arena,
                         "when it is full, producers are refused. Keep less, e.g. craft config set "
                         "topic %.*s retention.ms=86400000; or craft rebalance plan",
                         SLICE_ARG(largest_topic(dir)));
    }
}

static bool is_observer(const struct quorum *quorum, int32_t id)
{
    for (int i = 0; i < quorum->observer_count; i++) {
        if (quorum->observers[i].id == id) {
            return true;
        }
    }
    return false;
}

/* Of controllers, and of brokers that have a metadata.log.dir of its own. */
static void examine_metadata_logs(struct doctor *d)
{
    struct finding f = {.check = "disk",
                        .verdict = DOCTOR_BAD,
                        .start_ms = doctor_begin(d),
                        .text = "the disk is full; the node lives on its reserve",
                        .advice = "free space there or grow the disk; the node's log names the "
                                  "directory. It goes on by itself"};
    struct quorum quorum = {0};
    if (quorum_ask_once(d->cli, &quorum) != ERR_NONE) {
        return; /* that is told by another check */
    }
    for (int i = 0; i < quorum.full_disks_count; i++) {
        int32_t id = quorum.full_disks[i];
        bool votes = quorum_voter(&quorum, id) != NULL;
        if (votes || is_observer(&quorum, id)) {
            f.target = arena_printf(&d->cli->arena, "%s %" PRId32 ", metadata log",
                                    votes ? "controller" : "node", id);
            doctor_add(d, &f);
        }
    }
}

void doctor_disks(struct doctor *d)
{
    examine_metadata_logs(d);
    const struct wire_metadata_response *metadata = d->cli->metadata;
    for (int32_t i = 0; i < metadata->brokers_count; i++) {
        int32_t broker = metadata->brokers[i].node_id;
        struct log_dirs dirs;
        struct finding f = {.check = "disk", .start_ms = doctor_begin(d)};
        enum err e = log_dirs_describe(d->cli, broker, &dirs);
        if (e != ERR_NONE) {
            f.target = arena_printf(&d->cli->arena, "broker %" PRId32, broker);
            doctor_add_failure(d, &f, e);
            continue;
        }
        for (int32_t k = 0; k < dirs.count; k++) {
            struct finding one = {.check = "disk", .start_ms = f.start_ms};
            judge(d, broker, &dirs.items[k], &one);
            doctor_add(d, &one);
        }
    }
}
