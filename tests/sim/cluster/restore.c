/* The steps of a restore drill; see restore.h. */
#include "tests/sim/cluster/restore.h"

#include "base/mem.h"
#include "daemon/daemon.h"
#include "proto/kafka/fetched.h"
#include "remote/remote.h"
#include "tests/sim/cluster/bucket.h"
#include "tests/sim/cluster/check/check.h"

enum { PAUSE_MS = 100, SETTLE_MS = 1500, FETCH_VERSION = 12, OFFSET_FETCH_VERSION = 7 };

enum step { LIST, PLAN, BE_REFUSED, RESTORE, READ, FETCH_OFFSETS, DONE };

/* Outlives the process. */
struct drill {
    enum step step;
    struct wire_restore_archive_request request;
    struct sim_restored restored;
    int32_t partition; /* that is being read, and where */
    int64_t offset;
    const struct list *load; /* whose offset is being fetched */
};

struct driller {
    struct sim_worker worker;
    struct drill *drill;
    struct settings *settings;
    struct combined_server *server;
    struct net_client *net;
};

static struct sim_world *world_of(const struct driller *d)
{
    return d->worker.client->world;
}

/* ---- requests and responses ---- */

static void take_list(struct driller *d, const void *body)
{
    const struct wire_describe_archives_response *r = body;
    int64_t back = min_i64(sim_load_int(d->worker.load, "back", 0), r->backups_count - 1);
    if (back > 0) {
        d->drill->request.backup = r->backups[prng_range(&d->worker.client->prng, 1, back)].name;
    }
    d->drill->step = r->backups_count > 0 ? PLAN : LIST;
}

static void take_plan(struct driller *d, const void *body)
{
    const struct wire_restore_archive_response *r = body;
    struct drill *drill = d->drill;
    if (r->error_code != 0) {
        return;
    }
    for (int32_t i = 0; i < r->topics_count; i++) {
        if (slice_eq_str(r->topics[i].name, sim_load_str(d->worker.load, "topic", "a"))) {
            drill->restored = (struct sim_restored){world_of(d), r, .topic = &r->topics[i]};
        }
    }
    if (drill->restored.topic == NULL ||
        (drill->request.backup.len > 0 && slice_cmp(drill->request.backup, r->backup) != 0) ||
        (r->losses_count > 0 &&
         strcmp(sim_load_str(d->worker.load, "lose", ""), ".segment") != 0)) {
        sim_fail(world_of(d), "RestoreIsWhole: a kept backup cannot be restored", "%.*s: %d losses",
                 SLICE_ARG(r->backup), r->losses_count);
    }
    drill->step = r->losses_count > 0 ? BE_REFUSED : RESTORE;
}

static void take_refusal(struct driller *d, const void *body)
{
    const struct wire_restore_archive_response *r = body;
    struct remote_key owners = remote_archive_prefix(d->drill->request.archive_id, REMOTE_CLAIM);
    struct store_names claims = sim_list_dir(
        d->worker.client->machine, arena_printf(&world_of(d)->arena, "/store/%s", owners.text));
    if (r->error_code == 0 || claims.count != 1) {
        sim_fail(world_of(d), "VerifiesFirst: an archive with losses is claimed", "%zu claims",
                 claims.count);
    }
    store_names_fini(&claims);
    d->drill->step = r->error_code == ERR_INVALID_REQUEST ? RESTORE : BE_REFUSED;
}

static void take_outcome(struct driller *d, const void *body)
{
    if (((const struct wire_restore_archive_response *)body)->error_code == 0) {
        d->drill->step = READ;
        net_timer_set(&d->worker.timer, SETTLE_MS); /* for retention to do what it would */
    }
}

static bool take_record(void *arg, const struct wire_batch *batch, const struct wire_record *record)
{
    struct drill *drill = arg;
    sim_restored_note(&drill->restored, drill->partition, batch->producer_id, record);
    return true;
}

/* To the next `txn` load of the topic that has an id. */
static void next_load(struct driller *d, const struct list *after)
{
    struct drill *drill = d->drill;
    drill->step = FETCH_OFFSETS;
    for (drill->load = after->next; drill->load != &world_of(d)->loads;
         drill->load = drill->load->next) {
        const struct sim_load *load = LIST_ENTRY(drill->load, struct sim_load, link);
        if (load->kind->transactional && sim_load_str(load, "id", NULL) != NULL &&
            slice_eq_str(drill->restored.topic->name, sim_load_str(load, "topic", "a"))) {
            return;
        }
    }
    drill->step = DONE;
    sim_tally(world_of(d)->report, "load restores", 1);
}

