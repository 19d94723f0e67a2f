/* The download before a rebuild: see rebuild.h. */
#include "broker/tiered/rebuild.h"

#include "base/mem.h"
#include "broker/replica/log/rebuild.h"
#include "broker/replica/log/remote.h"
#include "broker/tiered/tiered.h"

enum { RETRY_MS = 1000 /* after a failed download */, BUSY_MS = 10 };

struct tiered_rebuild {
    struct replica *replica;
    struct tiered_wait wait;
    struct net_timer timer;
    bool pointer_changed;
    bool failing; /* which is logged once */
};

static void rebuild_free(struct replica *r)
{
    struct tiered_rebuild *rb = r->rebuild.download;
    if (rb != NULL) {
        list_remove(&rb->wait.node);
        net_timer_stop(&rb->timer);
        mem_free(rb);
        r->rebuild.download = NULL;
    }
}

static enum err last_state(struct tiered_rebuild *rb, const struct remote_state **out)
{
    static const struct remote_state nothing = {0};
    const struct replica *r = rb->replica;
    const struct metadata_remote *pointer = replica_remote_part(r);
    struct tiered_cache *cache = broker_tiered_cache(r->broker);
    *out = &nothing;
    if (pointer == NULL) {
        return ERR_NONE;
    }
    if (cache == NULL) {
        return ERR_CONFIG;
    }
    struct tiered_position last = {.partition = tiered_partition(r),
                                   .manifest = pointer->manifest,
                                   .offset = pointer->end_offset - 1};
    struct remote_segment segment;
    const struct remote_footer *footer;
    TRY(tiered_cache_find(cache, &last, &rb->wait, &segment));
    if (segment.end_offset != pointer->end_offset) {
        return ERR_CORRUPT;
    }
    TRY(tiered_cache_footer(cache, &last.partition, &segment, &rb->wait, &footer));
    *out = &footer->state;
    return ERR_NONE;
}

static void failed(struct tiered_rebuild *rb, enum err e)
{
    struct replica *r = rb->replica;
    r->traffic->counts.rebuilds++;
    r->traffic->counts.rebuild_errors++;
    if (!rb->failing) {
        log_warn(r->broker->log, "tiered", "the replica is offline until it can read the store",
                 "partition=%s-%d leader=%d end=%" PRId64 " remote_end=%" PRId64 " reason=\"%s\"",
                 r->topic, r->index, r->part.state.leader, r->part.log_end_offset,
                 r->remote->pointer.end_offset,
                 r->broker->objects == NULL ? "no object store is configured on this broker"
                                            : err_text(e));
    }
    rb->failing = true;
    net_timer_set(&rb->timer, RETRY_MS);
}

static void step(void *arg)
{
    struct tiered_rebuild *rb = arg;
    struct replica *r = rb->replica;
    list_remove(&rb->wait.node);
    if (rb->pointer_changed) {
        rb->pointer_changed = false;
        replica_rebuild_check(r);
    }
    if (!replica_rebuild_is_wanted(r)) {
        rebuild_free(r);
        return;
    }
    const struct remote_state *state;
    enum err e = last_state(rb, &state);
    if (e == ERR_WOULD_BLOCK) {
        return;
    }
    if (e != ERR_NONE) {
        failed(rb, e);
    } else if (replica_rebuild(r, state)) {
        r->traffic->counts.rebuilds++;
        rebuild_free(r);
    } else {
        net_timer_set(&rb->timer, BUSY_MS);
    }
}

static void on_downloaded(struct tiered_wait *wait)
{
    net_timer_set(&container_of(wait, struct tiered_rebuild, wait)->timer, 0);
}

void tiered_rebuild_notify(struct replica *r, enum broker_news news)
{
    if (news == BROKER_NEWS_GOES) {
        rebuild_free(r);
        return;
    }
    if (news != BROKER_NEWS_REMOTE && (news != BROKER_NEWS_STOPS || !r->part.suspended)) {
        return;
    }
    struct tiered_rebuild *rb = r->rebuild.download;
    if (rb == NULL) {
        rb = MEM_NEW(struct tiered_rebuild);
        rb->replica = r;
        rb->wait.ready = on_downloaded;
        list_init(&rb->wait.node);
        net_timer_init(&rb->timer, r->broker->loop, step, rb);
        r->rebuild.download = rb;
    }
    rb->pointer_changed |= news == BROKER_NEWS_REMOTE;
    net_timer_set(&rb->timer, 0);
}
