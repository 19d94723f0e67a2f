/* Obeying a shard: its records go into the partition's log, its markers to the leaders of other
 * partitions, its replies to who asked. */
#include "broker/coordinator/txns_private.h"

static void note_append(struct txn_host *host, uint64_t append_id, enum err e,
                        struct txn_effects *out)
{
    struct broker *broker = host->txns->broker;
    if (e != ERR_NONE && e != ERR_KAFKA_STORAGE_ERROR) { /* the directory has said that */
        log_warn(broker->log, "txns", "records not written", "partition=%d error=%s",
                 host->partition, err_name(e));
    }
    txn_shard_append_done(host->shard, append_id, e, txn_now(broker), out);
}

void txn_host_append_done(void *arg, uint64_t append_id, enum err e)
{
    struct txn_effects out = {0};
    note_append(arg, append_id, e, &out);
    txn_host_obey(arg, &out);
}

static void build_batch(int64_t now_ms, const struct txn_append *append, struct buf *out)
{
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    struct wire_builder builder;
    wire_builder_init(&builder, &options, out);
    for (size_t i = 0; i < append->records_count; i++) {
        struct wire_record record = {
            .timestamp = now_ms, .key = append->records[i].key, .value = append->records[i].value};
        wire_builder_add(&builder, &record);
    }
    wire_builder_finish(&builder);
}

/* A fate that is known at once adds to `out`: what follows from it comes after what is there. */
static void do_append(struct txn_host *host, const struct txn_append *append,
                      struct txn_effects *out)
{
    struct broker *broker = host->txns->broker;
    struct buf bytes = {0};
    build_batch(net_wall_ms(broker->loop), append, &bytes);
    enum err e = state_log_append(&host->log, append->id, &bytes);
    if (e != ERR_NONE) {
        note_append(host, append->id, e, out);
    }
}

static void arm_timer(struct txn_host *host)
{
    int64_t due = txn_shard_deadline(host->shard);
    if (due == INT64_MAX) {
        net_timer_stop(&host->timer);
        return;
    }
    net_timer_set(&host->timer, max_i64(0, due - net_now_ms(host->txns->broker->loop)));
}

void txn_host_obey(struct txn_host *host, struct txn_effects *out)
{
    for (const struct txn_append *append = out->appends; append != NULL; append = append->next) {
        do_append(host, append, out);
    }
    arm_timer(host);
    for (const struct txn_marker *marker = out->markers; marker != NULL; marker = marker->next) {
        txn_markers_send(host, marker);
    }
    for (const struct txn_reply *reply = out->replies; reply != NULL; reply = reply->next) {
        struct txn_token *token = reply->token;
        token->reply(token, reply);
    }
    txn_effects_clear(out);
}
