/* Writing dead letters (KIP-1191). A record stays ARCHIVING until its letter is acknowledged by all
 * in-sync replicas, however long that takes.
 *
 * A job reads the source records if they are copied, builds a batch on a thread, and produces it as
 * any client would. A share partition has one job at a time. Jobs go through the window in rounds,
 * so that a letter that fails does not hold up the others. No record's contents may stop the queue:
 * one that is too large gets a letter without its headers. If that does not suffice, or it is
 * malformed, the letter also lacks its key and value.
 *
 * A letter goes, uncompressed, to the partition with its record's number, modulo the topic's count.
 * A failed write is retried every second. If the topic refuses a letter's timestamp because the
 * clocks of two brokers differ, letters are written without one. */
#include "base/text.h"
#include "broker/clock.h"
#include "broker/share/letters.h"

#include "base/mem.h"
#include "broker/link/forward.h"
#include "broker/link/peers.h"
#include "broker/queues/private.h"
#include "metadata/settings/group.h"

enum {
    LETTERS_MAX = 1000, /* of a job */
    BATCH_BYTES = 1 << 20,
    PRODUCE_VERSION = 9,
    PRODUCE_TIMEOUT_MS = 10000,
    CREATE_AGAIN_MS = 10000, /* after the controller has refused the topic */
    ACKS_ALL = -1,
};

struct queue_letter_job {
    struct queue_partition *partition; /* NULL: it was dropped while a thread built */
    enum { JOB_READS, JOB_LOOKS_UP, JOB_BUILDS, JOB_PRODUCES, JOB_DONE } phase;
    struct arena arena;
    const char *topic;
    struct buf runs;
    struct share_letters letters;
    int64_t message_bytes_max;
    bool copies;       /* keys and values */
    enum err omission; /* why its only letter lacks them, though the group wants them */
    bool is_malformed; /* the source batch is as its producer sent it, and cannot be decoded */
    struct replica_lookup *lookup;
    struct tiered_reader reader;
    struct store_read source;
    struct buf batch;
    int64_t last; /* the last offset that has a letter in the batch */
    struct net_call *call;
    enum queue_letter_failure failure;
    enum err error;
};

static const struct {
    const char *name;
    const char *hint;
} failures[QUEUE_LETTER_FAILURES] = {
    {"none", ""},
    {"topic_missing", "create the topic with errors.deadletterqueue.group.enable=true"},
    {"topic_not_enabled", "set errors.deadletterqueue.group.enable=true on the topic"},
    {"topic_prefix", "name a topic that begins with errors.deadletterqueue.topic.name.prefix"},
    {"no_leader", "the partition of the dead-letter topic needs a leader that can be reached"},
    {"too_large", "raise max.message.bytes of the dead-letter topic"},
    {"storage", "the disk of the dead-letter topic is full or has failed"},
    {"produce", "the dead-letter topic needs enough in-sync replicas, and brokers may write to it"},
    {"read", "set errors.deadletterqueue.copy.record.enable=false to write it without the record"},
};

const char *queue_letter_failure_name(enum queue_letter_failure failure)
{
    return failures[failure].name;
}

static void job_free(struct queue_letter_job *job)
{
    if (job->call != NULL) {
        net_call_cancel(job->call);
    }
    replica_lookup_free(job->lookup);
    tiered_reader_stop(&job->reader);
    store_read_done(&job->source);
    arena_fini(&job->arena);
    buf_fini(&job->runs);
    buf_fini(&job->batch);
    mem_free(job);
}

static void end_job(struct queue_letter_job *job, enum queue_letter_failure failure, enum err e)
{
    job->phase = JOB_DONE;
    job->failure = failure;
    job->error = e;
    queue_partition_kick(job->partition);
}

/* Starts the job again with less: only its first letter, then that letter without the record's
 * headers, then without the record. False: nothing is left to omit. */
static bool maybe_shrink(struct queue_letter_job *job, enum err why)
{
    if (job->last != job->letters.runs[0].first) {
        job->letters.bytes_max = 1;
    } else if (!job->copies) {
        return false;
    } else if (job->letters.bytes_max > 0) {
        job->letters.bytes_max = 0; /* see keep_headers() in share/letters.c */
    } else {
        job->copies = false;
        job->omission = why;
    }
    job->last = job->letters.runs[0].first;
    job->source = (struct store_read){0};
    replica_lookup_free(job->lookup);
    job->lookup = NULL;
    buf_reset(&job->batch);
    job->phase = JOB_READS;
    return true;
}

/* ---- producing ---- */

