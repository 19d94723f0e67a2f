/* The backup of a shard's committed offsets; see offsets_backup.h. */
#include "broker/coordinator/offsets_backup.h"

#include "base/crc32c.h"
#include "base/mem.h"
#include "broker/clock.h"
#include "broker/coordinator/share_offsets.h"
#include "broker/replica/logdir/dirs.h"
#include "broker/replica/logdir/watchdog.h"
#include "broker/tiered/tiered.h"
#include "net/loop/stalls.h"
#include "objects/objects.h"
#include "remote/remote.h"

enum { BACKUPS_PER_LAG = 5, STAGGER = 16 };

struct offsets_backup {
    struct shard_host *host; /* NULL: freed while a thread encodes */
    struct broker *broker;
    struct net_timer timer;
    int64_t interval_ms;
    int64_t margin_ms;
    struct objects_op *request;
    bool encoding;
    bool failing;

    struct share_offsets shares;
    struct share_offsets last_shares; /* for those that cannot be read now */
    struct buf list;
    struct buf body;
    struct remote_object object; /* under way */
    uint32_t crc;                /* of its list */

    bool has_uploaded;
    uint32_t uploaded_crc;
    int64_t
        uploaded_shift; /* of the archive: after a hold, a stranger's object may be the newest */
    int64_t checked_ms; /* when the object was last known to be in the store; monotonic */
};

static void destroy(struct offsets_backup *b)
{
    buf_fini(&b->list);
    buf_fini(&b->body);
    mem_free(b);
}

/* The next round tries again. */
static void fail(struct offsets_backup *b, const char *why)
{
    if (!b->failing) {
        log_warn(b->broker->log, "groups", "no backup of offsets", "partition=%d reason=\"%s\"",
                 b->host->partition, why);
    }
    b->failing = true;
}

static void on_uploaded(void *arg, struct objects_result *result)
{
    struct offsets_backup *b = arg;
    b->request = NULL;
    if (result->error != ERR_NONE) {
        fail(b, result->why);
        return;
    }
    b->failing = false;
    b->has_uploaded = true;
    b->checked_ms = net_now_ms(b->broker->loop);
    b->uploaded_crc = b->crc;
    broker_tiered_report_offsets(b->broker, remote_offsets_taken_ms(b->object.id));
}

static void encode(void *arg)
{
    struct offsets_backup *b = arg;
    remote_offsets_encode(buf_slice(&b->list), &b->body);
    buf_fini(&b->list);
}

static void on_encoded(void *arg)
{
    struct offsets_backup *b = arg;
    b->encoding = false;
    if (b->host == NULL) {
        destroy(b);
        return;
    }
    b->request =
        objects_put(b->broker->objects, remote_key(&b->object).text, &b->body, on_uploaded, b);
}

static void add_offset(void *arg, const struct group_committed *committed)
{
    struct offsets_backup *b = arg;
    const struct metadata_topic *topic = metadata_topic_by_name(b->broker->image, committed->topic);
    if (topic != NULL) {
        remote_offsets_add(&b->list,
                           &(struct remote_group_offset){committed->group, topic->id,
                                                         committed->partition, committed->offset,
                                                         committed->metadata, .is_share = false});
    }
}

static void add_share(void *arg, struct share_key key)
{
    struct offsets_backup *b = arg;
    share_offsets_add(&b->shares, key, share_offsets_get(&b->last_shares, key));
}

/* The time is taken after all offsets, so none of them is from after it. */
static void upload(struct offsets_backup *b, const struct replica *r)
{
    const struct metadata_archive *archive = metadata_archive(b->broker->image);
    int64_t taken_ms = broker_clock_latest_ms(b->broker) + b->margin_ms;
    b->object = (struct remote_object){
        {archive->id, r->topic_id, r->index},
        REMOTE_OFFSETS,
        remote_offsets_id(archive->generation, r->part.state.leader_epoch, taken_ms)};
    b->uploaded_shift = archive->backup_shift;
    b->encoding = true;
    struct disk_op_type type = {"offsets backup", encode, on_encoded, NULL};
    disk_watchdog_run(r->dir, r->dir->log_queue, type, b);
}

