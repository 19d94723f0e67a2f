/* The order of the controller's requests to the object store, on which the safety of deletions and
 * restores rests. The store is in memory, and a test acts between any two requests. */
#include "base/mem.h"
#include "controller/archive/archive.h"
#include "controller/archive/private.h"
#include "controller/decide/archive.h"
#include "controller/decide/restore.h"
#include "controller/liveness/clocks.h"
#include "net/net.h"
#include "objects/backend.h"
#include "remote/remote.h"
#include "tests/lib/wait.h"
#include "tests/unit/controller/fake_log.h"

enum { OBJECTS_MAX = 64 };

static const struct uuid OLD_ARCHIVE = {1, 1000};
static const struct uuid NEW_ARCHIVE = {2, 2000};
static const struct uuid TOPIC = {3, 3000};

struct bucket {
    struct remote_key keys[OBJECTS_MAX];
    struct buf bodies[OBJECTS_MAX];
    size_t count;
    bool keeps_offsets; /* it refuses to delete the backups of groups' offsets */
};

struct cluster {
    struct fake_log log;
    struct settings *settings;
    struct net_loop *loop;
    struct bucket *bucket;
    struct objects_backend backend;
    struct controller_archive *archive;
    struct controller_clocks clocks;               /* of a combined node that is alone */
    struct objects_attempt *attempts[OBJECTS_MAX]; /* that wait, oldest first */
    size_t attempt_count;
    int uploads; /* of backups */
    struct arena arena;
    struct wire_restore_archive_request request;
    struct decide_backup backup;
    bool has_ended;
    enum err result;
};

/* ---- the store ---- */

static size_t find(const struct bucket *b, const char *key)
{
    size_t i = 0;
    while (i < b->count && strcmp(b->keys[i].text, key) != 0) {
        i++;
    }
    return i;
}

static void put(struct bucket *b, const char *key, struct slice body)
{
    size_t i = find(b, key);
    ck_assert_uint_lt(i, OBJECTS_MAX);
    b->count += i == b->count;
    snprintf(b->keys[i].text, sizeof b->keys[i].text, "%s", key);
    buf_reset(&b->bodies[i]);
    buf_put_slice(&b->bodies[i], body);
}

static void erase(struct bucket *b, size_t i)
{
    buf_fini(&b->bodies[i]);
    b->count--;
    b->keys[i] = b->keys[b->count];
    b->bodies[i] = b->bodies[b->count];
    b->bodies[b->count] = (struct buf){0};
}

static size_t count_keys(const struct bucket *b, const char *part)
{
    size_t count = 0;
    for (size_t i = 0; i < b->count; i++) {
        count += strstr(b->keys[i].text, part) != NULL;
    }
    return count;
}

/* A common prefix is listed once for each key below it. */
static void list(const struct bucket *b, struct objects_attempt *attempt)
{
    size_t len = strlen(attempt->request.key);
    for (size_t i = 0; i < b->count; i++) {
        const char *key = b->keys[i].text;
        if (strncmp(key, attempt->request.key, len) == 0) {
            const char *slash = attempt->request.shallow ? strchr(key + len, '/') : NULL;
            objects_add_entry(
                &attempt->outcome,
                slash == NULL ? slice_str(key) : slice_of(key, (size_t)(slash - key) + 1), 0);
        }
    }
}

static void serve(struct bucket *b, struct objects_attempt *attempt)
{
    const struct objects_request *r = &attempt->request;
    if (r->verb == OBJECTS_PUT) {
        put(b, r->key, r->body);
    } else if (r->verb == OBJECTS_LIST) {
        list(b, attempt);
    } else if (r->verb == OBJECTS_GET && find(b, r->key) == b->count) {
        objects_fail(&attempt->outcome, ERR_NOT_FOUND, "no such key");
    } else if (r->verb == OBJECTS_GET) {
        buf_put_slice(&attempt->outcome.body, buf_slice(&b->bodies[find(b, r->key)]));
    } else if (r->verb == OBJECTS_DELETE && b->keeps_offsets &&
               strstr(r->keys[0], ".offsets") != NULL) {
        objects_fail(&attempt->outcome, ERR_CONFIG, "access denied");
        return;
    }
    for (size_t i = 0; r->verb == OBJECTS_DELETE && i < r->count; i++) {
        if (find(b, r->keys[i]) < b->count) {
            erase(b, find(b, r->keys[i]));
        }
    }
}

