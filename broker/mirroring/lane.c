/* A lane fetches a mirror's partitions from one broker of the source, as a consumer with
 * read_uncommitted, in one session. It does one thing at a time: it checks the partitions that have
 * joined, fetches, or waits until the response is written. So it holds one response. */
#include "base/mem.h"
#include "broker/mirror/requests.h"
#include "broker/mirroring/private.h"
#include "broker/replica/log/append.h"
#include "broker/replica/log/flush.h"
#include "broker/replica/log/mirrored.h"
#include "broker/replica/log/txn.h"
#include "proto/kafka/fetch_session.h"
#include "proto/kafka/list_offsets.h"
#include "proto/kafka/legacy.h"

enum {
    WAIT_MS = 500,
    RESPONSE_BYTES = 16 << 20, /* at most 500 MB/s over a round trip of 30 ms */
    PARTITION_BYTES = 4 << 20,
    FETCH_BY_NAME = 10, /* Kafka 2.1 */
    FETCH_BY_ID = 13,
    BACKOFF_MIN_MS = 50,
    BACKOFF_MAX_MS = 2000,
    QUOTA_MAX_MS = 60000,
    EMPTY_RESPONSES_MAX = 100, /* between two ticks */
};

struct lane {
    struct mirror_host *host;
    int32_t broker_id;
    struct list joined;  /* in the phase CHECK */
    struct list members; /* those that were served last are last */
    struct list changed;
    struct wire_fetch_session session;
    bool has_lost_member; /* so the next fetch begins a new session */
    struct map names;     /* of the session: names, by the source's topic id */
    struct arena session_arena;
    bool is_by_name;
    uint64_t connection; /* on which the members were checked */
    struct arena arena;  /* of the calls */
    struct mirror_calls calls;
    struct held_response *held; /* being written, or NULL */
    int64_t bytes_max;          /* of the next response */
    uint64_t fetches;
    int empty_responses;
    bool has_checked;       /* last */
    int64_t quiet_until_ms; /* by the source's quota */
    int64_t sent_ms;        /* wall time of the last fetch */
    int64_t settled_ms;     /* and of the last one whose response is written */
};

struct held_response {
    struct lane *lane; /* NULL: gone meanwhile */
    struct net_kept *kept;
    int users;
};

struct mirror_write {
    struct replica_append append;
    struct mirrored_partition *partition; /* NULL: gone meanwhile */
    struct held_response *response;
    struct buf built;
};

static void go_on(struct lane *lane);

/* ---- a partition ---- */

struct mirrored_partition *mirrored_partition_find(const struct mirror_host *host,
                                                   const struct metadata_topic *topic,
                                                   int32_t index)
{
    const struct replica *r = topic == NULL ? NULL : broker_replica(host->broker, topic->id, index);
    return r != NULL && r->mirror.leader != NULL && r->mirror.leader->host == host
               ? r->mirror.leader
               : NULL;
}

struct mirror_copy *mirrored_partition_copy(struct mirrored_partition *p)
{
    const struct replica *r = p->replica;
    struct mirror_facts *facts = &p->copy.facts;
    facts->checkpoint_ms = p->host->checkpoint_ms;
    facts->now_ms = net_wall_ms(r->broker->loop);
    facts->log_start = r->part.log_start_offset;
    facts->delete_retention_ms = r->config.delete_retention_ms;
    facts->leader_epoch = r->part.state.leader_epoch;
    facts->is_compacted = r->config.compact;
    facts->has_own_retention = r->mirror.has_own_retention;
    facts->has_open_txn = producers_next_open(&r->producers, NULL) != NULL;
    facts->lacks_space = replica_mirror_is_full(r);
    return &p->copy;
}

/* A copy that outran its followers for long would have them leave the ISR. */
const char *mirrored_partition_obstacle(struct mirrored_partition *p)
{
    const struct replica *r = p->replica;
    int64_t now_ms = net_now_ms(r->broker->loop);
    if (r->part.high_watermark >= min_i64(p->last_append, r->part.log_end_offset)) {
        p->followed_ms = now_ms;
    }
    if (!replica_is_online(r) || replica_lacks_space(r)) {
        return "its disk here is full or busy";
    }
    if (partition_check_min_isr(&r->part) != ERR_NONE) {
        return "it has fewer than min.insync.replicas here";
    }
    bool has_outrun = now_ms - p->followed_ms > r->part.config.replica_lag_time_max_ms / 4;
    return has_outrun ? "its followers here are behind" : NULL;
}

void mirrored_partition_set_problem(struct mirrored_partition *p, const char *problem)
{
    mem_free(p->problem);
    p->problem = problem == NULL ? NULL : mem_strdup(problem);
}

