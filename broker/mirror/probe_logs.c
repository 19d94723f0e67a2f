/* A probe runs the copy (copy.h) of each log that a reverse would adopt, and stores nothing. */
#include "broker/mirror/copy.h"
#include "broker/mirror/probe.h"
#include "broker/mirror/requests.h"
#include "metadata/mirror_reverse.h"
#include "metadata/settings/rows.h"

enum { FETCH_WAIT_MS = 5000 /* the batch may be in an object store */ };

struct trial {
    const struct wire_mirror_log *log;
    struct mirror_copy copy;
    int32_t *failure; /* in the response */
};

static void refuse(struct mirror_probe *probe, const struct wire_mirror_log *log, const char *why)
{
    mirror_note(&probe->refusal, "%.*s-%d cannot be compared with the source: %s",
                SLICE_ARG(log->topic), log->partition, why);
}

/* There is only one attempt, so a doubt counts. */
static void conclude(const struct trial *t)
{
    *t->failure = t->copy.doubts > 0 ? (int32_t)t->copy.doubt : (uint8_t)t->copy.report.failure;
}

/* NULL: the reverse adopts no such partition. */
static const struct wire_mirror_adopted *find_adopted(const struct mirror_probe *probe,
                                                      const struct wire_mirror_log *log)
{
    for (int32_t i = 0; i < probe->response.adopted_count; i++) {
        const struct wire_mirror_adopted *topic = &probe->response.adopted[i];
        if (slice_eq(topic->name, log->topic) && log->partition >= 0 &&
            log->partition < topic->fork_offsets_count) {
            return topic;
        }
    }
    return NULL;
}

/* False: the request is wrong. */
static bool load(const struct mirror_probe *probe, struct trial *t)
{
    const struct wire_mirror_log *log = t->log;
    const struct wire_mirror_adopted *topic = find_adopted(probe, log);
    struct wire_batch last = {0};
    size_t size = 0;
    if (topic == NULL || log->start_offset < 0 || log->end_offset < log->start_offset ||
        (log->last_batch.len > 0 && wire_batch_peek(log->last_batch, &last, &size) != ERR_NONE)) {
        return false;
    }
    mirror_copy_init(&t->copy);
    t->copy.facts = (struct mirror_facts){
        .topic = {.source_topic_id = topic->source_topic_id, .complete_ms = topic->complete_ms},
        .partition = metadata_reverse_partition(
            metadata_mirrored_partition(probe->image, topic->topic_id, log->partition),
            topic->fork_offsets[log->partition], topic->join_offsets[log->partition]),
        .log_start = log->start_offset,
        .is_compacted = log->is_compacted,
        .has_own_retention = probe->mirror.own_retention};
    mirror_copy_load(&t->copy, log->end_offset, &last);
    return true;
}

static bool is_compacted(const struct mirror_source_topic *topic)
{
    for (int32_t i = 0; i < topic->setting_count; i++) {
        if (slice_eq_str(topic->settings[i].name, "cleanup.policy")) {
            return settings_list_has(topic->settings[i].value, "compact");
        }
    }
    return false;
}

/* One partition at a time, because only the first batch of a response is sure to come whole. */
static void fetch(struct mirror_probe *probe, struct trial *t)
{
    struct mirror_call call = {.node = t->copy.source.leader, .api = WIRE_API_FETCH, .about = t};
    struct mirror_asked asked = {.topic = t->log->topic,
                                 .partition = t->log->partition,
                                 .leader_epoch = t->copy.source.epoch};
    struct wire_fetch_request *request = mirror_calls_add(&probe->fetches, call, probe->arena);
    request->min_bytes = 1;
    request->max_wait_ms = FETCH_WAIT_MS;
    mirror_ask_records(request, &asked, mirror_copy_fetch_offset(&t->copy), 1, probe->arena);
}

static void begin(struct mirror_probe *probe, struct trial *t, const struct mirror_survey *survey)
{
    const struct mirror_source_topic *topic = map_get(&survey->topics, t->log->topic);
    if (!load(probe, t) || topic == NULL || t->log->partition >= topic->partition_count) {
        refuse(probe, t->log, "it is not a log that this reverse adopts");
        return;
    }
    const struct mirror_source_partition *p = &topic->partitions[t->log->partition];
    if (t->copy.phase == MIRROR_LOCATE) {
        mirror_copy_locate(&t->copy,
                           &(struct mirror_location){ERR_NONE, topic->id, p->leader, p->epoch});
    }
    if (t->copy.phase == MIRROR_CHECK) {
        mirror_copy_check(&t->copy, p->log_start, p->log_end);
    }
    if (t->copy.phase == MIRROR_COMPARE) {
        t->copy.facts.is_compacted |= is_compacted(topic); /* the mirror will copy that setting */
        fetch(probe, t);
    }
    conclude(t);
}

void mirror_probe_compare(struct mirror_probe *probe,
                          const struct wire_probe_mirror_request *request,
                          const struct mirror_survey *survey)
{
    struct wire_probe_mirror_response *r = &probe->response;
    if (request->logs_count > METADATA_REVERSED_LOGS_MAX) {
        mirror_note(&probe->refusal, "a request compares at most %d logs",
                    METADATA_REVERSED_LOGS_MAX);
        return;
    }
    r->failures = ARENA_ARRAY(probe->arena, (size_t)request->logs_count, int32_t);
    r->failures_count = request->logs_count;
    for (int32_t i = 0; i < request->logs_count; i++) {
        struct trial *t = ARENA_NEW(probe->arena, struct trial);
        t->log = &request->logs[i];
        t->failure = &r->failures[i];
        begin(probe, t, survey);
    }
}

void mirror_probe_take(struct mirror_probe *probe, const struct mirror_call *call,
                       const struct mirror_result *result)
{
    const struct wire_fetch_response *response = result->response;
    struct trial *t = call->about;
    probe->fetches.open--;
    if (result->error != ERR_NONE) {
        refuse(probe, t->log, result->problem);
    } else if (response->responses_count == 0 && response->throttle_time_ms > 0) {
        fetch(probe, t);
    } else if (response->responses_count != 1 || response->responses->partitions_count != 1) {
        refuse(probe, t->log, "the response lacks it");
    } else if (response->responses->partitions->error_code != ERR_NONE) {
        refuse(probe, t->log, err_name((enum err)response->responses->partitions->error_code));
    } else {
        struct buf converted = {0};
        (void)mirror_copy_take(&t->copy, response->responses->partitions, true, &converted);
        buf_fini(&converted);
        conclude(t);
    }
}