static void start(void *state, struct objects_attempt *attempt)
{
    struct cluster *c = state;
    c->attempts[c->attempt_count++] = attempt;
}

static bool cancel(void *state, struct objects_attempt *attempt)
{
    struct cluster *c = state;
    size_t kept = 0;
    for (size_t i = 0; i < c->attempt_count; i++) {
        c->attempts[kept] = c->attempts[i];
        kept += c->attempts[i] != attempt;
    }
    c->attempt_count = kept;
    return true;
}

/* ---- a controller ---- */

static void commit_all(struct cluster *c)
{
    while (c->log.delivered < c->log.batch_count) {
        commit_one(&c->log);
        controller_archive_committed(c->archive);
    }
}

static void write_record(struct cluster *c, struct metadata_record record)
{
    struct op op = {.record = &record, .records = 1};
    submit(c->log.controller, &op);
    commit_all(c);
    ck_assert(op.calls == 1 && op.result == ERR_NONE);
}

static const struct metadata_archive *archive_of(const struct cluster *c)
{
    return metadata_archive(controller_committed(c->log.controller));
}

static bool is_next(const struct cluster *c, enum objects_verb verb, const char *part)
{
    const struct objects_request *r = c->attempt_count == 0 ? NULL : &c->attempts[0]->request;
    return r != NULL && r->verb == verb &&
           strstr(verb == OBJECTS_DELETE ? r->keys[0] : r->key, part) != NULL;
}

/* Serves one request, or else lets the loop run. */
static void step(struct cluster *c)
{
    if (c->attempt_count == 0) {
        net_loop_step(c->loop, 5);
    } else {
        struct objects_attempt *attempt = c->attempts[0];
        c->uploads += is_next(c, OBJECTS_PUT, ".backup");
        cancel(c, attempt);
        serve(c->bucket, attempt);
        objects_attempt_done(attempt);
    }
    commit_all(c);
}

#define RUN_UNTIL(c, condition) WAIT_STEPPING((c)->loop, condition, step(c))

/* Until the backups have caught up with the log as it is now. */
static void settle(struct cluster *c)
{
    int64_t offset = c->log.end - 1;
    RUN_UNTIL(c, archive_of(c)->backup_offset >= offset && is_next(c, OBJECTS_LIST, "/backups/"));
}

static void cluster_init(struct cluster *c, struct bucket *bucket, struct uuid id)
{
    struct buf why = {0};
    *c = (struct cluster){.bucket = bucket, .backend = {c, "memory", start, cancel, NULL}};
    c->loop = net_loop_new(&(struct net_loop_options){.work_inline = true});
    set_up(&c->log, &c->settings);
    const char *pairs[] = {"remote.log.storage.system.enable=true", "craft.remote.max.lag.ms=100",
                           "craft.remote.deleted.topic.grace.ms=0",
                           "craft.remote.delete.delay.ms=0"};
    for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
        ck_assert_int_eq(settings_set_pair(c->settings, pairs[i], &why), ERR_NONE);
    }
    c->clocks = (struct controller_clocks){.loop = c->loop, .node_id = 1};
    struct controller_archive_options options = {
        .store = {.loop = c->loop, .settings = c->settings, .backend = &c->backend},
        .controller = c->log.controller,
        .clocks = &c->clocks,
        .seed = id.lo};
    ck_assert_int_eq(controller_archive_new(&options, &c->archive, &why), ERR_NONE);
    activate(&c->log);
    write_record(
        c, (struct metadata_record){METADATA_RECORD_REGISTER_BROKER,
                                    .register_broker = {.broker_id = 1, .incarnation_id = id}});
    write_record(c, (struct metadata_record){METADATA_RECORD_FEATURE_LEVEL,
                                             .feature_level = {slice_str(METADATA_REMOTE_FEATURE),
                                                               METADATA_REMOTE_LEVEL_HOLDS}});
    write_record(c, (struct metadata_record){METADATA_RECORD_ARCHIVE,
                                             .archive = {id, 1, .backup_offset = -1}});
    controller_archive_start(c->archive);
    settle(c);
}

