/* TxnOffsetCommit: offsets that count when their transaction is committed. The transaction's
 * coordinator is asked as for any other write, then the group's shard decides. */
#include "base/mem.h"
#include "broker/api/api.h"
#include "broker/clock.h"
#include "broker/coordinator/groups.h"
#include "broker/coordinator/txn_ask.h"
#include "broker/replica/log/append.h"

enum {
    COMMIT_VERSION_LOADING = 2,   /* knows COORDINATOR_LOAD_IN_PROGRESS */
    COMMIT_VERSION_ABORTABLE = 4, /* knows TRANSACTION_ABORTABLE */
    COMMIT_VERSION_ADDS = 5,      /* of the second protocol: the partition is added by us */
    COMMIT_VERSION_IDS = 6        /* names topics by their ids */
};

#define TOPICS struct wire_txn_offset_commit_request_topics
#define ANSWER struct wire_txn_offset_commit_response_topics

struct txn_commit {
    struct group_token token;
    struct txn_ask ask;
    struct broker *broker;
    struct txn_partition partition;
    enum err answer;
    uint64_t guard;
    int32_t leader_epoch; /* in which it got the guard */
    ANSWER *refused;      /* partitions that there are not, one a topic */
    int32_t refused_count;
};

/* ---- what does not exist ---- */

static void refuse_partition(struct txn_commit *commit, const TOPICS *topic, int32_t index,
                             enum err e)
{
    struct arena *arena = &commit->token.req->arena;
    ANSWER *out = &commit->refused[commit->refused_count++];
    out->name = topic->name;
    out->topic_id = topic->topic_id;
    out->partitions =
        wire_new_array(&wire_msg_txn_offset_commit_response_topics_partitions, arena, 1);
    out->partitions_count = 1;
    out->partitions[0].partition_index = index;
    out->partitions[0].error_code = err_wire(e);
}

static void check_topic(struct txn_commit *commit, TOPICS *topic)
{
    const struct metadata_image *image = commit->broker->image;
    bool by_id = commit->token.req->header.api_version >= COMMIT_VERSION_IDS;
    const struct metadata_topic *known = by_id ? metadata_topic_by_id(image, topic->topic_id)
                                               : metadata_topic_by_name(image, topic->name);
    enum err e = by_id && known == NULL ? ERR_UNKNOWN_TOPIC_ID : ERR_UNKNOWN_TOPIC_OR_PARTITION;
    int32_t kept = 0;
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        int32_t index = topic->partitions[i].partition_index;
        if (known != NULL && index >= 0 && index < known->partition_count) {
            topic->partitions[kept++] = topic->partitions[i];
        } else {
            refuse_partition(commit, topic, index, e);
        }
    }
    topic->partitions_count = kept;
    if (known != NULL) {
        /* A copy: the image may be replaced while the transaction's coordinator is asked. */
        topic->name = arena_dup(&commit->token.req->arena, known->name);
    }
}

static void check_topics(struct txn_commit *commit, struct wire_txn_offset_commit_request *request)
{
    size_t partitions = 0;
    int32_t kept = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        partitions += (size_t)request->topics[i].partitions_count;
    }
    commit->refused = ARENA_ARRAY(&commit->token.req->arena, partitions, ANSWER);
    for (int32_t i = 0; i < request->topics_count; i++) {
        check_topic(commit, &request->topics[i]);
        if (request->topics[i].partitions_count > 0) {
            request->topics[kept++] = request->topics[i];
        }
    }
    request->topics_count = kept;
}

/* Puts the refused partitions back into the answer. */
static void reply(struct group_token *token, const void *body)
{
    const struct txn_commit *commit = container_of(token, struct txn_commit, token);
    struct wire_txn_offset_commit_response answer =
        *(const struct wire_txn_offset_commit_response *)body;
    int32_t count = answer.topics_count + commit->refused_count;
    ANSWER *topics = ARENA_ARRAY(&token->req->arena, (size_t)count, ANSWER);
    for (int32_t i = 0; i < count; i++) {
        topics[i] =
            i < answer.topics_count ? answer.topics[i] : commit->refused[i - answer.topics_count];
    }
    answer.topics = topics;
    answer.topics_count = count;
    net_reply(token->req, &answer);
}

/* ---- the transaction's coordinator ---- */

