/* See aside.h. One job runs at a time: it carries out the requests that were waiting, and then
 * scans. The job reads the list while the main loop does, and only its completion replaces it. */
#include "broker/replica/logdir/aside.h"

#include "base/mem.h"
#include "broker/replica/logdir/aside_files.h"
#include "broker/replica/replicas_private.h"
#include "store/fs/cause.h"

enum {
    TICK_MS = 1000,
    RECHECK_TICKS = 10, /* how soon a file that was removed by hand leaves the list */
};

struct request {
    struct list node;
    struct net_request *req;                                /* NULL: it has had its response */
    void (*respond)(void *broker, struct net_request *req); /* NULL: AlterSetAside */
    struct wire_alter_set_aside_request change;             /* a copy */
    struct wire_alter_set_aside_response_results *results;
    struct arena arena;
};

struct broker_aside {
    struct broker *broker;
    struct aside_list list;
    struct list waiting; /* struct request */
    struct net_timer timer;
    int64_t ticks;
    atomic_bool has_changed;
    atomic_bool is_stopped;
    bool is_running;
    struct {
        struct list requests;
        const char **roots; /* in found.arena */
        bool must_scan;
        bool has_scanned;
        struct aside_list found;
    } job;
};

/* ---- on the thread ---- */

static enum err refuse(struct wire_alter_set_aside_response_results *result, enum err e,
                       const char *why)
{
    result->error_message = slice_str(why);
    return e;
}

static enum err alter_file(const struct broker *broker, struct request *request,
                           const struct wire_set_aside_file *file,
                           struct wire_alter_set_aside_response_results *result)
{
    if (file == NULL) {
        return refuse(result, ERR_RESOURCE_NOT_FOUND, "this broker lists no such file");
    }
    bool deletes = request->change.action == WIRE_ASIDE_DELETE;
    result->bytes = file->bytes;
    if (deletes == (file->kind == WIRE_ASIDE_LOST)) {
        return refuse(result, ERR_INVALID_REQUEST,
                      deletes ? "it has committed records; run craft set-aside accept-loss first"
                              : "it has no lost records");
    }
    if (request->change.validate_only) {
        return ERR_NONE;
    }
    enum err e =
        deletes ? aside_files_delete(broker->fs, file) : aside_files_accept_loss(broker->fs, file);
    if (e != ERR_NONE) {
        return refuse(result, ERR_KAFKA_STORAGE_ERROR,
                      arena_printf(&request->arena, "%s", store_cause(e)));
    }
    log_warn(broker->log, "replicas",
             deletes ? "set-aside file deleted on request" : "loss of set-aside records accepted",
             "path=%.*s bytes=%" PRId64, SLICE_ARG(file->path), file->bytes);
    return ERR_NONE;
}

static void alter_files(const struct broker_aside *aside, struct request *request)
{
    struct map by_path = {0};
    for (int32_t i = 0; i < aside->list.count; i++) {
        map_put(&by_path, aside->list.files[i].path, &aside->list.files[i]);
    }
    for (int32_t i = 0; i < request->change.paths_count; i++) {
        const struct wire_set_aside_file *file = map_get(&by_path, request->change.paths[i]);
        request->results[i].error_code =
            err_wire(alter_file(aside->broker, request, file, &request->results[i]));
    }
    map_fini(&by_path);
}

static bool all_exist(const struct store_fs *fs, const struct aside_list *list)
{
    struct arena arena = {0};
    bool exist = true;
    for (int32_t i = 0; i < list->count && exist; i++) {
        exist = store_fs_exists(fs, arena_str(&arena, list->files[i].path));
        arena_reset(&arena);
    }
    arena_fini(&arena);
    return exist;
}