void lane_leave(struct mirrored_partition *p)
{
    if (p->lane != NULL) {
        p->lane->has_lost_member = true;
        list_remove(&p->in_lane);
        list_remove(&p->changed);
    }
    p->lane = NULL;
    p->is_asked = false;
    p->copy.phase = p->copy.phase == MIRROR_LOAD ? MIRROR_LOAD : MIRROR_LOCATE;
    p->backoff_ms = min_i64(max_i64(2 * p->backoff_ms, BACKOFF_MIN_MS), BACKOFF_MAX_MS);
    p->retry_ms = net_now_ms(p->host->broker->loop) +
                  (p->copy.doubts > 1 ? MIRROR_DOUBT_BACKOFF_MS : p->backoff_ms);
}

void lane_forget(struct mirrored_partition *p)
{
    lane_leave(p);
    if (p->write != NULL) {
        p->write->partition = NULL;
    }
}

static void leave_for(struct mirrored_partition *p, const char *problem)
{
    mirrored_partition_set_problem(p, problem);
    lane_leave(p);
}

static void leave_all(struct list *partitions, const char *problem)
{
    LIST_EACH(node, partitions)
    {
        leave_for(LIST_ENTRY(node, struct mirrored_partition, in_lane), problem);
    }
}

static void note_changed(struct mirrored_partition *p)
{
    list_remove(&p->changed);
    list_add_tail(&p->lane->changed, &p->changed);
    list_remove(&p->in_lane);
    list_add_tail(&p->lane->members, &p->in_lane);
}

static struct mirror_asked asked_of(const struct mirrored_partition *p)
{
    return (struct mirror_asked){slice_str(p->replica->topic), p->location.topic_id,
                                 p->replica->index, p->copy.source.epoch};
}

static struct mirrored_partition *find_asked(const struct lane *lane,
                                             const struct metadata_topic *topic, int32_t index)
{
    struct mirrored_partition *p = mirrored_partition_find(lane->host, topic, index);
    return p != NULL && p->lane == lane && p->is_asked ? p : NULL;
}

static const struct metadata_topic *topic_named(const struct lane *lane, struct slice name)
{
    return metadata_topic_by_name(lane->host->broker->image, name);
}

/* ---- calls ---- */

static void *add_call(struct lane *lane, int16_t api)
{
    struct mirror_call call = {.node = lane->broker_id, .api = api};
    return mirror_calls_add(&lane->calls, call, &lane->arena);
}

static void send_calls(struct lane *lane, source_done_fn *done)
{
    for (const struct mirror_call *call; (call = mirror_calls_take(&lane->calls)) != NULL;) {
        mirror_source_call(lane->host->source, call, done, lane);
    }
}

/* Behind a new connection the source may have restarted with another log. */
static bool take_result(struct lane *lane, const struct source_result *result)
{
    lane->calls.open--;
    if (result->result.error != ERR_NONE) {
        leave_all(&lane->joined, result->result.problem);
    }
    if (result->result.error != ERR_NONE || result->connection != lane->connection) {
        leave_all(&lane->members, result->result.problem);
    }
    lane->connection = result->connection;
    return result->result.error == ERR_NONE;
}

/* ---- checking ---- */

static void refuse_check(struct mirrored_partition *p, enum err e)
{
    int32_t epoch = p->copy.source.epoch;
    p->least_epoch = e == ERR_FENCED_LEADER_EPOCH && epoch < INT32_MAX ? epoch + 1 : 0;
    leave_for(p, err_name(e));
}

static void take_starts(struct lane *lane, const struct wire_list_offsets_response *response)
{
    for (int32_t t = 0; t < response->topics_count; t++) {
        const struct metadata_topic *topic = topic_named(lane, response->topics[t].name);
        for (int32_t i = 0; i < response->topics[t].partitions_count; i++) {
            const struct wire_list_offsets_response_topics_partitions *from =
                &response->topics[t].partitions[i];
            struct mirrored_partition *p = find_asked(lane, topic, from->partition_index);
            if (p != NULL && from->error_code != ERR_NONE) {
                refuse_check(p, (enum err)from->error_code);
            } else if (p != NULL) {
                p->source_start = from->offset;
            }
        }
    }
}