static void cluster_fini(struct cluster *c)
{
    controller_archive_stop(c->archive);
    tear_down(&c->log, c->settings);
    controller_archive_free(c->archive);
    net_loop_free(c->loop);
    decide_backup_fini(&c->backup);
    arena_fini(&c->arena);
    while (c->bucket->count > 0) {
        erase(c->bucket, 0);
    }
}

static void set_pointer(struct cluster *c, int64_t version)
{
    write_record(c, (struct metadata_record){
                        METADATA_RECORD_REMOTE_POINTER,
                        .remote_pointer = {
                            TOPIC, 0, {version, {1, 0, 1}, 0, version, 0, -1, 1, .segments = 1}}});
}

/* With one segment in the store. */
static void add_topic(struct cluster *c)
{
    static const int32_t replicas[] = {1};
    struct remote_object segment = {{OLD_ARCHIVE, TOPIC, 0}, REMOTE_SEGMENT, {1, 0, 1}};
    write_record(c,
                 (struct metadata_record){METADATA_RECORD_TOPIC, .topic = {slice_str("t"), TOPIC}});
    write_record(c, (struct metadata_record){METADATA_RECORD_PARTITION,
                                             .partition = {0, TOPIC, .replicas = {replicas, 1},
                                                           .isr = {replicas, 1}, .leader = 1}});
    put(c->bucket, remote_key(&segment).text, slice_str(""));
    set_pointer(c, 1);
}

static void claim(struct bucket *b, int32_t generation)
{
    struct remote_archive_object object = {OLD_ARCHIVE, REMOTE_CLAIM, generation, 0, 99};
    put(b, remote_archive_key(&object).text, slice_str(""));
}

static void on_prepared(void *arg, enum err e, struct slice why)
{
    struct cluster *c = arg;
    ck_assert((e == ERR_NONE) == slice_is_null(why));
    c->has_ended = true;
    c->result = e;
}

static void begin_restore(struct cluster *c)
{
    c->has_ended = false;
    c->request.archive_id = OLD_ARCHIVE;
    c->request.backup = c->request.new_name = slice_str("");
    controller_archive_prepare_restore(c->archive,
                                       (struct controller_archive_call){&c->arena, on_prepared, c},
                                       &c->request, &c->backup);
}

/* ---- tests ---- */

START_TEST(a_claim_during_an_upload_confirms_nothing)
{
    struct bucket bucket = {0};
    struct cluster c;
    cluster_init(&c, &bucket, OLD_ARCHIVE);
    add_topic(&c);
    RUN_UNTIL(&c, is_next(&c, OBJECTS_PUT, ".backup"));
    step(&c);
    RUN_UNTIL(&c, is_next(&c, OBJECTS_PUT, ".backup"));
    int64_t confirmed = archive_of(&c)->backup_offset;
    claim(&bucket, 2);
    RUN_UNTIL(&c, archive_of(&c)->superseded);
    ck_assert_int_eq(archive_of(&c)->backup_offset, confirmed);
    ck_assert_uint_eq(count_keys(&bucket, ".backup"), 2);
    cluster_fini(&c);
}
END_TEST

START_TEST(backup_offset_is_that_of_the_older_backup)
{
    struct bucket bucket = {0};
    struct cluster c;
    cluster_init(&c, &bucket, OLD_ARCHIVE);
    add_topic(&c);
    settle(&c);
    settle(&c);
    set_pointer(&c, 2);
    int64_t changed = c.log.end - 1;
    int uploads = c.uploads;
    RUN_UNTIL(&c, c.uploads == uploads + 1 && is_next(&c, OBJECTS_PUT, ".backup"));
    ck_assert_int_lt(archive_of(&c)->backup_offset, changed);
    settle(&c);
    settle(&c);
    settle(&c);
    ck_assert_int_eq(c.uploads, uploads + 2);
    ck_assert_uint_eq(count_keys(&bucket, ".backup"), 2);
    cluster_fini(&c);
}
END_TEST

