/* Findings about mirrors. They blame no node: the cause may well be at the source. */
#include "health/mirrors.h"

#include "base/text.h"
#include "health/outlook.h"
#include "health/private.h"

#include <stdlib.h>

#define STATUS struct wire_describe_mirror_response

enum {
    /* A healthy checkpoint is up to an interval old, and a new topic delays the next by another. */
    LATE_INTERVALS = 3,
    /* Checkpoints and promotions wait for open transactions; this is their default timeout. */
    GRACE_MS = 60000,
};

static void tally(struct health_mirror_tally *t, const struct wire_mirror_topic *topic,
                  int32_t partition)
{
    if (t->count++ == 0) {
        t->topic = topic;
        t->partition = partition;
    }
}

struct health_mirror_sums health_mirror_sums(const STATUS *status)
{
    struct health_mirror_sums sums = {0};
    for (int32_t t = 0; status->state != METADATA_MIRROR_STOPPED && t < status->topics_count; t++) {
        const struct wire_mirror_topic *topic = &status->topics[t];
        int64_t failed_before = sums.failed.count;
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            const struct wire_mirror_partition *p = &topic->partitions[i];
            /* An interrupted copy starts over by itself. */
            if (p->failure != METADATA_MIRROR_NO_FAILURE &&
                p->failure != METADATA_MIRROR_COPY_INTERRUPTED) {
                tally(&sums.failed, topic, i);
            }
            if (p->kept_below > 0) {
                tally(&sums.kept, topic, i);
            }
            if (p->skipped_to > 0) {
                tally(&sums.skipped, topic, i);
            }
        }
        sums.uncovered_topics += !topic->is_covered;
        if (!topic->is_covered && sums.failed.count == failed_before) {
            tally(&sums.copying, topic, 0);
        }
    }
    return sums;
}

struct slice health_mirror_obstacle(const STATUS *status)
{
    if (status->state == METADATA_MIRROR_STOPPED) {
        return slice_str("");
    }
    if (!status->has_progress) {
        return slice_str("its coordinator, a leader of __consumer_offsets, does not respond");
    }
    bool awaits = status->state == METADATA_MIRROR_PROMOTING && status->promotion_awaits.len > 0;
    return awaits ? status->promotion_awaits : status->held_back_by;
}

static int compare_topic(const void *name, const void *topic)
{
    return slice_cmp(*(const struct slice *)name, ((const struct wire_mirror_topic *)topic)->name);
}

static const struct health_mirror *mirror_of(const struct health_facts *facts, struct slice topic)
{
    for (size_t i = 0; i < facts->mirror_count; i++) {
        const STATUS *s = facts->mirrors[i].status; /* its topics are sorted */
        if (s != NULL && s->state != METADATA_MIRROR_STOPPED && s->topics_count > 0 &&
            bsearch(&topic, s->topics, (size_t)s->topics_count, sizeof *s->topics, compare_topic) !=
                NULL) {
            return &facts->mirrors[i];
        }
    }
    return NULL;
}

static bool is_contested(const STATUS *status, struct slice group)
{
    for (int32_t i = 0; i < status->contested_groups_count; i++) {
        if (slice_eq(status->contested_groups[i].group_id, group)) {
            return true;
        }
    }
    return false;
}

bool health_offset_is_mirrored(const struct health_facts *facts, struct slice group,
                               struct slice topic)
{
    const struct health_mirror *mirror = mirror_of(facts, topic);
    return mirror != NULL && !is_contested(mirror->status, group);
}

bool health_group_is_contested(const struct health_facts *facts, struct slice group)
{
    for (size_t i = 0; i < facts->mirror_count; i++) {
        if (facts->mirrors[i].status != NULL && is_contested(facts->mirrors[i].status, group)) {
            return true;
        }
    }
    return false;
}

/* ---- findings ---- */

/* Adds a command that takes the mirror's name and at most one option. */
static void advise(const struct evaluation *e, const char *text, const char *verb, const char *name,
                   const char *option)
{
    health_advise(e->report, text, HINT(verb, .names = {slice_str(name)}, .options = {option}));
}