/* Before Kafka 2.3 only brokers may ask. Then the comparison has to do. */
static void take_epoch_ends(struct lane *lane,
                            const struct wire_offset_for_leader_epoch_response *response)
{
    for (int32_t t = 0; t < response->topics_count; t++) {
        const struct metadata_topic *topic = topic_named(lane, response->topics[t].topic);
        for (int32_t i = 0; i < response->topics[t].partitions_count; i++) {
            const struct wire_offset_for_leader_epoch_response_topics_partitions *from =
                &response->topics[t].partitions[i];
            struct mirrored_partition *p = find_asked(lane, topic, from->partition);
            if (p != NULL && from->error_code == ERR_NONE) {
                p->epoch_end = from->end_offset;
            } else if (p != NULL && from->error_code != ERR_CLUSTER_AUTHORIZATION_FAILED) {
                refuse_check(p, (enum err)from->error_code);
            }
        }
    }
}

static void end_check(struct mirrored_partition *p)
{
    p->is_asked = false;
    mirror_copy_check(mirrored_partition_copy(p), p->source_start, p->epoch_end);
    if (p->copy.phase > MIRROR_CHECK) {
        note_changed(p);
    } else {
        leave_for(p, NULL);
    }
}

static void on_checked(void *arg, const struct mirror_call *call,
                       const struct source_result *result)
{
    struct lane *lane = arg;
    if (take_result(lane, result)) {
        if (call->api == WIRE_API_LIST_OFFSETS) {
            take_starts(lane, result->result.response);
        } else {
            take_epoch_ends(lane, result->result.response);
        }
    }
    if (lane->calls.open > 0) {
        return;
    }
    LIST_EACH(node, &lane->joined)
    {
        struct mirrored_partition *p = LIST_ENTRY(node, struct mirrored_partition, in_lane);
        if (p->is_asked) {
            end_check(p);
        }
    }
    go_on(lane);
}

static void check(struct lane *lane)
{
    struct wire_list_offsets_request *starts = add_call(lane, WIRE_API_LIST_OFFSETS);
    struct wire_offset_for_leader_epoch_request *ends =
        add_call(lane, WIRE_API_OFFSET_FOR_LEADER_EPOCH);
    LIST_EACH(node, &lane->joined)
    {
        struct mirrored_partition *p = LIST_ENTRY(node, struct mirrored_partition, in_lane);
        struct mirror_asked asked = asked_of(p);
        mirror_ask_offset(starts, &asked, WIRE_OFFSETS_EARLIEST, &lane->arena);
        mirror_ask_epoch_end(ends, &asked, mirror_copy_epoch_to_check(&p->copy), &lane->arena);
        p->is_asked = true;
        p->source_start = -1;
        p->epoch_end = -1;
    }
    send_calls(lane, on_checked);
}

/* ---- writing ---- */

static void release(struct held_response *held)
{
    struct lane *lane = held->lane;
    if (--held->users > 0) {
        return;
    }
    net_kept_free(held->kept);
    mem_free(held);
    if (lane != NULL) {
        lane->held = NULL;
        lane->settled_ms = lane->sent_ms;
        go_on(lane);
    }
}

static void on_written(struct replica_append *append, struct replica *r, enum err e)
{
    struct mirror_write *write = container_of(append, struct mirror_write, append);
    if (append->written > 0 && replica_is_online(r)) {
        replica_flush_appended(r);
    }
    struct mirrored_partition *p = write->partition;
    if (p != NULL) {
        p->write = NULL;
        p->host->counts.bytes += (int64_t)append->written;
        if (e != ERR_NONE) {
            p->copy.phase = MIRROR_LOAD;
            leave_for(p, "a write here has failed");
        } else if (p->lane != NULL) {
            mirror_copy_note_fetch(&p->copy, p->lane->sent_ms);
        }
    }
    release(write->response);
    buf_fini(&write->built);
    mem_free(write);
}

static void write_batches(struct mirrored_partition *p, struct held_response *held,
                          struct slice batches, struct buf take_built)
{
    struct mirror_write *write = MEM_NEW(struct mirror_write);
    *write = (struct mirror_write){.partition = p, .response = held, .built = take_built};
    /* Its producers age by their timestamps. */
    write->append = (struct replica_append){.kind = REPLICA_APPEND_MIRRORED,
                                            .yields = true,
                                            .batches = batches,
                                            .done = on_written,
                                            .fresh_from = INT64_MAX};
    held->users++;
    p->write = write;
    p->last_append = p->replica->part.log_end_offset;
    enum err e = replica_append(p->replica, &write->append);
    if (e != ERR_NONE) {
        on_written(&write->append, p->replica, e);
    }
}

/* ---- fetching ---- */

