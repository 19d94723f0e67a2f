/* Which log is compacted next; see cleaner.h.
 *
 * - A scan of all logs lists those that are due, the dirtiest first. Rounds go through that list,
 *   and through it again for logs that need several. Scans are log.cleaner.backoff.ms apart.
 * - A follower compacts only segments wholly below the offset that its leader has compacted to, and
 *   keeps markers for at least the leader's delete.retention.ms. Leaders of Apache Kafka and of
 *   releases before 0.3.0 report neither: their followers go by their own settings and confirmed
 *   clock.
 * - A replica that moves to another log directory is compacted after the move. If the broker
 *   restarts before the copy has caught up, the copy starts over.
 * - A full disk ends a round, which is retried later.
 * - If broker defaults put min.compaction.lag.ms above max.compaction.lag.ms, the minimum wins. */
#include "broker/cleaner/cleaner.h"

#include <stdlib.h>

#include "base/mem.h"
#include "broker/cleaner/round.h"
#include "broker/replica/log/trim.h"
#include "broker/replica/log/append.h"
#include "broker/replica/replicas.h"

/* Some microseconds each on the loop, with room for other work between the turns. Logs that are not
 * compacted are only passed by: they are most, and must not wake an idle broker one by one. */
enum { LOGS_MAX = 64, PASSED_MAX = 8192, PAUSE_MS = 1 };

/* Who takes a coordinator over reads its whole log, in which the active segment is as it was
 * written: that one is closed after so many records, for which he needs 50 ms. */
enum { COORDINATOR_ACTIVE_RECORDS = 100000 };

/* A list that is not finished by then is made again, so that a dirtier log does not wait for it. */
enum { LIST_AGE_MS_MAX = 15000 };

struct candidate {
    double ratio;
    size_t rank; /* in the scan: it orders equal ratios */
    struct uuid topic_id;
    int32_t index;
};

struct broker_cleaner {
    struct broker *broker;
    struct cleaner_rounds rounds;
    struct net_timer timer; /* the next step */
    size_t at;              /* how far the scan has come; 0: none is under way */
    int64_t scanned_ms;     /* when the last one ended */
    struct buf list;        /* struct candidate */
    size_t next;            /* in the list */
    size_t kept;            /* so many before `next` were due, and have moved to the front */
};

static int threads(const struct broker *broker)
{
    return settings_int(broker->settings, "log.cleaner.threads");
}

static int64_t backoff_ms(const struct broker_cleaner *cleaner)
{
    return max_i64(settings_long(cleaner->broker->settings, "log.cleaner.backoff.ms"), 1);
}

static void look_later(struct broker_cleaner *cleaner)
{
    net_timer_set(&cleaner->timer, backoff_ms(cleaner));
}

static size_t list_count(const struct broker_cleaner *cleaner)
{
    return cleaner->list.len / sizeof(struct candidate);
}

/* The next pass is over the first `count` candidates. */
static void rewind_list(struct broker_cleaner *cleaner, size_t count)
{
    cleaner->list.len = count * sizeof(struct candidate);
    cleaner->next = 0;
    cleaner->kept = 0;
}

static void maybe_roll_coordinator(struct replica *r)
{
    int64_t records = store_log_end_offset(r->log) - store_log_active_base(r->log);
    if (broker_topic_is_internal(slice_str(r->topic)) && records >= COORDINATOR_ACTIVE_RECORDS) {
        replica_roll(r, NULL);
    }
}

/* Who is compacted loses old segments here, as those are left alone during a round. */
static bool is_due(struct replica *r, struct clean_range *range)
{
    replica_retain(r);
    if (!replica_may_compact(r)) {
        return false;
    }
    maybe_roll_coordinator(r);
    enum err e = replica_compact_range(r, range);
    if (e != ERR_NONE) {
        log_warn(r->broker->log, "cleaner", "log could not be scanned",
                 "partition=%s-%d error=%s reason=\"%s\"", r->topic, r->index, err_name(e),
                 store_cause(e));
    }
    return e == ERR_NONE && range->is_due;
}

static int compare_candidates(const void *a, const void *b)
{
    const struct candidate *x = a;
    const struct candidate *y = b;
    int order = (x->ratio < y->ratio) - (x->ratio > y->ratio);
    return order != 0 ? order : (x->rank > y->rank) - (x->rank < y->rank);
}

