/* See host.h. */
#include "broker/coordinator/host.h"

#include "base/mem.h"
#include "broker/clock.h"
#include "broker/group/group.h"
#include "net/loop/stalls.h"

int32_t shard_hosts_partition(const struct shard_hosts *hosts, struct slice id)
{
    const struct metadata_topic *topic =
        metadata_topic_by_name(hosts->broker->image, slice_str(hosts->type->topic));
    return topic == NULL ? -1 : group_partition_for(id, topic->partition_count);
}

struct shard_host *shard_hosts_get(const struct shard_hosts *hosts, int32_t partition)
{
    return map_get(&hosts->by_partition, MAP_KEY(partition));
}

struct shard_host *shard_hosts_find(const struct shard_hosts *hosts, struct slice id)
{
    return shard_hosts_get(hosts, shard_hosts_partition(hosts, id));
}

struct shard_host *shard_hosts_next(const struct shard_hosts *hosts, size_t *at)
{
    return map_next(&hosts->by_partition, at);
}

/* ---- effects ---- */

static void build_batch(int64_t now_ms, const struct shard_append *append, struct buf *out)
{
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    options.producer_id = append->producer_id;
    options.producer_epoch = append->producer_epoch;
    if (append->producer_id >= 0) {
        options.attributes = WIRE_BATCH_TRANSACTIONAL;
        options.base_sequence = 0; /* of no meaning here, but a producer has one */
    }
    struct wire_builder builder;
    struct buf headers = {0};
    wire_builder_init(&builder, &options, out);
    for (size_t i = 0; i < append->records_count; i++) {
        const struct shard_record *from = &append->records[i];
        struct wire_record record = {.timestamp = now_ms, .key = from->key, .value = from->value};
        if (!uuid_is_zero(from->topic_id)) {
            uint8_t id[sizeof from->topic_id];
            store_u64(id, from->topic_id.hi);
            store_u64(id + sizeof(uint64_t), from->topic_id.lo);
            buf_reset(&headers);
            wire_record_header_put(&headers, slice_str(SHARD_TOPIC_ID_HEADER),
                                   slice_of(id, sizeof id));
            record.headers = buf_slice(&headers);
            record.header_count = 1;
        }
        wire_builder_add(&builder, &record);
    }
    buf_fini(&headers);
    wire_builder_finish(&builder);
}

static void step(struct shard_host *host, struct shard_event event)
{
    const struct shard_type *type = host->hosts->type;
    void *out = mem_zalloc(1, type->effects_size);
    type->step(host, event, out);
    shard_host_apply(host, out);
    mem_free(out);
}

static struct shard_event append_done(const struct shard_host *host, uint64_t append_id, enum err e)
{
    if (e != ERR_NONE && e != ERR_KAFKA_STORAGE_ERROR) { /* the log directory has logged that */
        log_warn(host->hosts->broker->log, host->hosts->type->name, "records not written",
                 "partition=%d error=%s", host->partition, err_name(e));
    }
    return (struct shard_event){SHARD_APPEND_DONE, append_id, e};
}

/* What follows from an append that is refused at once is added to `out`, behind the appends that
 * the shard has decided before. */
static void queue_append(struct shard_host *host, const struct shard_append *append, void *out)
{
    struct buf bytes = {0};
    build_batch(broker_clock_latest_ms(host->hosts->broker), append, &bytes);
    enum err e = state_log_append(&host->log, append->id, &bytes);
    if (e != ERR_NONE) {
        host->hosts->type->step(host, append_done(host, append->id, e), out);
    }
}

static void set_timer(struct shard_host *host)
{
    int64_t due = host->hosts->type->deadline(host);
    if (due == INT64_MAX) {
        net_timer_stop(&host->timer);
        return;
    }
    net_timer_set(&host->timer, max_i64(0, due - net_now_ms(host->hosts->broker->loop)));
}

void shard_host_apply(struct shard_host *host, void *out)
{
    const struct shard_type *type = host->hosts->type;
    for (const struct shard_append *next = type->appends(out); next != NULL; next = next->next) {
        queue_append(host, next, out);
    }
    set_timer(host);
    type->deliver(host, out);
}

/* ---- leadership ---- */

static void on_timer(void *arg)
{
    struct shard_host *host = arg;
    net_loop_set_cause(host->log.broker->loop, "task", "coordinator timeouts");
    step(host, (struct shard_event){.kind = SHARD_TICK});
}

static enum err on_replay(void *arg, const struct wire_batch *batch,
                          const struct wire_record *record)
{
    struct shard_host *host = arg;
    return host->hosts->type->replay(host, batch, record);
}

static void on_loaded(void *host)
{
    step(host, (struct shard_event){.kind = SHARD_LOADED});
}

static void on_failed(void *arg)
{
    struct shard_host *host = arg;
    shard_hosts_remove(host->hosts, host->partition);
}

static void on_append_done(void *host, uint64_t append_id, enum err e)
{
    step(host, append_done(host, append_id, e));
}

void shard_hosts_add(struct shard_hosts *hosts, struct shard_host *host, struct replica *r)
{
    ASSERT(shard_hosts_get(hosts, r->index) == NULL);
    struct state_log_owner owner = {.replay = on_replay,
                                    .loaded = on_loaded,
                                    .failed = on_failed,
                                    .append_done = on_append_done,
                                    .arg = host,
                                    .alone_max = hosts->type->alone_max,
                                    .outlives_epoch = hosts->type->outlives_epoch,
                                    .loading_bytes = &hosts->loading_bytes};
    host->hosts = hosts;
    host->partition = r->index;
    net_timer_init(&host->timer, hosts->broker->loop, on_timer, host);
    map_put(&hosts->by_partition, MAP_KEY(host->partition), host);
    state_log_open(&host->log, r, &owner);
}

void shard_hosts_remove(struct shard_hosts *hosts, int32_t partition)
{
    struct shard_host *host = map_remove(&hosts->by_partition, MAP_KEY(partition));
    if (host == NULL) {
        return;
    }
    state_log_close(&host->log);
    step(host, (struct shard_event){.kind = SHARD_UNLOAD});
    net_timer_stop(&host->timer);
    hosts->type->free(host);
}

void shard_hosts_fini(struct shard_hosts *hosts)
{
    size_t at = 0;
    for (struct shard_host *host; (host = shard_hosts_next(hosts, &at)) != NULL;) {
        shard_hosts_remove(hosts, host->partition);
    }
    map_fini(&hosts->by_partition);
}