static void take_partition(struct mirrored_partition *p,
                           const struct wire_fetch_response_responses_partitions *from,
                           bool is_first)
{
    struct held_response *held = p->lane->held;
    const char *obstacle = mirrored_partition_obstacle(p);
    struct buf built = {0};
    if (obstacle != NULL) {
        if (replica_mirror_is_full(p->replica)) { /* it takes only the log start */
            (void)mirror_copy_take(mirrored_partition_copy(p), from, is_first, &built);
            buf_fini(&built);
        }
        leave_for(p, obstacle);
        return;
    }
    struct slice batches = mirror_copy_take(mirrored_partition_copy(p), from, is_first, &built);
    broker_throttle_take(&p->host->throttle, (int64_t)from->records.len,
                         net_now_ms(p->host->broker->loop));
    if (p->copy.phase < MIRROR_COMPARE) {
        leave_for(p, from->error_code == ERR_NONE ? NULL : err_name((enum err)from->error_code));
    } else {
        mirrored_partition_set_problem(p, NULL);
        p->backoff_ms = 0;
        if (batches.len > 0 || p->sent_offset != mirror_copy_fetch_offset(&p->copy)) {
            note_changed(p);
        }
    }
    if (batches.len > 0) {
        write_batches(p, held, batches, built);
    } else {
        buf_fini(&built);
    }
}

static void take_response(struct lane *lane, const struct wire_fetch_response *response)
{
    bool is_first = true;
    size_t legacy_bytes = 0;
    for (int32_t t = 0; t < response->responses_count; t++) {
        const struct wire_fetch_response_responses *from = &response->responses[t];
        const char *name = map_get(&lane->names, MAP_KEY(from->topic_id));
        const struct metadata_topic *topic =
            topic_named(lane, name != NULL ? slice_str(name) : from->topic);
        for (int32_t i = 0; i < from->partitions_count; i++) {
            struct mirrored_partition *p =
                find_asked(lane, topic, from->partitions[i].partition_index);
            bool is_legacy = wire_is_legacy(from->partitions[i].records);
            if (p != NULL && is_legacy && legacy_bytes > MIRROR_CONVERTED_BYTES) {
                p->copy.source.has_responded = false; /* the records come again */
            } else if (p != NULL && p->taken_from != lane->fetches) {
                legacy_bytes += is_legacy ? from->partitions[i].records.len : 0;
                p->taken_from = lane->fetches;
                take_partition(p, &from->partitions[i], is_first);
            }
            is_first = is_first && from->partitions[i].records.len == 0;
        }
    }
    lane->bytes_max = legacy_bytes > 0
                          ? min_i64(lane->bytes_max, MIRROR_CONVERTED_BYTES)
                          : min_i64(lane->bytes_max + lane->bytes_max / 8 + 1, RESPONSE_BYTES);
}

static void on_fetched(void *arg, const struct mirror_call *call,
                       const struct source_result *result)
{
    struct lane *lane = arg;
    const struct wire_fetch_response *response = result->result.response;
    (void)call;
    if (!take_result(lane, result)) {
        return;
    }
    if (response->error_code != ERR_NONE) {
        leave_all(&lane->members, err_name((enum err)response->error_code));
        return;
    }
    /* A response that a quota has emptied does not say that there is nothing new. */
    lane->quiet_until_ms =
        net_now_ms(lane->host->broker->loop) + min_i64(response->throttle_time_ms, QUOTA_MAX_MS);
    if (response->throttle_time_ms > 0 && response->responses_count == 0) {
        lane->bytes_max = lane->bytes_max / 2 + 1; /* before 2.6 one beyond the quota never comes */
        lane->has_lost_member = true;
        return;
    }
    struct held_response *held = MEM_NEW(struct held_response);
    *held = (struct held_response){.lane = lane, .users = 1};
    lane->held = held;
    lane->session = wire_fetch_session_next(lane->session, response->session_id);
    take_response(lane, response);
    lane->empty_responses += held->users == 1;
    held->kept = held->users > 1 ? net_response_take(result->raw) : NULL;
    release(held);
}

/* Naming the old session ends it. */
static void begin_session(struct lane *lane)
{
    lane->session.epoch = 0;
    lane->has_lost_member = false;
    lane->is_by_name = false;
    map_fini(&lane->names);
    arena_reset(&lane->session_arena);
    LIST_EACH(node, &lane->members)
    {
        struct mirrored_partition *p = LIST_ENTRY(node, struct mirrored_partition, in_lane);
        list_remove(&p->changed);
        list_add_tail(&lane->changed, &p->changed);
    }
}