START_TEST(a_purge_waits_for_a_backup_without_the_topic)
{
    for (int superseded = 0; superseded <= 1; superseded++) {
        struct bucket bucket = {0};
        struct cluster c;
        cluster_init(&c, &bucket, OLD_ARCHIVE);
        add_topic(&c);
        settle(&c);
        write_record(
            &c, (struct metadata_record){METADATA_RECORD_REMOVE_TOPIC, .remove_topic = {TOPIC}});
        RUN_UNTIL(&c,
                  metadata_deleted_topic(controller_committed(c.log.controller), TOPIC) == NULL);
        int64_t forgotten = c.log.end - 1;
        if (superseded) {
            claim(&bucket, 2);
            RUN_UNTIL(&c, archive_of(&c)->superseded);
            int64_t end_us = net_now_us(c.loop) + 100000; /* five backup intervals */
            RUN_UNTIL(&c, net_now_us(c.loop) > end_us);
            ck_assert_uint_eq(count_keys(&bucket, ".segment"), 1);
        } else {
            RUN_UNTIL(&c, is_next(&c, OBJECTS_DELETE, ".segment"));
            ck_assert_int_ge(archive_of(&c)->backup_offset, forgotten);
        }
        cluster_fini(&c);
    }
}
END_TEST

START_TEST(a_restore_takes_the_backup_that_is_newest_after_its_claim)
{
    struct bucket bucket = {0};
    struct cluster old;
    struct cluster c;
    cluster_init(&old, &bucket, OLD_ARCHIVE);
    cluster_init(&c, &bucket, NEW_ARCHIVE);
    add_topic(&old);
    settle(&old);
    begin_restore(&c);
    RUN_UNTIL(&c, c.has_ended); /* the topic's objects are only names */
    ck_assert(c.result == ERR_INVALID_REQUEST && count_keys(&bucket, "/owners/2-") == 0);
    c.request.accept_loss = true;
    begin_restore(&c);
    RUN_UNTIL(&c, is_next(&c, OBJECTS_PUT, ".claim"));
    set_pointer(&old, 2);
    settle(&old); /* it may delete the first manifest now */
    RUN_UNTIL(&c, c.has_ended);
    ck_assert(c.result == ERR_NONE && c.backup.generation == 2);
    ck_assert_int_eq(metadata_remote(c.backup.image, TOPIC, 0)->version, 2);
    cluster_fini(&c);
    cluster_fini(&old);
}
END_TEST

START_TEST(an_interrupted_or_contested_restore_can_be_run_again)
{
    struct bucket bucket = {0};
    struct cluster old;
    struct cluster c;
    cluster_init(&old, &bucket, OLD_ARCHIVE);
    cluster_init(&c, &bucket, NEW_ARCHIVE);
    begin_restore(&c);
    RUN_UNTIL(&c, count_keys(&bucket, "/owners/2-") == 1);
    controller_archive_stop(c.archive);
    ck_assert(c.has_ended && c.result == ERR_NOT_CONTROLLER);
    controller_archive_start(c.archive);

    begin_restore(&c);
    RUN_UNTIL(&c, is_next(&c, OBJECTS_PUT, "/owners/3-"));
    claim(&bucket, 3);
    RUN_UNTIL(&c, c.has_ended);
    ck_assert_int_eq(c.result, ERR_INVALID_REQUEST);

    begin_restore(&c);
    RUN_UNTIL(&c, count_keys(&bucket, "/owners/4-") == 1);
    begin_restore(&c); /* as after a timeout: it takes the first one's place */
    ck_assert(c.has_ended && c.result == ERR_BUSY);
    c.has_ended = false;
    RUN_UNTIL(&c, c.has_ended);
    ck_assert(c.result == ERR_NONE && c.backup.generation == 4);
    cluster_fini(&c);
    cluster_fini(&old);
}
END_TEST

