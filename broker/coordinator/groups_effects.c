/* Obeying a shard: its records go into the partition's log, its replies to the clients. */
#include "base/mem.h"
#include "broker/permit.h"
#include "broker/coordinator/groups_private.h"
#include "proto/kafka/batch.h"

/* ---- replies ---- */

static void send_reply(const struct group_reply *reply)
{
    struct group_token *token = reply->token;
    ASSERT(reply->api_key == token->req->header.api_key);
    if (token->reply != NULL) {
        token->reply(token, reply->body);
    } else {
        net_reply(token->req, reply->body);
    }
}

static void send_replies(struct group_effects *out)
{
    for (const struct group_reply *reply = out->replies; reply != NULL; reply = reply->next) {
        send_reply(reply);
    }
    group_effects_clear(out);
}

/* ---- appends ---- */

static void note_append(struct group_host *host, uint64_t append_id, enum err e,
                        struct group_effects *out)
{
    struct broker *broker = host->groups->broker;
    if (e != ERR_NONE && e != ERR_KAFKA_STORAGE_ERROR) { /* the directory has said that */
        log_warn(broker->log, "groups", "records not written", "partition=%d error=%s",
                 host->partition, err_name(e));
    }
    group_shard_append_done(host->shard, append_id, e, group_now(broker), out);
}

void group_host_append_done(void *arg, uint64_t append_id, enum err e)
{
    struct group_effects out = {0};
    note_append(arg, append_id, e, &out);
    group_host_obey(arg, &out);
}

static void build_batch(int64_t now_ms, const struct group_append *append, struct buf *out)
{
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    options.producer_id = append->producer_id;
    options.producer_epoch = append->producer_epoch;
    if (append->producer_id >= 0) {
        options.attributes = WIRE_BATCH_TRANSACTIONAL;
        options.base_sequence = 0; /* of no meaning here, but a producer has one */
    }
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
static void do_append(struct group_host *host, const struct group_append *append,
                      struct group_effects *out)
{
    struct broker *broker = host->groups->broker;
    struct buf bytes = {0};
    build_batch(net_wall_ms(broker->loop), append, &bytes);
    enum err e = state_log_append(&host->log, append->id, &bytes);
    if (e != ERR_NONE) {
        note_append(host, append->id, e, out);
    }
}

static void arm_timer(struct group_host *host)
{
    int64_t due = group_shard_deadline(host->shard);
    if (due == INT64_MAX) {
        net_timer_stop(&host->timer);
        return;
    }
    net_timer_set(&host->timer, max_i64(0, due - net_now_ms(host->groups->broker->loop)));
}

void group_host_obey(struct group_host *host, struct group_effects *out)
{
    for (const struct group_append *append = out->appends; append != NULL; append = append->next) {
        do_append(host, append, out);
    }
    send_replies(out);
    arm_timer(host);
}

/* What an append would be refused with now. */
static enum err append_error(const struct group_host *host)
{
    const struct replica *r = state_log_replica(&host->log);
    return r == NULL ? ERR_NOT_COORDINATOR : partition_check_min_isr(&r->part);
}

static struct group_request request_of(struct group_token *token, const void *body)
{
    struct net_request *req = token->req;
    return (struct group_request){
        .token = token,
        .api_key = req->header.api_key,
        .version = req->header.api_version,
        .client_id = req->header.client_id,
        .client_host = slice_str(arena_printf(&req->arena, "/%s", net_conn_peer_host(req->conn))),
        .body = body};
}

void broker_groups_refuse(struct group_token *token, const void *body, enum err error)
{
    struct group_request request = request_of(token, body);
    struct group_effects out = {0};
    group_refuse(&request, error, &out);
    send_replies(&out);
}

struct asking {
    const struct broker *broker;
    const struct net_request *req;
};

static bool may_know(void *arg, struct slice topic)
{
    const struct asking *asking = arg;
    return broker_permits_topic(asking->broker, asking->req, METADATA_OPERATION_DESCRIBE, topic,
                                false);
}

void broker_groups_submit(struct broker *broker, struct group_token *token, struct slice group_id,
                          const void *body)
{
    struct group_host *host = group_host_of(broker->groups, group_id);
    if (host == NULL) {
        broker_groups_refuse(token, body, ERR_NOT_COORDINATOR);
        return;
    }
    struct group_request request = request_of(token, body);
    struct group_effects out = {0};
    struct asking asking = {broker, token->req};
    request.append_error = append_error(host);
    request.may_know = may_know;
    request.may_know_arg = &asking;
    group_shard_request(host->shard, &request, group_now(broker), &out);
    group_host_obey(host, &out);
}
