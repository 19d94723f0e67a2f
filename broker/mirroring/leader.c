/* The leader of a mirrored partition: brings its copy to a lane, follows the source's log start,
 * and tells the controller what must outlive this leadership. One timer visits them all. */
#include "base/grow.h"
#include "base/mem.h"
#include "broker/link/outbox.h"
#include "broker/mirroring/private.h"
#include "broker/replica/log/authority.h"
#include "broker/replica/log/damage.h"
#include "broker/replica/log/flush.h"
#include "broker/replica/log/mirrored.h"
#include "broker/replica/log/read.h"
#include "broker/replica/log/remote.h"
#include "broker/replica/log/trim.h"
#include "broker/replica/log/txn.h"
#include "net/loop/stalls.h"

#include <inttypes.h>

enum {
    TICK_MS = 200,
    LOOK_UP_MS = 10000, /* a deposed leader of the source may go on responding */
};

/* ---- our last batch ---- */

struct mirror_load {
    struct replica_view_job job;
    struct mirrored_partition *partition; /* NULL: gone meanwhile */
    int64_t end;
    int64_t offset;
    struct wire_batch last;
    enum err error;
};

static bool read_batch(void *arg, const struct store_batch *batch)
{
    struct mirror_load *load = arg;
    struct buf bytes = {0};
    struct buf converted = {0};
    if (batch->base_offset <= load->offset) {
        struct store_room room = {buf_extend(&bytes, batch->size), batch->size};
        struct slice rest = buf_slice(&bytes);
        load->error = store_file_pread(batch->file, room, batch->position);
        if (load->error == ERR_NONE &&
            mirror_batch_take(&rest, 0, &converted, &load->last) != ERR_NONE) {
            load->error = ERR_CORRUPT;
        }
    }
    buf_fini(&bytes);
    buf_fini(&converted);
    return false;
}

/* On a thread. */
static void read_last(void *arg, struct store_log *log)
{
    struct mirror_load *load = container_of(arg, struct mirror_load, job);
    enum err e = store_log_scan(log, load->offset, read_batch, load);
    load->error = e != ERR_NONE ? e : load->error;
}

static void on_loaded(struct replica_view_job *job, struct replica *r)
{
    struct mirror_load *load = container_of(job, struct mirror_load, job);
    struct mirrored_partition *p = load->partition;
    if (p != NULL) {
        p->load = NULL;
        if (r != NULL && load->error == ERR_NONE) {
            mirror_copy_load(mirrored_partition_copy(p), load->end, &load->last);
        } else if (r != NULL) {
            (void)replica_suspect_damage(r, load->offset, load->offset + 1, load->error);
            mirrored_partition_set_problem(p, "its last batch here cannot be read");
            lane_leave(p);
        }
    }
    store_view_free(job->view);
    mem_free(load);
}

static bool has_own_txn(const struct replica *r)
{
    const struct producer *p = producers_next_open(&r->producers, NULL);
    while (p != NULL && wire_producer_is_mirrored(p->id)) {
        p = producers_next_open(&r->producers, p);
    }
    return p != NULL;
}

static void maybe_load(struct mirrored_partition *p)
{
    struct replica *r = p->replica;
    if (has_own_txn(r)) {
        mirrored_partition_set_problem(p, "a transaction of this cluster is open");
        return;
    }
    if (replica_queue_first(r) != NULL ||
        (mirror_is_adopting(&p->copy.facts.partition) && !replica_is_settled(r))) {
        return;
    }
    int64_t end = store_log_end_offset(r->log);
    int64_t offset = mirror_source_offset(&p->copy.facts.partition, end) - 1;
    if (offset < replica_local_start(r)) {
        mirror_copy_load(mirrored_partition_copy(p), end, NULL);
        return;
    }
    p->load = MEM_NEW(struct mirror_load);
    *p->load = (struct mirror_load){
        .job = {.read = read_last, .done = on_loaded, .cls = REPLICA_LOOKUP_URGENT},
        .partition = p,
        .end = end,
        .offset = offset};
    replica_view_start(r, &p->load->job, offset, 1);
}

/* ---- the source's leaders ---- */

