/* The rows of test_rates.c, and how a row of a background job is measured. */
#ifndef TESTS_UNIT_SIM_HOUSE_RATES_FIXTURE_H
#define TESTS_UNIT_SIM_HOUSE_RATES_FIXTURE_H

#include <stdio.h>

#include "broker/repair/repair.h"
#include "broker/replica/move/move.h"
#include "metadata/remote.h"
#include "proto/kafka/mirror.h"
#include "tests/unit/sim/house/lanes_fixture.h"

enum {
    RATE = 10000, /* bytes a second */
    BURST_S = 10,
    MUTE_S = 25,
    DEBT_S = 60,
    TURN_S = 600, /* a consumer waits at most so long */
    MANY = 30,
    PIPELINE = 16,
    BATCH_OVERHEAD = 70, /* beside its record's value */
    OVERHEAD = 110,      /* the same of a Produce */
    PEAK_S = 100,
    PEAK_BYTES = PEAK_S * RATE,
    FEW = 4,
    SEGMENT_BYTES = 2 * RATE + 1000, /* of a background job's topics */
};

enum limit {
    PRODUCE, /* the limits of clients */
    FETCH,
    SHARE_FETCH,
    MUTATIONS,
    CONNECTIONS,
    REMOTE_FETCH,
    LEADER, /* of replication */
    FOLLOWER,
    REMOTE_COPY, /* of background jobs */
    CLEANER,
    DISK_MOVE,
    SCRUB,
    MIRROR,
    BALANCER,
};

static const char *const keys[] = {[PRODUCE] = "producer_byte_rate",
                                   [FETCH] = "consumer_byte_rate",
                                   [SHARE_FETCH] = "consumer_byte_rate",
                                   [MUTATIONS] = "controller_mutation_rate",
                                   [CONNECTIONS] = "connection_creation_rate",
                                   [REMOTE_FETCH] = "remote.log.manager.fetch.max.bytes.per.second",
                                   [LEADER] = "leader.replication.throttled.rate",
                                   [FOLLOWER] = "follower.replication.throttled.rate",
                                   [REMOTE_COPY] = "remote.log.manager.copy.max.bytes.per.second",
                                   [CLEANER] = "log.cleaner.io.max.bytes.per.second",
                                   [DISK_MOVE] = "replica.alter.log.dirs.io.max.bytes.per.second",
                                   [SCRUB] = "craft.log.scrub.bytes.per.second",
                                   [BALANCER] = "craft.balancer.rate.bytes"};

enum past {
    NO_PAST,
    AFTER_IDLE,   /* the limit was used, and then not for minutes */
    AFTER_PEAK,   /* the limit was far exceeded by what it cannot hold up */
    AFTER_CHANGE, /* the peak was under a far higher rate, which has just been lowered */
};

struct row {
    const char *name;
    enum limit limit;
    int count;      /* connections that share the quota, or partitions that share the throttle */
    uint32_t bytes; /* of a batch */
    int depth;      /* of each connection's pipeline; default 1 */
    enum past past;
    bool waits;      /* the fetches wait at the log end, where a batch arrives every 30 s */
    bool replays;    /* each fetch asks for a whole backlog */
    bool reconnects; /* for each request, and at once */
    bool is_one_way; /* a Produce gets no response */
    bool is_distant; /* a Produce waits 100 ms for its follower */
    int percent;     /* of the quota that the client asks for; default: all that it can get */
    int seconds;     /* default 100 */
    int sample_s;    /* quota.window.size.seconds; default 1 */
};

static const char *const settings_of[] = {
    [REMOTE_FETCH] =
        ("remote.log.storage.system.enable=true\nlog.retention.check.interval.ms=2000\n"
         "log.initial.task.delay.ms=0"),
    [REMOTE_COPY] = "remote.log.storage.system.enable=true",
    [CLEANER] = "log.cleaner.backoff.ms=1000",
    [DISK_MOVE] = "log.dirs=/data,/data2",
    [SCRUB] = "craft.log.scrub.interval.ms=0",
    [MIRROR] = "offsets.topic.num.partitions=1\noffsets.topic.replication.factor=1\n",
    [BALANCER] = "craft.balancer.interval.ms=1000"};

static const struct row *row;

static struct worker {
    struct net_client *client;
    struct net_timer timer;
    int64_t offset; /* to fetch next, or for a share consumer to accept; -1: none */
    int32_t epoch;  /* of its share session */
    int64_t done;   /* in bytes; a topic or a connection counts as RATE */
} workers[MANY];

static inline int seconds(void)
{
    return row->seconds == 0 ? 100 : row->seconds;
}

