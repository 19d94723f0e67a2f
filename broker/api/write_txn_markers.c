/* WriteTxnMarkers: the end of transactions, from their coordinators. Answered when every marker is
 * replicated, and what a transaction committed for a group is seen. */
#include "base/mem.h"
#include "broker/api/api.h"
#include "broker/coordinator/groups.h"
#include "broker/replica/log/append.h"
#include "broker/replica/log/txn.h"

enum { TRANSACTION_V2 = 2 };

#define REQUEST_MARKER struct wire_write_txn_markers_request_markers
#define ANSWER struct wire_write_txn_markers_response_markers_topics_partitions

struct marking;

struct marked {
    struct replica_append append;
    struct replica_ack ack;
    struct marking *marking;
    ANSWER *answer;
    int32_t offsets_partition; /* of __consumer_offsets; −1: of another topic */
    struct replica_marker marker;
};

struct marking {
    struct broker *broker;
    struct net_request *req;
    struct wire_write_txn_markers_response response;
    int waiting;
};

static void answered(struct marking *marking)
{
    if (--marking->waiting == 0) {
        net_reply(marking->req, &marking->response);
    }
}

/* What it committed for groups is theirs before anybody is told (KAFKA-17507). */
static void replicated(struct marked *m, enum err e)
{
    m->answer->error_code = err_wire(e);
    if (e != ERR_NONE) {
        return; /* also when the broker ends, and its groups are freed already */
    }
    struct group_shard *shard =
        broker_groups_shard_of(m->marking->broker->groups, m->offsets_partition);
    if (shard != NULL) {
        group_shard_end_transaction(shard, m->marker.producer_id, m->marker.commit);
    }
}

static void on_acked(struct replica_ack *ack, enum err e)
{
    struct marked *m = container_of(ack, struct marked, ack);
    replicated(m, e == ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND ? ERR_NONE : e);
    answered(m->marking);
}

/* A coordinator that is not loaded yet would see the marker before what it ends. */
static enum err check_group(const struct marked *m)
{
    const struct group_shard *shard =
        broker_groups_shard_of(m->marking->broker->groups, m->offsets_partition);
    return m->offsets_partition < 0 || (shard != NULL && group_shard_is_active(shard))
               ? ERR_NONE
               : ERR_NOT_LEADER_OR_FOLLOWER;
}

static void on_appended(struct replica_append *append, struct replica *r, enum err e)
{
    struct marked *m = container_of(append, struct marked, append);
    enum err acked;
    if (e != ERR_NONE || replica_wait_acked(r, &m->ack, append->required_offset, &acked)) {
        replicated(m, e);
        answered(m->marking);
    }
}

static enum err mark(struct marked *m, const REQUEST_MARKER *marker, struct slice topic)
{
    struct replica *r;
    m->marker = (struct replica_marker){.producer_id = marker->producer_id,
                                        .producer_epoch = marker->producer_epoch,
                                        .v2 = marker->transaction_version >= TRANSACTION_V2,
                                        .commit = marker->transaction_result,
                                        .coordinator_epoch = marker->coordinator_epoch};
    TRY(broker_replica_find(m->marking->broker, topic, m->answer->partition_index, &r));
    m->offsets_partition = slice_eq_str(topic, OFFSETS_TOPIC) ? r->index : -1;
    TRY(check_group(m));
    m->append = (struct replica_append){
        .kind = REPLICA_APPEND_MARKER, .acks = -1, .done = on_appended, .marker = &m->marker};
    TRY(replica_append(r, &m->append));
    m->marking->waiting++;
    return ERR_NONE;
}

static void mark_topic(struct marking *marking, const REQUEST_MARKER *marker,
                       const struct wire_write_txn_markers_request_markers_topics *topic,
                       struct wire_write_txn_markers_response_markers_topics *out)
{
    struct arena *arena = &marking->req->arena;
    int32_t count = topic->partition_indexes_count;
    out->name = topic->name;
    WIRE_ALLOC(out->partitions, write_txn_markers_response_markers_topics_partitions, arena, count);
    struct marked *marked = ARENA_ARRAY(arena, (size_t)count, struct marked);
    for (int32_t i = 0; i < count; i++) {
        marked[i] = (struct marked){.ack.done = on_acked,
                                    .marking = marking,
                                    .answer = &out->partitions[i],
                                    .offsets_partition = -1};
        out->partitions[i].partition_index = topic->partition_indexes[i];
        enum err e = mark(&marked[i], marker, topic->name);
        if (e != ERR_NONE) {
            out->partitions[i].error_code = err_wire(e);
        }
    }
}

void broker_api_write_txn_markers(void *broker, struct net_request *req)
{
    const struct wire_write_txn_markers_request *request = req->body;
    struct marking *marking = ARENA_NEW(&req->arena, struct marking);
    marking->broker = broker;
    marking->req = req;
    marking->waiting = 1; /* until all are appended, so that none answers early */
    wire_init(wire_response(WIRE_API_WRITE_TXN_MARKERS), &marking->response);
    WIRE_ALLOC(marking->response.markers, write_txn_markers_response_markers, &req->arena,
               request->markers_count);
    for (int32_t m = 0; m < request->markers_count; m++) {
        const REQUEST_MARKER *marker = &request->markers[m];
        struct wire_write_txn_markers_response_markers *out = &marking->response.markers[m];
        out->producer_id = marker->producer_id;
        WIRE_ALLOC(out->topics, write_txn_markers_response_markers_topics, &req->arena,
                   marker->topics_count);
        for (int32_t t = 0; t < marker->topics_count; t++) {
            mark_topic(marking, marker, &marker->topics[t], &out->topics[t]);
        }
    }
    answered(marking);
}