START_TEST(a_restore_whose_backups_are_damaged_claims_nothing)
{
    struct bucket bucket = {0};
    struct cluster old;
    struct cluster c;
    cluster_init(&old, &bucket, OLD_ARCHIVE);
    for (size_t i = 0; i < bucket.count; i++) {
        bucket.bodies[i].len--;
    }
    cluster_init(&c, &bucket, NEW_ARCHIVE);
    begin_restore(&c);
    RUN_UNTIL(&c, c.has_ended);
    ck_assert_int_eq(c.result, ERR_INVALID_REQUEST);
    ck_assert_uint_eq(count_keys(&bucket, "/owners/2-"), 0);
    cluster_fini(&c);
    cluster_fini(&old);
}
END_TEST

/* ---- holds and the delay ---- */

enum { DAY_MS = 24 * 3600 * 1000 };

static void fail_over(struct cluster *c)
{
    controller_archive_stop(c->archive);
    controller_archive_start(c->archive);
}

static void run_rounds(struct cluster *c, int count)
{
    for (int i = 0; i < count; i++) {
        int64_t began_ms = c->archive->began_ms;
        RUN_UNTIL(c, c->archive->began_ms > began_ms && !c->archive->backing_up);
    }
}

/* At level 1, which stored clusters have, and which means the same as 2. */
static void init_with_holds(struct cluster *c, struct bucket *bucket)
{
    cluster_init(c, bucket, OLD_ARCHIVE);
    write_record(
        c, (struct metadata_record){METADATA_RECORD_FEATURE_LEVEL,
                                    .feature_level = {slice_str(METADATA_REMOTE_FEATURE), 1}});
    add_topic(c);
    settle(c);
}

static void release(struct cluster *c)
{
    const struct wire_repair_archive_request request = {.action = WIRE_REPAIR_RELEASE};
    struct decide_repair found = {0};
    struct decision decision = {.arena = &c->arena};
    c->has_ended = false;
    controller_archive_prepare_repair(
        c->archive, (struct controller_archive_call){&c->arena, on_prepared, c}, &request, &found);
    RUN_UNTIL(c, c->has_ended);
    struct decide_input in = {.image = controller_latest(c->log.controller), .arena = &c->arena};
    decide_archive_repair(&in, &request, &found, &decision);
    ck_assert(c->result == ERR_NONE && decision.count == 1);
    write_record(c, decision.records[0]);
}

/* A clone's, at an offset that this log has; a lost one, also from far beyond this log. */
START_TEST(a_strangers_backup_holds_all_deletions_until_a_release)
{
    const int64_t ahead[] = {0, 1, 1000000};
    for (size_t i = 0; i < ARRAY_LEN(ahead); i++) {
        struct bucket bucket = {0};
        struct cluster c;
        init_with_holds(&c, &bucket);
        fail_over(&c);
        struct metadata_archive before = *archive_of(&c);
        struct remote_key stranger = remote_archive_key(
            &(struct remote_archive_object){OLD_ARCHIVE, REMOTE_BACKUP, 1, before.own.to + ahead[i],
                                            i == 0 ? 7 : (uint64_t)before.own.mark << 32});
        put(&bucket, stranger.text, slice_str(""));
        write_record(
            &c, (struct metadata_record){METADATA_RECORD_REMOVE_TOPIC, .remove_topic = {TOPIC}});
        run_rounds(&c, 3);
        fail_over(&c);
        run_rounds(&c, 3);
        ck_assert_int_eq(archive_of(&c)->hold, METADATA_HOLD_STRANGER);
        ck_assert_int_eq(archive_of(&c)->backup_offset, before.backup_offset);
        ck_assert_uint_ge(count_keys(&bucket, ".backup"), 7);
        ck_assert_int_gt(archive_of(&c)->own.to, before.own.to + ahead[i]);
        ck_assert_ptr_nonnull(
            metadata_deleted_topic(controller_committed(c.log.controller), TOPIC));
        release(&c);
        RUN_UNTIL(&c, count_keys(&bucket, ".segment") + count_keys(&bucket, stranger.text) == 0);
        ck_assert_int_eq(archive_of(&c)->hold, METADATA_HOLD_NONE);
        cluster_fini(&c);
    }
}
END_TEST