static inline void set_rate(int rate)
{
    char text[16];
    snprintf(text, sizeof text, "%d", rate);
    set_config(METADATA_CONFIG_BROKER, row->limit == FOLLOWER ? "2" : "1", keys[row->limit], text);
    run_s(1);
}

static inline void enable_tiering(const char *topic)
{
    set_config(METADATA_CONFIG_TOPIC, topic, "remote.storage.enable", "true");
}

/* ---- background jobs ---- */

static struct house standby;
static struct wire_alter_mirror_request mirror;
static int64_t cleaned_bytes;

static inline int64_t batch_bytes(int64_t batches)
{
    return batches * (row->bytes + BATCH_OVERHEAD);
}

static inline int64_t uploaded(const char *topic)
{
    const struct metadata_remote *pointer =
        metadata_remote(broker_server_image(broker(1)->broker), replica_at(1, topic)->topic_id, 0);
    return pointer == NULL ? 0 : batch_bytes(pointer->end_offset);
}

/* The cleaner reads a log once for its keys, and once more to rewrite it. */
static inline void note_cleaning(void *arg, enum log_level level, const char *line)
{
    keep_warning(arg, level, line);
    if (strstr(line, "log compacted") != NULL) {
        char *arrow;
        cleaned_bytes += 2 * strtoll(strstr(line, "bytes=") + strlen("bytes="), &arrow, 10);
        cleaned_bytes += strtoll(arrow + strlen("->"), NULL, 10);
    }
}

static inline void start_cleaning(const char *topic)
{
    broker(1)->log.write = note_cleaning;
    broker(1)->log.arg = &warnings[1];
    set_config(METADATA_CONFIG_TOPIC, topic, "cleanup.policy", "compact");
}

/* The broker counts for all topics together, so the first stands for them. */
static inline int64_t cleaned(const char *topic)
{
    return strcmp(topic + 1, "0") == 0 ? cleaned_bytes : 0;
}

static inline int64_t scrubbed(const char *topic)
{
    struct broker_repair_stats stats = broker_repair_stats(replica_at(1, topic)->broker);
    return strcmp(topic + 1, "0") == 0 ? (int64_t)stats.scrubbed_bytes : 0;
}

static inline void start_disk_move(const char *topic)
{
    int32_t index = 0;
    bool is_on_first = strcmp(replica_at(1, topic)->dir->path, "/data") == 0;
    struct wire_alter_replica_log_dirs_request_dirs_topics one = {slice_str(topic), &index, 1};
    struct wire_alter_replica_log_dirs_request_dirs dir = {
        slice_str(is_on_first ? "/data2" : "/data"), &one, 1};
    call(WIRE_API_ALTER_REPLICA_LOG_DIRS, 2,
         &(struct wire_alter_replica_log_dirs_request){&dir, 1});
}

static inline int64_t moved_between_disks(const char *topic)
{
    const struct replica *r = replica_at(1, topic);
    struct replica_move_view view;
    return batch_bytes(replica_move_view(r, &view) ? view.end_offset : r->part.log_end_offset);
}

static inline void on_probed(void *arg, enum err e, const void *response, struct net_response *raw)
{
    ck_assert_int_eq(e, ERR_NONE);
    const struct wire_probe_mirror_response *probed = response;
    mirror.probed_topics = probed->topics;
    mirror.probed_topics_count = probed->topics_count;
    mirror.options = probed->options;
    mirror.source_cluster_id = probed->source_cluster_id;
    *(struct net_kept **)arg = net_response_take(raw);
}

/* A second cluster copies all topics from now on. */
static inline void create_mirror(void)
{
    struct net_kept *kept = NULL;
    house_init_with(&standby, &(struct house_options){7, 1, 1, settings_of[MIRROR], .beside = &w});
    HOUSE_UNTIL(&w, 30, house_all_unfenced(&standby));
    run_s(1);
    wire_init(&wire_msg_alter_mirror_request, &mirror);
    mirror.action = WIRE_MIRROR_CREATE;
    mirror.name = slice_str("dr");
    mirror.mirror_id = (struct uuid){1, 1};
    mirror.options.servers = slice_str("b1:9092");
    mirror.options.rate_bytes = RATE;
    sim_host_enter(standby.client_host);
    net_call(standby.client,
             &(struct net_call_args){
                 .api = WIRE_API_PROBE_MIRROR,
                 .request = &(struct wire_probe_mirror_request){.name = mirror.name,
                                                                .options = mirror.options},
                 .done = on_probed,
                 .arg = &kept});
    sim_host_leave();
    HOUSE_UNTIL(&w, 30, kept != NULL);
    ck_assert_int_eq(house_call(&standby, WIRE_API_ALTER_MIRROR, 0, &mirror), ERR_NONE);
    net_kept_free(kept);
    run_s(10);
}

