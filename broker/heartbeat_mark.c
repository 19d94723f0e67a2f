/* The heartbeat mark of the log directories; see heartbeat_mark.h. */
#include "broker/heartbeat_mark.h"

#include "base/mem.h"
#include "broker/dir_mark.h"
#include "broker/link/lifecycle.h"
#include "broker/replica/logdir/dirs.h"
#include "broker/replica/logdir/synced.h"
#include "metadata/way_back.h"
#include "raft/node/node.h"

#define FILE_NAME ".heartbeat-mark"

/* A file has the broker epoch, the end of the replayed metadata, and their lag. */
enum { END_AT = 8, LAG_AT = 16 };

enum {
    SAVE_MS = 10000,
    /* An active controller appends at least once a second, and restarts the sessions if it was
     * paused for half of one. */
    GAP_MS_MAX = 4000,
    /* Five until the fencing, and as many for the mark's age and a slow sync. */
    OUTLIVED_SESSIONS = 10,
    OUTLIVED_MS_MIN = 90000,
};

/* What a directory had at the start. Without a file all is 0, and no registration has that epoch.
 */
struct found {
    int64_t broker_epoch;
    int64_t end_offset;
    int64_t lag_ms;
    int64_t unfenced_ms; /* after that offset and without a break, up to the last batch */
    int64_t outlived_ms; /* the longest such time */
};

struct broker_heartbeat_mark {
    struct broker *broker;
    struct broker_dir_mark *writer; /* NULL until the takeover */
    struct net_timer timer;
    struct {
        int32_t epoch;
        int64_t timestamp_ms;
        int64_t replayed_ms; /* monotonic */
    } last_batch;
    struct found found[BROKER_DIRS_MAX];
};

/* ---- the previous process ---- */

static void count_unfenced(struct broker_heartbeat_mark *mark, const struct metadata_image *image,
                           const struct node_batch *batch)
{
    const struct metadata_broker *own = metadata_broker(image, mark->broker->id);
    int64_t gap_ms = batch->append_timestamp_ms - mark->last_batch.timestamp_ms;
    bool has_session = own != NULL && !own->fenced && !metadata_follows_zookeeper(image) &&
                       batch->epoch == mark->last_batch.epoch &&
                       max_i64(gap_ms, -gap_ms) <= GAP_MS_MAX;
    for (size_t i = 0; i < mark->broker->dirs->count; i++) {
        struct found *found = &mark->found[i];
        bool counts = has_session && own->epoch == found->broker_epoch &&
                      batch->base_offset >= found->end_offset;
        found->unfenced_ms = counts ? found->unfenced_ms + gap_ms : 0;
        found->outlived_ms = max_i64(found->outlived_ms, found->unfenced_ms);
    }
}

void broker_heartbeat_mark_replay(struct broker_heartbeat_mark *mark,
                                  const struct metadata_image *image,
                                  const struct node_batch *batch)
{
    if (mark->writer == NULL && image != NULL) {
        count_unfenced(mark, image, batch);
    }
    mark->last_batch.epoch = batch->epoch;
    mark->last_batch.timestamp_ms = batch->append_timestamp_ms;
    mark->last_batch.replayed_ms = net_now_ms(mark->broker->loop);
}

static void discard_outdated(const struct broker_heartbeat_mark *mark)
{
    const struct broker *broker = mark->broker;
    int64_t session_ms = settings_int(broker->settings, "broker.session.timeout.ms");
    int64_t allowed_ms = max_i64(OUTLIVED_MS_MIN, OUTLIVED_SESSIONS * session_ms);
    for (size_t i = 0; i < broker->dirs->count; i++) {
        const struct found *found = &mark->found[i];
        if (found->outlived_ms > allowed_ms + found->lag_ms) {
            log_warn(broker->log, "replica", "log directory is older than the broker's last run",
                     "dir=%s ran_on_ms=%" PRId64 " hint=\"It may be restored from a snapshot. Its "
                     "replicas may lack records, so elections wait for the other brokers\"",
                     broker->dirs->items[i]->path, found->outlived_ms);
            broker_synced_logs_discard(broker->dirs->items[i]);
        }
    }
}

/* ---- this process ---- */

/* How far the metadata were behind at the last heartbeat. The monotonic clock shows a fetch that
 * stalls; only the wall clock shows one that delivers, but late. */
static int64_t lag_ms(const struct broker_heartbeat_mark *mark)
{
    const struct broker *broker = mark->broker;
    int64_t now_ms = net_now_ms(broker->loop);
    int64_t age_ms = max_i64(now_ms - mark->last_batch.replayed_ms,
                             net_wall_ms(broker->loop) - mark->last_batch.timestamp_ms);
    int64_t silent_ms = now_ms - broker_lifecycle_heartbeats(broker->lifecycle)->accepted_ms;
    return min_i64(max_i64(age_ms - silent_ms, 0), INT32_MAX);
}

static void save(void *arg)
{
    struct broker_heartbeat_mark *mark = arg;
    struct broker_mark_bytes bytes;
    store_u64(bytes.at, (uint64_t)mark->broker->epoch);
    store_u64(bytes.at + END_AT, (uint64_t)(mark->broker->metadata_offset + 1));
    store_u32(bytes.at + LAG_AT, (uint32_t)lag_ms(mark));
    broker_dir_mark_save(mark->writer, bytes);
    net_timer_set(&mark->timer, SAVE_MS);
}

void broker_heartbeat_mark_take_over(struct broker_heartbeat_mark *mark)
{
    discard_outdated(mark);
    mark->writer = broker_dir_mark_new(mark->broker, FILE_NAME);
    save(mark);
}

struct broker_heartbeat_mark *broker_heartbeat_mark_new(struct broker *broker)
{
    struct broker_heartbeat_mark *mark = MEM_NEW(struct broker_heartbeat_mark);
    mark->broker = broker;
    net_timer_init(&mark->timer, broker->loop, save, mark);
    for (size_t i = 0; i < broker->dirs->count; i++) {
        const struct broker_dir *dir = broker->dirs->items[i];
        if (dir->online) {
            struct broker_mark_bytes bytes = broker_dir_mark_read(dir, FILE_NAME);
            mark->found[i] = (struct found){.broker_epoch = (int64_t)load_u64(bytes.at),
                                            .end_offset = (int64_t)load_u64(bytes.at + END_AT),
                                            .lag_ms = load_u32(bytes.at + LAG_AT)};
        }
    }
    return mark;
}

void broker_heartbeat_mark_free(struct broker_heartbeat_mark *mark)
{
    net_timer_stop(&mark->timer);
    broker_dir_mark_free(mark->writer);
    mem_free(mark);
}
