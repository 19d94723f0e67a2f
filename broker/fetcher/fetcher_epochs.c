/* Following a leader of Apache Kafka on ZooKeeper, which may know no topic ids and report no
 * divergence. In each leader epoch the follower first truncates by OffsetForLeaderEpoch (KIP-101,
 * KIP-279), and then fetches by name. */
#include "base/mem.h"
#include "broker/fetcher/fetcher_private.h"
#include "broker/replica/log/conflict.h"

enum { VERSION = 2 /* with the current leader epoch */, TIMEOUT_MS = 30000 };

#define TOPIC struct wire_offset_for_leader_epoch_request_topics
#define QUESTION struct wire_offset_for_leader_epoch_request_topics_partitions
#define ANSWER struct wire_offset_for_leader_epoch_response_topics_partitions

/* A partition as it was when the request left. */
struct asked {
    uint8_t key[REPLICA_KEY_LEN];
    int32_t leader_epoch;
    int64_t end_offset;
};

struct check {
    struct fetch_source *source;
    fetch_checked_fn *checked;
    struct map asked; /* by key */
    struct arena arena;
};

static bool is_due(const struct fetch_partition *p)
{
    return !p->is_checked && !fetch_partition_is_held(p) && p->answer == NULL;
}

static bool is_as_asked(const struct check *c, const struct fetch_partition *p)
{
    const struct replica *r = p->replica;
    const struct asked *asked = map_get(&c->asked, MAP_KEY(r->key));
    return asked != NULL && p->source == c->source && is_due(p) &&
           asked->leader_epoch == r->part.state.leader_epoch &&
           asked->end_offset == r->part.log_end_offset;
}

/* ---- the response ---- */

static void apply_answer(const struct check *c, struct uuid topic_id, const ANSWER *answer)
{
    struct replica *r = broker_replica(c->source->broker, topic_id, answer->partition);
    struct fetch_partition *p = r == NULL ? NULL : r->fetcher_state;
    if (p == NULL || !is_as_asked(c, p) || answer->error_code != ERR_NONE) {
        return;
    }
    struct divergence_leader leader = {answer->end_offset < 0 ? -1 : answer->leader_epoch,
                                       answer->end_offset, -1, -1, -1};
    /* Without the leader's log end there is no takeover, so the response's age does not matter. */
    struct divergence d = replica_compare_epochs(r, &leader, r->part.state.partition_epoch);
    p->is_checked = d.action == DIVERGENCE_NONE || !d.again;
    if (d.action == DIVERGENCE_NONE) {
        c->checked(p, false);
    } else if (!replica_diverge(r, &d)) {
        p->is_checked = false;
    }
}

static void on_response(void *arg, enum err e, const void *body, struct net_response *raw)
{
    struct check *c = arg;
    const struct wire_offset_for_leader_epoch_response *response = body;
    (void)raw;
    c->source->is_checking = false;
    for (int32_t t = 0; e == ERR_NONE && t < response->topics_count; t++) {
        const struct metadata_topic *topic =
            metadata_topic_by_name(c->source->broker->image, response->topics[t].topic);
        for (int32_t i = 0; topic != NULL && i < response->topics[t].partitions_count; i++) {
            apply_answer(c, topic->id, &response->topics[t].partitions[i]);
        }
    }
    LIST_EACH(node, &c->source->partitions)
    {
        struct fetch_partition *p = LIST_ENTRY(node, struct fetch_partition, node);
        if (is_due(p)) {
            c->checked(p, is_as_asked(c, p));
        }
    }
    map_fini(&c->asked);
    arena_fini(&c->arena);
    mem_free(c);
}

/* ---- the request ---- */

static void add_question(struct check *c, const struct replica *r, TOPIC *topic)
{
    struct asked *asked = ARENA_NEW(&c->arena, struct asked);
    memcpy(asked->key, r->key, sizeof r->key);
    asked->leader_epoch = r->part.state.leader_epoch;
    asked->end_offset = r->part.log_end_offset;
    (void)map_put(&c->asked, MAP_KEY(asked->key), asked);
    topic->topic = slice_str(r->topic);
    topic->partitions = ARENA_NEW(&c->arena, QUESTION);
    topic->partitions_count = 1;
    *topic->partitions = (QUESTION){.partition = r->index,
                                    .current_leader_epoch = asked->leader_epoch,
                                    .leader_epoch = fetch_last_epoch(r)};
}

void fetch_check_epochs(struct fetch_source *source, fetch_checked_fn *checked)
{
    size_t count = 0;
    if (!source->has_unchecked || source->is_checking || source->writing > 0 ||
        source->client == NULL) {
        return;
    }
    source->has_unchecked = false;
    LIST_EACH(node, &source->partitions)
    {
        count += is_due(LIST_ENTRY(node, struct fetch_partition, node));
    }
    if (count == 0) {
        return;
    }
    struct check *c = MEM_NEW(struct check);
    struct wire_offset_for_leader_epoch_request request;
    c->source = source;
    c->checked = checked;
    wire_init(&wire_msg_offset_for_leader_epoch_request, &request);
    request.topics = ARENA_ARRAY(&c->arena, count, TOPIC);
    LIST_EACH(node, &source->partitions)
    {
        const struct fetch_partition *p = LIST_ENTRY(node, struct fetch_partition, node);
        if (is_due(p)) {
            add_question(c, p->replica, &request.topics[request.topics_count++]);
        }
    }
    source->is_checking = true;
    net_call(source->client, &(struct net_call_args){.api = WIRE_API_OFFSET_FOR_LEADER_EPOCH,
                                                     .version = VERSION,
                                                     .request = &request,
                                                     .timeout_ms = TIMEOUT_MS,
                                                     .done = on_response,
                                                     .arg = c});
}