/* Four backups of one partition's offsets; the older two have the higher leader epoch. */
static void add_offsets(struct cluster *c)
{
    static const int32_t replicas[] = {1};
    for (int64_t taken_ms = 11; taken_ms <= 14; taken_ms++) {
        struct remote_object object = {{OLD_ARCHIVE, TOPIC, 0},
                                       REMOTE_OFFSETS,
                                       remote_offsets_id(1, taken_ms <= 12 ? 9 : 7, taken_ms)};
        put(c->bucket, remote_key(&object).text, slice_str(""));
    }
    write_record(c, (struct metadata_record){METADATA_RECORD_TOPIC,
                                             .topic = {slice_str("__consumer_offsets"), TOPIC}});
    write_record(c, (struct metadata_record){METADATA_RECORD_PARTITION,
                                             .partition = {0, TOPIC, .replicas = {replicas, 1},
                                                           .isr = {replicas, 1}, .leader = 1}});
}

START_TEST(offsets_of_a_lost_history_with_a_higher_epoch_do_not_displace_newer_ones)
{
    struct bucket bucket = {0};
    struct cluster c;
    cluster_init(&c, &bucket, OLD_ARCHIVE);
    add_offsets(&c);
    RUN_UNTIL(&c, count_keys(&bucket, ".offsets") < 4);
    ck_assert_uint_eq(count_keys(&bucket, "/0/1-7-"), 2);
    cluster_fini(&c);
}
END_TEST

static bool has_purge_problem(struct cluster *c)
{
    struct wire_describe_archives_response response = {0};
    controller_archive_describe(c->archive, &c->arena, &response);
    return response.purge_problem.len > 0;
}

START_TEST(old_offsets_that_cannot_be_deleted_are_reported_until_they_are)
{
    struct bucket bucket = {.keeps_offsets = true};
    struct cluster c;
    cluster_init(&c, &bucket, OLD_ARCHIVE);
    add_offsets(&c);
    RUN_UNTIL(&c, has_purge_problem(&c));
    bucket.keeps_offsets = false;
    RUN_UNTIL(&c, !has_purge_problem(&c));
    ck_assert_uint_eq(count_keys(&bucket, ".offsets"), 2);
    cluster_fini(&c);
}
END_TEST

START_TEST(a_new_controller_vouches_for_the_store_only_after_a_backup)
{
    struct bucket bucket = {0};
    struct cluster c;
    struct wire_describe_archives_response response = {0};
    cluster_init(&c, &bucket, OLD_ARCHIVE);
    controller_archive_describe(c.archive, &c.arena, &response);
    ck_assert(!response.unconfirmed);
    fail_over(&c);
    RUN_UNTIL(&c, is_next(&c, OBJECTS_PUT, ".backup"));
    controller_archive_describe(c.archive, &c.arena, &response);
    ck_assert(response.unconfirmed);
    cluster_fini(&c);
}
END_TEST

START_TEST(a_held_cluster_that_starts_again_numbers_its_backups_above_the_strangers)
{
    struct bucket bucket = {0};
    struct cluster c;
    init_with_holds(&c, &bucket);
    for (int64_t number = 1000; number <= 2000; number += 1000) {
        struct remote_archive_object stranger = {OLD_ARCHIVE, REMOTE_BACKUP, 1, number, 7};
        fail_over(&c);
        put(&bucket, remote_archive_key(&stranger).text, slice_str(""));
        run_rounds(&c, 2);
        ck_assert_int_gt(archive_of(&c)->own.to, number);
    }
    cluster_fini(&c);
}
END_TEST