static enum queue_letter_failure failure_of(enum err e)
{
    if (e == ERR_MESSAGE_TOO_LARGE || e == ERR_RECORD_LIST_TOO_LARGE) {
        return QUEUE_LETTER_TOO_LARGE;
    }
    if (e == ERR_NOT_LEADER_OR_FOLLOWER || e == ERR_CLOSED) {
        return QUEUE_LETTER_NO_LEADER;
    }
    if (e == ERR_KAFKA_STORAGE_ERROR) {
        return QUEUE_LETTER_STORAGE;
    }
    return e == ERR_NONE ? QUEUE_LETTER_OK : QUEUE_LETTER_PRODUCE;
}

static void on_produced(void *arg, enum err e, const void *body, struct net_response *raw)
{
    struct queue_letter_job *job = arg;
    const struct wire_produce_response *response = body;
    (void)raw;
    job->call = NULL;
    if (e == ERR_NONE) {
        bool is_whole =
            response->responses_count == 1 && response->responses->partition_responses_count == 1;
        e = is_whole ? (enum err)response->responses->partition_responses->error_code
                     : ERR_MALFORMED;
    }
    end_job(job, failure_of(e), e);
}

static void produce(struct queue_letter_job *job)
{
    struct broker_queues *queues = job->partition->queues;
    const struct metadata_topic *topic =
        metadata_topic_by_name(queues->broker->image, slice_str(job->topic));
    if (topic == NULL) {
        end_job(job, QUEUE_LETTER_TOPIC_MISSING, ERR_UNKNOWN_TOPIC_OR_PARTITION);
        return;
    }
    struct wire_produce_request_topic_data_partition_data partition = {
        .index = job->letters.partition % topic->partition_count,
        .records = buf_slice(&job->batch)};
    struct wire_produce_request_topic_data data = {
        .name = topic->name, .partition_data = &partition, .partition_data_count = 1};
    struct wire_produce_request request = {.acks = ACKS_ALL,
                                           .timeout_ms = PRODUCE_TIMEOUT_MS,
                                           .topic_data = &data,
                                           .topic_data_count = 1};
    struct net_call_args args = {.api = WIRE_API_PRODUCE,
                                 .version = PRODUCE_VERSION,
                                 .request = &request,
                                 .timeout_ms = 2 * (int64_t)PRODUCE_TIMEOUT_MS,
                                 .done = on_produced,
                                 .arg = job};
    const struct metadata_partition *target = metadata_partition(topic, partition.index);
    job->phase = JOB_PRODUCES;
    job->call =
        target == NULL ? NULL : broker_peers_call(queues->letter_peers, target->leader, &args);
    buf_fini(&job->batch);
    if (job->call == NULL) {
        end_job(job, QUEUE_LETTER_NO_LEADER, ERR_LEADER_NOT_AVAILABLE);
    }
}

/* ---- building ---- */

/* Damage on the disk, unlike a producer's mistake, may still be repaired from another replica. */
static bool is_first_batch_intact(struct slice bytes)
{
    struct store_batch batch;
    return store_batch_parse(bytes, &batch) == ERR_NONE && batch.size <= bytes.len &&
           store_batch_is_intact(&batch, bytes.data);
}

static void build(void *arg)
{
    struct queue_letter_job *job = arg;
    uint8_t *bytes = mem_alloc(job->source.length);
    job->letters.source = slice_of(bytes, job->source.length);
    job->error = store_read_copy(&job->source, bytes);
    if (job->error == ERR_NONE) {
        job->error = share_letters_build(&job->letters, &job->batch, &job->last);
        job->is_malformed = job->error != ERR_NONE && is_first_batch_intact(job->letters.source);
    }
    mem_free(bytes);
}

static void on_built(void *arg)
{
    struct queue_letter_job *job = arg;
    store_read_done(&job->source);
    if (job->partition == NULL) {
        job_free(job);
    } else if (job->error != ERR_NONE) {
        end_job(job, QUEUE_LETTER_READ, job->error);
    } else if ((int64_t)job->batch.len > job->message_bytes_max) {
        end_job(job, QUEUE_LETTER_TOO_LARGE, ERR_MESSAGE_TOO_LARGE);
    } else {
        produce(job);
    }
}

static void on_looked_up(void *arg)
{
    struct queue_letter_job *job = arg;
    job->phase = JOB_READS;
    queue_partition_kick(job->partition);
}

/* Records that have aged out get letters without key and value. */
static enum err read_source(struct queue_letter_job *job, struct replica *r)
{
    const struct share_run *runs = job->letters.runs;
    int64_t end = store_log_end_offset(r->log);
    struct replica_read read = {
        .query = {.offset = max_i64(runs[0].first, r->part.log_start_offset),
                  .end_offset = end,
                  .max_bytes = BATCH_BYTES,
                  .min_one = true},
        .verifies = true,
        .ready = on_looked_up,
        .arg = job,
        .lookup = job->lookup};
    if (replica_is_remote(r, read.query.offset)) {
        return tiered_read(r, &(struct tiered_read){.query = read.query, .reader = &job->reader},
                           &job->source);
    }
    enum err e = read.query.offset < end ? replica_read(r, &read, &job->source) : ERR_NONE;
    job->lookup = read.lookup;
    return e;
}

