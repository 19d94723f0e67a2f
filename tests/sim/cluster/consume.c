/* A load: reads all partitions of a topic from the beginning. */
#include "base/mem.h"
#include "tests/sim/cluster/check/ledger.h"
#include "tests/sim/cluster/load.h"
#include "tests/sim/cluster/reader.h"

enum { LOOK_MS = 500 };

struct consumer {
    struct sim_worker worker;
    struct sim_reader reader;
    int32_t partitions;
    int64_t again_ms; /* when it starts over */
};

static void maybe_start_over(struct consumer *c)
{
    int64_t now_ms = net_now_ms(c->worker.client->loop);
    if (sim_load_str(c->worker.load, "again", NULL) != NULL && now_ms >= c->again_ms &&
        !c->worker.client->world->quiet) {
        sim_reader_drop_all(&c->reader);
        c->partitions = 0;
        c->again_ms = now_ms + sim_load_draw_ms(&c->worker, "again", "");
    }
}

/* Partitions may grow. */
static void look(void *arg)
{
    struct consumer *c = arg;
    const struct wire_metadata_response_topics *t =
        sim_client_topic(c->worker.client, c->reader.topic);
    maybe_start_over(c);
    while (t != NULL && t->error_code == 0 && c->partitions < t->partitions_count) {
        sim_reader_want(&c->reader, c->partitions++, 0);
    }
    net_timer_set(&c->worker.timer, LOOK_MS);
}

static void start(struct sim_worker *w)
{
    struct consumer *c = (struct consumer *)w;
    sim_reader_init(&c->reader, w->client, sim_load_str(w->load, "topic", "a"));
    c->reader.rack = sim_load_str(w->load, "rack", "");
    look(c);
}

/* Everything that there is was read. */
static bool is_idle(const struct sim_worker *w)
{
    const struct consumer *c = (const struct consumer *)w;
    for (int32_t i = 0; i < c->partitions && i < SIM_READER_PARTITIONS; i++) {
        const struct sim_reader_partition *p = &c->reader.partitions[i];
        if (p->wanted && (p->high_watermark < 0 || p->position < p->high_watermark)) {
            return false;
        }
    }
    const struct metadata_topic *topic = sim_client_topic_committed(w->client, c->reader.topic);
    return topic == NULL || c->partitions >= topic->partition_count;
}

static void fini(struct sim_worker *w)
{
    sim_reader_fini(&((struct consumer *)w)->reader);
}

static const char *const options[] = {"topic", "rack", "again", NULL};

const struct sim_load_kind sim_load_consume = {
    .name = "consume",
    .options = options,
    .size = sizeof(struct consumer),
    .start = start,
    .tick = look,
    .is_idle = is_idle,
    .fini = fini,
};
