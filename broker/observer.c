/* Who tells a broker of the metadata log; see observer.h. */
#include "broker/observer.h"

#include "base/mem.h"
#include "broker/heartbeat_mark.h"
#include "broker/link/channel.h"
#include "broker/metadata_mark.h"
#include "broker/publish.h"
#include "broker/replica/logdir/dirs.h"
#include "broker/replica/replicas.h"
#include "daemon/snapshots.h"
#include "raft/node/follow.h"
#include "store/fs/cause.h"

struct broker_observer {
    struct broker *broker;
    struct node *own; /* with a copy of the log; NULL: it follows the controller's */
    struct daemon_snapshots snapshots;
    struct broker_dir_mark *mark; /* NULL until the broker acts on metadata */
    struct broker_heartbeat_mark *heartbeat_mark;
};

#define REFUSE(why, e, ...) (buf_printf(why, __VA_ARGS__), (e))

/* ---- hearing ---- */

static void save_mark(const struct broker_observer *observer)
{
    if (observer->mark != NULL) {
        broker_metadata_mark_save(observer->mark, node_mark(node_source(observer->broker->node)));
    }
}

/* An idle quorum writes two of these a second, which are not worth a sync. */
static bool is_no_op(const struct node_batch *batch)
{
    struct arena arena = {0};
    struct metadata_record record;
    bool is = batch->count == 1 &&
              metadata_record_decode(batch->record_values[0], &arena, &record, NULL) == ERR_NONE &&
              record.type == METADATA_RECORD_NO_OP;
    arena_fini(&arena);
    return is;
}

static void on_leader(void *arg, int32_t leader_id, int32_t epoch, const char *host, uint16_t port)
{
    (void)epoch;
    const struct broker_observer *observer = arg;
    broker_channel_leader(observer->broker->channel, leader_id, host, port);
}

static void on_snapshot_begin(void *arg, const struct node_snapshot_place *place)
{
    const struct broker_observer *observer = arg;
    broker_publisher_snapshot_begin(observer->broker->publisher, place);
}

static void on_snapshot(void *arg, const struct node_batch *batch)
{
    const struct broker_observer *observer = arg;
    broker_publisher_snapshot(observer->broker->publisher, batch);
}

static void on_snapshot_end(void *arg, const struct node_snapshot_place *place)
{
    struct broker_observer *observer = arg;
    broker_publisher_snapshot_end(observer->broker->publisher, place);
    daemon_snapshots_loaded(&observer->snapshots);
    save_mark(observer);
}

static void on_commit(void *arg, const struct node_batch *batch)
{
    struct broker_observer *observer = arg;
    const struct broker *broker = observer->broker;
    broker_heartbeat_mark_replay(observer->heartbeat_mark,
                                 broker_publisher_image(broker->publisher), batch);
    broker_publisher_commit(broker->publisher, batch);
    if (!is_no_op(batch)) {
        save_mark(observer);
    }
    struct node *source = node_source(broker->node);
    if (observer->own == NULL && source == broker->node) {
        return; /* the controller writes the snapshots of its log */
    }
    const struct metadata_image *image = broker_publisher_image(broker->publisher);
    if (image == NULL) {
        daemon_snapshots_disable(&observer->snapshots);
    } else {
        daemon_snapshots_committed(&observer->snapshots, source, batch, image);
    }
}

static void report_forgotten(const struct broker *broker)
{
    struct node_mark mark = node_mark(node_source(broker->node));
    log_error(broker->log, "metadata", "the controllers have lost committed metadata: not serving",
              "seen_end=%" PRId64 " seen_epoch=%d hint=\"No partition was changed. craft log "
              "dump shows which topics a node's metadata log and snapshots have. To get the "
              "metadata back, stop all controllers and give them the most complete log, perhaps "
              "%s/__cluster_metadata-0; see runbook-quorum-lost.md. To accept the loss, move that "
              "directory and each log directory's " STORE_METADATA_MARK_FILE " elsewhere: "
              "partitions that the controllers do not know are then kept, renamed as stray\"",
              mark.end_offset, mark.epoch, broker->metadata_dir);
}

static void on_fatal(void *arg, enum err error, const char *what)
{
    const struct broker_observer *observer = arg;
    struct broker *broker = observer->broker;
    if (error == NODE_ERR_FORGOTTEN) {
        report_forgotten(broker);
    }
    if (error == NODE_ERR_FORGOTTEN && observer->mark == NULL) {
        /* No log was opened, so a clean stop still counts, with the epoch that it had. */
        broker_replicas_set_epoch(broker, -1);
        broker_replicas_close(broker);
    }
    if (observer->own != NULL) { /* otherwise the controller exits */
        struct store_error cause;
        broker->failed(broker->failed_arg,
                       store_cause_in(broker->fs, broker->metadata_dir, what, &cause));
    }
}

