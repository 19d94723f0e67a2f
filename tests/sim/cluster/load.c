/* The loads of a world, and their workers in its clients; see load.h. */
#include "tests/sim/cluster/load.h"

#include <stdlib.h>

#include "base/mem.h"

static void add_worker(struct sim_client *client, struct sim_load *load)
{
    struct sim_worker *w = mem_zalloc(1, load->kind->size);
    w->client = client;
    w->load = load;
    net_timer_init(&w->timer, client->loop, load->kind->tick, w);
    list_add_tail(&client->workers, &w->link);
    load->kind->start(w);
}

void sim_load_add(struct sim_world *world, struct sim_load *load)
{
    load->number = world->load_count++;
    list_add_tail(&world->loads, &load->link);
    if (load->machine->client != NULL) {
        sim_host_enter(load->machine->host);
        add_worker(load->machine->client, load);
        sim_host_leave();
    }
}

bool sim_loads_have_txns(struct sim_world *world, const char *topic)
{
    LIST_EACH(at, &world->loads)
    {
        const struct sim_load *load = LIST_ENTRY(at, struct sim_load, link);
        if (load->kind->transactional && strcmp(sim_load_str(load, "topic", "a"), topic) == 0) {
            return true;
        }
    }
    return false;
}

void sim_loads_check(struct sim_world *world, const struct metadata_image *image)
{
    LIST_EACH(at, &world->loads)
    {
        const struct sim_load *load = LIST_ENTRY(at, struct sim_load, link);
        if (load->kind->check != NULL) {
            load->kind->check(load, image);
        }
    }
}

void sim_loads_free(struct sim_world *world)
{
    LIST_EACH(at, &world->loads)
    {
        struct sim_load *load = LIST_ENTRY(at, struct sim_load, link);
        if (load->memory != NULL && load->kind->fini_memory != NULL) {
            load->kind->fini_memory(load->memory);
        }
        mem_free(load->memory);
        mem_free(load);
    }
}

void sim_load_workers(struct sim_client *client)
{
    LIST_EACH(at, &client->world->loads)
    {
        struct sim_load *load = LIST_ENTRY(at, struct sim_load, link);
        if (load->machine == client->machine) {
            add_worker(client, load);
        }
    }
}

void sim_load_workers_free(struct sim_client *client)
{
    if (client == NULL) {
        return;
    }
    LIST_EACH(at, &client->workers)
    {
        struct sim_worker *w = LIST_ENTRY(at, struct sim_worker, link);
        list_remove(&w->link);
        if (w->call != NULL) {
            net_call_cancel(w->call);
        }
        net_timer_stop(&w->timer);
        if (w->load->kind->fini != NULL) {
            w->load->kind->fini(w);
        }
        mem_free(w);
    }
}

bool sim_load_is_idle(const struct sim_worker *w)
{
    return w->load->kind->is_idle != NULL ? w->load->kind->is_idle(w) : w->call == NULL;
}

const char *sim_load_str(const struct sim_load *load, const char *key, const char *otherwise)
{
    size_t len = strlen(key);
    for (int i = 0; i < load->argc; i++) {
        if (strncmp(load->argv[i], key, len) == 0 && load->argv[i][len] == '=') {
            return load->argv[i] + len + 1;
        }
    }
    return otherwise;
}

int64_t sim_load_int(const struct sim_load *load, const char *key, int64_t otherwise)
{
    const char *text = sim_load_str(load, key, NULL);
    int64_t value;
    return text != NULL && sim_parse_number(text, &value) ? value : otherwise;
}

int64_t sim_load_draw_ms(struct sim_worker *w, const char *key, const char *otherwise)
{
    int64_t low;
    int64_t high;
    if (!sim_parse_times(sim_load_str(w->load, key, otherwise), &low, &high)) {
        bool ok = sim_parse_times(otherwise, &low, &high);
        ASSERT(ok);
    }
    return max_i64(1, prng_range(&w->client->prng, low, high) / SIM_MS);
}