static void take_topic(struct mirror_host *host, const struct wire_metadata_response_topics *from)
{
    const struct metadata_topic *topic =
        from->name.len == 0 ? NULL : metadata_topic_by_name(host->broker->image, from->name);
    for (int32_t i = 0; topic != NULL && from->error_code != ERR_NONE && i < topic->partition_count;
         i++) {
        struct mirrored_partition *p = mirrored_partition_find(host, topic, i);
        if (p != NULL && p->is_locating) {
            p->location.error = (enum err)from->error_code;
        }
    }
    for (int32_t i = 0; from->error_code == ERR_NONE && i < from->partitions_count; i++) {
        const struct wire_metadata_response_topics_partitions *state = &from->partitions[i];
        struct mirrored_partition *p = mirrored_partition_find(host, topic, state->partition_index);
        if (p != NULL && p->is_locating) {
            p->location =
                (struct mirror_location){state->leader_id < 0 ? ERR_LEADER_NOT_AVAILABLE : ERR_NONE,
                                         from->topic_id, state->leader_id, state->leader_epoch};
        } else if (p != NULL && p->lane != NULL &&
                   (state->leader_epoch > p->location.epoch ||
                    !uuid_eq(from->topic_id, p->location.topic_id))) {
            lane_leave(p);
        }
    }
}

static void locate(struct mirrored_partition *p, const struct mirror_result *result)
{
    if (result->error != ERR_NONE) {
        mirrored_partition_set_problem(p, result->problem);
    } else {
        if (result->version < MIRROR_METADATA_HAS_EPOCHS &&
            p->location.leader == p->copy.source.leader) {
            p->location.epoch = (int32_t)max_i64(p->location.epoch, p->least_epoch);
        }
        mirror_copy_locate(mirrored_partition_copy(p), &p->location);
        if (p->location.error != ERR_NONE) {
            mirrored_partition_set_problem(p, err_name(p->location.error));
        }
    }
    if (p->copy.phase == MIRROR_CHECK) {
        lane_join(p);
    } else {
        lane_leave(p);
    }
}

static void on_looked_up(void *arg, const struct mirror_call *call,
                         const struct source_result *result)
{
    struct mirror_host *host = arg;
    const struct wire_metadata_response *response = result->result.response;
    (void)call;
    host->is_looking_up = false;
    for (int32_t i = 0; response != NULL && i < response->topics_count; i++) {
        take_topic(host, &response->topics[i]);
    }
    LIST_EACH(node, &host->partitions)
    {
        struct mirrored_partition *p = LIST_ENTRY(node, struct mirrored_partition, node);
        if (p->is_locating) {
            p->is_locating = false;
            locate(p, &result->result);
        }
    }
    lanes_tick(host);
}

static void look_up(struct mirror_host *host, bool all)
{
    struct mirror_calls calls = {0};
    struct map named = {0};
    arena_reset(&host->lookup);
    struct mirror_call call = {.node = MIRROR_ANY_BROKER, .api = WIRE_API_METADATA};
    struct wire_metadata_request *request = mirror_calls_add(&calls, call, &host->lookup);
    request->allow_auto_topic_creation = false;
    LIST_EACH(node, &host->partitions)
    {
        struct mirrored_partition *p = LIST_ENTRY(node, struct mirrored_partition, node);
        struct slice name = slice_str(p->replica->topic);
        if ((all || p->is_locating) && map_put(&named, name, p) == NULL) {
            request->topics = GROW(&host->lookup, request->topics, request->topics_count);
            request->topics[request->topics_count++].name = arena_dup(&host->lookup, name);
        }
    }
    map_fini(&named);
    if (host->source == NULL) {
        host->source =
            mirror_source_new(host->broker, metadata_mirror(host->broker->image, host->id));
    }
    host->is_looking_up = true;
    host->looked_up_ms = all ? net_now_ms(host->broker->loop) : host->looked_up_ms;
    mirror_source_call(host->source, calls.unsent, on_looked_up, host);
}

/* ---- reports ---- */

static int64_t source_end(const struct mirrored_partition *p)
{
    return max_i64(p->copy.source.end, p->surveyed_end);
}

static const void *build_reports(void *owner, struct outbox_batch *batch)
{
    const struct mirror_host *host = owner;
    struct wire_commit_mirror_request *request = wire_new(wire_request(batch->api), &batch->arena);
    request->broker_id = host->broker->id;
    request->broker_epoch = host->broker->epoch;
    request->mirror_id = host->id;
    request->step = WIRE_MIRROR_PARTITIONS;
    request->partitions =
        arena_array(&batch->arena, (size_t)batch->capacity, sizeof *request->partitions);
    for (struct outbox_item *item; (item = outbox_next(batch)) != NULL;) {
        const struct mirrored_partition *p = container_of(item, struct mirrored_partition, report);
        struct wire_mirror_report *report = &request->partitions[request->partitions_count++];
        outbox_take(batch, item);
        *report = p->copy.report;
        report->topic_id = p->replica->topic_id;
        report->partition = p->replica->index;
        report->leader_epoch = p->replica->part.state.leader_epoch;
        report->source_end_offset = source_end(p);
    }
    return request;
}

