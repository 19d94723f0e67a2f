/* One pass of the scrub; see scrub.h. */
#include "broker/repair/scrub.h"

#include <stdlib.h>

#include "broker/replica/replicas.h"

enum { RETRY_MS = 200 };

/* Descending, by replica. */
static int compare(const void *a, const void *b)
{
    const struct scrub_position *x = a;
    const struct scrub_position *y = b;
    if (x->topic_id.hi != y->topic_id.hi) {
        return x->topic_id.hi < y->topic_id.hi ? 1 : -1;
    }
    if (x->topic_id.lo != y->topic_id.lo) {
        return x->topic_id.lo < y->topic_id.lo ? 1 : -1;
    }
    return (x->index < y->index) - (x->index > y->index);
}

static void list_replicas(struct scrub *scrub)
{
    size_t at = 0;
    for (struct replica *r; (r = broker_replicas_next(scrub->repairs->broker, &at)) != NULL;) {
        struct scrub_position start = {r->topic_id, r->index, 0};
        int order = compare(&start, &scrub->position);
        if (order <= 0 && (uuid_is_zero(scrub->only) || uuid_eq(scrub->only, r->topic_id))) {
            buf_put(&scrub->todo, order == 0 ? &scrub->position : &start, sizeof start);
        }
    }
    if (scrub->todo.len > 0) {
        qsort(scrub->todo.data, scrub->todo.len / sizeof scrub->position, sizeof scrub->position,
              compare);
    }
    scrub->listed = true;
}

static void checked(void *arg, const struct repair_checked *result)
{
    struct scrub *scrub = arg;
    scrub->check = NULL;
    net_timer_set(&scrub->timer, result->replica == NULL ? RETRY_MS : 0);
    if (result->replica != NULL) {
        scrub->bytes += result->bytes;
        scrub->position.offset = store_verify_end(result->verify);
        scrub->progress(scrub, result);
    }
}

/* False: nothing is left to do for the current replica. */
static bool continue_replica(struct scrub *scrub)
{
    const struct scrub_position *at = &scrub->position;
    struct replica *r = broker_replica(scrub->repairs->broker, at->topic_id, at->index);
    if (r != NULL && replica_is_busy(r)) {
        net_timer_set(&scrub->timer, RETRY_MS);
        return true;
    }
    if (r == NULL || !replica_is_online(r)) {
        scrub->offline_replicas += r != NULL;
        return false;
    }
    int64_t offset = max_i64(at->offset, store_log_start_offset(r->log));
    scrub->end_offset = min_i64(scrub->end_offset, store_log_end_offset(r->log));
    if (offset >= scrub->end_offset) {
        scrub->replicas++;
        return false;
    }
    scrub->check = repair_check_start(r, offset, &scrub->repairs->throttle, checked, scrub);
    return true;
}

static void step(void *arg)
{
    struct scrub *scrub = arg;
    if (!broker_replicas_are_open(scrub->repairs->broker)) {
        net_timer_set(&scrub->timer, RETRY_MS);
        return;
    }
    if (!scrub->listed) {
        list_replicas(scrub);
    }
    while (scrub->end_offset < 0 || !continue_replica(scrub)) {
        if (scrub->todo.len == 0) {
            scrub_stop(scrub);
            scrub->progress(scrub, NULL);
            return;
        }
        scrub->todo.len -= sizeof scrub->position;
        memcpy(&scrub->position, scrub->todo.data + scrub->todo.len, sizeof scrub->position);
        scrub->end_offset = INT64_MAX;
    }
}

void scrub_start(struct scrub *scrub, struct broker_repairs *repairs, struct uuid topic_id)
{
    *scrub = (struct scrub){.progress = scrub->progress,
                            .position = scrub->position,
                            .running = true,
                            .repairs = repairs,
                            .only = topic_id,
                            .end_offset = -1};
    net_timer_init(&scrub->timer, repairs->broker->loop, step, scrub);
    net_timer_set(&scrub->timer, 0);
}

void scrub_stop(struct scrub *scrub)
{
    if (scrub->running) {
        scrub->running = false;
        net_timer_stop(&scrub->timer);
        repair_check_cancel(scrub->check);
        buf_fini(&scrub->todo);
    }
}

struct wire_damaged_range
scrub_describe_range(const struct replica *r, const struct store_damage *range, struct arena *arena)
{
    return (struct wire_damaged_range){.topic = arena_dup(arena, slice_str(r->topic)),
                                       .partition = r->index,
                                       .first_offset = range->from,
                                       .end_offset = range->to,
                                       .reason = slice_str(range->reason)};
}
