/* Loads a shard's offsets from the object store; see offsets_restore.h. */
#include "broker/coordinator/offsets_restore.h"

#include "base/grow.h"
#include "base/mem.h"
#include "broker/clock.h"
#include "broker/coordinator/share_offsets.h"
#include "objects/objects.h"
#include "remote/remote.h"

/* A batch stays well under message.max.bytes. */
enum { BATCH_BYTES = 256 << 10, RETRY_MS = 1000 };

/* A key of type 10000, which is none of Kafka's, and a value of version 0. */
static const uint8_t MARKER_KEY[] = {0x27, 0x10};
static const uint8_t MARKER_VALUE[] = {0, 0};

/* What is still to be written. */
struct position {
    struct reader entries;
    size_t share; /* in `shares` */
};

struct offsets_restore {
    struct shard_host *host;
    struct broker *broker;
    void (*done)(struct shard_host *host);
    struct net_timer timer; /* the next step */
    struct objects_op *request;
    struct remote_object newest; /* of the pages listed so far */
    bool has_warned;
    bool has_list;
    bool has_marked; /* the append under way has the marker */
    bool is_filled;
    struct buf list;
    struct share_offsets shares;
    struct position written; /* behind what is committed */
    struct position writing; /* and behind the append under way */
};

bool offsets_restore_is_marker(struct slice key)
{
    return slice_eq(key, slice_of(MARKER_KEY, sizeof MARKER_KEY));
}

static void retry(struct offsets_restore *r, const char *why)
{
    if (!r->has_warned) {
        log_error(r->broker->log, "groups", "the restored offsets cannot be loaded; retrying",
                  "partition=%d reason=\"%s\"", r->host->partition, why);
    }
    r->has_warned = true;
    net_timer_set(&r->timer, RETRY_MS);
}

/* ---- share groups: their state comes before the records that say that they have it ---- */

static void on_shares_initialized(void *arg, enum err e)
{
    struct offsets_restore *r = arg;
    if (e != ERR_NONE) {
        retry(r, "a share coordinator has not taken its start offsets");
        return;
    }
    r->has_list = true;
    r->written.entries = reader_of(buf_slice(&r->list));
    net_timer_set(&r->timer, 0);
}

static void initialize_shares(struct offsets_restore *r)
{
    struct reader list = reader_of(buf_slice(&r->list));
    struct remote_group_offset entry;
    share_offsets_clear(&r->shares);
    while (remote_offsets_next(&list, &entry)) {
        if (entry.is_share) {
            struct share_key key = {entry.group, entry.topic_id, entry.partition};
            share_offsets_add(&r->shares, key,
                              (struct share_position){entry.offset, entry.finished});
        }
    }
    share_offsets_call(&r->shares, SHARE_CALL_INITIALIZE);
}

/* ---- downloading ---- */

static void on_downloaded(void *arg, struct objects_result *result)
{
    struct offsets_restore *r = arg;
    r->request = NULL;
    buf_reset(&r->list);
    if (result->error != ERR_NONE) {
        retry(r, result->why);
    } else if (remote_offsets_decode(buf_slice(&result->body), &r->list) != ERR_NONE) {
        retry(r, "their object is damaged");
    } else {
        initialize_shares(r);
    }
}

static void list_page(struct offsets_restore *r, const char *page);

/* The newest object is the controller's, unless the partition has lost its log since. */
static void on_listed(void *arg, struct objects_result *result)
{
    struct offsets_restore *r = arg;
    int32_t generation = metadata_archive(r->broker->image)->generation;
    r->request = NULL;
    if (result->error != ERR_NONE) {
        retry(r, result->why);
        return;
    }
    for (size_t i = 0; i < result->count; i++) {
        struct remote_object object;
        if (remote_key_parse(result->entries[i].key, &object) && object.kind == REMOTE_OFFSETS &&
            object.id.generation == generation &&
            remote_offsets_is_older(r->newest.id, object.id)) {
            r->newest = object;
        }
    }
    if (result->next_page != NULL) {
        list_page(r, result->next_page);
    } else if (r->newest.id.generation == 0) {
        retry(r, "this broker's store does not have them");
    } else {
        r->request = objects_get(r->broker->objects, remote_key(&r->newest).text,
                                 (struct objects_range){0}, on_downloaded, r);
    }
}

static void list_page(struct offsets_restore *r, const char *page)
{
    struct remote_key prefix = remote_partition_prefix(&(struct remote_partition){
        metadata_archive(r->broker->image)->id, r->host->log.topic_id, r->host->partition});
    struct objects_listing listing = {.prefix = prefix.text, .page = page};
    r->request = objects_list(r->broker->objects, &listing, on_listed, r);
}