static struct node_listener listener_of(struct broker_observer *observer)
{
    return (struct node_listener){.arg = observer,
                                  .on_snapshot_begin = on_snapshot_begin,
                                  .on_snapshot = on_snapshot,
                                  .on_snapshot_end = on_snapshot_end,
                                  .on_commit = on_commit,
                                  .on_leader = on_leader,
                                  .on_fatal = on_fatal};
}

/* ---- a node of its own ---- */

static enum err read_quorum(const struct broker *broker, struct arena *arena,
                            struct node_options *out, struct buf *why)
{
    struct metadata_quorum_address *all;
    TRY(metadata_quorum_read(broker->settings, arena, &all, &out->voter_count, why));
    struct node_voter *voters = ARENA_ARRAY(arena, (size_t)out->voter_count, struct node_voter);
    for (int i = 0; i < out->voter_count; i++) {
        voters[i] = (struct node_voter){
            .id = all[i].id, .host = all[i].address.host, .port = (uint16_t)all[i].address.port};
    }
    out->voters = voters;
    return ERR_NONE;
}

static enum err make_node(struct broker_observer *observer,
                          const struct broker_server_options *given, struct arena *arena,
                          struct buf *why)
{
    struct broker *broker = observer->broker;
    const struct settings *settings = broker->settings;
    struct node_options options = {
        .loop = broker->loop,
        .fs = given->fs,
        .dir = broker->metadata_dir,
        .dir_locked = broker->metadata_dir_is_data,
        .node_id = broker->id,
        .directory_id = broker->metadata_directory_id,
        .cluster_id = broker->dirs->cluster_id,
        .listener_name = settings_list(settings, "controller.listener.names", arena)[0],
        .security = broker->to_controllers,
        .timers = {.fetch_timeout_ms = settings_int(settings, "controller.quorum.fetch.timeout.ms"),
                   .request_timeout_ms =
                       settings_int(settings, "controller.quorum.request.timeout.ms"),
                   .retry_backoff_ms =
                       settings_int(settings, "controller.quorum.retry.backoff.ms")},
        .fetch_bytes = settings_int(settings, "controller.quorum.fetch.max.bytes"),
        .fetch_snapshot_bytes =
            settings_int(settings, "controller.quorum.fetch.snapshot.max.bytes"),
        .seed = given->seed,
        .log = given->log};
    TRY(read_quorum(broker, arena, &options, why));
    TRY(daemon_snapshots_retention(settings, &options.retention, why));
    enum err e = node_new(&options, &observer->own);
    return e == ERR_NONE ? ERR_NONE
                         : REFUSE(why, e, "the metadata log in %s cannot be opened: %s",
                                  options.dir, store_cause(e));
}

/* ---- life ---- */

enum err broker_observer_new(struct broker *broker, const struct broker_server_options *options,
                             struct broker_observer **out, struct buf *why)
{
    struct broker_observer *observer = MEM_NEW(struct broker_observer);
    *out = observer;
    observer->broker = broker;
    daemon_snapshots_init(&observer->snapshots, broker->loop, broker->settings, broker->log);
    struct node_mark mark = broker_metadata_mark_read(broker);
    observer->heartbeat_mark = broker_heartbeat_mark_new(broker);
    if (broker->node == NULL) {
        struct arena arena = {0};
        enum err e = make_node(observer, options, &arena, why);
        arena_fini(&arena);
        TRY(e);
        broker->node = observer->own;
    }
    struct node_listener listener = listener_of(observer);
    node_follow(broker->node, &listener);
    node_expect(broker->node, mark);
    return ERR_NONE;
}

void broker_observer_start(struct broker_observer *observer)
{
    if (observer->own != NULL) {
        node_start(observer->own);
    }
}

void broker_observer_save_marks(struct broker_observer *observer)
{
    observer->mark = broker_dir_mark_new(observer->broker, STORE_METADATA_MARK_FILE);
    save_mark(observer);
    broker_heartbeat_mark_take_over(observer->heartbeat_mark);
}

void broker_observer_free(struct broker_observer *observer)
{
    if (observer == NULL) {
        return;
    }
    if (observer->broker->node != NULL) {
        node_follow(observer->broker->node, NULL);
    }
    node_free(observer->own);
    broker_dir_mark_free(observer->mark);
    broker_heartbeat_mark_free(observer->heartbeat_mark);
    mem_free(observer);
}
