/* A window against a model that keeps one entry for each offset. Consumers acquire, acknowledge,
 * stall and die; writes fail, and some of those are stored all the same; leaders change; the log
 * has aborted batches and holes, and loses its beginning. In the end every record must be finished.
 *
 * `CRAFT_SEED=n` repeats one run; `CRAFT_RUNS=n` makes more of them. */
#include <stdio.h>

#include "base/mem.h"
#include "base/prng.h"
#include "broker/share/window.h"
#include "tests/unit/unit.h"

/* Check's own assertions write a mark to a file each time. */
#define EXPECT(condition) \
    do { \
        if (!(condition)) { \
            ck_abort_msg("line %d: %s", __LINE__, #condition); \
        } \
    } while (0)

enum { OFFSETS = 400, BATCH_MAX = 12, OWNERS = 3, STEPS = 1200, NONE = -1 };

struct offset {
    bool deliverable; /* it is in a batch that was not aborted */
    /* What the window should have. */
    int8_t state;
    int8_t next; /* NONE: no transition */
    bool sent;
    bool acked;
    int16_t count;
    uint64_t owner;
    int64_t due_ms;
    /* What the coordinator has. */
    int8_t stored_state;
    int16_t stored_count;
    /* Over all leaders. */
    bool delivered;
    bool confirmed; /* a write that ends its deliveries has succeeded */
};

struct world {
    struct prng prng;
    struct share_window w;
    struct offset at[OFFSETS];
    struct share_batch log[OFFSETS];
    size_t batches;
    int64_t end;
    int64_t log_start;
    int64_t now;
    int64_t stored_start;
    struct share_state write;
    struct buf ranges;
    bool calm;
};

static bool is_final(int8_t state)
{
    return state == SHARE_ACKNOWLEDGED || state == SHARE_ARCHIVED;
}

static int64_t draw(struct world *x, int64_t low, int64_t high)
{
    return prng_range(&x->prng, low, high);
}

static int64_t backoff_end(const struct world *x, int16_t count)
{
    int64_t delay = x->w.rules.backoff_ms;
    for (int i = 1; i < count; i++) {
        delay = min_i64(2 * delay, x->w.rules.backoff_max_ms);
    }
    return delay == 0 || count == 0 ? 0 : x->now + delay;
}

static int8_t given_up(const struct world *x)
{
    return x->w.rules.dead_letters ? SHARE_ARCHIVING : SHARE_ARCHIVED;
}

static int8_t released(const struct world *x, const struct offset *o)
{
    return o->count >= x->w.rules.delivery_limit ? given_up(x) : SHARE_AVAILABLE;
}

static bool is_held(const struct offset *o)
{
    return o->state == SHARE_ACQUIRED && o->next == NONE;
}

/* The window may archive whatever nobody can get, at a time of its choice. */
static void compare(struct world *x)
{
    int64_t next = x->w.start;
    int64_t unfinished = 0;
    for (const struct share_run *run = x->w.runs; run < x->w.runs + x->w.count; run++) {
        EXPECT(run->first == next && run->last >= run->first);
        for (; next <= run->last; next++) {
            struct offset *o = &x->at[next];
            bool moves = run->write != SHARE_WRITE_NONE;
            if (moves && o->next == NONE && o->state == SHARE_AVAILABLE &&
                (!o->deliverable || next < x->log_start)) {
                o->next = SHARE_ARCHIVED;
            }
            EXPECT(run->state == o->state && run->delivery_count == o->count);
            EXPECT((moves ? run->next : NONE) == o->next);
            unfinished += !is_final(run->state);
        }
    }
    EXPECT(next == x->w.end && unfinished == x->w.unfinished);
    for (int64_t i = 0; i < x->w.start; i++) {
        EXPECT(is_final(x->at[i].state));
    }
}

/* ---- the log ---- */

static void produce(struct world *x)
{
    int64_t first = x->end + (prng_chance(&x->prng, 1, 8) ? draw(x, 1, 9) : 0);
    int64_t last = first + draw(x, 0, BATCH_MAX - 1);
    if (last >= OFFSETS) {
        return;
    }
    bool skip = prng_chance(&x->prng, 1, 8);
    x->log[x->batches++] = (struct share_batch){first, last, (uint32_t)draw(x, 60, 200), skip};
    for (int64_t i = first; i <= last; i++) {
        x->at[i].deliverable = !skip;
    }
    x->end = last + 1;
}

static void retain(struct world *x)
{
    x->log_start = min_i64(x->end, x->log_start + draw(x, 0, 10));
}

/* ---- consumers ---- */

static void take(struct world *x, const struct share_demand *demand, int64_t offset, int16_t count)
{
    struct offset *o = &x->at[offset];
    EXPECT(o->deliverable && !o->confirmed && offset >= x->log_start);
    EXPECT(o->state == SHARE_AVAILABLE && o->next == NONE && o->due_ms <= x->now);
    EXPECT(count == o->count + 1 && count <= x->w.rules.delivery_limit);
    o->state = SHARE_ACQUIRED;
    o->count = count;
    o->owner = demand->owner;
    o->due_ms = x->now + x->w.rules.lock_ms;
    o->delivered = true;
}

static void fetch(struct world *x)
{
    struct share_demand demand = {.owner = (uint64_t)draw(x, 1, OWNERS),
                                  .end_offset = x->end,
                                  .now_ms = x->now,
                                  .records_max = (int32_t)draw(x, 1, 40),
                                  .range_records = (int32_t)draw(x, 1, 40),
                                  .bytes_max = (uint32_t)draw(x, 1, 1000),
                                  .min_one = true,
                                  .record_limit = prng_chance(&x->prng, 1, 2)};
    int64_t first = 0;
    int64_t last = 0;
    share_window_retain(&x->w, x->log_start);
    if (!share_window_plan(&x->w, &demand, &first, &last)) {
        return;
    }
    size_t from = 0;
    while (x->log[from].last < first) {
        from++;
    }
    int64_t held = share_window_census(&x->w, x->end, x->now).acquired;
    int64_t accepted = 0;
    for (int64_t i = x->w.start; i < x->w.end; i++) {
        accepted += x->at[i].next == SHARE_ACKNOWLEDGED;
    }
    int64_t end = x->w.end;
    struct buf ranges = {0};
    struct share_acquired got = {.ranges = &ranges};
    share_window_acquire(&x->w, &demand, &x->log[from], x->batches - from, &got);
    EXPECT(!demand.record_limit || got.records <= demand.records_max);
    EXPECT(held + got.records < 4 * x->w.rules.locks_max + BATCH_MAX);
    int64_t next = x->log[from + got.first_batch].first;
    for (const struct share_range *r = (void *)ranges.data; got.records > 0; r++) {
        EXPECT(r->first >= next && r->last <= x->log[from + got.last_batch].last);
        for (next = r->first; next <= r->last; next++, got.records--) {
            take(x, &demand, next, r->delivery_count);
            held++;
            /* Only a failed write leaves more locked, and then no record enters the window. */
            EXPECT(next < end || held - accepted < x->w.rules.locks_max + BATCH_MAX);
        }
    }
    buf_fini(&ranges);
}

static void apply_ack(struct world *x, struct offset *o, int8_t type)
{
    const int8_t next[] = {SHARE_ARCHIVED, SHARE_ACKNOWLEDGED, released(x, o), given_up(x), NONE};
    o->next = next[type];
    o->acked = o->next != NONE;
    o->due_ms = type == SHARE_ACK_RENEW ? x->now + x->w.rules.lock_ms : o->due_ms;
}

static void acknowledge(struct world *x)
{
    int8_t types[BATCH_MAX];
    int64_t first = draw(x, x->w.start, x->w.end);
    while (first < x->w.end && !is_held(&x->at[first])) {
        first++;
    }
    if (first == x->w.end) {
        return;
    }
    uint64_t owner =
        prng_chance(&x->prng, 1, 10) ? (uint64_t)draw(x, 1, OWNERS) : x->at[first].owner;
    int64_t last = min_i64(first + draw(x, 0, BATCH_MAX / 2), x->w.end - 1);
    bool allowed = true;
    for (int64_t i = first; i <= last; i++) {
        const struct offset *o = &x->at[i];
        allowed = allowed && is_held(o) && o->owner == owner && o->due_ms > x->now;
        types[i - first] = (int8_t)(x->calm ? SHARE_ACK_ACCEPT : draw(x, 0, SHARE_ACK_RENEW));
    }
    int32_t count = prng_chance(&x->prng, 1, 2) ? 1 : (int32_t)(last - first + 1);
    struct share_acks acks = {owner, x->now, &(struct share_ack){first, last, types, count}, 1,
                              true};
    struct share_acked acked;
    enum err e = share_window_acknowledge(&x->w, &acks, &acked);
    EXPECT(e == (allowed ? ERR_NONE : ERR_INVALID_RECORD_STATE));
    for (int64_t i = first; i <= last && allowed; i++) {
        apply_ack(x, &x->at[i], types[count == 1 ? 0 : i - first]);
    }
}

static void end_session(struct world *x)
{
    uint64_t owner = (uint64_t)draw(x, 1, OWNERS);
    share_window_release(&x->w, owner);
    for (struct offset *o = x->at; o < x->at + OFFSETS; o++) {
        if (o->state == SHARE_ACQUIRED && o->owner == owner) {
            o->owner = 0;
            o->due_ms = 0;
            o->next = o->next == NONE ? released(x, o) : o->next;
        }
    }
}

static void pass_time(struct world *x)
{
    int64_t expired = 0;
    x->now += draw(x, 0, 40);
    for (struct offset *o = x->at; o < x->at + OFFSETS; o++) {
        if (is_held(o) && o->due_ms <= x->now) {
            o->next = released(x, o);
            expired++;
        }
    }
    EXPECT(share_window_expire(&x->w, x->now) == expired);
    EXPECT(share_window_due_ms(&x->w, x->now) > x->now);
}

static void write_letters(struct world *x)
{
    int64_t first = draw(x, x->w.start, x->w.end);
    int64_t last = min_i64(first + 30, OFFSETS - 1);
    share_window_archive(&x->w, first, last);
    for (struct offset *o = &x->at[first]; o <= &x->at[last]; o++) {
        o->next = o->state == SHARE_ARCHIVING ? SHARE_ARCHIVED : o->next;
    }
}

/* ---- the coordinator ---- */

/* The higher count wins, then the higher state. */
static void merge(struct world *x)
{
    x->stored_start = max_i64(x->stored_start, x->write.start_offset);
    for (size_t k = 0; k < x->write.ranges_count; k++) {
        const struct share_range *r = &x->write.ranges[k];
        for (struct offset *o = &x->at[r->first]; o <= &x->at[r->last]; o++) {
            if (r->delivery_count > o->stored_count ||
                (r->delivery_count == o->stored_count && r->state > o->stored_state)) {
                o->stored_count = r->delivery_count;
                o->stored_state = r->state;
            }
        }
    }
}

static void end_transition(struct world *x, struct offset *o, bool succeeds)
{
    if (succeeds) {
        o->state = o->next;
        o->confirmed = o->state != SHARE_AVAILABLE;
        o->due_ms = backoff_end(x, o->count);
    }
    o->next = succeeds || o->acked ? NONE : o->next;
    o->sent = false;
    o->acked = false;
}

static void write_step(struct world *x)
{
    if (!x->w.writing && x->w.queued) {
        int32_t complete = 0;
        share_window_write_begin(&x->w, &x->ranges, &x->write);
        for (int64_t i = 0; i < OFFSETS; i++) {
            struct offset *o = &x->at[i];
            o->sent = o->next != NONE;
            bool finished = is_final(o->sent ? o->next : o->state);
            EXPECT(finished || i >= x->write.start_offset);
            complete += finished && i >= x->write.start_offset;
        }
        EXPECT(complete == x->write.complete_count);
    } else if (x->w.writing) {
        bool succeeds = x->calm || prng_chance(&x->prng, 4, 5);
        if (succeeds || prng_chance(&x->prng, 1, 2)) {
            merge(x);
        }
        share_window_write_end(&x->w, succeeds, x->now);
        for (struct offset *o = x->at; o < x->at + OFFSETS; o++) {
            if (o->sent) {
                end_transition(x, o, succeeds);
            }
        }
    }
}

static void fail_over(struct world *x)
{
    struct share_range ranges[OFFSETS];
    struct share_state stored = {.ranges = ranges};
    if (x->w.writing && prng_chance(&x->prng, 1, 2)) {
        merge(x);
    }
    stored.start_offset = x->stored_start;
    for (int64_t i = 0; i < OFFSETS; i++) {
        struct offset *o = &x->at[i];
        o->state = i < x->stored_start ? SHARE_ARCHIVED : o->stored_state;
        o->count = o->stored_count;
        o->next = NONE;
        o->sent = false;
        o->acked = false;
        o->due_ms = backoff_end(x, o->count);
        if (i >= x->stored_start && (o->state != SHARE_AVAILABLE || o->count > 0)) {
            ranges[stored.ranges_count++] = (struct share_range){i, i, o->state, o->count};
        }
    }
    share_window_fini(&x->w);
    share_window_load(&x->w, &stored, true, x->now);
}

/* ---- a run ---- */

static void step(struct world *x)
{
    static const struct {
        void (*act)(struct world *x);
        int wild;
        int calm;
    } acts[] = {{produce, 6, 0},      {fetch, 20, 20},   {acknowledge, 30, 40},
                {write_step, 27, 30}, {pass_time, 8, 5}, {write_letters, 4, 5},
                {end_session, 3, 0},  {retain, 1, 0},    {fail_over, 1, 0}};
    int64_t left = draw(x, 0, 99);
    size_t i = 0;
    while ((left -= x->calm ? acts[i].calm : acts[i].wild) >= 0) {
        i++;
    }
    acts[i].act(x);
    compare(x);
}

static void run(uint64_t seed)
{
    struct world *x = MEM_NEW(struct world);
    prng_init(&x->prng, seed);
    x->w.rules = (struct share_rules){.lock_ms = 300, .backoff_max_ms = 100, .may_renew = true};
    x->w.rules.delivery_limit = (int32_t)draw(x, 2, 6);
    x->w.rules.locks_max = (int32_t)draw(x, 10, 100);
    x->w.rules.backoff_ms = (int32_t)draw(x, 0, 1) * 30;
    x->w.rules.dead_letters = prng_chance(&x->prng, 1, 2);
    fail_over(x);
    for (int i = 0; i < STEPS; i++) {
        step(x);
    }
    x->calm = true;
    for (int i = 0; x->w.start < x->end; i++) {
        EXPECT(i < 100 * STEPS);
        step(x);
    }
    EXPECT(x->stored_start == x->end);
    for (int64_t i = x->log_start; i < x->end; i++) {
        EXPECT(x->at[i].delivered == x->at[i].deliverable);
    }
    share_window_fini(&x->w);
    buf_fini(&x->ranges);
    mem_free(x);
}

START_TEST(the_window_follows_the_model)
{
    unit_each_seed(run, 25);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("random");
    tcase_set_timeout(tc, 0);
    tcase_add_test(tc, the_window_follows_the_model);
    return unit_run(suite_create("share window"), tc);
}