static void advise_on_tails(const struct evaluation *e, const char *name)
{
    advise(e, "list the records that were never mirrored", "mirror status", name, NULL);
    advise(e, "export them, and let the mirror delete them", "mirror alter", name, "--accept-loss");
}

void health_advise_own_retention(const struct evaluation *e, struct slice topic)
{
    const struct health_mirror *mirror = mirror_of(e->facts, topic);
    if (mirror == NULL || mirror->status->options.own_retention > 0) {
        return;
    }
    const char *name = arena_str(e->arena, mirror->name);
    if (health_mirror_sums(mirror->status).kept.count > 0) { /* retention does not pass them */
        advise_on_tails(e, name);
    }
    advise(e,
           "a mirror keeps what its source keeps, so lower the retention there, which deletes "
           "records in both clusters, or let this cluster's apply",
           "mirror alter", name, "--own-retention");
}

/* A cause may quote the source, and findings go to terminals. */
static const char *printable(const struct evaluation *e, struct slice text)
{
    char *out = arena_str(e->arena, text);
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < ' ' || text.data[i] > '~') {
            out[i] = '?';
        }
    }
    return out;
}

static struct health_finding *add_progress(const struct evaluation *e, const char *name,
                                           const STATUS *s, int64_t age_ms)
{
    struct slice obstacle = health_mirror_obstacle(s);
    return health_add(e->report, HEALTH_MIRROR, name, "%s, %s, %s %" PRId64 " s%s%s",
                      metadata_mirror_state_name(s->state),
                      s->lag < 0 ? "lag unknown" : arena_printf(e->arena, "lag %" PRId64, s->lag),
                      s->checkpoint_ms < 0 ? "no checkpoint after" : "checkpoint age",
                      age_ms / 1000, obstacle.len > 0 ? ", held back by: " : "",
                      obstacle.len > 0 ? printable(e, obstacle) : "");
}

static void check_progress(const struct evaluation *e, const char *name, const STATUS *s)
{
    int64_t age_ms = health_checkpoint_age_ms(s->checkpoint_ms, s->since_ms, s->now_ms);
    bool is_old = age_ms > (int64_t)s->options.checkpoint_interval_ms * LATE_INTERVALS + GRACE_MS;
    bool is_stuck = max_i64(s->now_ms, 0) - max_i64(s->since_ms, 0) > GRACE_MS;
    struct health_finding *f = add_progress(e, name, s, age_ms);
    if (s->state == METADATA_MIRROR_STOPPING && is_stuck) {
        health_fail(f, "mirror_stop_stuck", HEALTH_NOBODY,
                    "some partitions may still be read-only: bring back their brokers and those of "
                    "__consumer_offsets, and the stop ends by itself");
        f->problem = "mirror_stuck";
    } else if (s->state == METADATA_MIRROR_PROMOTING && is_stuck) {
        health_fail(f, "mirror_promotion_stuck", HEALTH_NOBODY,
                    "neither cluster may be taking writes: remove the cause");
        advise(e, "if the source is lost, see what going on without it costs", "mirror failover",
               name, "--dry-run");
        advise(e, "or give the promotion up", "mirror resume", name, NULL);
        f->problem = "mirror_stuck";
    } else if (s->state == METADATA_MIRROR_PAUSED && is_old) {
        health_warn(f, "mirror_paused", HEALTH_NOBODY, "a failover could lose what is newer");
        advise(e, "end the pause", "mirror resume", name, NULL);
        f->problem = "mirror_behind";
    } else if (s->state < METADATA_MIRROR_PROMOTING && is_old) {
        health_warn(f, "mirror_behind", HEALTH_NOBODY,
                    "a failover could lose what is newer: remove the cause");
        advise(e, "see the options for the address, the credentials and the throttle",
               "mirror alter", name, "--help");
        f->problem = "mirror_behind";
    }
}

/* After a reverse, the log may have records that were never mirrored. */
static bool may_have_tail(const struct wire_mirror_topic *topic)
{
    bool has = false;
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        has |= topic->partitions[i].fork_offset >= 0;
    }
    return has;
}

/* Adds what helps the first failed partition. A recopy comes first if the source has all that the
 * copy should have. Otherwise it loses the most, and comes last. */