/* A report is repeated until the metadata show it. */
static void apply_reports(void *owner, struct outbox_batch *batch, enum err e, const void *response)
{
    (void)owner;
    (void)response;
    while (e == ERR_NONE && outbox_pop(batch) != NULL) {
    }
}

static const struct outbox_type reports = {
    .api = WIRE_API_COMMIT_MIRROR,
    .timeout_ms = 5000,
    .backoff_max_ms = 1000,
    .batch_max = 1000,
    .in_flight_max = 1,
    .build = build_reports,
    .apply = apply_reports,
};

static bool has_report(const struct wire_mirror_report *report)
{
    return report->failure != METADATA_MIRROR_NO_FAILURE || report->skipped_to > 0 ||
           report->tail_end_offset >= 0 || report->end_offset >= 0;
}

static void take_records(struct mirrored_partition *p)
{
    const struct replica *r = p->replica;
    struct wire_mirror_report *report = &p->copy.report;
    struct metadata_mirrored_partition now =
        metadata_mirrored_partition(r->broker->image, r->topic_id, r->index);
    p->copy.facts.topic = metadata_mirrored_topic(r->broker->image, r->topic_id);
    p->copy.facts.partition = now;
    if (report->failure != METADATA_MIRROR_NO_FAILURE &&
        now.failure != METADATA_MIRROR_NO_FAILURE) {
        log_error(r->broker->log, "mirror", "partition has failed, and is no longer copied",
                  "partition=%s-%d end=%" PRId64 " reason=\"%s\"", r->topic, r->index,
                  r->part.log_end_offset, metadata_mirror_failure_text(now.failure));
        report->failure = METADATA_MIRROR_NO_FAILURE;
    }
    if (report->skipped_to > 0 && now.skipped_to >= report->skipped_to) {
        log_warn(r->broker->log, "mirror", "the source has deleted records before they were copied",
                 "partition=%s-%d below=%" PRId64, r->topic, r->index, now.skipped_to);
        report->skipped_to = 0;
    }
    report->tail_end_offset = now.tail_end_offset >= 0 ? -1 : report->tail_end_offset;
}

/* ---- the visit ---- */

static bool has_failed(const struct mirrored_partition *p)
{
    return p->copy.report.failure != METADATA_MIRROR_NO_FAILURE ||
           p->copy.facts.partition.failure != METADATA_MIRROR_NO_FAILURE;
}

static void follow_start(struct mirrored_partition *p)
{
    struct replica *r = p->replica;
    mirror_copy_follow_start(mirrored_partition_copy(p));
    int64_t start = min_i64(p->copy.wanted_start, r->part.high_watermark);
    if (start > r->part.log_start_offset && replica_has_authority(r) &&
        replica_lead_start(r, start) != ERR_NONE) {
        mirrored_partition_set_problem(p, "its log start here cannot be raised");
    }
}

static void maybe_resume(struct mirrored_partition *p)
{
    const char *obstacle = mirrored_partition_obstacle(p);
    if (obstacle != NULL) {
        mirrored_partition_set_problem(p, obstacle);
    }
    /* On a full disk it must still learn what the source has deleted. */
    if (obstacle != NULL && !replica_mirror_is_full(p->replica)) {
        return;
    }
    if (p->copy.phase == MIRROR_LOAD) {
        maybe_load(p);
    }
    if (p->copy.phase == MIRROR_LOCATE && !p->host->is_looking_up) {
        p->is_locating = true;
        p->location = (struct mirror_location){.error = ERR_UNKNOWN_TOPIC_OR_PARTITION};
    }
}

static void visit(struct mirrored_partition *p, int64_t now_ms)
{
    struct mirror_host *host = p->host;
    struct replica *r = p->replica;
    host->counts.skipped += p->copy.skipped;
    host->counts.uncompared += p->copy.uncompared;
    p->copy.skipped = 0;
    p->copy.uncompared = 0;
    if (host->state == METADATA_MIRROR_STOPPING) {
        p->copy.report.end_offset = replica_is_settled(r) ? r->part.log_end_offset : -1;
    } else if (host->state != METADATA_MIRROR_PAUSED && !has_failed(p)) {
        if (host->state == METADATA_MIRROR_PROMOTING &&
            store_log_durable_offset(r->log) < r->part.log_end_offset &&
            p->copy.end >= p->copy.source.end) {
            replica_flush_soon(r, TICK_MS);
        }
        follow_start(p);
        if (p->lane == NULL && p->load == NULL && p->write == NULL && now_ms >= p->retry_ms) {
            maybe_resume(p);
        }
    }
    if (has_report(&p->copy.report)) {
        outbox_add(host->reports, &p->report);
    }
}