static void download(struct offsets_restore *r)
{
    if (r->broker->objects == NULL) {
        retry(r, "this broker has no object store");
        return;
    }
    r->newest = (struct remote_object){0};
    list_page(r, NULL);
}

/* ---- writing ---- */

/* The shard may have the records before they are committed: it serves nobody until all are. Returns
 * the bytes added. */
static size_t add_record(struct offsets_restore *r, struct shard_record record, struct arena *arena,
                         struct shard_append *append)
{
    if (group_shard_replay(r->host->shard, -1, record) != ERR_NONE) {
        return 0;
    }
    append->records = GROW(arena, append->records, append->records_count);
    append->records[append->records_count++] = record;
    return record.key.len + record.value.len;
}

static void append_some(struct offsets_restore *r)
{
    struct group_effects out = {0};
    struct shard_append append = {.producer_id = -1, .producer_epoch = -1};
    struct remote_group_offset entry;
    size_t bytes = 0;
    r->writing = r->written;
    while (bytes < BATCH_BYTES && remote_offsets_next(&r->writing.entries, &entry)) {
        const struct metadata_topic *topic = metadata_topic_by_id(r->broker->image, entry.topic_id);
        if (topic == NULL || entry.is_share) {
            continue;
        }
        struct shard_record record = group_records_offset(
            &(struct group_key){.kind = GROUP_KEY_OFFSET,
                                .group = entry.group,
                                .topic = topic->name,
                                .partition = entry.partition},
            &(struct group_offset_value){entry.offset, -1, entry.metadata,
                                         broker_clock_latest_ms(r->broker), -1, topic->id},
            &out.arena);
        bytes += add_record(r, record, &out.arena, &append);
    }
    while (bytes < BATCH_BYTES && r->writing.share < r->shares.count) {
        struct shard_record records[GROUP_SHARE_RECORDS];
        r->writing.share = share_offsets_records(&r->shares, r->writing.share, &out.arena, records);
        for (size_t i = 0; i < ARRAY_LEN(records); i++) {
            bytes += add_record(r, records[i], &out.arena, &append);
        }
    }
    r->has_marked = reader_left(&r->writing.entries) == 0 && r->writing.share == r->shares.count;
    if (r->has_marked) {
        append.records = GROW(&out.arena, append.records, append.records_count);
        append.records[append.records_count++] =
            (struct shard_record){.key = slice_of(MARKER_KEY, sizeof MARKER_KEY),
                                  .value = slice_of(MARKER_VALUE, sizeof MARKER_VALUE)};
    }
    out.appends = &append;
    shard_host_apply(r->host, &out);
}

void offsets_restore_append_done(struct offsets_restore *restore, enum err e)
{
    if (e != ERR_NONE) {
        retry(restore, err_text(e));
        return;
    }
    restore->written = restore->writing;
    restore->is_filled = restore->has_marked;
    net_timer_set(&restore->timer, 0);
}

static void on_timer(void *arg)
{
    struct offsets_restore *r = arg;
    if (!r->has_list) {
        download(r);
    } else if (!r->is_filled) {
        append_some(r);
    } else {
        r->done(r->host);
    }
}

struct offsets_restore *offsets_restore_new(struct shard_host *host,
                                            void (*done)(struct shard_host *host))
{
    struct broker *broker = host->hosts->broker;
    const struct metadata_archive *archive = metadata_archive(broker->image);
    const struct replica *replica = broker_replica(broker, host->log.topic_id, host->partition);
    if (archive == NULL || archive->generation == 1 ||
        replica->part.state.leader_epoch < METADATA_RESTORE_EPOCH_JUMP) {
        return NULL;
    }
    struct offsets_restore *r = MEM_NEW(struct offsets_restore);
    *r = (struct offsets_restore){.host = host, .broker = broker, .done = done};
    r->shares = (struct share_offsets){.broker = broker, .done = on_shares_initialized, .arg = r};
    net_timer_init(&r->timer, broker->loop, on_timer, r);
    net_timer_set(&r->timer, 0);
    return r;
}

void offsets_restore_free(struct offsets_restore *restore)
{
    if (restore == NULL) {
        return;
    }
    net_timer_stop(&restore->timer);
    objects_cancel(restore->request);
    share_offsets_clear(&restore->shares);
    buf_fini(&restore->list);
    mem_free(restore);
}
