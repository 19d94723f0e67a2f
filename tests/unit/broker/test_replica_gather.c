/* Appends that meet in a replica's queue, or arrive while its log is being synced. */
#include <semaphore.h>

#include "base/crc32c.h"
#include "tests/lib/blocked_work.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

struct queued {
    struct appending appending;
    struct buf bytes;
};

static struct replica_fixture f;

static void queue(struct queued *q, enum replica_append_kind kind)
{
    q->appending.append = (struct replica_append){
        .kind = kind, .acks = 1, .batches = buf_slice(&q->bytes), .done = appending_done};
    ck_assert_int_eq(replica_append(f.r, &q->appending.append), ERR_NONE);
}

static void expect(struct queued *q, enum err e, int64_t base_offset)
{
    FIXTURE_UNTIL(&f, q->appending.done);
    ck_assert_int_eq(q->appending.result, e);
    ck_assert(e != ERR_NONE || q->appending.append.base_offset == base_offset);
    buf_fini(&q->bytes);
}

/* A compressed batch whose header claims the most records that a batch can have. */
static void put_overstated(struct buf *out)
{
    enum { LAST_OFFSET_DELTA_AT = 23, RECORD_COUNT_AT = 57 };
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS,
                                           .compression = WIRE_COMPRESSION_GZIP};
    wire_builder_init(&builder, &options, out);
    wire_builder_add(&builder, &(struct wire_record){.timestamp = 1000});
    wire_builder_finish(&builder);
    store_u32(out->data + LAST_OFFSET_DELTA_AT, INT32_MAX - 1);
    store_u32(out->data + RECORD_COUNT_AT, INT32_MAX);
    store_u32(out->data + WIRE_BATCH_CRC_AT,
              crc32c(0, out->data + WIRE_BATCH_CRC_FROM, out->len - WIRE_BATCH_CRC_FROM));
}

START_TEST(one_write_spans_no_more_offsets_than_a_segment)
{
    struct queued q[3] = {0};
    fixture_start(&f, FIXTURE_ME, "craft.produce.check.compressed=false");
    fixture_batch(&q[0].bytes, 0, 3);
    put_overstated(&q[1].bytes);
    fixture_batch(&q[2].bytes, 3, 3);
    for (size_t i = 0; i < ARRAY_LEN(q); i++) {
        queue(&q[i], REPLICA_APPEND_CLIENT);
    }
    expect(&q[0], ERR_NONE, 0);
    expect(&q[1], ERR_NONE, 3);
    expect(&q[2], ERR_NONE, INT64_C(3) + INT32_MAX);
    ck_assert_uint_eq(store_log_segment_count(f.r->log), 3);
    fixture_stop(&f);
}
END_TEST

/* The roll keeps the first two out of one write. */
START_TEST(a_coordinator_s_batch_fails_with_the_one_that_it_builds_on)
{
    struct queued q[3] = {0};
    fixture_start(&f, FIXTURE_ME, NULL);
    for (size_t i = 0; i < ARRAY_LEN(q); i++) {
        fixture_batch(&q[i].bytes, 0, 1);
    }
    sim_disk_set_rule(f.disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, 1);
    queue(&q[0], REPLICA_APPEND_COORDINATOR);
    replica_roll(f.r, NULL);
    queue(&q[1], REPLICA_APPEND_COORDINATOR);
    expect(&q[0], ERR_KAFKA_STORAGE_ERROR, -1);
    queue(&q[2], REPLICA_APPEND_COORDINATOR);
    expect(&q[1], ERR_KAFKA_STORAGE_ERROR, -1);
    expect(&q[2], ERR_NONE, 0);
    fixture_stop(&f);
}
END_TEST

static sem_t released;
static enum err (*real_sync)(void *state, int fd);

static enum err held_sync(void *state, int fd)
{
    wait_for_post(&released);
    sem_post(&released);
    return real_sync(state, fd);
}

/* Once that sync has ended it is too little for flush.messages, and nothing follows it. */
START_TEST(flush_ms_holds_for_a_record_that_came_during_a_sync)
{
    struct buf why = {0};
    int64_t offset;
    sem_init(&released, 0, 0);
    fixture_make(&f, FIXTURE_ME, "log.flush.interval.messages=3");
    ck_assert_int_eq(settings_set_pair(f.settings, "log.flush.interval.ms=1", &why), ERR_NONE);
    fixture_begin(&f, 0);
    net_timer_stop(&f.r->flush.timer); /* the first flush of a new log would take the record */
    struct store_fs_ops ops = *f.broker.fs->ops;
    real_sync = ops.sync;
    ops.sync = held_sync;
    ((struct store_fs *)(uintptr_t)f.broker.fs)->ops = &ops;
    ck_assert_int_eq(fixture_produce(&f, 0, 3, &offset), ERR_NONE);
    ck_assert_int_eq(fixture_produce(&f, 3, 1, &offset), ERR_NONE);
    sem_post(&released);
    FIXTURE_UNTIL(&f, store_log_durable_offset(f.r->log) == 4);
    fixture_stop(&f);
}
END_TEST

UNIT_MAIN("replica_gather", one_write_spans_no_more_offsets_than_a_segment,
          a_coordinator_s_batch_fails_with_the_one_that_it_builds_on,
          flush_ms_holds_for_a_record_that_came_during_a_sync)
