/* Which suspicion is verified next, and which segment is repaired; see repair.h. */
#include "base/mem.h"
#include "broker/link/peers.h"
#include "broker/repair/attempt.h"
#include "broker/repair/check.h"
#include "broker/repair/scrub.h"
#include "broker/repair/served.h"
#include "broker/replica/log/cut.h"
#include "proto/kafka/wire.h"
#include "raft/node/scrub.h"
#include "base/hint.h"

enum {
    TICK_MS = 250,
    QUIET_MS = 60000,
    JOIN_MS = 30000,  /* for a replica to join the ISR, before it is reported as unrepairable */
    SETTLE_MS = 1000, /* the same for the hand-over, during which peers refuse the fetch */
    BACKOFF_MAX_MS = 5000,
    RETRY_BYTES_PER_MS = 2048 /* rounds that keep failing read no faster than this */
};

/* ---- suspicions ---- */

static void suspicion_checked(void *arg, const struct repair_checked *result)
{
    struct broker_repairs *repairs = arg;
    struct replica *r = result->replica;
    repairs->check = NULL;
    net_timer_set(&repairs->timer, r == NULL ? TICK_MS : 0);
    if (r == NULL || r->damage == NULL || !r->damage->suspicion.pending) {
        return;
    }
    struct replica_damage *d = r->damage;
    d->suspicion.of_disk &=
        result->damage.count == 0 && !store_verify_has_rebuilt_indexes(result->verify);
    d->suspicion.next = store_verify_end(result->verify);
    /* A read passes the gaps of compaction, and may have failed in a later segment. */
    if (store_verify_batches_end(result->verify) < d->suspicion.to &&
        store_verify_base(result->verify) < store_log_active_base(r->log)) {
        return;
    }
    d->suspicion.pending = false;
    d->suspicion.quiet_until_ms = net_now_ms(r->broker->loop) + QUIET_MS;
    if (d->suspicion.of_disk) {
        err_set_errno(d->suspicion.error_number);
        replica_offline(r, store_failure("a log cannot be read", ERR_IO).text);
    }
}

/* ---- repairs ---- */

/* Producer state that was loaded around a damaged range is incomplete. Only a follower can give up
 * its log to load it again, so until then the replica counts as damaged. */
static void finish_repair(struct replica *r)
{
    struct replica_damage *d = r->damage;
    if (store_log_skipped_from(r->log) != INT64_MAX && r->part.state.replicas_count > 1) {
        if (r->part.role == PARTITION_ROLE_FOLLOWER && replica_queue_first(r) == NULL &&
            !replica_has_uncounted(r)) {
            replica_reload_producers(r);
        }
        return;
    }
    log_info(r->broker->log, "repair", "log is intact again", "partition=%s-%d", r->topic,
             r->index);
    *d = (struct replica_damage){
        .replica = r, .node = d->node, .suspicion = d->suspicion, .replaced = d->replaced};
    d->suspicion.quiet_until_ms = 0;
    r->compaction.impossible = false;
    r->broker->repairs->damage_changed = true;
    r->broker->tell(r->broker, BROKER_NEWS_HEARTBEAT, NULL);
}

/* Each damaged segment has had an attempt, and some damage is left. */
static void end_round(struct replica *r, int64_t now_ms)
{
    struct replica_damage *d = r->damage;
    if (d->retry.failure != NULL && !d->unrepairable && now_ms - d->found_ms >= SETTLE_MS) {
        d->unrepairable = true;
        struct arena arena = {0};
        struct slice partition = slice_str(arena_printf(&arena, "%s:%d", r->topic, r->index));
        log_error(r->broker->log, "repair", "damaged log is kept and cannot be repaired now",
                  "partition=%s-%d offset=%" PRId64 " reason=\"%s\" hint=\"if no replica has the "
                  "records, give them up for good: %s\"",
                  r->topic, r->index, store_log_damage(r->log, 0).ranges[0].from, d->retry.failure,
                  hint_text(&arena, HINT("log repair", .names = {partition},
                                         .options = {"--accept-loss"})));
        arena_fini(&arena);
    }
    int64_t most_ms = max_i64(BACKOFF_MAX_MS, (int64_t)d->retry.bytes / RETRY_BYTES_PER_MS);
    d->retry.backoff_ms = min_i64(2 * d->retry.backoff_ms + TICK_MS, most_ms);
    d->retry.at_ms = now_ms + d->retry.backoff_ms;
    d->retry.next = 0;
    d->retry.bytes = 0;
    d->retry.failure = NULL;
}

static void maybe_repair(struct replica *r)
{
    struct replica_damage *d = r->damage;
    int64_t now_ms = net_now_ms(r->broker->loop);
    struct store_damaged_segment first = store_log_damage(r->log, 0);
    struct repair_loss *loss = repair_loss_of(r);
    if (first.count == 0) {
        if (loss != NULL) {
            list_remove(&loss->node);
        }
        finish_repair(r);
        return;
    }
    if (loss != NULL) { /* in order, as a transaction's ending depends on all before it */
        repair_attempt_start(r, first.base);
        return;
    }
    if (d->retry.partition_epoch != r->part.state.partition_epoch ||
        d->retry.log_start != store_log_start_offset(r->log)) {
        d->retry.partition_epoch = r->part.state.partition_epoch;
        d->retry.log_start = store_log_start_offset(r->log);
        d->retry.at_ms = 0;
        d->retry.backoff_ms = 0;
        d->retry.prefix_end = 0;
    }
    bool joins = !partition_in_isr(&r->part, r->broker->id) && now_ms - d->found_ms < JOIN_MS;
    if (now_ms < d->retry.at_ms || joins) {
        return;
    }
    struct store_damaged_segment next = store_log_damage(r->log, d->retry.next);
    if (next.count == 0) {
        end_round(r, now_ms);
    } else {
        d->retry.next = next.end;
        repair_attempt_start(r, next.base);
    }
}