static void tick(void *arg)
{
    struct mirror_host *host = arg;
    int64_t now_ms = net_now_ms(host->broker->loop);
    bool is_due = host->lanes.count > 0 && now_ms - host->looked_up_ms >= LOOK_UP_MS;
    bool is_wanted = false;
    net_loop_set_cause(host->broker->loop, "task", "mirror");
    LIST_EACH(node, &host->partitions)
    {
        struct mirrored_partition *p = LIST_ENTRY(node, struct mirrored_partition, node);
        if (p->replica->mirror.is_mirrored && replica_is_online(p->replica)) {
            visit(p, now_ms);
        }
        is_wanted |= p->is_locating;
    }
    if ((is_wanted || is_due) && !host->is_looking_up) {
        look_up(host, is_due);
    }
    lanes_tick(host);
    if (!list_empty(&host->partitions)) {
        net_timer_set(&host->timer, TICK_MS);
    }
}

bool mirrored_partition_progress(struct mirrored_partition *p, struct wire_mirror_progress *out)
{
    struct replica *r = p->replica;
    const struct mirror_copy *copy = &p->copy;
    const char *problem =
        copy->doubts > 1 ? metadata_mirror_failure_text((int32_t)copy->doubt) : p->problem;
    if (!replica_is_online(r)) {
        return false;
    }
    *out = (struct wire_mirror_progress){.topic_id = r->topic_id,
                                         .partition = r->index,
                                         .leader_epoch = r->part.state.leader_epoch,
                                         .log_start_offset = r->part.log_start_offset,
                                         .last_stable_offset = replica_last_stable_offset(r),
                                         .high_watermark = r->part.high_watermark,
                                         .synced_offset = store_log_durable_offset(r->log),
                                         .log_end_offset = store_log_end_offset(r->log),
                                         .source_end_offset = source_end(p),
                                         .source_epoch = copy->source.agreed_epoch,
                                         .is_valid = copy->source.agreed_epoch >= 0 &&
                                                     copy->doubts == 0 && !has_failed(p),
                                         .has_caught_up = copy->caught_up_ms >= 0,
                                         .problem = slice_str(problem)};
    return true;
}

/* ---- coming and going ---- */

void broker_mirrors_forget(struct replica *r)
{
    struct mirrored_partition *p = r->mirror.leader;
    if (p == NULL) {
        return;
    }
    if (p->load != NULL) {
        p->load->partition = NULL;
    }
    lane_forget(p);
    outbox_remove(&p->report);
    list_remove(&p->node);
    mem_free(p->problem);
    mem_free(p);
    r->mirror.leader = NULL;
    r->mirror.compact_below = 0;
}

void broker_mirrors_update(struct replica *r)
{
    const struct metadata_mirror *mirror = metadata_mirror_of_topic(r->broker->image, r->topic_id);
    struct mirror_host *host = mirror == NULL || r->part.role != PARTITION_ROLE_LEADER
                                   ? NULL
                                   : mirror_host_of(r->broker, mirror->id);
    if (r->mirror.leader != NULL && r->mirror.leader->host != host) {
        broker_mirrors_forget(r);
    }
    if (host == NULL) {
        return;
    }
    if (r->mirror.leader == NULL) {
        struct mirrored_partition *p = MEM_NEW(struct mirrored_partition);
        *p = (struct mirrored_partition){.host = host, .replica = r, .surveyed_end = -1};
        mirror_copy_init(&p->copy);
        list_init(&p->changed);
        list_add_tail(&host->partitions, &p->node);
        r->mirror.leader = p;
    }
    take_records(r->mirror.leader);
    if (!net_timer_is_set(&host->timer)) {
        net_timer_set(&host->timer, 0);
    }
}

void mirror_leaders_init(struct mirror_host *host)
{
    list_init(&host->partitions);
    net_timer_init(&host->timer, host->broker->loop, tick, host);
    host->reports = outbox_new(host->broker, NULL, &reports, host);
}

void mirror_leaders_disconnect(struct mirror_host *host)
{
    mirror_source_free(host->source);
    host->source = NULL;
    host->is_looking_up = false;
    lanes_free(host);
    LIST_EACH(node, &host->partitions)
    {
        LIST_ENTRY(node, struct mirrored_partition, node)->is_locating = false;
    }
}

void mirror_leaders_fini(struct mirror_host *host)
{
    mirror_leaders_disconnect(host);
    LIST_EACH(node, &host->partitions)
    {
        broker_mirrors_forget(LIST_ENTRY(node, struct mirrored_partition, node)->replica);
    }
    net_timer_stop(&host->timer);
    outbox_free(host->reports);
    arena_fini(&host->lookup);
}