static void work(void *arg)
{
    struct broker_aside *aside = arg;
    const struct store_fs *fs = aside->broker->fs;
    LIST_EACH(node, &aside->job.requests)
    {
        struct request *request = LIST_ENTRY(node, struct request, node);
        if (request->respond == NULL && !atomic_load(&aside->is_stopped)) {
            alter_files(aside, request);
        }
    }
    if (aside->job.must_scan || !all_exist(fs, &aside->list)) {
        enum err e = aside_files_scan(fs, aside->job.roots, &aside->is_stopped, &aside->job.found);
        aside->job.has_scanned = e == ERR_NONE;
        if (e != ERR_NONE) {
            atomic_store(&aside->has_changed, true); /* the next tick tries again */
        }
    }
}

/* ---- jobs ---- */

static void respond_to(struct broker *broker, struct request *request, bool is_done)
{
    struct net_request *req = request->req;
    request->req = NULL;
    if (req != NULL && request->respond != NULL) {
        request->respond(broker, req);
    } else if (req != NULL) {
        struct wire_alter_set_aside_response response = {
            .error_code = is_done ? ERR_NONE : ERR_BROKER_NOT_AVAILABLE,
            .results = is_done ? request->results : NULL,
            .results_count = is_done ? request->change.paths_count : 0};
        net_reply(req, &response);
    }
}

static void finish_all(struct broker *broker, struct list *requests, bool is_done)
{
    while (!list_empty(requests)) {
        struct request *request = LIST_ENTRY(requests->next, struct request, node);
        list_remove(&request->node);
        respond_to(broker, request, is_done);
        arena_fini(&request->arena);
        mem_free(request);
    }
}

static void maybe_start(struct broker_aside *aside, bool rechecks);

static void done(void *arg)
{
    struct broker_aside *aside = arg;
    if (aside->job.has_scanned) {
        arena_fini(&aside->list.arena);
        aside->list = aside->job.found;
    } else {
        arena_fini(&aside->job.found.arena);
    }
    finish_all(aside->broker, &aside->job.requests, true);
    aside->is_running = false;
    if (!list_empty(&aside->waiting)) {
        maybe_start(aside, false);
    }
}

static const char **roots_of(const struct broker_dirs *dirs, struct arena *arena)
{
    const char **roots = ARENA_ARRAY(arena, 2 * dirs->count + 2, const char *);
    size_t count = 0;
    bool has_metadata = dirs->metadata_dir == NULL;
    for (size_t i = 0; i < dirs->count; i++) {
        const struct broker_dir *dir = dirs->items[i];
        has_metadata = has_metadata || strcmp(dir->path, dirs->metadata_dir) == 0;
        if (dir->online) {
            roots[count++] = dir->path;
            roots[count++] = arena_printf(arena, "%s/" REPLICAS_STRAYS_TOPIC "-0", dir->path);
        }
    }
    roots[count] = has_metadata ? NULL : dirs->metadata_dir;
    return roots;
}

static void maybe_start(struct broker_aside *aside, bool rechecks)
{
    if (aside->is_running) {
        return;
    }
    bool must_scan = atomic_exchange(&aside->has_changed, false) || !list_empty(&aside->waiting);
    if (!must_scan && !rechecks) {
        return;
    }
    LIST_EACH(node, &aside->waiting)
    {
        list_remove(node);
        list_add_tail(&aside->job.requests, node);
    }
    aside->is_running = true;
    aside->job.must_scan = must_scan;
    aside->job.has_scanned = false;
    aside->job.found = (struct aside_list){0};
    aside->job.roots = roots_of(aside->broker->dirs, &aside->job.found.arena);
    net_work_on(aside->broker->replicas->queue, work, done, aside);
}

static void tick(void *arg)
{
    struct broker_aside *aside = arg;
    maybe_start(aside, ++aside->ticks % RECHECK_TICKS == 0 && aside->list.count > 0);
    net_timer_set(&aside->timer, TICK_MS);
}

void broker_aside_note_change(struct broker *broker)
{
    atomic_store(&broker->replicas->aside->has_changed, true);
}

/* ---- requests ---- */

static void submit(struct broker_aside *aside, struct request *request)
{
    list_add_tail(&aside->waiting, &request->node);
    if (atomic_load(&aside->is_stopped)) {
        finish_all(aside->broker, &aside->waiting, false);
    } else {
        maybe_start(aside, false);
    }
}