static void read_and_build(struct queue_letter_job *job, struct replica *r)
{
    enum err e = job->copies ? read_source(job, r) : ERR_NONE;
    if (e == ERR_WOULD_BLOCK) {
        job->phase = JOB_LOOKS_UP;
    } else if (e != ERR_NONE) {
        end_job(job, QUEUE_LETTER_READ, e);
    } else {
        job->phase = JOB_BUILDS;
        replica_read_on_thread(r->broker, build, on_built, job);
    }
}

/* ---- beginning and ending a job ---- */

static void create_topic(struct broker *broker, struct slice name)
{
    struct arena arena = {0};
    struct wire_create_topics_request_topics_configs config = {
        slice_str("errors.deadletterqueue.group.enable"), slice_str("true")};
    struct wire_create_topics_request_topics topic = {.name = name,
                                                      .num_partitions = -1,
                                                      .replication_factor = -1,
                                                      .configs = &config,
                                                      .configs_count = 1};
    struct wire_create_topics_request request = {.topics = &topic, .topics_count = 1};
    const char *set = arena_printf(&arena, "dead letters: %.*s", SLICE_ARG(name));
    broker_forward_create_topics(broker->forward, set, &request, NULL, CREATE_AGAIN_MS);
    arena_fini(&arena);
}

static enum queue_letter_failure check_topic(struct broker *broker, struct slice name)
{
    struct settings_view view = broker_settings_view(broker);
    const char *prefix = settings_str(broker->settings, "errors.deadletterqueue.topic.name.prefix");
    if (broker_topic_is_internal(name) || (prefix != NULL && !text_begins(name, prefix))) {
        return QUEUE_LETTER_TOPIC_PREFIX;
    }
    if (metadata_topic_by_name(broker->image, name) != NULL) {
        return settings_topic_bool(&view, name, "errors.deadletterqueue.group.enable")
                   ? QUEUE_LETTER_OK
                   : QUEUE_LETTER_TOPIC_NOT_ENABLED;
    }
    if (settings_bool(broker->settings, "errors.deadletterqueue.auto.create.topics.enable")) {
        create_topic(broker, name);
    }
    return QUEUE_LETTER_TOPIC_MISSING;
}

/* The runs that need letters, from `from` on. */
static void collect(const struct share_window *w, int64_t from, struct buf *runs)
{
    int64_t wanted = LETTERS_MAX;
    for (size_t i = 0; i < w->count && wanted > 0; i++) {
        if (share_run_needs_letters(&w->runs[i]) && w->runs[i].last >= from) {
            struct share_run run = w->runs[i];
            run.first = max_i64(run.first, from);
            run.last = run.first + min_i64(run.last - run.first, wanted - 1);
            wanted -= run.last - run.first + 1;
            buf_put(runs, &run, sizeof run);
        }
    }
}

static void begin_job(struct queue_partition *p, struct replica *r, struct buf *take_runs)
{
    struct queue_letter_job *job = MEM_NEW(struct queue_letter_job);
    p->letters.job = job;
    job->partition = p;
    tiered_reader_init(&job->reader, r->broker->loop, on_looked_up, job);
    job->runs = *take_runs;
    job->letters = (struct share_letters){
        .group = arena_dup(&job->arena, p->key.group),
        .topic = arena_dup(&job->arena, slice_str(r->topic)),
        .partition = r->index,
        .runs = (const void *)job->runs.data,
        .count = job->runs.len / sizeof(struct share_run),
        .now_ms = p->letters.untimed ? -1 : broker_clock_latest_ms(r->broker)};
    job->last = job->letters.runs[0].first;
    job->topic = queue_letter_topic(p, &job->arena);
    if (job->topic == NULL) {
        job->last = job->letters.runs[job->letters.count - 1].last;
        end_job(job, QUEUE_LETTER_OK, ERR_NONE);
        return;
    }
    struct slice topic = slice_str(job->topic);
    enum queue_letter_failure failure = check_topic(r->broker, topic);
    if (failure != QUEUE_LETTER_OK) {
        end_job(job, failure, ERR_NONE);
        return;
    }
    struct settings_view view = broker_settings_view(r->broker);
    job->message_bytes_max = settings_topic_long(&view, topic, "max.message.bytes");
    job->letters.bytes_max = (size_t)min_i64(job->message_bytes_max, BATCH_BYTES);
    job->letters.needs_keys = settings_topic_has(&view, topic, "cleanup.policy", "compact");
    job->copies =
        settings_group_bool(&view, job->letters.group, "errors.deadletterqueue.copy.record.enable");
    read_and_build(job, r);
}

