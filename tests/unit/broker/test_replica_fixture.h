/* A broker with one hosted partition on a disk that fails on purpose: what is between its log and
 * its replication state. */
#ifndef TESTS_UNIT_BROKER_TEST_REPLICA_FIXTURE_H
#define TESTS_UNIT_BROKER_TEST_REPLICA_FIXTURE_H

#include <check.h>

#include "base/mem.h"
#include "broker/fetcher/fetcher_private.h"
#include "broker/link/channel.h"
#include "broker/link/isr.h"
#include "broker/news.h"
#include "broker/replica/replicas.h"
#include "broker/replica/replicas_private.h"
#include "tests/lib/wait.h"
#include "tests/sim/fs/sim_fs.h"
#include "proto/kafka/batch.h"
#include "tests/unit/broker/test_appending.h"

enum { FIXTURE_ME = 1, FIXTURE_OTHER = 2, FIXTURE_PRODUCER = 42, FIXTURE_EPOCH = 3 };

struct replica_fixture {
    struct sim_disk *disk;
    struct settings *settings;
    struct broker broker;
    struct replica *r;
};

static const struct uuid fixture_topic = {7, 7000};
static const struct uuid fixture_dir = {8, 8000};

static void fixture_failed(void *arg, const char *what)
{
    (void)arg;
    ck_abort_msg("the broker failed: %s", what);
}

/* `dir`: where the replica of this broker is said to be. */
static const struct metadata_image *fixture_image_in(int32_t leader, struct uuid dir)
{
    static const int32_t replicas[] = {FIXTURE_ME, FIXTURE_OTHER};
    const struct uuid dirs[] = {dir, {9, 9000}};
    struct metadata_image *empty = metadata_image_new(slice_str("cluster"));
    struct metadata_delta *delta = metadata_delta_begin(empty);
    struct metadata_record topic = {.type = METADATA_RECORD_TOPIC,
                                    .topic = {slice_str("t"), fixture_topic}};
    struct metadata_record partition = {.type = METADATA_RECORD_PARTITION,
                                        .partition = {.topic_id = fixture_topic,
                                                      .replicas = {replicas, 2},
                                                      .isr = {replicas, 2},
                                                      .leader = leader,
                                                      .leader_epoch = FIXTURE_EPOCH,
                                                      .directories = {dirs, 2}}};
    ck_assert_int_eq(metadata_delta_replay(delta, 0, &topic), ERR_NONE);
    ck_assert_int_eq(metadata_delta_replay(delta, 1, &partition), ERR_NONE);
    struct metadata_image *image = metadata_delta_finish(delta);
    metadata_image_unref(empty);
    return image;
}

static const struct metadata_image *fixture_image(int32_t leader)
{
    return fixture_image_in(leader, fixture_dir);
}

/* Runs the loop. The deadline is a time, because a short timer makes any number of iterations
 * pass before a thread has run. */
#define FIXTURE_UNTIL(f, condition) WAIT_UNTIL((f)->broker.loop, condition)

/* Overwrites bytes of a file behind the log's back. */
static inline void fixture_damage(struct replica_fixture *f, const char *path, uint64_t position,
                                  const char *text)
{
    int fd = -1;
    ck_assert_int_eq(store_fs_open(f->broker.fs, path, STORE_OPEN_WRITE, &fd), ERR_NONE);
    ck_assert_int_eq(store_fs_pwrite(f->broker.fs, fd, slice_str(text), position), ERR_NONE);
    store_fs_close(f->broker.fs, fd);
}

/* Lets threads finish what they have of the log, and what waits for them go on. */
static void fixture_settle(struct replica_fixture *f)
{
    FIXTURE_UNTIL(f, !replica_is_busy(f->r) && !replica_has_uncounted(f->r));
}

/* On a disk that has /data. */
static void fixture_make_on(struct replica_fixture *f, struct sim_disk *disk, int32_t leader,
                            const char *setting)
{
    struct buf message = {0};
    *f = (struct replica_fixture){.disk = disk, .settings = settings_new()};
    ck_assert_int_eq(setting == NULL ? ERR_NONE : settings_set_pair(f->settings, setting, &message),
                     ERR_NONE);
    /* Tests hold up or fail single flushes; test_replica_journal.c turns the journal on. */
    ck_assert_int_eq(settings_set_pair(f->settings, "craft.journal.bytes=0", &message), ERR_NONE);
    buf_fini(&message);
    struct broker *b = &f->broker;
    *b = (struct broker){.settings = f->settings,
                         .given = f->settings,
                         .loop = net_loop_new(NULL),
                         .fs = sim_disk_store(f->disk),
                         .id = FIXTURE_ME,
                         .epoch = 5,
                         .session_until_ms = INT64_MAX,
                         .failed = fixture_failed,
                         .tell = broker_news,
                         .inter_broker_listener = "PLAINTEXT",
                         .image = fixture_image(leader)};
    b->channel = broker_channel_new(b); /* no controller ever responds */
    broker_dirs_add(b, "/data", fixture_dir);
}

/* A broker that has not begun. `setting`: NAME=VALUE, or NULL. */
static inline void fixture_make(struct replica_fixture *f, int32_t leader, const char *setting)
{
    fixture_make_on(f, sim_disk_new_standalone(1), leader, setting);
    ck_assert_int_eq(store_fs_mkdir(f->broker.fs, "/data"), ERR_NONE);
}

