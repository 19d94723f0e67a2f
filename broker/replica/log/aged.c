/* See aged.h. */
#include "broker/replica/log/aged.h"

#include "base/mem.h"
#include "broker/replica/log/flush.h"
#include "broker/replica/replicas_private.h"
#include "store/log/resume.h"

/* A *pass* visits every replica. Its length and the age that makes a log due add up to
 * AGE_ROUNDS_MAX, in rounds of IDLE_FILES_MS. */
enum {
    AGE_ROUNDS_MAX = 55000 / IDLE_FILES_MS, /* leaves the flush five seconds of the minute */
    FEW_REPLICAS = 100,                     /* so many are visited at once, in every round */
    LONG_PASS_ROUNDS = 5, /* more are spread evenly, and an active log is due in every other pass */
    STEP_MS = 100,
    APPEND_WAIT_STEPS = 20, /* then a log that is always being appended to is flushed as it is */
    REVISITS_MAX = 200,
};

/* A flush during an append leaves no resume point, so a replica is visited in each step until it
 * is found without an append or a flush, and needs none. */
struct visit {
    struct uuid topic_id;
    int32_t index;
    int count;
};

struct aged_flushes {
    struct broker *broker;
    struct net_timer timer;
    int64_t started_ms;
    int64_t pass_began_ms;
    size_t visited;      /* in this pass */
    size_t cursor;       /* in the map of replicas; one that is missed is found by the next pass */
    struct buf revisits; /* struct visit */
};

static bool has_few_replicas(const struct aged_flushes *aged)
{
    return aged->broker->replicas->by_key.count <= FEW_REPLICAS;
}

/* None is overdue before the broker has run for the time between two. */
static bool lacks_resume_point(const struct aged_flushes *aged, const struct replica *r)
{
    return net_now_ms(aged->broker->loop) - aged->started_ms >= store_resume_limits().interval_ms &&
           replica_lacks_resume_point(r);
}

static void visit(struct aged_flushes *aged, struct replica *r, int count)
{
    uint32_t due_rounds = AGE_ROUNDS_MAX - (has_few_replicas(aged) ? 1 : LONG_PASS_ROUNDS);
    if (r == NULL || r->log == NULL || !r->dir->online) {
        return;
    }
    bool is_appending = replica_queue_first(r) != NULL;
    if ((!is_appending || count >= APPEND_WAIT_STEPS) &&
        (store_log_is_unsynced_for(r->log, due_rounds) || lacks_resume_point(aged, r))) {
        replica_flush_aged(r);
    }
    bool is_flushing = r->flush.queued != NULL || r->flush.running != NULL;
    if ((is_appending || is_flushing) && count < REVISITS_MAX) {
        struct visit next = {r->topic_id, r->index, count + 1};
        buf_put(&aged->revisits, &next, sizeof next);
    }
}

static void revisit(struct aged_flushes *aged)
{
    struct buf taken = aged->revisits;
    const struct visit *all = (const void *)taken.data;
    aged->revisits = (struct buf){0};
    for (size_t i = 0; i < taken.len / sizeof *all; i++) {
        uint8_t key[REPLICA_KEY_LEN];
        replica_make_key(all[i].topic_id, all[i].index, key);
        visit(aged, map_get(&aged->broker->replicas->by_key, slice_of(key, sizeof key)),
              all[i].count);
    }
    buf_fini(&taken);
}

/* Visits the replicas whose time in the pass has come. */
static void advance_pass(struct aged_flushes *aged, int64_t now_ms)
{
    const struct map *replicas = &aged->broker->replicas->by_key;
    size_t elapsed_ms = (size_t)(now_ms - aged->pass_began_ms);
    size_t last = has_few_replicas(aged)
                      ? SIZE_MAX
                      : replicas->count * elapsed_ms / LONG_PASS_ROUNDS / IDLE_FILES_MS;
    for (; aged->visited <= last; aged->visited++) {
        struct replica *r = map_next(replicas, &aged->cursor);
        if (r == NULL) {
            aged->cursor = 0;
            aged->visited = 0;
            return;
        }
        visit(aged, r, 0);
    }
}

static void on_timer(void *arg)
{
    struct aged_flushes *aged = arg;
    int64_t now_ms = net_now_ms(aged->broker->loop);
    revisit(aged);
    if (aged->visited > 0) {
        advance_pass(aged, now_ms);
    }
    if (aged->visited == 0 && now_ms >= aged->pass_began_ms + IDLE_FILES_MS) {
        aged->pass_began_ms = now_ms;
        if (store_files_unsynced_count(aged->broker->replicas->files) > 0) {
            advance_pass(aged, now_ms);
        }
    }
    bool goes_on = aged->visited > 0 || aged->revisits.len > 0;
    net_timer_set(&aged->timer, goes_on ? STEP_MS : aged->pass_began_ms + IDLE_FILES_MS - now_ms);
}

struct aged_flushes *aged_flushes_new(struct broker *broker)
{
    struct aged_flushes *aged = MEM_NEW(struct aged_flushes);
    aged->broker = broker;
    aged->started_ms = net_now_ms(broker->loop);
    aged->pass_began_ms = aged->started_ms;
    net_timer_init(&aged->timer, broker->loop, on_timer, aged);
    net_timer_set(&aged->timer, IDLE_FILES_MS);
    return aged;
}

void aged_flushes_free(struct aged_flushes *aged)
{
    if (aged != NULL) {
        net_timer_stop(&aged->timer);
        buf_fini(&aged->revisits);
        mem_free(aged);
    }
}
