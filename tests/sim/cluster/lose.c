/* A load: objects of a topic's first partition vanish from the bucket. An operator may run
 * `craft archive repair`, which a partition needs whose leader waits for the lost manifest. */
#include "proto/kafka/repair_archive.h"
#include "remote/remote.h"
#include "tests/sim/cluster/bucket.h"
#include "tests/sim/cluster/check/check.h"
#include "tests/sim/cluster/load.h"

static void rest(struct sim_worker *w)
{
    net_timer_set(&w->timer, sim_load_draw_ms(w, "every", "1s..5s"));
}

static void lose_some(struct sim_worker *w, struct remote_key prefix)
{
    struct sim_world *world = w->client->world;
    uint64_t percent = (uint64_t)sim_load_int(w->load, "percent", 100);
    for (struct sim_object *o = sim_bucket_after(world->bucket, prefix.text);
         o != NULL && strncmp(o->key, prefix.text, strlen(prefix.text)) == 0;
         o = sim_bucket_after(world->bucket, o->key)) {
        if (!o->foreign && sim_ends_with(o->key, sim_load_str(w->load, "suffix", "")) &&
            prng_chance(&w->client->prng, percent, 100)) {
            sim_net_trace(world->net, "store: lose %s", o->key);
            sim_tally(world->report, "store objects lost", 1);
            o->exists = false;
            o->lost = true;
        }
    }
}

static void on_repaired(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)e;
    (void)response;
    (void)raw;
    ((struct sim_worker *)arg)->call = NULL;
}

static void tick(void *arg)
{
    struct sim_worker *w = arg;
    struct sim_world *world = w->client->world;
    const struct metadata_image *image = sim_checks_image(world->checks);
    const struct metadata_topic *topic =
        metadata_topic_by_name(image, slice_str(sim_load_str(w->load, "topic", "a")));
    rest(w);
    if (topic == NULL || metadata_remote(image, topic->id, 0) == NULL) {
        return;
    }
    if (!world->quiet) {
        sim_check_note_lost_objects(world->checks, topic->id);
        lose_some(w, remote_partition_prefix(
                         &(struct remote_partition){metadata_archive(image)->id, topic->id, 0}));
    }
    if (w->call == NULL && sim_load_int(w->load, "operator", 0) != 0) {
        struct wire_repair_archive_request_partitions partition = {topic->id, 0, -1};
        struct wire_repair_archive_request request = {WIRE_REPAIR_LISTS, &partition, 1};
        w->call =
            sim_client_ask(sim_client_any(w->client),
                           &(struct sim_ask){WIRE_API_REPAIR_ARCHIVE, 0, &request, on_repaired, w});
    }
}

static const char *const options[] = {"topic", "suffix", "percent", "every", "operator", NULL};

const struct sim_load_kind sim_load_lose = {
    .name = "lose",
    .options = options,
    .size = sizeof(struct sim_worker),
    .start = rest,
    .tick = tick,
};