/* `lists_busy`: so often there is no descriptor for a look into a directory. */
static void fixture_open(struct replica_fixture *f, uint32_t lists_busy)
{
    struct broker *b = &f->broker;
    struct metadata_image *before = metadata_image_new(slice_str("cluster"));
    broker_fetchers_start(b);
    broker_isr_start(b);
    broker_replicas_start(b);
    if (lists_busy > 0) {
        sim_disk_set_rule(f->disk, SIM_OP_LIST, 0, ERR_BUSY, lists_busy);
    }
    broker_replicas_apply(b, before, b->image);
    metadata_image_unref(before);
    f->r = broker_replica(b, fixture_topic, 0);
    ck_assert_ptr_nonnull(f->r);
    fixture_settle(f);
}

static void fixture_begin(struct replica_fixture *f, uint32_t lists_busy)
{
    fixture_open(f, lists_busy);
    ck_assert(replica_is_online(f->r));
}

static inline void fixture_start(struct replica_fixture *f, int32_t leader, const char *setting)
{
    fixture_make(f, leader, setting);
    fixture_begin(f, 0);
}

/* The disk stays. */
static void fixture_kill(struct replica_fixture *f)
{
    struct broker *b = &f->broker;
    broker_fetchers_free(b);
    broker_isr_free(b);
    broker_replicas_free(b);
    broker_dirs_free(b);
    broker_channel_free(b->channel);
    metadata_image_unref(b->image);
    net_loop_free(b->loop);
    settings_free(f->settings);
}

static inline void fixture_stop(struct replica_fixture *f)
{
    fixture_kill(f);
    sim_disk_free(f->disk);
}

/* A batch of so many records of the producer, as a client sends it. */
static struct slice fixture_batch(struct buf *out, int32_t sequence, int records)
{
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    options.producer_id = FIXTURE_PRODUCER;
    options.producer_epoch = 0;
    options.base_sequence = sequence;
    wire_builder_init(&builder, &options, out);
    for (int i = 0; i < records; i++) {
        struct wire_record record = {.timestamp = 1000, .value = slice_str("v")};
        wire_builder_add(&builder, &record);
    }
    return wire_builder_finish(&builder);
}

/* As the leader: the offset that a client is told. */
static inline enum err fixture_produce(struct replica_fixture *f, int32_t sequence, int records,
                                       int64_t *base_offset)
{
    struct buf bytes = {0};
    struct replica_append append = {.batches = fixture_batch(&bytes, sequence, records),
                                    .acks = 1,
                                    .kind = REPLICA_APPEND_CLIENT};
    enum err e = append_and_wait(f->r, &append);
    *base_offset = append.base_offset;
    buf_fini(&bytes);
    return e;
}

/* As a follower: asks for what comes next. */
static inline void fixture_send_fetch(struct replica_fixture *f)
{
    struct fetch_source *source = ((struct fetch_partition *)f->r->fetcher_state)->source;
    struct arena arena = {0};
    struct wire_fetch_request request;
    fetch_partition_changed(f->r->fetcher_state);
    ck_assert(fetch_request_build(source, &arena, &request));
    arena_fini(&arena);
}

static inline void fixture_respond(struct replica_fixture *f,
                                   struct wire_fetch_response_responses_partitions *answer)
{
    struct fetch_source *source = ((struct fetch_partition *)f->r->fetcher_state)->source;
    struct wire_fetch_response response;
    struct wire_fetch_response_responses topic;
    wire_init(wire_response(WIRE_API_FETCH), &response);
    wire_init(&wire_msg_fetch_response_responses, &topic);
    topic.topic_id = fixture_topic;
    topic.partitions = answer;
    topic.partitions_count = 1;
    response.responses = &topic;
    response.responses_count = 1;
    fetch_response_apply(source, &response, source->requests, false);
}

/* Asks, and is answered. The records are not written yet. */
static inline void fixture_answer_begin(struct replica_fixture *f,
                                        struct wire_fetch_response_responses_partitions *answer)
{
    fixture_send_fetch(f);
    fixture_respond(f, answer);
}

static inline void fixture_answer(struct replica_fixture *f,
                                  struct wire_fetch_response_responses_partitions *answer)
{
    fixture_answer_begin(f, answer);
    wait_for_writes(f->r);
}

/* The answer brings a batch that begins at `offset`. */
static inline void fixture_replicate(struct replica_fixture *f, int64_t offset, int records,
                                     int64_t leader_start)
{
    struct buf bytes = {0};
    struct slice batch = fixture_batch(&bytes, (int32_t)offset, records);
    wire_batch_stamp((uint8_t *)(uintptr_t)batch.data, offset, FIXTURE_EPOCH);
    struct wire_fetch_response_responses_partitions answer;
    wire_init(&wire_msg_fetch_response_responses_partitions, &answer);
    answer.records = batch;
    answer.high_watermark = offset + records;
    answer.log_start_offset = leader_start;
    fixture_answer(f, &answer);
    buf_fini(&bytes);
}

static inline void fixture_take_over(struct replica_fixture *f)
{
    const struct metadata_image *before = f->broker.image;
    struct metadata_delta *delta = metadata_delta_begin(before);
    struct metadata_record record = {.type = METADATA_RECORD_PARTITION_CHANGE,
                                     .partition_change =
                                         METADATA_PARTITION_CHANGE(fixture_topic, 0)};
    record.partition_change.leader = FIXTURE_ME;
    ck_assert_int_eq(metadata_delta_replay(delta, 2, &record), ERR_NONE);
    f->broker.image = metadata_delta_finish(delta);
    broker_replicas_apply(&f->broker, before, f->broker.image);
    metadata_image_unref(before);
    fixture_settle(f);
    ck_assert_int_eq(f->r->part.role, PARTITION_ROLE_LEADER);
}

#endif
