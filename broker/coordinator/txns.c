/* Shards come and go with the leadership of their partitions. */
#include "broker/coordinator/txns.h"

#include "base/mem.h"
#include "broker/coordinator/txns_private.h"
#include "broker/group/group.h"
#include "broker/link/producer_ids.h"

struct txn_time txn_now(struct broker *broker)
{
    return (struct txn_time){net_now_ms(broker->loop), net_wall_ms(broker->loop)};
}

int32_t broker_txns_partition(const struct broker *broker, struct slice transactional_id)
{
    const struct metadata_topic *topic =
        metadata_topic_by_name(broker->image, slice_str(TXN_TOPIC));
    return topic == NULL ? -1 : group_partition_for(transactional_id, topic->partition_count);
}

static struct txn_host *host_of(struct broker_txns *txns, struct slice transactional_id)
{
    int32_t partition = broker_txns_partition(txns->broker, transactional_id);
    return map_get(&txns->hosts, MAP_KEY(partition));
}

struct txn_shard *broker_txns_shard(struct broker_txns *txns, struct slice transactional_id)
{
    struct txn_host *host = host_of(txns, transactional_id);
    return host == NULL ? NULL : host->shard;
}

struct txn_shard *broker_txns_next(struct broker_txns *txns, size_t *at)
{
    struct txn_host *host = map_next(&txns->hosts, at);
    return host == NULL ? NULL : host->shard;
}

void broker_txns_submit(struct broker_txns *txns, txn_shard_call *call,
                        const struct txn_request *request)
{
    struct txn_host *host = host_of(txns, request->id);
    if (host == NULL) {
        struct txn_token *token = request->token;
        struct txn_reply refused = {
            .token = token, .error = ERR_NOT_COORDINATOR, .producer_id = -1, .producer_epoch = -1};
        token->reply(token, &refused);
        return;
    }
    struct txn_effects out = {0};
    call(host->shard, request, txn_now(txns->broker), &out);
    txn_host_obey(host, &out);
}

/* ---- coming and going ---- */

static void on_timer(void *arg)
{
    struct txn_host *host = arg;
    struct txn_effects out = {0};
    txn_shard_tick(host->shard, txn_now(host->txns->broker), &out);
    txn_host_obey(host, &out);
}

static enum err on_replay(void *arg, const struct wire_batch *batch,
                          const struct wire_record *record)
{
    struct txn_host *host = arg;
    if (!wire_batch_has(batch, WIRE_BATCH_CONTROL)) {
        /* A record that cannot be read is logged by the shard and left out. */
        enum err ignored = txn_shard_replay(host->shard, record->key, record->value);
        (void)ignored;
    }
    return ERR_NONE;
}

static void on_loaded(void *arg)
{
    struct txn_host *host = arg;
    struct txn_effects out = {0};
    txn_shard_loaded(host->shard, txn_now(host->txns->broker), &out);
    txn_host_obey(host, &out);
}

static void on_failed(void *arg)
{
    struct txn_host *host = arg;
    broker_txns_resigned(host->txns, host->partition);
}

static int16_t level_of(const struct broker *broker)
{
    return metadata_feature_level(broker->image, slice_str(METADATA_TRANSACTION_FEATURE));
}

void broker_txns_elected(struct broker_txns *txns, struct replica *r)
{
    broker_txns_resigned(txns, r->index);
    struct txn_host *host = MEM_NEW(struct txn_host);
    struct state_log_owner owner = {.replay = on_replay,
                                    .loaded = on_loaded,
                                    .failed = on_failed,
                                    .append_done = txn_host_append_done,
                                    .arg = host};
    txns->config.level = level_of(txns->broker);
    host->txns = txns;
    host->partition = r->index;
    host->epoch = r->part.state.leader_epoch;
    host->shard = txn_shard_new(&txns->config, txns->broker->log);
    list_init(&host->markers);
    net_timer_init(&host->timer, txns->broker->loop, on_timer, host);
    map_put(&txns->hosts, MAP_KEY(host->partition), host);
    broker_producer_ids_prepare(txns->broker->producer_ids);
    state_log_open(&host->log, r, &owner);
}

void broker_txns_resigned(struct broker_txns *txns, int32_t partition)
{
    struct txn_host *host = map_remove(&txns->hosts, MAP_KEY(partition));
    if (host == NULL) {
        return;
    }
    struct txn_effects out = {0};
    state_log_close(&host->log);
    txn_markers_drop(host);
    txn_shard_unload(host->shard, &out);
    txn_host_obey(host, &out);
    net_timer_stop(&host->timer);
    txn_shard_free(host->shard);
    mem_free(host);
}

void broker_txns_publish(struct broker_txns *txns)
{
    size_t at = 0;
    for (struct txn_host *host; (host = map_next(&txns->hosts, &at)) != NULL;) {
        txn_shard_set_level(host->shard, level_of(txns->broker));
    }
    txn_markers_publish(txns->markers);
}

/* ---- life ---- */

static int64_t new_producer_id(void *arg)
{
    return broker_producer_ids_take(((struct broker *)arg)->producer_ids);
}

struct broker_txns *broker_txns_new(struct broker *broker)
{
    struct broker_txns *txns = MEM_NEW(struct broker_txns);
    const struct settings *s = broker->settings;
    txns->broker = broker;
    txns->markers = txn_markers_new(broker);
    txns->config = (struct txn_config){
        .max_timeout_ms = settings_int(s, "transaction.max.timeout.ms"),
        .expiration_ms = settings_int(s, "transactional.id.expiration.ms"),
        .timeout_interval_ms =
            settings_int(s, "transaction.abort.timed.out.transaction.cleanup.interval.ms"),
        .expiry_interval_ms =
            settings_int(s, "transaction.remove.expired.transaction.cleanup.interval.ms"),
        .new_id = new_producer_id,
        .new_id_arg = broker};
    return txns;
}

void broker_txns_free(struct broker_txns *txns)
{
    if (txns == NULL) {
        return;
    }
    size_t at = 0;
    for (struct txn_host *host; (host = map_next(&txns->hosts, &at)) != NULL;) {
        broker_txns_resigned(txns, host->partition);
    }
    map_fini(&txns->hosts);
    txn_markers_free(txns->markers);
    mem_free(txns);
}