static void advise_on_failure(const struct evaluation *e, const char *name, const STATUS *s,
                              const struct health_mirror_tally *failed)
{
    int8_t failure = failed->topic->partitions[failed->partition].failure;
    struct hint recopy = HINT("mirror recopy", .names = {slice_str(name), failed->topic->name});
    bool is_exact = failure == METADATA_MIRROR_MISSED_COMPACTION && s->options.own_retention <= 0 &&
                    !may_have_tail(failed->topic);
    advise(e, "see each cause", "mirror status", name, NULL);
    if (is_exact) {
        health_advise(
            e->report,
            "replace this copy by an exact one, which a failover lacks until it is complete",
            recopy);
    }
    if (failure == METADATA_MIRROR_TAIL_IN_THE_WAY) {
        advise(e, "export the records that were never mirrored, and let the mirror delete them",
               "mirror alter", name, "--accept-loss");
    }
    if (failure == METADATA_MIRROR_OVERTAKEN || failure == METADATA_MIRROR_MISSED_COMPACTION) {
        advise(e,
               arena_printf(e->arena,
                            "%sgo on, although deleted keys and aborted records may then show here",
                            is_exact ? "or " : ""),
               "mirror resume", name, "--accept-loss");
    } else if (failure == METADATA_MIRROR_TAIL_IN_THE_WAY || failure == METADATA_MIRROR_BAD_BYTES) {
        advise(e, "once the cause is gone", "mirror resume", name, NULL);
    }
    if (!is_exact) {
        health_advise(e->report,
                      "if nothing else helps, delete this copy, and with it the records that the "
                      "source no longer has (export those first)",
                      recopy);
    }
}

static void check_partitions(const struct evaluation *e, const char *name, const STATUS *s,
                             const struct health_mirror_sums *sums)
{
    const struct health_mirror_tally *t = &sums->failed;
    if (t->topic != NULL) {
        health_fail(
            health_add(e->report, HEALTH_MIRROR, name,
                       "%" PRId64 " partitions have failed, such as %.*s-%" PRId32 ": %s", t->count,
                       SLICE_ARG(t->topic->name), t->partition,
                       metadata_mirror_failure_text(t->topic->partitions[t->partition].failure)),
            "mirror_failed", HEALTH_NOBODY, "they are not copied any more");
        advise_on_failure(e, name, s, t);
        health_name_problem(e->report, "mirror_failed");
    }
    t = &sums->skipped;
    if (t->topic != NULL) {
        health_warn(health_add(e->report, HEALTH_MIRROR, name,
                               "the source has deleted records of %" PRId64
                               " partitions before they were copied, such as %.*s-%" PRId32
                               " below offset %" PRId64,
                               t->count, SLICE_ARG(t->topic->name), t->partition,
                               t->topic->partitions[t->partition].skipped_to),
                    "mirror_skipped", HEALTH_NOBODY,
                    "that is harmless where an application purges what it has processed, as Kafka "
                    "Streams does. Otherwise raise the source's retention or the throttle");
        advise(e, "then clear this warning", "mirror resume", name, NULL);
        health_name_problem(e->report, "mirror_skipped");
    }
    t = &sums->kept;
    if (t->topic != NULL) {
        health_warn(health_add(e->report, HEALTH_MIRROR, name,
                               "%" PRId64 " partitions keep growing, because they have records "
                               "that were never mirrored, such as %.*s-%" PRId32,
                               t->count, SLICE_ARG(t->topic->name), t->partition),
                    "mirror_keeps_tail", HEALTH_NOBODY, "they grow until the disk is full");
        advise_on_tails(e, name);
    }
}