static void on_checked(void *arg, struct objects_result *result)
{
    struct offsets_backup *b = arg;
    b->request = NULL;
    if (result->error == ERR_NOT_FOUND) {
        fail(b, "its object is missing, and is uploaded again");
    }
}

/* Offsets that never change are uploaded only once. */
static void maybe_check(struct offsets_backup *b)
{
    int64_t now_ms = net_now_ms(b->broker->loop);
    if (now_ms - b->checked_ms >=
        settings_long(b->broker->settings, "craft.remote.sweep.interval.ms")) {
        b->checked_ms = now_ms;
        b->request = objects_get(b->broker->objects, remote_key(&b->object).text,
                                 (struct objects_range){.length = 1}, on_checked, b);
    }
}

static void on_shares_read(void *arg, enum err e)
{
    struct offsets_backup *b = arg;
    const struct replica *r = state_log_replica(&b->host->log);
    for (size_t i = 0; i < b->shares.count; i++) {
        const struct share_ask *ask = &b->shares.items[i].ask;
        struct share_position at = b->shares.items[i].position;
        remote_offsets_add(
            &b->list, &(struct remote_group_offset){ask->key.group, ask->key.topic_id,
                                                    ask->key.partition, at.start_offset,
                                                    .is_share = true, .finished = at.finished});
    }
    if (e != ERR_NONE && b->last_shares.error == ERR_NONE) {
        log_warn(b->broker->log, "groups", "the backup has older offsets of some share groups",
                 "partition=%d error=%s", b->host->partition, err_name(e));
    }
    share_offsets_clear(&b->last_shares);
    b->last_shares = b->shares;
    b->shares = (struct share_offsets){0};
    b->crc = crc32c(0, buf_slice(&b->list).data, b->list.len);
    if (b->has_uploaded && b->crc == b->uploaded_crc && !b->failing &&
        b->uploaded_shift == metadata_archive(b->broker->image)->backup_shift) {
        maybe_check(b);
    } else if (r != NULL) {
        upload(b, r);
        return;
    }
    buf_fini(&b->list);
}

static void on_timer(void *arg)
{
    struct offsets_backup *b = arg;
    net_loop_set_cause(b->broker->loop, "task", "offsets backup");
    const struct metadata_archive *archive = metadata_archive(b->broker->image);
    const struct replica *r = state_log_replica(&b->host->log);
    net_timer_set(&b->timer, b->interval_ms);
    if (b->shares.waiting > 0 || b->encoding || b->request != NULL || archive == NULL ||
        archive->superseded || r == NULL) {
        return;
    }
    b->shares = (struct share_offsets){.broker = b->broker, .done = on_shares_read, .arg = b};
    group_shard_visit(b->host->shard,
                      &(struct group_visitor){.offset = add_offset, .arg = b, .share = add_share});
    share_offsets_call(&b->shares, SHARE_CALL_SUMMARY);
}

struct offsets_backup *offsets_backup_new(struct shard_host *host)
{
    struct broker *broker = host->hosts->broker;
    if (broker->objects == NULL) {
        return NULL;
    }
    struct offsets_backup *b = MEM_NEW(struct offsets_backup);
    b->host = host;
    b->broker = broker;
    int64_t lag_ms = settings_long(broker->settings, "craft.remote.max.lag.ms");
    b->interval_ms = lag_ms / BACKUPS_PER_LAG;
    b->margin_ms = remote_clock_margin_ms(lag_ms);
    net_timer_init(&b->timer, broker->loop, on_timer, b);
    net_timer_set(&b->timer, b->interval_ms / STAGGER * (host->partition % STAGGER));
    return b;
}

void offsets_backup_free(struct offsets_backup *backup)
{
    if (backup == NULL) {
        return;
    }
    net_timer_stop(&backup->timer);
    objects_cancel(backup->request);
    share_offsets_clear(&backup->shares);
    share_offsets_clear(&backup->last_shares);
    backup->host = NULL;
    if (!backup->encoding) {
        destroy(backup);
    }
}
