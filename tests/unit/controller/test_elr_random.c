/* Eligible leader replicas in any order of events: who leads has all that was acknowledged. */
#include "tests/unit/controller/elr_fixture.h"

#include "controller/decide/elr.h"
#include "controller/decide/leaders.h"

enum { BROKERS = 4, TOPICS = 3, STEPS = 150, SEEDS = 40 };

/* Brokers that have everything, by the rules of leaders: one bit each. */
struct model {
    struct uuid topics[TOPICS];
    uint32_t complete[TOPICS];
    uint32_t known[TOPICS]; /* to be in sync or eligible, before the last event */
    bool numbers_change;
};

static uint32_t bits_of(struct metadata_ids ids)
{
    uint32_t bits = 0;
    for (size_t i = 0; i < ids.count; i++) {
        bits |= 1u << ids.items[i];
    }
    return bits;
}

static void look(struct world *w, struct model *m)
{
    for (int i = 0; i < TOPICS; i++) {
        const struct metadata_partition *p = partition_of(w->image, m->topics[i], 0);
        struct decide_input in = world_input(w);
        int64_t least =
            min_i64(decide_min_isr(&in, metadata_topic_by_id(w->image, m->topics[i])->name),
                    p->replica_count);
        m->complete[i] &= bits_of(metadata_replicas(p));
        ck_assert_msg((bits_of(metadata_elr(p)) & ~m->complete[i]) == 0,
                      "%s: eligible, not complete", world_show(w, m->topics[i], 0));
        uint32_t known = m->known[i];
        m->known[i] = bits_of(metadata_isr(p)) | bits_of(metadata_elr(p));
        if (p->leader == METADATA_NO_LEADER) {
            continue;
        }
        uint32_t leader = 1u << p->leader;
        if (p->recovering && (known & leader) == 0) {
            ck_assert_msg(m->complete[i] == 0 || m->numbers_change, "%s: others have more",
                          world_show(w, m->topics[i], 0));
            m->complete[i] = leader;
        }
        ck_assert_msg((m->complete[i] & leader) != 0, "%s: it lacks records",
                      world_show(w, m->topics[i], 0));
        uint32_t isr = bits_of(metadata_isr(p));
        m->complete[i] = (int64_t)metadata_isr(p).count >= least ? isr : m->complete[i] | isr;
    }
}

static void restart(struct world *w, struct model *m, int32_t id)
{
    bool clean = prng_chance(&w->prng, 1, 2);
    for (int i = 0; i < TOPICS && !clean; i++) {
        m->complete[i] &= ~(1u << id);
    }
    come_back(w, id, clean);
}

/* A leader takes in or drops whom it likes. */
static void change_isr(struct world *w, struct uuid topic)
{
    const struct metadata_partition *p = partition_of(w->image, topic, 0);
    struct buf isr = {0};
    if (p->leader == METADATA_NO_LEADER) {
        return;
    }
    buf_printf(&isr, "%d", p->leader);
    for (size_t i = 0; i < p->replica_count; i++) {
        int32_t id = metadata_replicas(p).items[i];
        if (id != p->leader && metadata_broker_is_active(metadata_broker(w->image, id)) &&
            prng_chance(&w->prng, 2, 3)) {
            buf_printf(&isr, ",%d", id);
        }
    }
    buf_put(&isr, "", 1);
    ck_assert_int_eq(world_alter_isr(w, topic, 0, (const char *)isr.data), 0);
    buf_fini(&isr);
}

static void step(struct world *w, struct model *m)
{
    static const char *const numbers[] = {"1", "2", "3"};
    int32_t id = (int32_t)prng_range(&w->prng, 1, BROKERS);
    uint64_t kind = prng_below(&w->prng, 12);
    if (kind < 3) {
        world_fence(w, id);
    } else if (kind < 5) {
        restart(w, m, id);
    } else if (kind < 8) {
        world_beat(w, id, (struct beat){0});
    } else if (kind < 11) {
        change_isr(w, m->topics[prng_below(&w->prng, TOPICS)]);
    } else if (m->numbers_change) {
        bool all = prng_chance(&w->prng, 1, 2);
        alter(w, all ? METADATA_CONFIG_BROKER : METADATA_CONFIG_TOPIC, all ? "" : "a", SET,
              numbers[prng_below(&w->prng, ARRAY_LEN(numbers))]);
    }
}

START_TEST(who_leads_has_everything)
{
    static const char *const replicas[TOPICS] = {"1,2,3", "2,3,4", "4,1"};
    static const char *const names[TOPICS] = {"a", "b", "c"};
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world w;
        struct model m = {.numbers_change = seed % 2 == 0};
        world_init_with(&w, seed, true);
        for (int32_t id = 1; id <= BROKERS; id++) {
            world_broker(&w, id, NULL);
        }
        ck_assert_int_eq(alter(&w, METADATA_CONFIG_BROKER, "", SET, "2"), 0);
        for (int i = 0; i < TOPICS; i++) {
            m.topics[i] = world_topic(&w, names[i], replicas[i]);
            m.complete[i] = bits_of(metadata_isr(partition_of(w.image, m.topics[i], 0)));
            m.known[i] = m.complete[i];
        }
        for (int i = 0; i < STEPS; i++) {
            step(&w, &m);
            look(&w, &m);
        }
        world_fini(&w);
    }
}
END_TEST

UNIT_MAIN("elr random", who_leads_has_everything)