/* A new checkpoint says nothing about the topics that it leaves out. */
static void check_topics(const struct evaluation *e, const char *name, const STATUS *s,
                         const struct health_mirror_tally *copying)
{
    if (s->omitted_count > 0) {
        health_warn(health_add(e->report, HEALTH_MIRROR, name,
                               "%" PRId32
                               " topics cannot be created or changed here, such as %s: %s",
                               s->omitted_count, printable(e, s->omitted->name),
                               printable(e, s->omitted->reason)),
                    "mirror_omits_topics", HEALTH_NOBODY, "remove the cause");
        struct slice now = s->options.excluded_topics; /* the command replaces the list */
        health_advise(
            e->report, "or exclude them, in addition to the topics that are excluded now",
            HINT("mirror alter", .names = {slice_str(name)},
                 .options = {"--exclude-topics", "REGEX", now.len > 0 ? "--exclude-topics" : NULL,
                             now.len > 0 ? arena_str(e->arena, now) : NULL}));
        health_name_problem(e->report, "mirror_incomplete");
    }
    if (copying->topic != NULL && s->checkpoint_ms >= 0) {
        struct slice problem = copying->topic->problem;
        health_warn(health_add(e->report, HEALTH_MIRROR, name,
                               "%" PRId64 " topics are not in the checkpoint%s, such as %.*s%s%s",
                               copying->count, problem.len > 0 ? "" : " yet",
                               SLICE_ARG(copying->topic->name), problem.len > 0 ? ": " : "",
                               problem.len > 0 ? printable(e, problem) : ""),
                    "mirror_incomplete", HEALTH_NOBODY, "a failover would leave them incomplete");
        advise(e, "see whether their copy advances", "mirror status", name, NULL);
        health_name_problem(e->report, "mirror_incomplete");
    }
}

/* The lowest default that a broker reports, or 0. A mirror's factor cannot exceed the brokers. */
static int64_t default_factor(const struct health_facts *facts)
{
    int64_t factor = 0;
    for (size_t i = 0; i < facts->broker_count; i++) {
        int64_t own = text_digits(
            health_setting_of(facts->brokers[i].settings, "default.replication.factor").value,
            INT32_MAX);
        factor = own > 0 && (factor == 0 || own < factor) ? own : factor;
    }
    return min_i64(factor, (int64_t)health_count_unfenced(facts));
}

static void check_factor(const struct evaluation *e, const char *name, const STATUS *s)
{
    int64_t wanted = default_factor(e->facts);
    if (s->options.replication_factor <= 0 || s->options.replication_factor >= wanted) {
        return;
    }
    health_warn(health_add(e->report, HEALTH_MIRROR, name,
                           "its new topics get %" PRId32 " replica(s), and other topics %" PRId64,
                           s->options.replication_factor, wanted),
                "mirror_few_replicas", HEALTH_NOBODY,
                "its copies survive fewer failures, also after a promotion");
    health_advise(e->report, "raise it for the topics that the mirror creates from now on",
                  HINT("mirror alter", .names = {slice_str(name)},
                       .options = {"--replicas", health_number(e, wanted)}));
}

static void check_stopped(const struct evaluation *e, const char *name, const STATUS *s)
{
    if (s->late_records <= 0) {
        health_add(e->report, HEALTH_MIRROR, name, "stopped");
        return;
    }
    health_warn(health_add(e->report, HEALTH_MIRROR, name,
                           "stopped, but the source has %" PRId64 " offsets that were never copied",
                           s->late_records),
                "mirror_late_writes", HEALTH_NOBODY,
                "if this cluster has taken over, move the producers that still write there, save "
                "those records, and see the way back in docs/operators/mirroring.md. After a mere "
                "trial do not reverse, which "
                "makes the source read-only: "
                "delete the mirror and its topics here, with what was written to them, and create "
                "it again");
    health_name_problem(e->report, "mirror_late_writes");
}

void health_check_mirrors(const struct evaluation *e)
{
    for (size_t i = 0; i < e->facts->mirror_count; i++) {
        const struct health_mirror *mirror = &e->facts->mirrors[i];
        const char *name = arena_str(e->arena, mirror->name);
        if (mirror->status != NULL && mirror->status->state == METADATA_MIRROR_STOPPED) {
            check_stopped(e, name, mirror->status);
        } else if (mirror->status != NULL) {
            struct health_mirror_sums sums = health_mirror_sums(mirror->status);
            check_progress(e, name, mirror->status);
            check_partitions(e, name, mirror->status, &sums);
            check_topics(e, name, mirror->status, &sums.copying);
            check_factor(e, name, mirror->status);
        } else if (mirror->error != ERR_RESOURCE_NOT_FOUND) { /* else it was deleted meanwhile */
            health_add_unchecked(e->report, HEALTH_MIRROR, name, err_text(mirror->error));
        }
    }
}
