/* ListOffsets: the earliest, the latest, the one with the largest timestamp, or the first at or
 * after a time. The last two take threads, and the response waits for them. */
#include "base/map.h"
#include "base/mem.h"
#include "broker/api/api.h"
#include "broker/replica/log/time_search.h"
#include "broker/replica/log/txn.h"
#include "proto/kafka/list_offsets.h"
#include "proto/kafka/wire.h"

/* Who asks: a follower's number, or one of these. A debugging client may ask any replica. */
enum { REPLICA_CONSUMER = -1, REPLICA_DEBUGGING = -2 };

enum { READ_COMMITTED = 1 };

enum {
    LIST_VERSION_LEADER_EPOCH = 4,
    LIST_VERSION_NOT_AVAILABLE = 5,
    LIST_VERSION_MAX_TIMESTAMP = 7,
    LIST_VERSION_EARLIEST_LOCAL = 8,
    LIST_VERSION_LATEST_TIERED = 9,
    LIST_VERSION_PENDING_UPLOAD = 11
};

/* Of one request, so that one for all partitions does not fill the queue ahead of others. */
enum { SEARCHES_MAX = 4 };

#define QUESTION struct wire_list_offsets_request_topics_partitions
#define ANSWER struct wire_list_offsets_response_topics_partitions

/* A time, or a word that this version has. */
static bool is_supported(int64_t timestamp, int16_t version)
{
    switch (timestamp) {
    case WIRE_OFFSETS_LATEST:
    case WIRE_OFFSETS_EARLIEST:
        return true;
    case WIRE_OFFSETS_MAX_TIMESTAMP:
        return version >= LIST_VERSION_MAX_TIMESTAMP;
    case WIRE_OFFSETS_EARLIEST_LOCAL:
        return version >= LIST_VERSION_EARLIEST_LOCAL;
    case WIRE_OFFSETS_LATEST_TIERED:
        return version >= LIST_VERSION_LATEST_TIERED;
    case WIRE_OFFSETS_EARLIEST_PENDING_UPLOAD:
        return version >= LIST_VERSION_PENDING_UPLOAD;
    default:
        return timestamp >= 0;
    }
}

/* A new leader's consumers may not be told what could still be lost: not until the high watermark
 * has reached the start of its epoch. */
static enum err find_offset(struct replica *r, struct time_search *search, bool consumer,
                            int64_t limit, ANSWER *out)
{
    enum err hidden =
        consumer && !partition_offsets_known(&r->part) ? ERR_OFFSET_NOT_AVAILABLE : ERR_NONE;
    switch (search->timestamp) {
    case WIRE_OFFSETS_LATEST:
        out->offset = hidden == ERR_NONE ? limit : -1;
        return hidden;
    case WIRE_OFFSETS_EARLIEST:
    case WIRE_OFFSETS_EARLIEST_LOCAL:
        out->offset = r->part.log_start_offset;
        return ERR_NONE;
    case WIRE_OFFSETS_LATEST_TIERED:
    case WIRE_OFFSETS_EARLIEST_PENDING_UPLOAD:
        return ERR_NONE; /* there is no tiered storage: no such offset */
    default:
        break;
    }
    struct time_found found;
    TRY(time_search_step(search, r, &found));
    if (found.offset < 0 || found.offset >= limit) {
        return hidden;
    }
    out->offset = found.offset;
    out->timestamp = found.timestamp;
    return ERR_NONE;
}

/* How far who asks may read. */
static int64_t limit_of(struct replica *r, const struct wire_list_offsets_request *request)
{
    if (request->replica_id != REPLICA_CONSUMER) {
        return r->part.log_end_offset;
    }
    return request->isolation_level == READ_COMMITTED ? replica_last_stable_offset(r)
                                                      : r->part.high_watermark;
}

/* A partition that is asked for. */
struct asked {
    char *key;
    int times;
};

struct listing {
    struct broker *broker;
    struct net_request *req;
    struct map asked; /* struct asked, by name and index */
    struct wire_list_offsets_response response;
    int next_topic; /* the first partition that was not begun */
    int next_partition;
    int searches; /* that wait for a thread */
};

/* A partition that was begun. */
struct lookup {
    struct listing *listing;
    struct slice topic;
    const QUESTION *question;
    ANSWER *answer;
    struct time_search search;
};

static char *asked_key(struct listing *l, struct slice topic, int32_t index)
{
    return arena_printf(&l->req->arena, "%.*s-%" PRId32, SLICE_ARG(topic), index);
}

static void count_questions(struct listing *l, const struct wire_list_offsets_request_topics *topic)
{
    for (int i = 0; i < topic->partitions_count; i++) {
        char *key = asked_key(l, topic->name, topic->partitions[i].partition_index);
        struct asked *asked = map_get(&l->asked, slice_str(key));
        if (asked == NULL) {
            asked = ARENA_NEW(&l->req->arena, struct asked);
            asked->key = key;
            map_put(&l->asked, slice_str(key), asked);
        }
        asked->times++;
    }
}

