/* Which log is compacted next; see cleaner.h.
 *
 * - A follower compacts only segments wholly below the offset that its leader has compacted to, and
 *   keeps markers for at least the leader's delete.retention.ms. Leaders of Apache Kafka and of
 *   releases before 0.3.0 report neither: their followers go by their own settings and confirmed
 *   clock.
 * - A replica that moves to another log directory is compacted after the move. If the broker
 *   restarts before the copy has caught up, the copy starts over.
 * - A full disk ends a round, which is retried later.
 * - If broker defaults put min.compaction.lag.ms above max.compaction.lag.ms, the minimum wins. */
#include "broker/cleaner/cleaner.h"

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

struct broker_cleaner {
    struct broker *broker;
    struct cleaner_rounds rounds;
    struct net_timer timer; /* the next look, or the next part of one */
    size_t at;              /* how far the look has come */
    double ratio;           /* the best so far; negative: none is due */
    struct uuid topic_id;
    int32_t index;
};

static int threads(const struct broker *broker)
{
    return settings_int(broker->settings, "log.cleaner.threads");
}

static void look_later(struct broker_cleaner *cleaner)
{
    net_timer_set(&cleaner->timer,
                  max_i64(settings_long(cleaner->broker->settings, "log.cleaner.backoff.ms"), 1));
}

static void maybe_roll_coordinator(struct replica *r)
{
    int64_t records = store_log_end_offset(r->log) - store_log_active_base(r->log);
    if (broker_topic_is_internal(slice_str(r->topic)) && records >= COORDINATOR_ACTIVE_RECORDS) {
        replica_roll(r, NULL);
    }
}

/* Who is compacted loses old segments here, as those are left alone during a round. */
static void look_at(struct broker_cleaner *cleaner, struct replica *r)
{
    struct clean_range range;
    replica_retain(r);
    if (!replica_may_compact(r)) {
        return;
    }
    maybe_roll_coordinator(r);
    enum err e = replica_compact_range(r, &range);
    if (e != ERR_NONE) {
        log_warn(r->broker->log, "cleaner", "log could not be scanned", "partition=%s-%d error=%s",
                 r->topic, r->index, err_name(e));
    } else if (range.is_due && range.ratio > cleaner->ratio) {
        cleaner->ratio = range.ratio;
        cleaner->topic_id = r->topic_id;
        cleaner->index = r->index;
    }
}

/* All were looked at. As long as there are threads for others it looks again. */
static void choose(struct broker_cleaner *cleaner)
{
    struct clean_range range;
    struct replica *r = cleaner->ratio < 0
                            ? NULL
                            : broker_replica(cleaner->broker, cleaner->topic_id, cleaner->index);
    if (r == NULL || !replica_may_compact(r) || replica_compact_range(r, &range) != ERR_NONE ||
        !range.is_due) {
        look_later(cleaner);
        return;
    }
    cleaner_round_begin(&cleaner->rounds, r, &range);
    if (cleaner->rounds.count < threads(cleaner->broker)) {
        net_timer_set(&cleaner->timer, PAUSE_MS);
    }
}

static void look(void *arg)
{
    struct broker_cleaner *cleaner = arg;
    if (cleaner->rounds.count >= threads(cleaner->broker)) {
        look_later(cleaner);
        return;
    }
    if (cleaner->at == 0) {
        cleaner->ratio = -1;
    }
    for (int logs = 0, passed = 0; logs < LOGS_MAX && passed < PASSED_MAX; passed++) {
        struct replica *r = broker_replicas_next(cleaner->broker, &cleaner->at);
        if (r == NULL) {
            cleaner->at = 0;
            choose(cleaner);
            return;
        }
        if (!r->compaction.running && replica_may_compact(r)) {
            look_at(cleaner, r);
            logs++;
        }
    }
    net_timer_set(&cleaner->timer, PAUSE_MS);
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
        int64_t backoff_ms = settings_long(broker->settings, "log.cleaner.backoff.ms");
        if (!net_timer_is_set(&cleaner->timer) ||
            net_timer_due_ms(&cleaner->timer) - net_now_ms(broker->loop) > backoff_ms) {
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
        mem_free(cleaner);
    }
}