static void archive(struct queue_partition *p, const struct queue_letter_job *job,
                    const struct replica *r)
{
    int64_t records = 0;
    for (size_t i = 0; i < job->letters.count && job->letters.runs[i].first <= job->last; i++) {
        const struct share_run *run = &job->letters.runs[i];
        share_window_archive(&p->window, run->first, min_i64(run->last, job->last));
        records += min_i64(run->last, job->last) - run->first + 1;
    }
    if (job->omission != ERR_NONE) {
        p->queues->totals.letters_without_record += records;
        log_warn(r->broker->log, "queues", "dead letter written without key and value",
                 QUEUE_FORMAT " offset=%" PRId64 " topic=\"%s\" error=%s", QUEUE_ARG(p, r),
                 job->last, job->topic, err_name(job->omission));
    } else if (job->copies && job->letters.bytes_max == 0) {
        log_warn(r->broker->log, "queues", "dead letter written without its record's headers",
                 QUEUE_FORMAT " offset=%" PRId64 " topic=\"%s\"", QUEUE_ARG(p, r), job->last,
                 job->topic);
    }
    if (job->topic != NULL) {
        p->queues->totals.letters += records;
        return;
    }
    log_warn(r->broker->log, "queues", "dead letters discarded",
             QUEUE_FORMAT " records=%" PRId64 " reason=\"the group has no dead-letter topic now\"",
             QUEUE_ARG(p, r), records);
}

static void note_failure(struct queue_partition *p, const struct queue_letter_job *job,
                         const struct replica *r)
{
    p->queues->totals.letter_failures[job->failure]++;
    if (p->letters.failure != job->failure) {
        log_warn(r->broker->log, "queues", "dead letters not written; retrying",
                 QUEUE_FORMAT " offset=%" PRId64 " topic=\"%s\" cause=%s error=%s hint=\"%s\"",
                 QUEUE_ARG(p, r), job->letters.runs[0].first, job->topic,
                 failures[job->failure].name, err_name(job->error), failures[job->failure].hint);
    }
    p->letters.failure = job->failure;
    p->letters.round_failed = true;
    p->letters.untimed = p->letters.untimed || job->error == ERR_INVALID_TIMESTAMP;
    if (job->failure != QUEUE_LETTER_TOO_LARGE && job->failure != QUEUE_LETTER_READ) {
        p->letters.from = INT64_MAX; /* the others would fail too */
    }
}

static void finish_job(struct queue_partition *p, const struct replica *r)
{
    struct queue_letter_job *job = p->letters.job;
    if ((job->failure == QUEUE_LETTER_TOO_LARGE || job->is_malformed) &&
        maybe_shrink(job, job->error)) {
        queue_partition_kick(p);
        return;
    }
    p->letters.job = NULL;
    p->letters.from = job->last + 1;
    if (job->failure == QUEUE_LETTER_OK) {
        archive(p, job, r);
    } else {
        note_failure(p, job, r);
    }
    job_free(job);
}

static void end_round(struct queue_partition *p, const struct replica *r)
{
    if (p->letters.round_failed) {
        p->letters.after_ms = queue_now_ms(p) + QUEUE_RETRY_MS;
    } else if (p->letters.failure != QUEUE_LETTER_OK) {
        log_info(r->broker->log, "queues", "no dead letters wait any more", QUEUE_FORMAT,
                 QUEUE_ARG(p, r));
        p->letters.failure = QUEUE_LETTER_OK;
    }
    p->letters.round_failed = false;
    if (p->letters.from > 0) { /* records before that may need letters by now */
        p->letters.from = 0;
        queue_partition_kick(p);
    }
}

int64_t queue_letters_step(struct queue_partition *p, struct replica *r)
{
    if (p->letters.job != NULL && p->letters.job->phase == JOB_READS) {
        read_and_build(p->letters.job, r);
    } else if (p->letters.job != NULL && p->letters.job->phase == JOB_DONE) {
        finish_job(p, r);
    }
    if (p->letters.job != NULL) {
        return INT64_MAX;
    }
    if (queue_now_ms(p) < p->letters.after_ms) {
        return p->letters.after_ms;
    }
    struct buf runs = {0};
    collect(&p->window, p->letters.from, &runs);
    if (runs.len > 0) {
        begin_job(p, r, &runs);
    } else {
        end_round(p, r);
    }
    return INT64_MAX;
}

void queue_letters_fini(struct queue_partition *p)
{
    if (p->letters.job != NULL && p->letters.job->phase == JOB_BUILDS) {
        p->letters.job->partition = NULL;
    } else if (p->letters.job != NULL) {
        job_free(p->letters.job);
    }
}
