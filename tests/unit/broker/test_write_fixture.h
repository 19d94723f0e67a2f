/* A replica whose disk can hold back writes, for test_replica_write.c. */
#ifndef TEST_WRITE_FIXTURE_H
#define TEST_WRITE_FIXTURE_H

#include <semaphore.h>
#include <stdatomic.h>

#include "broker/link/assign.h"
#include "broker/replica/log/job.h"
#include "broker/replica/logdir/watchdog.h"
#include "broker/replica/move/private.h"
#include "broker/replica/log/txn.h"
#include "store/dir/snapshot.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"
#include "broker/replica/log/cut.h"
#include "broker/replica/logdir/io.h"

enum { RECORDS = 3, SENT_MAX = 100 };

struct sent {
    struct replica_append append;
    struct replica_marker marker;
    struct buf bytes;
    int told;
    enum err e;
};

static struct replica_fixture f;
static struct sent sent[SENT_MAX];
static int sent_count;

/* A disk whose next write stands still until the test lets it go. */
static struct {
    struct store_fs_ops ops;
    const struct store_fs_ops *real;
    atomic_bool holds;
    atomic_bool holds_rename;
    atomic_int writes;
    atomic_int writes_on_loop;
    sem_t entered;
    sem_t released;
} gate;

static enum err gated_pwritev(void *state, int fd, const struct slice *parts, size_t count,
                              uint64_t offset)
{
    gate.writes++;
    gate.writes_on_loop += net_loop_is_turning(f.broker.loop);
    if (atomic_exchange(&gate.holds, false)) {
        sem_post(&gate.entered);
        sem_wait(&gate.released);
    }
    return gate.real->pwritev(state, fd, parts, count, offset);
}

static enum err gated_rename(void *state, const char *from, const char *to)
{
    if (strstr(from, "-future") != NULL && strstr(to, "-future") == NULL &&
        atomic_exchange(&gate.holds_rename, false)) {
        sem_post(&gate.entered);
        sem_wait(&gate.released);
    }
    return gate.real->rename(state, from, to);
}

static void set(const char *setting)
{
    struct buf message = {0};
    ck_assert_int_eq(settings_set_pair(f.settings, setting, &message), ERR_NONE);
    buf_fini(&message);
}

/* With one I/O thread, which makes every write. */
static void make(int32_t leader)
{
    fixture_make(&f, leader, "craft.log.inline.write.bytes=0");
    set("num.io.threads=1");
}

static void begin(void)
{
    struct store_fs *fs = (struct store_fs *)(uintptr_t)f.broker.fs;
    gate.real = fs->ops;
    gate.ops = *fs->ops;
    gate.ops.pwritev = gated_pwritev;
    gate.ops.rename = gated_rename;
    fs->ops = &gate.ops;
    sem_init(&gate.entered, 0, 0);
    sem_init(&gate.released, 0, 0);
    fixture_begin(&f, 0);
    gate.writes = 0;
    gate.writes_on_loop = 0;
    sent_count = 0;
}

static void start(int32_t leader)
{
    make(leader);
    begin();
}

/* However it ends, everybody has been told, and once. */
static void stop(void)
{
    fixture_stop(&f);
    for (int i = 0; i < sent_count; i++) {
        ck_assert_int_eq(sent[i].told, 1);
        buf_fini(&sent[i].bytes);
    }
}

static void on_done(struct replica_append *append, struct replica *r, enum err e)
{
    (void)r;
    struct sent *s = container_of(append, struct sent, append);
    s->told++;
    s->e = e;
}

static struct sent *queue(struct sent *s)
{
    s->append.done = on_done;
    enum err e = replica_append(f.r, &s->append);
    if (e != ERR_NONE) {
        on_done(&s->append, f.r, e);
    }
    return s;
}

static struct sent *submit(int32_t sequence)
{
    struct sent *s = &sent[sent_count++];
    *s = (struct sent){.append = {.kind = REPLICA_APPEND_CLIENT, .acks = 1}};
    s->append.batches = fixture_batch(&s->bytes, sequence, RECORDS);
    return queue(s);
}

/* An abort that fences the fixture's producer. */
static struct sent *submit_marker(void)
{
    struct sent *s = &sent[sent_count++];
    *s = (struct sent){.append = {.kind = REPLICA_APPEND_MARKER, .marker = &s->marker},
                       .marker = {.producer_id = FIXTURE_PRODUCER, .producer_epoch = 1}};
    return queue(s);
}

static void expect(const struct sent *s, enum err e, int64_t base_offset)
{
    FIXTURE_UNTIL(&f, s->told != 0);
    ck_assert_int_eq(s->told, 1);
    ck_assert_int_eq(s->e, e);
    ck_assert(e != ERR_NONE || s->append.base_offset == base_offset);
}

static void publish(const struct metadata_record *records, int count)
{
    const struct metadata_image *before = f.broker.image;
    struct metadata_delta *delta = metadata_delta_begin(before);
    for (int i = 0; i < count; i++) {
        int64_t offset = metadata_image_offset(before) + 2 + i;
        ck_assert_int_eq(metadata_delta_replay(delta, offset, &records[i]), ERR_NONE);
    }
    f.broker.image = metadata_delta_finish(delta);
    broker_replicas_apply(&f.broker, before, f.broker.image);
    metadata_image_unref(before);
}

static struct metadata_record no_change(void)
{
    return (struct metadata_record){.type = METADATA_RECORD_PARTITION_CHANGE,
                                    .partition_change =
                                        METADATA_PARTITION_CHANGE(fixture_topic, 0)};
}

static void change_leader(int32_t leader)
{
    struct metadata_record change = no_change();
    change.partition_change.leader = leader;
    publish(&change, 1);
}

/* Turns the loop until the condition holds. */
#define UNTIL(condition) FIXTURE_UNTIL(&f, condition)

static void until_held(void)
{
    FIXTURE_UNTIL(&f, sem_trywait(&gate.entered) == 0);
}

/* A thread is in the middle of it until the gate is released. */
static struct sent *submit_held(int32_t sequence)
{
    gate.holds = true;
    struct sent *s = submit(sequence);
    until_held();
    return s;
}

#endif