static void tick(void *arg)
{
    struct broker_repairs *repairs = arg;
    struct list *list = broker_damage_list(repairs->broker);
    struct list *served = NULL;
    LIST_EACH(node, list)
    {
        struct replica_damage *d = LIST_ENTRY(node, struct replica_damage, node);
        struct replica *r = d->replica;
        if (!replica_is_online(r) || replica_is_busy(r)) {
            continue;
        }
        if (d->suspicion.pending && repairs->check == NULL) {
            repairs->check =
                repair_check_start(r, d->suspicion.next, NULL, suspicion_checked, repairs);
        }
        if (d->damaged && repairs->attempt == NULL) {
            maybe_repair(r);
            served = repairs->attempt == NULL ? NULL : node;
        }
        if (!d->damaged && !d->suspicion.pending) {
            list_remove(node);
        } else {
            net_timer_set(&repairs->timer, TICK_MS);
        }
    }
    if (served != NULL) { /* the others come first next time */
        list_remove(served);
        list_add_tail(list, served);
    }
    if (repairs->damage_changed) {
        repairs->damage_changed = false;
        scrub_schedule_save(repairs->schedule);
    }
}

/* Damage that the log has found by itself: when it was opened, truncated or flushed. */
static void report_known(struct replica *r)
{
    if (!replica_is_damaged(r)) {
        for (struct store_damaged_segment seg = store_log_damage(r->log, 0); seg.count > 0;
             seg = store_log_damage(r->log, seg.end)) {
            repair_report(r, &seg);
        }
    }
}

void broker_repairs_notify(struct replica *r, enum broker_news news)
{
    struct broker_repairs *repairs = r->broker->repairs;
    if (repairs == NULL) {
        return;
    }
    if (news == BROKER_NEWS_GOES) {
        repair_attempt_forget(repairs, r);
    } else if (news == BROKER_NEWS_READY && replica_is_online(r)) {
        scrub_schedule_recall(repairs->schedule, r);
        report_known(r);
    } else if (news == BROKER_NEWS_DAMAGE && replica_is_online(r)) {
        report_known(r);
    }
    if (r->damage != NULL && !list_empty(&r->damage->node)) {
        net_timer_set(&repairs->timer, 0);
    }
}

/* ---- reports ---- */

struct broker_repair_stats broker_repair_stats(const struct broker *broker)
{
    if (broker->repairs == NULL) {
        return (struct broker_repair_stats){0};
    }
    struct broker_repair_stats stats = broker->repairs->stats;
    LIST_EACH(node, broker_damage_list(broker))
    {
        const struct replica_damage *d = LIST_ENTRY(node, struct replica_damage, node);
        stats.damaged_replicas += d->damaged;
        stats.unrepairable_replicas += d->unrepairable;
    }
    return stats;
}

void broker_repairs_describe(const struct broker *broker, struct arena *arena,
                             struct wire_describe_broker_stats_response *response)
{
    response->damaged_replicas = broker_repair_stats(broker).damaged_replicas;
    if (response->damaged_replicas == 0) {
        return;
    }
    response->damage =
        ARENA_ARRAY(arena, (size_t)response->damaged_replicas, struct wire_damaged_range);
    LIST_EACH(node, broker_damage_list(broker))
    {
        const struct replica *r = LIST_ENTRY(node, struct replica_damage, node)->replica;
        const struct store_damage *first = replica_is_damaged(r) && replica_is_online(r)
                                               ? store_log_damage(r->log, 0).ranges
                                               : NULL;
        if (first != NULL) {
            response->damage[response->damage_count++] = scrub_describe_range(r, first, arena);
        }
    }
}

/* ---- start and stop ---- */

void broker_repairs_start(struct broker *broker)
{
    struct broker_repairs *repairs = MEM_NEW(struct broker_repairs);
    broker->repairs = repairs;
    repairs->broker = broker;
    repairs->peers = broker_peers_new(broker, "repair");
    list_init(&repairs->requests);
    list_init(&repairs->losses);
    net_timer_init(&repairs->timer, broker->loop, tick, repairs);
    repairs->schedule = scrub_schedule_new(repairs);
    broker_repairs_configure(broker);
}

void broker_repairs_configure(struct broker *broker)
{
    struct broker_repairs *repairs = broker->repairs;
    if (repairs != NULL) {
        int64_t rate = settings_long(broker->settings, "craft.log.scrub.bytes.per.second");
        broker_throttle_set_rate(&repairs->throttle, rate);
        broker_throttle_set_rate(&repairs->served_throttle, rate);
        scrub_schedule_configure(repairs->schedule);
    }
    if (repairs != NULL && broker->node != NULL) {
        node_scrub_configure(broker->node,
                             settings_long(broker->settings, "craft.log.scrub.interval.ms"));
    }
}

void broker_repairs_stop(struct broker *broker)
{
    struct broker_repairs *repairs = broker->repairs;
    if (repairs == NULL) {
        return;
    }
    broker->repairs = NULL;
    repairs->stops = true;
    net_timer_stop(&repairs->timer);
    repair_check_cancel(repairs->check);
    repair_attempt_cancel(repairs);
    scrub_requests_free(repairs);
    scrub_schedule_stop(repairs->schedule);
    net_work_queue_free(repairs->threads);
    scrub_schedule_free(repairs->schedule);
    served_connections_free(repairs);
    repair_attempt_free(repairs);
    broker_peers_free(repairs->peers);
    mem_free(repairs);
}