static inline int64_t mirrored(const char *topic)
{
    size_t at = 0;
    struct broker_server_partition p;
    do {
        ck_assert(broker_server_partition_next(standby.nodes[1].broker, &at, &p));
    } while (strcmp(p.topic, topic) != 0);
    return batch_bytes(p.state->log_end_offset);
}

static inline int64_t balanced(const char *topic)
{
    return replica_at(2, topic) == NULL ? 0 : batch_bytes(copied_of(topic));
}

static const struct job {
    void (*start)(const char *topic);       /* or NULL */
    int64_t (*progress)(const char *topic); /* in bytes, for batches of the row's size */
    const char *key;                        /* a setting that starts and stops it, or NULL */
    const char *on;
    const char *off;
} jobs[] = {
    [REMOTE_COPY] = {.start = enable_tiering, .progress = uploaded},
    [CLEANER] = {.start = start_cleaning, .progress = cleaned},
    [DISK_MOVE] = {.start = start_disk_move, .progress = moved_between_disks},
    [SCRUB] = {NULL, scrubbed, "craft.log.scrub.interval.ms", "5000", "0"},
    [MIRROR] = {.progress = mirrored},
    [BALANCER] = {NULL, balanced, "craft.balancer.enable", "true", "false"},
};

/* Small segments bound what a job takes at once. The scrub takes slices of its own. */
static inline void create_segmented(const char *topic, int bytes)
{
    char text[16];
    snprintf(text, sizeof text, "%d", row->limit == SCRUB ? 2 * PEAK_BYTES : bytes);
    create(topic, 1);
    set_config(METADATA_CONFIG_TOPIC, topic, "internal.segment.bytes", text);
}

static inline void create_backlog_topics(char (*names)[16])
{
    for (int i = 0; i < row->count; i++) {
        snprintf(names[i], sizeof names[i], "m%d", i);
        create_segmented(names[i], SEGMENT_BYTES);
    }
}

static inline void switch_job(const struct job *job, bool is_on)
{
    if (job->key != NULL) {
        set_config(METADATA_CONFIG_BROKER, "", job->key, is_on ? job->on : job->off);
    }
}

/* The job takes one batch of topic "t0" at once, and then has just the time to pay for it, or five
 * minutes. */
static inline void run_past_job(const struct job *job)
{
    uint32_t bytes = row->past == AFTER_PEAK ? PEAK_BYTES : RATE;
    produce("t0", 1, bytes);
    produce("t0", 1, LARGE);
    if (row->limit == BALANCER) { /* it moves one of two */
        create("t1", 1);
        produce("t1", 1, bytes);
    }
    if (job->start != NULL) {
        job->start("t0");
    }
    switch_job(job, true);
    run_s(row->limit == CLEANER ? 3 * PEAK_S : 10);
    ck_assert(job->progress("t0") > 0 || (row->limit == BALANCER && balanced("t1") > 0));
    switch_job(job, false);
    if (row->limit == BALANCER) { /* or the other would be its next move */
        struct slice names[] = {slice_str("t0"), slice_str("t1")};
        call(WIRE_API_DELETE_TOPICS, 5,
             &(struct wire_delete_topics_request){
                 .topic_names = names, .topic_names_count = 2, .timeout_ms = 5000});
    }
    run_s(row->past == AFTER_PEAK ? PEAK_S : 300);
}

static inline void measure_job(void)
{
    const struct job *job = &jobs[row->limit];
    char names[MANY][16];
    create_segmented("t0", row->past == AFTER_PEAK ? PEAK_BYTES + OVERHEAD : RATE + OVERHEAD);
    if (row->limit == MIRROR) {
        create_backlog_topics(names);
        create_mirror();
    } else {
        set_rate(RATE);
    }
    if (row->past != NO_PAST) {
        run_past_job(job);
    }
    if (row->limit != MIRROR) { /* the balancer would have moved them while they were empty */
        create_backlog_topics(names);
    }
    for (int i = 0; i < row->count; i++) {
        workers[i].done = -job->progress(names[i]);
        for (int k = 0; k < 3 * seconds() * RATE / (int)row->bytes / row->count; k++) {
            produce(names[i], 1, row->bytes);
        }
    }
    for (int i = 0; job->start != NULL && i < row->count; i++) {
        job->start(names[i]);
    }
    switch_job(job, true);
    run_s(seconds());
    for (int i = 0; i < row->count; i++) {
        workers[i].done += job->progress(names[i]);
    }
    if (row->limit == MIRROR) {
        house_fini(&standby);
    }
}

#endif
