/* The kinds of load, and how a scenario declares one; see load.h. */
#include "base/mem.h"
#include "tests/sim/cluster/load.h"

static const struct sim_load_kind *const kinds[] = {
    &sim_load_topic,  &sim_load_produce,  &sim_load_consume, &sim_load_group, &sim_load_admin,
    &sim_load_quorum, &sim_load_reassign, &sim_load_retire,  &sim_load_trim,  &sim_load_cgroup,
    &sim_load_elect,  &sim_load_txn,      &sim_load_feature,
};

/* Words of an order `load CLIENT KIND KEY=VALUE…`. */
enum { ARG_CLIENT = 1, ARG_KIND, ARG_OPTIONS };

static const struct sim_load_kind *find_kind(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (strcmp(kinds[i]->name, name) == 0) {
            return kinds[i];
        }
    }
    return NULL;
}

static bool takes(const struct sim_load_kind *kind, const char *word)
{
    size_t len = strcspn(word, "=");
    for (const char *const *o = kind->options; *o != NULL; o++) {
        if (strcmp(*o, "*") == 0 || (strlen(*o) == len && strncmp(*o, word, len) == 0)) {
            return word[len] == '=';
        }
    }
    return false;
}

enum err sim_load_check(const struct sim_order *order, struct buf *why)
{
    const struct sim_load_kind *kind =
        order->argc > ARG_KIND ? find_kind(order->argv[ARG_KIND]) : NULL;
    if (kind == NULL) {
        buf_printf(why, "load CLIENT KIND KEY=VALUE…: there is no such kind of load");
        return ERR_CONFIG;
    }
    for (int i = ARG_OPTIONS; i < order->argc; i++) {
        if (!takes(kind, order->argv[i])) {
            buf_printf(why, "load %s does not take %s", kind->name, order->argv[i]);
            return ERR_CONFIG;
        }
    }
    return ERR_NONE;
}

void sim_load_begin(struct sim_world *world, const struct sim_order *order)
{
    struct sim_load *load = MEM_NEW(struct sim_load);
    load->kind = find_kind(order->argv[ARG_KIND]);
    load->machine = sim_machine_find(world, order->argv[ARG_CLIENT]);
    load->argc = order->argc - ARG_OPTIONS;
    load->argv = order->argv + ARG_OPTIONS;
    sim_load_add(world, load);
}

/* Is the load the first that produces to its topic? */
static bool is_first(struct sim_world *world, const struct sim_load *load)
{
    LIST_EACH(at, &world->loads)
    {
        const struct sim_load *other = LIST_ENTRY(at, struct sim_load, link);
        if (other->kind == load->kind &&
            strcmp(sim_load_str(other, "topic", "a"), sim_load_str(load, "topic", "a")) == 0) {
            return other == load;
        }
    }
    return true;
}

void sim_loads_read_back(struct sim_world *world)
{
    int count = world->load_count;
    LIST_EACH(at, &world->loads)
    {
        const struct sim_load *load = LIST_ENTRY(at, struct sim_load, link);
        bool writes = load->kind->writes != SIM_WRITES_NOTHING;
        if (load->number >= count || !writes || !is_first(world, load)) {
            continue;
        }
        struct buf word = {0};
        struct sim_load *reader = MEM_NEW(struct sim_load);
        buf_printf(&word, "topic=%s", sim_load_str(load, "topic", "a"));
        reader->kind = &sim_load_consume;
        reader->machine = load->machine;
        reader->own[0] = slice_dup_str(buf_slice(&word));
        reader->argv = reader->own;
        reader->argc = 1;
        sim_load_add(world, reader);
        buf_fini(&word);
    }
}