static void name_partition(struct lane *lane, struct mirrored_partition *p,
                           struct wire_fetch_request *request)
{
    struct mirror_asked asked = asked_of(p);
    int64_t bytes =
        p->copy.phase == MIRROR_COMPARE ? (int64_t)p->copy.last.bytes.len : PARTITION_BYTES;
    list_remove(&p->changed);
    p->is_asked = true;
    p->sent_offset = mirror_copy_fetch_offset(&p->copy);
    mirror_ask_records(request, &asked, p->sent_offset, (int32_t)bytes, &lane->arena);
    if (uuid_is_zero(asked.topic_id)) {
        lane->is_by_name = true;
    } else if (map_get(&lane->names, MAP_KEY(asked.topic_id)) == NULL) {
        map_put(&lane->names, arena_dup(&lane->session_arena, MAP_KEY(asked.topic_id)),
                arena_str(&lane->session_arena, asked.topic));
    }
}

static void fetch(struct lane *lane)
{
    struct wire_fetch_request *request = add_call(lane, WIRE_API_FETCH);
    if (lane->has_lost_member || wire_fetch_session_is_full(lane->session)) {
        begin_session(lane);
    }
    LIST_EACH(node, &lane->changed)
    {
        name_partition(lane, LIST_ENTRY(node, struct mirrored_partition, changed), request);
    }
    lane->calls.unsent->version_max = lane->is_by_name ? FETCH_BY_NAME : FETCH_BY_ID;
    request->session_id = lane->session.id;
    request->session_epoch = lane->session.epoch;
    request->max_wait_ms = WAIT_MS;
    request->min_bytes = 1;
    request->max_bytes = (int32_t)min_i64(lane->bytes_max, lane->host->throttle.rate / 4 + 1);
    lane->fetches++;
    lane->sent_ms = net_wall_ms(lane->host->broker->loop);
    send_calls(lane, on_fetched);
}

/* ---- lanes ---- */

/* Checks and fetches take turns, so partitions that keep joining starve no other. */
static void go_on(struct lane *lane)
{
    int64_t now_ms = net_now_ms(lane->host->broker->loop);
    if (lane->calls.open > 0 || lane->held != NULL || now_ms < lane->quiet_until_ms ||
        lane->empty_responses >= EMPTY_RESPONSES_MAX) {
        return;
    }
    bool may_fetch =
        !list_empty(&lane->members) && !broker_throttle_exceeded(&lane->host->throttle, now_ms);
    arena_reset(&lane->arena);
    lane->has_checked = !list_empty(&lane->joined) && !(lane->has_checked && may_fetch);
    if (lane->has_checked) {
        check(lane);
    } else if (may_fetch) {
        fetch(lane);
    }
}

void lane_join(struct mirrored_partition *p)
{
    struct lane *lane = map_get(&p->host->lanes, MAP_KEY(p->copy.source.leader));
    if (lane == NULL) {
        lane = MEM_NEW(struct lane);
        lane->host = p->host;
        lane->bytes_max = RESPONSE_BYTES;
        lane->broker_id = p->copy.source.leader;
        list_init(&lane->joined);
        list_init(&lane->members);
        list_init(&lane->changed);
        map_put(&p->host->lanes, MAP_KEY(lane->broker_id), lane);
    }
    p->lane = lane;
    p->taken_from = 0;
    list_add_tail(&lane->joined, &p->in_lane);
}

static void lane_free(struct lane *lane)
{
    leave_all(&lane->joined, NULL);
    leave_all(&lane->members, NULL);
    if (lane->held != NULL) {
        lane->held->lane = NULL;
    }
    map_remove(&lane->host->lanes, MAP_KEY(lane->broker_id));
    map_fini(&lane->names);
    arena_fini(&lane->session_arena);
    arena_fini(&lane->arena);
    mem_free(lane);
}

void lanes_tick(struct mirror_host *host)
{
    size_t at = 0;
    for (struct lane *lane; (lane = map_next(&host->lanes, &at)) != NULL;) {
        LIST_EACH(node, &lane->members)
        {
            struct mirrored_partition *p = LIST_ENTRY(node, struct mirrored_partition, in_lane);
            if (p->write == NULL && lane->settled_ms > 0) {
                mirror_copy_note_fetch(&p->copy, lane->settled_ms);
            }
        }
        lane->empty_responses = 0;
        go_on(lane);
        if (lane->calls.open == 0 && lane->held == NULL && lane->session.id == 0 &&
            list_empty(&lane->members) && list_empty(&lane->joined)) {
            lane_free(lane);
        }
    }
}

void lanes_free(struct mirror_host *host)
{
    size_t at = 0;
    for (struct lane *lane; (lane = map_next(&host->lanes, &at)) != NULL;) {
        lane_free(lane);
    }
    map_fini(&host->lanes);
}