static enum err client_error(int16_t version, enum err e)
{
    switch ((int)e) {
    case ERR_NONE:
    case ERR_INVALID_PRODUCER_ID_MAPPING:
    case ERR_INVALID_PRODUCER_EPOCH:
    case ERR_INVALID_TXN_STATE:
    case ERR_CONCURRENT_TRANSACTIONS:
        return e;
    case ERR_PRODUCER_FENCED:
        return ERR_INVALID_PRODUCER_EPOCH;
    case ERR_TRANSACTION_ABORTABLE:
        return version >= COMMIT_VERSION_ABORTABLE ? e : ERR_INVALID_TXN_STATE;
    case ERR_NETWORK_EXCEPTION:
        return version >= COMMIT_VERSION_LOADING ? ERR_COORDINATOR_LOAD_IN_PROGRESS
                                                 : ERR_COORDINATOR_NOT_AVAILABLE;
    default:
        return ERR_COORDINATOR_NOT_AVAILABLE;
    }
}

static struct producer_batch batch_of(const struct wire_txn_offset_commit_request *request)
{
    return (struct producer_batch){.producer_id = request->producer_id,
                                   .producer_epoch = request->producer_epoch,
                                   .transactional = true};
}

/* The shard queues its append at once, so only a marker that is queued already could come between
 * this check and the write, and leave the offsets in a transaction that nobody ends. */
static void submit(struct txn_commit *commit, enum err e)
{
    struct net_request *req = commit->token.req;
    const struct wire_txn_offset_commit_request *request = req->body;
    const struct replica *r = broker_groups_replica(commit->broker->groups, request->group_id);
    struct producer_batch batch = batch_of(request);
    if (e == ERR_NONE && r != NULL) {
        /* As a follower in between it may have truncated its log, which drops all guards. */
        bool led_anew = r->part.state.leader_epoch != commit->leader_epoch;
        e = led_anew || replica_has_marker_queued(r, batch.producer_id)
                ? ERR_NETWORK_EXCEPTION /* the client retries, as without a coordinator */
                : producer_check_offsets(&r->producers, &batch, commit->guard);
    }
    if (e == ERR_NONE) {
        broker_groups_submit(commit->broker, &commit->token, request->group_id, request);
    } else {
        broker_groups_refuse(&commit->token, request, client_error(req->header.api_version, e));
    }
}

static void on_answer(struct txn_ask *ask)
{
    struct txn_commit *commit = container_of(ask, struct txn_commit, ask);
    net_request_on_close(commit->token.req, NULL, NULL);
    submit(commit, commit->answer);
}

static void on_gone(void *arg)
{
    struct txn_commit *commit = arg;
    broker_txn_ask_cancel(&commit->ask);
    net_request_close(commit->token.req);
}

static void ask(struct txn_commit *commit, const struct wire_txn_offset_commit_request *request,
                const struct replica *r)
{
    struct net_request *req = commit->token.req;
    commit->partition = (struct txn_partition){slice_str(OFFSETS_TOPIC), r->index};
    commit->ask = (struct txn_ask){.id = request->transactional_id,
                                   .producer_id = request->producer_id,
                                   .producer_epoch = request->producer_epoch,
                                   .adds = req->header.api_version >= COMMIT_VERSION_ADDS,
                                   .partitions = &commit->partition,
                                   .errors = &commit->answer,
                                   .count = 1,
                                   .done = on_answer};
    net_request_on_close(req, on_gone, commit);
    broker_txn_ask(commit->broker->txn_asks, &commit->ask);
}

/* In the second protocol the request adds the partition, so the coordinator is always needed. */
static uint64_t guard_of(const struct txn_commit *commit, struct replica *r)
{
    const struct net_request *req = commit->token.req;
    struct producer_batch batch = batch_of(req->body);
    bool adds = req->header.api_version >= COMMIT_VERSION_ADDS;
    if (!adds &&
        !settings_bool(commit->broker->settings, "transaction.partition.verification.enable")) {
        return PRODUCER_GUARD_ANY;
    }
    return producer_guard(&r->producers, &batch, adds, broker_clock_latest_ms(r->broker));
}

void broker_api_txn_offset_commit(void *broker, struct net_request *req)
{
    struct wire_txn_offset_commit_request *request = req->body;
    struct txn_commit *commit = ARENA_NEW(&req->arena, struct txn_commit);
    commit->broker = broker;
    commit->token.req = req;
    check_topics(commit, request);
    commit->token.reply = commit->refused_count > 0 ? reply : NULL;
    struct replica *r = broker_groups_replica(commit->broker->groups, request->group_id);
    commit->leader_epoch = r == NULL ? -1 : r->part.state.leader_epoch;
    if (r != NULL && request->producer_id >= 0) {
        commit->guard = guard_of(commit, r);
    }
    if (commit->guard != PRODUCER_GUARD_NONE && commit->guard != PRODUCER_GUARD_ANY) {
        ask(commit, request, r);
    } else {
        submit(commit, ERR_NONE);
    }
}