/* Of what is asked for twice nothing is answered, as the client would not know which is which. */
static bool is_repeated(struct listing *l, struct slice topic, int32_t index)
{
    const struct asked *asked = map_get(&l->asked, slice_str(asked_key(l, topic, index)));
    return asked->times > 1;
}

/* Again after each step of a search: the leader may have changed meanwhile. */
static enum err answer_partition(struct lookup *lookup)
{
    struct listing *l = lookup->listing;
    struct slice topic = lookup->topic;
    const QUESTION *question = lookup->question;
    ANSWER *out = lookup->answer;
    struct replica *r;
    const struct wire_list_offsets_request *request = l->req->body;
    if (is_repeated(l, topic, question->partition_index)) {
        return ERR_INVALID_REQUEST;
    }
    if (!is_supported(question->timestamp, l->req->header.api_version)) {
        return ERR_UNSUPPORTED_VERSION;
    }
    TRY(broker_replica_find(l->broker, topic, question->partition_index, &r));
    TRY(request->replica_id == REPLICA_DEBUGGING
            ? partition_check_epoch(&r->part, question->current_leader_epoch)
            : replica_check_leader(r, question->current_leader_epoch));
    TRY(find_offset(r, &lookup->search, request->replica_id == REPLICA_CONSUMER,
                    limit_of(r, request), out));
    if (out->offset >= 0) {
        out->leader_epoch = out->offset >= r->part.log_end_offset
                                ? r->part.state.leader_epoch
                                : store_log_epoch_at(r->log, out->offset);
    }
    return ERR_NONE;
}

/* Frees the lookup when the partition's response is complete. */
static void step(struct lookup *lookup)
{
    struct listing *l = lookup->listing;
    int16_t version = l->req->header.api_version;
    enum err e = net_request_cancelled(l->req) ? ERR_CLOSED : answer_partition(lookup);
    if (e == ERR_WOULD_BLOCK) {
        l->searches++;
        return;
    }
    if (e == ERR_OFFSET_NOT_AVAILABLE && version < LIST_VERSION_NOT_AVAILABLE) {
        e = ERR_LEADER_NOT_AVAILABLE; /* the older clients' word for "ask again" */
    }
    lookup->answer->error_code = err_wire(e);
    if (version < LIST_VERSION_LEADER_EPOCH) {
        lookup->answer->leader_epoch = -1; /* the field is not ignorable */
    }
    time_search_fini(&lookup->search);
    mem_free(lookup);
}

static void go_on(struct listing *l);

static void search_ready(void *arg)
{
    struct listing *l = ((struct lookup *)arg)->listing;
    l->searches--;
    step(arg);
    go_on(l);
}

/* Begins further partitions, and replies when all are done. */
static void go_on(struct listing *l)
{
    const struct wire_list_offsets_request *request = l->req->body;
    while (l->next_topic < request->topics_count && l->searches < SEARCHES_MAX) {
        const struct wire_list_offsets_request_topics *topic = &request->topics[l->next_topic];
        int i = l->next_partition++;
        if (i >= topic->partitions_count) {
            l->next_topic++;
            l->next_partition = 0;
            continue;
        }
        struct lookup *lookup = MEM_NEW(struct lookup);
        lookup->listing = l;
        lookup->topic = topic->name;
        lookup->question = &topic->partitions[i];
        lookup->answer = &l->response.topics[l->next_topic].partitions[i];
        lookup->answer->partition_index = lookup->question->partition_index;
        lookup->search.timestamp = lookup->question->timestamp;
        lookup->search.ready = search_ready;
        lookup->search.arg = lookup;
        step(lookup);
    }
    if (l->searches == 0) {
        map_fini(&l->asked);
        net_reply(l->req, &l->response);
    }
}

void broker_api_list_offsets(void *broker, struct net_request *req)
{
    const struct wire_list_offsets_request *request = req->body;
    struct listing *l = ARENA_NEW(&req->arena, struct listing);
    l->broker = broker;
    l->req = req;
    wire_init(wire_response(WIRE_API_LIST_OFFSETS), &l->response);
    l->response.topics =
        wire_new_array(&wire_msg_list_offsets_response_topics, &req->arena, request->topics_count);
    l->response.topics_count = request->topics_count;
    for (int t = 0; t < request->topics_count; t++) {
        const struct wire_list_offsets_request_topics *topic = &request->topics[t];
        struct wire_list_offsets_response_topics *out = &l->response.topics[t];
        count_questions(l, topic);
        out->name = topic->name;
        out->partitions = wire_new_array(&wire_msg_list_offsets_response_topics_partitions,
                                         &req->arena, topic->partitions_count);
        out->partitions_count = topic->partitions_count;
    }
    go_on(l);
}
