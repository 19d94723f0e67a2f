/* The kinds of load, and how a scenario declares one; see load.h. */
#include "base/mem.h"
#include "tests/sim/cluster/check/check.h"
#include "tests/sim/cluster/load.h"

static const struct sim_load_kind *const kinds[] = {
    &sim_load_topic,   &sim_load_grow,   &sim_load_produce,  &sim_load_consume, &sim_load_group,
    &sim_load_admin,   &sim_load_quorum, &sim_load_reassign, &sim_load_retire,  &sim_load_trim,
    &sim_load_cgroup,  &sim_load_elect,  &sim_load_txn,      &sim_load_feature, &sim_load_logdirs,
    &sim_load_acks1,   &sim_load_queue,  &sim_load_tier,     &sim_load_audit,   &sim_load_config,
    &sim_load_probe,   &sim_load_clone,  &sim_load_lose,     &sim_load_restore, &sim_load_operator,
    &sim_load_recover,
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

static bool has_letters(const struct metadata_topic *topic)
{
    return topic->name.len > 4 && memcmp(topic->name.data, "dlq.", 4) == 0;
}

/* A load on the first client for each topic that clients write to. */
static void add_for_each_topic(struct sim_world *world, const struct sim_load_kind *kind)
{
    struct sim_machine *client = sim_machine_find(world, "client-1");
    struct metadata_iter it = metadata_topics(sim_checks_image(world->checks));
    const struct metadata_topic *topic;
    while (client != NULL && (topic = metadata_topic_next(&it)) != NULL) {
        if (sim_is_internal(topic) || has_letters(topic)) {
            continue;
        }
        struct sim_load *load = MEM_NEW(struct sim_load);
        char **words = ARENA_ARRAY(&world->arena, 2, char *);
        words[0] = arena_printf(&world->arena, "topic=%.*s", SLICE_ARG(topic->name));
        words[1] = arena_printf(&world->arena, "last=1");
        *load = (struct sim_load){.kind = kind, .machine = client, .argc = 2, .argv = words};
        sim_load_add(world, load);
    }
}

void sim_loads_write_everywhere(struct sim_world *world)
{
    add_for_each_topic(world, &sim_load_produce);
}

void sim_loads_read_back(struct sim_world *world)
{
    add_for_each_topic(world, &sim_load_consume);
}

/* Only such a disk can claim to be complete although it is not. A damaged one may be replaced. */
static bool has_disk_changed(const struct sim_world *world)
{
    for (int i = 0; i < world->count; i++) {
        const struct sim_machine *m = &world->machines[i];
        if (m->altered || m->unsound || m->disks_replaced > 0) {
            return true;
        }
    }
    return false;
}

/* After crashes and power cuts alone no operator comes, so a hold fails G-RECOVER. */
void sim_loads_recover_given_up(struct sim_world *world)
{
    LIST_EACH(at, &world->loads)
    {
        if (LIST_ENTRY(at, struct sim_load, link)->kind == &sim_load_recover) {
            return;
        }
    }
    struct broker_server_partition holder;
    if (has_disk_changed(world) &&
        (sim_find_holder(world, true, &holder) || sim_find_abandoned_txn_log(world) >= 0)) {
        struct sim_load *load = MEM_NEW(struct sim_load);
        *load = (struct sim_load){.kind = &sim_load_recover,
                                  .machine = sim_machine_find(world, "client-1")};
        sim_load_add(world, load);
    }
}
