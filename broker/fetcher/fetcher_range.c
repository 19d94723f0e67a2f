/* Our end is not inside the leader's log: ask for its range and start where it allows.
 *
 * Two cases (KAFKA-2143): the leader's log ends before ours (it was elected uncleanly, or both lost
 * data): cut to its end. Or it begins after ours (we were away longer than its retention): drop
 * everything and begin at its start. */
#include "base/mem.h"
#include "broker/fetcher/fetcher_private.h"
#include "broker/replica/log/conflict.h"
#include "broker/replica/log/cut.h"
#include "broker/replica/log/start.h"
#include "proto/kafka/list_offsets.h"
#include "proto/kafka/wire.h"

enum { RANGE_TIMEOUT_MS = 10000 };

/* What is asked, apart from the partition, which may go or change meanwhile. */
struct range_call {
    struct broker *broker;
    struct uuid topic_id;
    int32_t index;
    int32_t leader_epoch;
    int64_t end; /* leader's log end, once known; −1 */
};

static void ask(struct range_call *call, struct fetch_partition *p, int64_t timestamp);

static struct fetch_partition *partition_of(const struct range_call *call)
{
    struct replica *r = broker_replica(call->broker, call->topic_id, call->index);
    struct fetch_partition *p = r == NULL ? NULL : r->fetcher_state;
    bool same =
        p != NULL && p->resolving && !p->halted && r->part.state.leader_epoch == call->leader_epoch;
    return same ? p : NULL;
}

/* What the leader lacks without having deleted it is set aside, and stays unconfirmed here too. */
static void restart_at(struct fetch_partition *p, int64_t start)
{
    struct replica *r = p->replica;
    int64_t from = max_i64(p->leader_lacks_from, replica_confirmed_start(r));
    if (from < start) {
        replica_doubt_start(r, from);
    } else {
        replica_confirm_start(r, start);
    }
    bool is_loss = max_i64(from, replica_local_start(r)) < r->part.log_end_offset;
    replica_begin_anew_aside(r, start, is_loss ? REPLICA_ASIDE_LOST : REPLICA_ASIDE_NOTHING);
}

/* ERR_NONE: it is halted until the log is as it should be, or it holds. */
static enum err use_range(struct fetch_partition *p, int64_t start, int64_t end)
{
    struct replica *r = p->replica;
    bool holds =
        replica_is_holding(r); /* what the leader deletes of its own log ends no conflict */
    if (r->part.log_end_offset > end) {
        struct divergence d = replica_compare_end(r, end);
        holds = !replica_diverge(r, &d);
    } else if (r->part.log_end_offset >= start) {
        return ERR_OFFSET_OUT_OF_RANGE; /* inside the range, and yet refused: ask again later */
    } else if (!holds) {
        restart_at(p, start);
    }
    if (holds) {
        p->resolving = false;
        fetch_partition_back_off(p);
    }
    return ERR_NONE;
}

static void not_resolved(struct fetch_partition *p, enum err e)
{
    p->resolving = false;
    log_warn(p->replica->broker->log, "fetcher", "leader's offset range is unknown",
             "partition=%s-%d leader=%d error=%s", p->replica->topic, p->replica->index,
             p->source->lane.leader_id, err_name(e));
    fetch_partition_back_off(p);
}

static void on_answer(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct range_call *call = arg;
    struct fetch_partition *p = partition_of(call);
    if (p == NULL) {
        mem_free(call);
        return;
    }
    const struct wire_list_offsets_response *answer = response;
    int64_t offset = -1;
    if (e == ERR_NONE && (answer->topics_count != 1 || answer->topics[0].partitions_count != 1)) {
        e = ERR_MALFORMED;
    }
    if (e == ERR_NONE) {
        e = (enum err)answer->topics[0].partitions[0].error_code;
        offset = answer->topics[0].partitions[0].offset;
    }
    if (e == ERR_NONE && call->end < 0) {
        call->end = offset;
        ask(call, p, WIRE_OFFSETS_EARLIEST);
        return;
    }
    if (e == ERR_NONE) {
        e = use_range(p, offset, call->end);
    }
    if (e != ERR_NONE) {
        not_resolved(p, e);
    }
    mem_free(call);
}

static void ask(struct range_call *call, struct fetch_partition *p, int64_t timestamp)
{
    struct wire_list_offsets_request_topics_partitions partition;
    struct wire_list_offsets_request_topics topic;
    struct wire_list_offsets_request request;
    wire_init(&wire_msg_list_offsets_request_topics_partitions, &partition);
    wire_init(&wire_msg_list_offsets_request_topics, &topic);
    wire_init(wire_request(WIRE_API_LIST_OFFSETS), &request);
    partition.partition_index = call->index;
    partition.current_leader_epoch = call->leader_epoch;
    partition.timestamp = timestamp;
    topic.name = slice_str(p->replica->topic);
    topic.partitions = &partition;
    topic.partitions_count = 1;
    request.replica_id = call->broker->id;
    request.topics = &topic;
    request.topics_count = 1;
    struct net_call_args args = {.api = WIRE_API_LIST_OFFSETS,
                                 .version = FETCH_LIST_VERSION,
                                 .request = &request,
                                 .timeout_ms = RANGE_TIMEOUT_MS,
                                 .done = on_answer,
                                 .arg = call};
    net_call(p->source->client, &args);
}

void fetch_partition_resolve(struct fetch_partition *p, int64_t leader_lacks_from)
{
    struct replica *r = p->replica;
    p->leader_lacks_from = leader_lacks_from;
    log_info(r->broker->log, "fetcher", "offset not in the leader's log",
             "partition=%s-%d leader=%d offset=%" PRId64, r->topic, r->index,
             p->source->lane.leader_id, r->part.log_end_offset);
    /* Out of the session until it is known where to go on. */
    fetch_partition_leave(p);
    p->resolving = true;
    struct range_call *call = MEM_NEW(struct range_call);
    *call = (struct range_call){.broker = r->broker,
                                .topic_id = r->topic_id,
                                .index = r->index,
                                .leader_epoch = r->part.state.leader_epoch,
                                .end = -1};
    ask(call, p, WIRE_OFFSETS_LATEST);
}
