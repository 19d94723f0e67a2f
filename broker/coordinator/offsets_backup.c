/* The backup of a shard's committed offsets; see offsets_backup.h. */
#include "broker/coordinator/offsets_backup.h"

#include "base/crc32c.h"
#include "base/mem.h"
#include "broker/group/group.h"
#include "broker/replica/logdir/dirs.h"
#include "broker/replica/logdir/watchdog.h"
#include "objects/objects.h"
#include "remote/remote.h"

enum { BACKUPS_PER_LAG = 5, STAGGER = 16 };

struct offsets_backup {
    struct shard_host *host; /* NULL: freed while a thread encodes */
    struct broker *broker;
    struct net_timer timer;
    int64_t interval_ms;
    struct objects_op *request;
    bool encoding;
    bool failing;

    struct buf list;
    struct buf body;
    struct remote_object object; /* under way */
    uint32_t crc;                /* of its list */

    struct metadata_object_id uploaded; /* generation 0: none yet */
    uint32_t uploaded_crc;
    struct metadata_object_id pruned; /* what is older has been deleted, but for one object */
    struct metadata_object_id keep;   /* the next deletion will do that for this one, */
    int64_t keep_offset;              /* when backup_offset has got here */
    struct metadata_object_id spared; /* the newest before `keep` in the pages listed so far */
    struct buf garbage;               /* the others, as struct remote_key */
};

static void destroy(struct offsets_backup *b)
{
    buf_fini(&b->list);
    buf_fini(&b->body);
    buf_fini(&b->garbage);
    mem_free(b);
}

/* False after a failure, which the next round repeats. */
static bool has_succeeded(struct offsets_backup *b, const struct objects_result *result)
{
    b->request = NULL;
    if (result->error != ERR_NONE && !b->failing) {
        log_warn(b->broker->log, "groups", "no backup of offsets", "partition=%d reason=\"%s\"",
                 b->host->partition, result->why);
    }
    b->failing = result->error != ERR_NONE;
    return !b->failing;
}

/* ---- deleting ---- */

static void on_deleted(void *arg, struct objects_result *result)
{
    struct offsets_backup *b = arg;
    if (has_succeeded(b, result)) {
        b->pruned = b->keep;
    }
}

static void note_older(struct offsets_backup *b, struct remote_object object)
{
    if (remote_offsets_is_older(b->spared, object.id)) {
        struct metadata_object_id newer = object.id;
        object.id = b->spared;
        b->spared = newer;
    }
    if (object.id.generation > 0 && b->garbage.len < OBJECTS_KEYS_MAX * sizeof(struct remote_key)) {
        struct remote_key key = remote_key(&object);
        buf_put(&b->garbage, &key, sizeof key);
    }
}

static void delete_garbage(struct offsets_backup *b)
{
    const char *keys[OBJECTS_KEYS_MAX];
    size_t count = b->garbage.len / sizeof(struct remote_key);
    for (size_t i = 0; i < count; i++) {
        keys[i] = ((const struct remote_key *)b->garbage.data)[i].text;
    }
    if (count == 0) {
        b->pruned = b->keep;
    } else {
        b->request = objects_delete(b->broker->objects, keys, count, on_deleted, b);
    }
    buf_fini(&b->garbage);
}

static void list_page(struct offsets_backup *b, const char *page);

static void on_listed(void *arg, struct objects_result *result)
{
    struct offsets_backup *b = arg;
    if (!has_succeeded(b, result)) {
        return;
    }
    for (size_t i = 0; i < result->count; i++) {
        struct remote_object object;
        if (remote_key_parse(result->entries[i].key, &object) && object.kind == REMOTE_OFFSETS &&
            remote_offsets_is_older(object.id, b->keep)) {
            note_older(b, object);
        }
    }
    if (result->next_page != NULL) {
        list_page(b, result->next_page);
    } else {
        delete_garbage(b);
    }
}

static void list_page(struct offsets_backup *b, const char *page)
{
    struct remote_key prefix = remote_partition_prefix(&b->object.partition);
    struct objects_listing listing = {.prefix = prefix.text, .page = page};
    b->request = objects_list(b->broker->objects, &listing, on_listed, b);
}

static void maybe_prune(struct offsets_backup *b)
{
    const struct metadata_archive *archive = metadata_archive(b->broker->image);
    if (metadata_object_id_eq(b->keep, b->pruned)) {
        b->keep = b->uploaded;
        b->keep_offset = metadata_image_offset(b->broker->image);
    }
    if (!metadata_object_id_eq(b->keep, b->pruned) && archive->backup_offset >= b->keep_offset) {
        b->spared = (struct metadata_object_id){0};
        buf_reset(&b->garbage);
        list_page(b, NULL);
    }
}

/* ---- uploading ---- */

static void on_uploaded(void *arg, struct objects_result *result)
{
    struct offsets_backup *b = arg;
    if (has_succeeded(b, result)) {
        b->uploaded = b->object.id;
        b->uploaded_crc = b->crc;
        maybe_prune(b);
    }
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
        remote_offsets_add(&b->list, &(struct remote_group_offset){
                                         committed->group, topic->id, committed->partition,
                                         committed->offset, committed->metadata});
    }
}

static void on_timer(void *arg)
{
    struct offsets_backup *b = arg;
    const struct metadata_archive *archive = metadata_archive(b->broker->image);
    const struct replica *r = state_log_replica(&b->host->log);
    net_timer_set(&b->timer, b->interval_ms);
    if (b->encoding || b->request != NULL || archive == NULL || archive->superseded || r == NULL ||
        r->part.high_watermark <= 0) {
        return;
    }
    group_shard_visit(b->host->shard, &(struct group_visitor){.offset = add_offset, .arg = b});
    b->crc = crc32c(0, buf_slice(&b->list).data, b->list.len);
    if (b->uploaded.generation > 0 && b->crc == b->uploaded_crc && !b->failing) {
        buf_fini(&b->list);
        maybe_prune(b);
        return;
    }
    b->object = (struct remote_object){
        {archive->id, r->topic_id, r->index},
        REMOTE_OFFSETS,
        {archive->generation, r->part.state.leader_epoch, (uint64_t)r->part.high_watermark}};
    b->encoding = true;
    struct disk_op_type type = {"offsets backup", encode, on_encoded, NULL};
    disk_watchdog_run(r->dir, r->dir->log_queue, type, b);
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
    b->interval_ms = settings_long(broker->settings, "craft.remote.max.lag.ms") / BACKUPS_PER_LAG;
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
    backup->host = NULL;
    if (!backup->encoding) {
        destroy(backup);
    }
}