START_TEST(an_emptied_store_is_held_and_claimed_only_by_a_release)
{
    struct bucket bucket = {0};
    struct cluster c;
    init_with_holds(&c, &bucket);
    while (bucket.count > 0) {
        erase(&bucket, 0);
    }
    run_rounds(&c, 2);
    ck_assert_int_eq(archive_of(&c)->hold, METADATA_HOLD_NO_CLAIM);
    ck_assert_uint_eq(count_keys(&bucket, ".claim"), 0);
    release(&c);
    settle(&c);
    cluster_fini(&c);
}
END_TEST

START_TEST(backups_stay_for_the_delay_and_then_the_one_of_its_beginning)
{
    struct bucket bucket = {0};
    struct cluster c;
    init_with_holds(&c, &bucket);
    c.archive->delay_ms = DAY_MS;
    fail_over(&c);
    int64_t confirmed = archive_of(&c)->backup_offset;
    int uploads = c.uploads;
    run_rounds(&c, 3);
    set_pointer(&c, 2);
    run_rounds(&c, 3);
    ck_assert_uint_eq(count_keys(&bucket, ".backup"), 2 + c.uploads - uploads);
    ck_assert_int_eq(archive_of(&c)->backup_offset, confirmed);

    fail_over(&c);
    struct metadata_archive later = *archive_of(&c);
    ck_assert_int_gt(later.aging.ms, 0);
    later.aging.ms = DAY_MS;
    write_record(&c, (struct metadata_record){METADATA_RECORD_ARCHIVE, .archive = later});
    RUN_UNTIL(&c, archive_of(&c)->backup_offset == later.aging.offset);
    /* Gone are the first two, and the first of the two with the metadata of that offset. */
    ck_assert_uint_eq(count_keys(&bucket, ".backup"), c.uploads - uploads - 1);
    cluster_fini(&c);
}
END_TEST

/* The offsets are the times at which they begin to wait. */
START_TEST(failovers_never_shorten_the_delay_and_at_most_double_it)
{
    enum { ROUND_MS = 60000 };
    const int64_t failover_rounds[] = {1, 500, 1500, INT32_MAX};
    for (size_t i = 0; i < ARRAY_LEN(failover_rounds); i++) {
        struct archive_delay delay;
        int64_t most_ms = failover_rounds[i] == INT32_MAX ? DAY_MS + DAY_MS / 60 : 2 * DAY_MS;
        int64_t due = 0;
        int64_t clock_ms = 0;
        bool is_right = true;
        archive_delay_init(&delay, DAY_MS, (struct metadata_aging){0}, clock_ms);
        for (int64_t round = 1; round < 10000; round++) {
            int64_t now = round * ROUND_MS;
            clock_ms += ROUND_MS;
            struct metadata_aging recorded = archive_delay_advance(&delay, now, clock_ms);
            due = max_i64(due, delay.due_offset);
            is_right &= (due == 0 || now - due >= DAY_MS) && now - due <= most_ms;
            if (round % failover_rounds[i] == 0) {
                clock_ms += DAY_MS; /* of another machine */
                archive_delay_init(&delay, DAY_MS, recorded, clock_ms);
            }
        }
        ck_assert_msg(is_right, "row %zu", i);
    }
}
END_TEST

UNIT_MAIN("archive", a_strangers_backup_holds_all_deletions_until_a_release,
          an_emptied_store_is_held_and_claimed_only_by_a_release,
          a_held_cluster_that_starts_again_numbers_its_backups_above_the_strangers,
          offsets_of_a_lost_history_with_a_higher_epoch_do_not_displace_newer_ones,
          old_offsets_that_cannot_be_deleted_are_reported_until_they_are,
          a_new_controller_vouches_for_the_store_only_after_a_backup,
          backups_stay_for_the_delay_and_then_the_one_of_its_beginning,
          failovers_never_shorten_the_delay_and_at_most_double_it,
          a_claim_during_an_upload_confirms_nothing, backup_offset_is_that_of_the_older_backup,
          a_purge_waits_for_a_backup_without_the_topic,
          a_restore_takes_the_backup_that_is_newest_after_its_claim,
          an_interrupted_or_contested_restore_can_be_run_again,
          a_restore_whose_backups_are_damaged_claims_nothing)
