/* A load: a controller that starts from a copy of the metadata, alone, with the same bucket. When
 * the faults have ended, an operator stops it and releases the original's hold. */
#include "base/grow.h"
#include "daemon/daemon.h"
#include "proto/kafka/repair_archive.h"
#include "raft/node/snapshot.h"
#include "tests/sim/cluster/bucket.h"
#include "tests/sim/cluster/check/check.h"
#include "tests/sim/cluster/load.h"

#define LOG_DIR "/data/__cluster_metadata-0"

enum { PAUSE_MS = 500 };

struct clone {
    struct sim_worker worker;
    struct settings *settings;
    struct controller_server *server;
};

static enum err read_settings(struct clone *c, struct buf *why)
{
    struct sim_world *world = c->worker.client->world;
    const char *host = c->worker.client->machine->name;
    const char *text = arena_printf(
        &world->arena,
        "process.roles=controller\nnode.id=100\nlog.dirs=/data\nlisteners=CONTROLLER://%s:%d\n"
        "controller.quorum.voters=100@%s:%d\ncontroller.listener.names=CONTROLLER\n"
        "craft.disk.reserve.bytes=0\n",
        host, SIM_CONTROLLER_PORT, host, SIM_CONTROLLER_PORT);
    c->settings = settings_new();
    TRY(settings_parse(c->settings, slice_str(text), host, why));
    for (int i = 0; i < world->scenario->setting_count; i++) {
        if (strcmp(world->scenario->settings[i].who, "all") == 0) {
            TRY(settings_set_pair(c->settings, world->scenario->settings[i].pair, why));
        }
    }
    return ERR_NONE;
}

static enum err copy_metadata(struct sim_world *world, const struct store_fs *fs)
{
    const struct metadata_image *image = sim_checks_image(world->checks);
    struct node_snapshot_contents contents = {
        .place = {.end_offset = metadata_image_offset(image) + 1,
                  .epoch = metadata_image_epoch(image)}};
    struct metadata_snapshot *snapshot = metadata_snapshot_begin(image);
    struct slice *values = NULL;
    struct buf bytes = {0};
    for (struct metadata_record record; metadata_snapshot_next(snapshot, &record);
         buf_reset(&bytes)) {
        metadata_record_encode(&record, &bytes);
        values = GROW(&world->arena, values, contents.count);
        values[contents.count++] = arena_dup(&world->arena, buf_slice(&bytes));
    }
    metadata_snapshot_end(snapshot);
    buf_fini(&bytes);
    contents.values = values;
    TRY(store_fs_exists(fs, LOG_DIR) ? ERR_NONE : store_fs_mkdir(fs, LOG_DIR));
    return node_snapshot_create(fs, LOG_DIR, &contents, &(struct store_error){""});
}

static void on_failed(void *arg, const char *what)
{
    const struct sim_machine *m = arg;
    if (sim_host_is_up(m->host)) {
        sim_fail(m->world, "Scenario: the clone gives up", "%s", what);
    }
}

static enum err start_server(struct clone *c, struct buf *why)
{
    struct sim_machine *m = c->worker.client->machine;
    const struct store_fs *fs = sim_disk_store(m->disk);
    TRY(read_settings(c, why));
    if (!store_fs_exists(fs, LOG_DIR)) {
        struct daemon_format_options format = {
            .fs = fs, .settings = c->settings, .cluster_id = slice_str(SIM_CLUSTER_ID)};
        TRY(daemon_format(&format, why));
        TRY(copy_metadata(m->world, fs));
    }
    struct controller_server_options options = {.loop = m->loop,
                                                .fs = fs,
                                                .settings = c->settings,
                                                .log = &m->log,
                                                .seed = prng_next(&m->client->prng),
                                                .objects = sim_bucket_backend(m),
                                                .failed = on_failed,
                                                .arg = m};
    TRY(controller_server_new(&options, &c->server, why));
    controller_server_start(c->server);
    return ERR_NONE;
}

static void start(struct sim_worker *w)
{
    struct buf why = {0};
    sim_check_note_clone(w->client->world->checks);
    if (start_server((struct clone *)w, &why) != ERR_NONE) {
        sim_fail(w->client->world, "Scenario: the clone does not start", "%.*s",
                 SLICE_ARG(buf_slice(&why)));
    }
    buf_fini(&why);
    net_timer_set(&w->timer, PAUSE_MS);
}

static void on_released(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)e;
    (void)response;
    (void)raw;
    ((struct sim_worker *)arg)->call = NULL;
}

static bool is_held(const struct metadata_image *image)
{
    return metadata_archive(image)->hold != METADATA_HOLD_NONE;
}

static void tick(void *arg)
{
    struct clone *c = arg;
    struct sim_worker *w = &c->worker;
    struct sim_world *world = w->client->world;
    net_timer_set(&w->timer, PAUSE_MS);
    if (world->quiet && c->server != NULL) {
        if (!is_held(controller_server_image(c->server)) ||
            !is_held(sim_checks_image(world->checks))) {
            sim_fail(world, "CloneIsNoticed: the clone or the original is not held", "%s",
                     w->client->machine->name);
        }
        controller_server_free(c->server);
        c->server = NULL;
    }
    if (world->quiet && w->call == NULL && is_held(sim_checks_image(world->checks))) {
        struct wire_repair_archive_request request = {.action = WIRE_REPAIR_RELEASE};
        w->call =
            sim_client_ask(sim_client_any(w->client),
                           &(struct sim_ask){WIRE_API_REPAIR_ARCHIVE, 0, &request, on_released, w});
    }
}

static bool is_idle(const struct sim_worker *w)
{
    return ((const struct clone *)w)->server == NULL &&
           !is_held(sim_checks_image(w->client->world->checks));
}

static void fini(struct sim_worker *w)
{
    struct clone *c = (struct clone *)w;
    controller_server_free(c->server);
    settings_free(c->settings);
}

static const char *const options[] = {NULL};

const struct sim_load_kind sim_load_clone = {
    .name = "clone",
    .options = options,
    .size = sizeof(struct clone),
    .start = start,
    .tick = tick,
    .is_idle = is_idle,
    .fini = fini,
};