static void take_records(struct driller *d, const void *body)
{
    const struct wire_fetch_response_responses_partitions *p =
        ((const struct wire_fetch_response *)body)->responses[0].partitions;
    struct drill *drill = d->drill;
    int64_t from = drill->offset;
    struct wire_fetched reader = {&drill->offset, INT64_MAX,           SIM_BATCH_BYTES_MAX,
                                  SIZE_MAX,       .each = take_record, .arg = drill};
    if (p->error_code == ERR_OFFSET_OUT_OF_RANGE || wire_fetched_read(&reader, p) != ERR_NONE) {
        sim_fail(world_of(d), "RestoreIsWhole: a restored log cannot be read",
                 "partition %d at offset %" PRId64, drill->partition, drill->offset);
    }
    net_timer_set(&d->worker.timer, drill->offset > from ? 0 : PAUSE_MS);
    if (p->error_code == 0 && drill->offset >= p->high_watermark) {
        drill->offset = 0;
        drill->partition++;
    }
    if (drill->partition == drill->restored.topic->partitions_count) {
        sim_restored_check_records(&drill->restored);
        next_load(d, &world_of(d)->loads);
    }
}

static void take_offsets(struct driller *d, const void *body)
{
    const struct wire_offset_fetch_response *r = body;
    struct drill *drill = d->drill;
    if (r->error_code == 0) {
        sim_restored_check_txns(&drill->restored, LIST_ENTRY(drill->load, struct sim_load, link),
                                r->topics_count > 0 ? r->topics->partitions->metadata : SLICE_NULL,
                                sim_load_int(d->worker.load, "fresh", INT32_MAX));
        next_load(d, drill->load);
    }
}

static void fill_list(const struct drill *drill, void *body, struct arena *arena)
{
    (void)arena;
    struct wire_describe_archives_request *request = body;
    request->list_store = true;
    request->backups_of = drill->request.archive_id;
}

static void fill_restore(const struct drill *drill, void *body, struct arena *arena)
{
    (void)arena;
    struct wire_restore_archive_request *request = body;
    *request = drill->request;
    request->validate_only = drill->step == PLAN;
    request->accept_loss = drill->step != BE_REFUSED;
}

static void fill_fetch(const struct drill *drill, void *body, struct arena *arena)
{
    struct wire_fetch_request *request = body;
    struct wire_fetch_request_topics_partitions *p =
        wire_new(&wire_msg_fetch_request_topics_partitions, arena);
    p->partition = drill->partition;
    p->fetch_offset = drill->offset;
    p->partition_max_bytes = SIM_BATCH_BYTES_MAX;
    request->max_wait_ms = PAUSE_MS;
    request->min_bytes = 1;
    request->isolation_level = 1;
    request->topics = ARENA_NEW(arena, struct wire_fetch_request_topics);
    request->topics[request->topics_count++] = (struct wire_fetch_request_topics){
        .topic = drill->restored.topic->name, .partitions = p, .partitions_count = 1};
}

static void fill_offsets(const struct drill *drill, void *body, struct arena *arena)
{
    (void)arena;
    struct wire_offset_fetch_request *request = body;
    request->group_id =
        slice_str(sim_load_str(LIST_ENTRY(drill->load, struct sim_load, link), "id", ""));
    request->topics_count = -1;
}

/* A step is repeated until its response moves on. */
static const struct step_type {
    int16_t api;
    int16_t version;
    void (*fill)(const struct drill *drill, void *body, struct arena *arena);
    void (*take)(struct driller *d, const void *body); /* lives as long as the world */
} steps[] = {
    [LIST] = {WIRE_API_DESCRIBE_ARCHIVES, 0, fill_list, take_list},
    [PLAN] = {WIRE_API_RESTORE_ARCHIVE, 0, fill_restore, take_plan},
    [BE_REFUSED] = {WIRE_API_RESTORE_ARCHIVE, 0, fill_restore, take_refusal},
    [RESTORE] = {WIRE_API_RESTORE_ARCHIVE, 0, fill_restore, take_outcome},
    [READ] = {WIRE_API_FETCH, FETCH_VERSION, fill_fetch, take_records},
    [FETCH_OFFSETS] = {WIRE_API_OFFSET_FETCH, OFFSET_FETCH_VERSION, fill_offsets, take_offsets},
};

static void on_response(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)response;
    struct driller *d = arg;
    const struct step_type *step = &steps[d->drill->step];
    struct arena *arena = &world_of(d)->arena;
    void *body = wire_new(wire_response(step->api), arena);
    d->worker.call = NULL;
    net_timer_set(&d->worker.timer, PAUSE_MS);
    if (e == ERR_NONE &&
        wire_decode(wire_response(step->api), step->version,
                    arena_dup(arena, net_response_body(raw)), arena, body) == ERR_NONE) {
        struct slice message = slice_str("");
        e = wire_error(wire_response(step->api), body, true, &message);
        sim_net_trace(world_of(d)->net, "restore drill: step %d: %s %.*s", d->drill->step,
                      err_name(e), SLICE_ARG(message));
        step->take(d, body);
    }
}

static void tick(void *arg)
{
    struct driller *d = arg;
    if (d->drill->step != DONE) {
        const struct step_type *step = &steps[d->drill->step];
        void *request = wire_new(wire_request(step->api), &world_of(d)->arena);
        step->fill(d->drill, request, &world_of(d)->arena);
        d->worker.call = sim_client_ask(
            d->net, &(struct sim_ask){step->api, step->version, request, on_response, d});
    }
}

/* ---- the new cluster ---- */

