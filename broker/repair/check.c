/* See check.h. */
#include "broker/repair/check.h"

#include "base/mem.h"
#include "broker/replica/log/flush.h"

enum {
    SLICE_BYTES = 4 << 20,
    SLICE_BYTES_MIN = 16 << 10, /* also what a smaller segment counts as */
    SLICES_A_SECOND = 4,
    PAUSE_MS = 100,
    LOGGED_RANGES_MAX = 16
};

struct repair_check {
    struct broker_repairs *repairs;
    struct uuid topic_id;
    int32_t index;
    struct store_verify *verify;
    struct broker_throttle *throttle;
    struct net_timer pause;  /* not set: a thread has it */
    repair_checked_fn *done; /* NULL: cancelled */
    void *arg;
    uint64_t slice; /* to be read; then, what was read */
    uint64_t bytes;
};

/* A crash between a deletion and its checkpoint leaves this, so it is no sign of a bad disk. */
static bool is_missing_beginning(const struct replica *r,
                                 const struct store_damaged_segment *damage)
{
    const struct store_damage *range = &damage->ranges[0];
    return range->end_position == 0 && range->to > range->from &&
           replica_intact_from(r, store_log_start_offset(r->log)) >= damage->end;
}

static void log_ranges(const struct replica *r, const struct store_damaged_segment *damage)
{
    for (size_t i = 0; i < min_size(damage->count, LOGGED_RANGES_MAX); i++) {
        const struct store_damage *range = &damage->ranges[i];
        log_error(r->broker->log, "replica", "log is damaged",
                  "partition=%s-%d offset=%" PRId64 " dir=%s end_offset=%" PRId64
                  " segment=%" PRId64 " position=%" PRIu32 " reason=\"%s\"",
                  r->topic, r->index, range->from, store_log_dir(r->log), range->to, damage->base,
                  range->position, range->reason);
    }
}

void repair_report(struct replica *r, const struct store_damaged_segment *damage)
{
    struct broker_repairs *repairs = r->broker->repairs;
    if (is_missing_beginning(r, damage)) {
        log_warn(r->broker->log, "replica", "the first segments of the log are missing",
                 "partition=%s-%d offset=%" PRId64 " dir=%s end_offset=%" PRId64, r->topic,
                 r->index, damage->ranges[0].from, store_log_dir(r->log), damage->end);
    } else {
        log_ranges(r, damage);
        repairs->stats.found_segments++;
    }
    struct replica_damage *d = replica_damage_enlist(r);
    d->damaged = true;
    d->unrepairable = false;
    d->found_ms = net_now_ms(r->broker->loop);
    d->retry.at_ms = 0;
    repairs->damage_changed = true;
    net_timer_set(&repairs->timer, 0);
    r->broker->tell(r->broker, BROKER_NEWS_HEARTBEAT, NULL);
}

static void free_check(struct repair_check *check)
{
    net_timer_stop(&check->pause);
    store_verify_free(check->verify);
    mem_free(check);
}

static struct store_damaged_segment damage_in(const struct replica *r, int64_t base)
{
    struct store_damaged_segment found = store_log_damage(r->log, base);
    return found.base == base ? found : (struct store_damaged_segment){0};
}

static void apply(struct replica *r, struct store_verify *verify, struct repair_checked *result)
{
    int64_t base = store_verify_base(verify);
    uint32_t known = damage_in(r, base).count;
    enum err e = store_log_verified(r->log, verify);
    if (e == ERR_IO) {
        replica_offline(r, store_failure("a segment cannot be read", e).text);
    }
    if (e != ERR_NONE) {
        return;
    }
    if (store_verify_has_rebuilt_indexes(verify)) {
        replica_flush_soon(r, 0);
    }
    result->replica = r;
    result->damage = damage_in(r, base);
    if (result->damage.count > known) {
        repair_report(r, &result->damage);
    }
}

static void read_slice(void *arg)
{
    struct repair_check *check = arg;
    check->slice = store_verify_run(check->verify, check->slice);
}

static void slice_read(void *arg)
{
    struct repair_check *check = arg;
    struct broker *broker = check->repairs->broker;
    if (check->done == NULL) {
        free_check(check);
        return;
    }
    check->bytes += check->slice;
    check->repairs->stats.scrubbed_bytes += check->slice;
    if (check->throttle != NULL) {
        broker_throttle_take(check->throttle, (int64_t)max_size(check->slice, SLICE_BYTES_MIN),
                             net_now_ms(broker->loop));
    }
    struct replica *r = broker_replica(broker, check->topic_id, check->index);
    if (r != NULL && !store_verify_is_done(check->verify)) {
        net_timer_set(&check->pause, 0);
        return;
    }
    struct repair_checked result = {.verify = check->verify, .bytes = check->bytes};
    if (r != NULL && replica_is_online(r)) {
        apply(r, check->verify, &result);
    }
    if (check->done != NULL) {
        check->done(check->arg, &result);
    }
    free_check(check);
}

static void next_slice(void *arg)
{
    struct repair_check *check = arg;
    struct broker_throttle *throttle = check->throttle;
    if (throttle != NULL &&
        broker_throttle_exceeded(throttle, net_now_ms(check->repairs->broker->loop))) {
        net_timer_set(&check->pause, PAUSE_MS);
        return;
    }
    size_t share = throttle == NULL ? SLICE_BYTES : (size_t)throttle->rate / SLICES_A_SECOND;
    check->slice = max_size(SLICE_BYTES_MIN, min_size(SLICE_BYTES, share));
    repair_work(check->repairs, read_slice, slice_read, check);
}

struct repair_check *repair_check_start(struct replica *r, int64_t offset,
                                        struct broker_throttle *throttle, repair_checked_fn *done,
                                        void *arg)
{
    struct repair_check *check = MEM_NEW(struct repair_check);
    *check =
        (struct repair_check){.repairs = r->broker->repairs,
                              .topic_id = r->topic_id,
                              .index = r->index,
                              .verify = store_verify_new(r->log, offset, replica_is_gapless(r)),
                              .throttle = throttle,
                              .done = done,
                              .arg = arg};
    net_timer_init(&check->pause, r->broker->loop, next_slice, check);
    next_slice(check);
    return check;
}

void repair_check_cancel(struct repair_check *check)
{
    if (check != NULL && net_timer_is_set(&check->pause)) {
        free_check(check);
    } else if (check != NULL) {
        check->done = NULL;
    }
}