void broker_aside_scan(struct broker *broker, struct net_request *req,
                       void (*respond)(void *broker, struct net_request *req))
{
    struct request *request = MEM_NEW(struct request);
    request->req = req;
    request->respond = respond;
    submit(broker->replicas->aside, request);
}

void broker_aside_alter(void *arg, struct net_request *req)
{
    struct broker *broker = arg;
    const struct wire_alter_set_aside_request *body = req->body;
    bool is_known = body->action == WIRE_ASIDE_DELETE || body->action == WIRE_ASIDE_ACCEPT_LOSS;
    if (!is_known || body->paths_count > WIRE_ASIDE_PATHS_MAX) {
        struct wire_alter_set_aside_response response = {
            .error_code = ERR_INVALID_REQUEST,
            .error_message = slice_str(is_known ? "too many paths" : "unknown action")};
        net_reply(req, &response);
        return;
    }
    struct request *request = MEM_NEW(struct request);
    request->req = req;
    request->change = *body;
    request->change.paths = ARENA_ARRAY(&request->arena, (size_t)body->paths_count, struct slice);
    for (int32_t i = 0; i < body->paths_count; i++) {
        request->change.paths[i] = arena_dup(&request->arena, body->paths[i]);
    }
    request->results = wire_new_array(&wire_msg_alter_set_aside_response_results, &request->arena,
                                      body->paths_count);
    submit(broker->replicas->aside, request);
}

const struct aside_list *broker_aside_list(const struct broker *broker)
{
    return &broker->replicas->aside->list;
}

void broker_aside_describe(const struct broker *broker, struct net_request *req,
                           struct wire_describe_broker_stats_response *response)
{
    const struct wire_describe_broker_stats_request *request = req->body;
    const struct aside_list *list = broker_aside_list(broker);
    size_t most = request->list_set_aside ? (size_t)list->count : WIRE_ASIDE_KINDS;
    response->set_aside = ARENA_ARRAY(&req->arena, most, struct wire_set_aside_file);
    response->set_aside_totals =
        ARENA_ARRAY(&req->arena, WIRE_ASIDE_KINDS, struct wire_set_aside_total);
    int32_t first = 0;
    for (int kind = 0; kind < WIRE_ASIDE_KINDS; kind++) {
        struct wire_set_aside_total total = list->totals[kind];
        total.kind = (int8_t)kind;
        response->set_aside_totals[response->set_aside_totals_count++] = total;
        for (int32_t i = 0; i < total.count && (i == 0 || request->list_set_aside); i++) {
            struct wire_set_aside_file file = list->files[first + i];
            file.topic = arena_dup(&req->arena, file.topic);
            file.path = arena_dup(&req->arena, file.path);
            response->set_aside[response->set_aside_count++] = file;
        }
        first += total.count;
    }
}

/* ---- start and stop ---- */

void broker_aside_start(struct broker *broker)
{
    struct broker_aside *aside = MEM_NEW(struct broker_aside);
    broker->replicas->aside = aside;
    aside->broker = broker;
    list_init(&aside->waiting);
    list_init(&aside->job.requests);
    net_timer_init(&aside->timer, broker->loop, tick, aside);
    net_timer_set(&aside->timer, TICK_MS);
}

void broker_aside_stop(struct broker *broker)
{
    struct broker_aside *aside = broker->replicas == NULL ? NULL : broker->replicas->aside;
    if (aside == NULL) {
        return;
    }
    atomic_store(&aside->is_stopped, true);
    net_timer_stop(&aside->timer);
    LIST_EACH(node, &aside->job.requests)
    {
        respond_to(broker, LIST_ENTRY(node, struct request, node), false);
    }
    finish_all(broker, &aside->waiting, false);
}

void broker_aside_free(struct broker *broker)
{
    struct broker_aside *aside = broker->replicas->aside;
    ASSERT(!aside->is_running);
    broker_aside_stop(broker);
    arena_fini(&aside->list.arena);
    mem_free(aside);
    broker->replicas->aside = NULL;
}