static enum err copy_bucket(struct driller *d, const struct store_fs *fs)
{
    const struct sim_bucket *bucket = world_of(d)->bucket;
    const char *lose = sim_load_str(d->worker.load, "lose", NULL);
    uint64_t percent = (uint64_t)sim_load_int(d->worker.load, "percent", 100);
    for (const struct sim_object *o = sim_bucket_after(bucket, ""); o != NULL;
         o = sim_bucket_after(bucket, o->key)) {
        if (lose != NULL && sim_ends_with(o->key, lose) &&
            prng_chance(&d->worker.client->prng, percent, 100)) {
            continue;
        }
        char *path = arena_printf(&world_of(d)->arena, "/store/%s", o->key);
        for (char *slash = path; (slash = strchr(slash + 1, '/')) != NULL; *slash = '/') {
            *slash = '\0';
            TRY(store_fs_exists(fs, path) ? ERR_NONE : store_fs_mkdir(fs, path));
        }
        TRY(store_fs_write_file(fs, path, o->bytes, false));
    }
    return ERR_NONE;
}

/* Its own retention would delete everything. */
static enum err read_settings(struct driller *d, struct buf *why)
{
    const char *host = d->worker.client->machine->name;
    const char *text = arena_printf(
        &world_of(d)->arena,
        "process.roles=broker,controller\nnode.id=100\nlog.dirs=/data\n"
        "listeners=PLAINTEXT://%s:%d,CONTROLLER://%s:%d\ncontroller.quorum.voters=100@%s:%d\n"
        "controller.listener.names=CONTROLLER\ncraft.disk.reserve.bytes=0\n"
        "remote.log.storage.system.enable=true\ncraft.remote.directory=/store\n"
        "craft.remote.max.lag.ms=3000\nlog.retention.ms=1\nlog.retention.bytes=1\n",
        host, SIM_BROKER_PORT, host, SIM_CONTROLLER_PORT, host, SIM_CONTROLLER_PORT);
    d->settings = settings_new();
    return settings_parse(d->settings, slice_str(text), host, why);
}

static void on_failed(void *arg, const char *what)
{
    const struct sim_machine *m = arg;
    if (sim_host_is_up(m->host)) {
        sim_fail(m->world, "RestoreIsWhole: the new cluster gives up", "%s", what);
    }
}

static enum err start_node(struct driller *d, bool is_first, struct buf *why)
{
    struct sim_machine *m = d->worker.client->machine;
    const struct store_fs *fs = sim_disk_store(m->disk);
    TRY(read_settings(d, why));
    if (is_first) {
        TRY(copy_bucket(d, fs));
        TRY(daemon_format(
            &(struct daemon_format_options){.fs = fs,
                                            .settings = d->settings,
                                            .cluster_id = slice_str("restoredrestoredrestoA")},
            why));
    }
    TRY(combined_server_new(&(struct broker_server_options){.loop = m->loop,
                                                            .offload = &m->threads->offload,
                                                            .fs = fs,
                                                            .settings = d->settings,
                                                            .log = &m->log,
                                                            .seed = prng_next(&m->client->prng),
                                                            .failed = on_failed,
                                                            .arg = m},
                            &d->server, why));
    combined_server_start(d->server);
    return ERR_NONE;
}

static void start(struct sim_worker *w)
{
    struct driller *d = (struct driller *)w;
    const struct metadata_archive *archive =
        metadata_archive(sim_checks_image(world_of(d)->checks));
    struct buf why = {0};
    bool is_first = w->load->memory == NULL;
    d->drill = w->load->memory = is_first ? MEM_NEW(struct drill) : w->load->memory;
    if (is_first && archive != NULL) {
        wire_init(&wire_msg_restore_archive_request, &d->drill->request);
        d->drill->request.archive_id = archive->id;
    }
    if (archive == NULL || start_node(d, is_first, &why) != ERR_NONE) {
        sim_fail(world_of(d), "Scenario: no archive, or no cluster to restore it into", "%.*s",
                 SLICE_ARG(buf_slice(&why)));
    }
    buf_fini(&why);
    d->net = net_client_new(
        w->client->loop,
        &(struct net_client_options){.host = w->client->machine->name, .port = SIM_BROKER_PORT});
    net_timer_set(&w->timer, PAUSE_MS);
}

static void free_server(void *server)
{
    combined_server_free(server);
}

static void fini(struct sim_worker *w)
{
    struct driller *d = (struct driller *)w;
    net_client_free(d->net);
    sim_net_at_once(world_of(d)->net, free_server, d->server);
    settings_free(d->settings);
}

static void fini_memory(void *memory)
{
    map_fini(&((struct drill *)memory)->restored.records);
}

static bool is_idle(const struct sim_worker *w)
{
    return ((const struct driller *)w)->drill->step == DONE;
}

static const char *const options[] = {"topic", "back", "lose", "percent", "fresh", NULL};

const struct sim_load_kind sim_load_restore = {
    .name = "restore",
    .options = options,
    .size = sizeof(struct driller),
    .start = start,
    .tick = tick,
    .is_idle = is_idle,
    .fini = fini,
    .fini_memory = fini_memory,
};