/* True: the list is complete. */
static bool continue_scan(struct broker_cleaner *cleaner)
{
    if (cleaner->at == 0) {
        rewind_list(cleaner, 0);
    }
    for (int logs = 0, passed = 0; logs < LOGS_MAX && passed < PASSED_MAX; passed++) {
        struct clean_range range = {0};
        struct replica *r = broker_replicas_next(cleaner->broker, &cleaner->at);
        if (r == NULL) {
            cleaner->at = 0;
            cleaner->scanned_ms = net_now_ms(cleaner->broker->loop);
            if (list_count(cleaner) > 1) {
                qsort(cleaner->list.data, list_count(cleaner), sizeof(struct candidate),
                      compare_candidates);
            }
            return true;
        }
        if (!replica_may_compact(r)) {
            continue;
        }
        logs++;
        if (r->compaction.running || is_due(r, &range)) {
            struct candidate found = {range.ratio, cleaner->at, r->topic_id, r->index};
            buf_put(&cleaner->list, &found, sizeof found);
            if (!r->compaction.running) {
                cleaner_round_announce(r, &range);
            }
        }
    }
    return false;
}

/* Begins at most one round. False: every log that is left in the list has one. */
static bool continue_pass(struct broker_cleaner *cleaner)
{
    struct candidate *list = (void *)cleaner->list.data;
    for (int logs = 0; logs < LOGS_MAX; logs++) {
        if (cleaner->next == list_count(cleaner)) {
            bool has_idle = cleaner->kept > (size_t)cleaner->rounds.count;
            rewind_list(cleaner, cleaner->kept);
            return has_idle;
        }
        struct clean_range range;
        struct candidate c = list[cleaner->next++];
        struct replica *r = broker_replica(cleaner->broker, c.topic_id, c.index);
        if (r == NULL || !replica_may_compact(r)) {
            continue;
        }
        if (r->compaction.running) {
            list[cleaner->kept++] = c;
        } else if (is_due(r, &range)) {
            list[cleaner->kept++] = c;
            cleaner->rounds.has_more = cleaner->next < list_count(cleaner);
            cleaner_round_begin(&cleaner->rounds, r, &range);
            break;
        }
    }
    return true;
}

static int64_t time_to_scan_ms(const struct broker_cleaner *cleaner)
{
    int64_t age_ms = net_now_ms(cleaner->broker->loop) - cleaner->scanned_ms;
    return max_i64(backoff_ms(cleaner), cleaner->next > 0 ? LIST_AGE_MS_MAX : 0) - age_ms;
}

static void look(void *arg)
{
    struct broker_cleaner *cleaner = arg;
    if (cleaner->rounds.count >= threads(cleaner->broker)) {
        look_later(cleaner);
        return;
    }
    net_timer_set(&cleaner->timer, PAUSE_MS); /* first, as a round that fails at once backs off */
    bool scans = cleaner->at > 0 || time_to_scan_ms(cleaner) <= 0;
    if ((!scans || continue_scan(cleaner)) && !continue_pass(cleaner)) {
        net_timer_set(&cleaner->timer, max_i64(time_to_scan_ms(cleaner), PAUSE_MS));
    }
}

static void round_ended(struct cleaner_rounds *rounds, bool failed)
{
    struct broker_cleaner *cleaner = container_of(rounds, struct broker_cleaner, rounds);
    if (failed) {
        look_later(cleaner);
    } else {
        net_timer_set(&cleaner->timer, 0);
    }
}

void broker_cleaner_start(struct broker *broker)
{
    if (!settings_bool(broker->settings, "log.cleaner.enable")) {
        return;
    }
    struct broker_cleaner *cleaner = MEM_NEW(struct broker_cleaner);
    broker->cleaner = cleaner;
    cleaner->broker = broker;
    cleaner->scanned_ms = net_now_ms(broker->loop);
    cleaner->rounds = (struct cleaner_rounds){.broker = broker, .ended = round_ended};
    list_init(&cleaner->rounds.list);
    net_timer_init(&cleaner->timer, broker->loop, look, cleaner);
    broker_cleaner_configure(broker);
}

void broker_cleaner_configure(struct broker *broker)
{
    struct broker_cleaner *cleaner = broker->cleaner;
    if (cleaner != NULL) {
        double rate = settings_double(broker->settings, "log.cleaner.io.max.bytes.per.second");
        broker_throttle_set_rate(&cleaner->rounds.throttle,
                                 rate >= (double)INT64_MAX ? INT64_MAX : max_i64(1, (int64_t)rate));
        if (!net_timer_is_set(&cleaner->timer) ||
            net_timer_due_ms(&cleaner->timer) - net_now_ms(broker->loop) > backoff_ms(cleaner)) {
            look_later(cleaner);
        }
    }
}

void broker_cleaner_forget(struct replica *r)
{
    if (r->broker->cleaner != NULL) {
        cleaner_rounds_forget(&r->broker->cleaner->rounds, r);
    }
}

void broker_cleaner_stop(struct broker *broker)
{
    struct broker_cleaner *cleaner = broker->cleaner;
    if (cleaner != NULL) {
        broker->cleaner = NULL;
        net_timer_stop(&cleaner->timer);
        cleaner_rounds_end(&cleaner->rounds);
        buf_fini(&cleaner->list);
        mem_free(cleaner);
    }
}
