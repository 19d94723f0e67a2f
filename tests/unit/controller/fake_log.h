/* A controller over a log in memory, and operations for it. */
#ifndef TESTS_UNIT_CONTROLLER_FAKE_LOG_H
#define TESTS_UNIT_CONTROLLER_FAKE_LOG_H

#include "controller/controller.h"
#include "tests/unit/controller/world.h"

/* ---- a log in memory ---- */

enum { LOG_MAX = 20000, BATCH_MAX = 200 };

struct fake_batch {
    int64_t base;
    int count;
    struct buf bytes;
    size_t ends[64]; /* of small batches only */
};

struct fake_log {
    struct controller *controller;
    struct metadata_supported supported;
    int64_t end;
    int64_t committed;
    struct fake_batch batches[BATCH_MAX];
    int batch_count;
    int delivered;
    enum err next_append; /* ERR_NONE: append */
    int appends_until_error;
    enum err next_raise;
    bool has_kafka_voter;
    bool hold_reads; /* else they are confirmed at once */
    void (*read_done)(void *op, enum err e);
    void *reading;
    int resigned;
    int activated;
    int deactivated;
    int failed;
};

static inline int64_t fake_end(void *arg)
{
    return ((struct fake_log *)arg)->end;
}

static inline enum err fake_append(void *arg, int32_t epoch, const struct node_records *records,
                                   int64_t *base)
{
    struct fake_log *log = arg;
    (void)epoch;
    if (log->next_append != ERR_NONE && log->appends_until_error-- == 0) {
        return log->next_append;
    }
    struct fake_batch *batch = &log->batches[log->batch_count++];
    batch->base = log->end;
    batch->count = records->count;
    for (int i = 0; i < records->count; i++) {
        buf_put_slice(&batch->bytes, records->values[i]);
        if (i < (int)ARRAY_LEN(batch->ends)) {
            batch->ends[i] = batch->bytes.len;
        }
    }
    *base = log->end;
    log->end += records->count;
    return ERR_NONE;
}

static inline void fake_resign(void *arg, int32_t epoch)
{
    struct fake_log *log = arg;
    log->resigned++;
    controller_on_resign(log->controller, epoch);
}

/* The quorum's own records, before everything that is appended from now on. */
static inline enum err fake_raise(void *arg, int32_t epoch, int64_t *offset)
{
    struct fake_log *log = arg;
    ck_assert_int_eq(epoch, 1);
    if (log->next_raise == ERR_NONE) {
        *offset = log->end + 1;
    }
    return log->next_raise;
}

static inline void fake_read(void *arg, void (*done)(void *op, enum err e), void *op)
{
    struct fake_log *log = arg;
    if (!log->hold_reads) {
        done(op, ERR_NONE);
        return;
    }
    ck_assert_ptr_null(log->reading);
    log->read_done = done;
    log->reading = op;
}

static inline bool fake_has_kafka_voter(void *arg)
{
    return ((struct fake_log *)arg)->has_kafka_voter;
}

static inline size_t fake_voter_count(void *arg)
{
    (void)arg;
    return 1;
}

static inline void end_read(struct fake_log *log, enum err e)
{
    void *op = log->reading;
    ck_assert_ptr_nonnull(op);
    log->reading = NULL;
    log->read_done(op, e);
}

static inline void on_activated(void *arg)
{
    ((struct fake_log *)arg)->activated++;
}

static inline void on_deactivated(void *arg)
{
    ((struct fake_log *)arg)->deactivated++;
}

static inline void on_failed(void *arg, const char *what)
{
    ck_assert(what[0] != '\0');
    ((struct fake_log *)arg)->failed++;
}

static inline int64_t fake_wall(void *arg)
{
    return ((struct fake_log *)arg)->end;
}

/* Commits the next batch. */
static inline void commit_one(struct fake_log *log)
{
    struct fake_batch *batch = &log->batches[log->delivered++];
    struct slice values[ARRAY_LEN(batch->ends)];
    ck_assert_int_le(batch->count, (int)ARRAY_LEN(batch->ends));
    for (int i = 0; i < batch->count; i++) {
        size_t start = i == 0 ? 0 : batch->ends[i - 1];
        values[i] = slice_of(batch->bytes.data + start, batch->ends[i] - start);
    }
    controller_on_commit(log->controller,
                         &(struct node_batch){.base_offset = batch->base,
                                              .last_offset = batch->base + batch->count - 1,
                                              .epoch = 1,
                                              .append_timestamp_ms = 1,
                                              .record_values = values,
                                              .count = batch->count});
}

static inline void commit_control(struct fake_log *log)
{
    controller_on_commit(log->controller, &(struct node_batch){.base_offset = log->end,
                                                               .last_offset = log->end,
                                                               .epoch = 1,
                                                               .control = true});
    log->end++;
}

/* ---- an operation ---- */

struct op {
    struct controller_op op;
    struct arena arena;
    const char *feature; /* one record of this feature; NULL: no records */
    int16_t level;
    int records;
    bool joined;
    const char *reason;
    int16_t kraft_version;
    size_t value_bytes;                   /* a configuration of this size instead */
    const struct metadata_record *record; /* this one instead */
    int seen;                             /* level that the decision saw */
    int calls;
    enum err result;
};

static inline void op_decide(struct controller_op *op, const struct decide_input *in,
                             struct decision *out)
{
    struct op *o = container_of(op, struct op, op);
    o->seen = metadata_feature_level(in->image, slice_str("f"));
    out->reason = slice_str(o->reason);
    out->kraft_version = o->kraft_version;
    if (o->joined) {
        decision_atomic_begin(out);
    }
    for (int i = 0; i < o->records; i++) {
        if (o->record != NULL) {
            *decision_add(out, o->record->type) = *o->record;
        } else if (o->value_bytes > 0) {
            uint8_t *value = arena_alloc(in->arena, o->value_bytes);
            decision_add(out, METADATA_RECORD_CONFIG)->config =
                (struct metadata_config_record){METADATA_CONFIG_GROUP, slice_str("g"),
                                                slice_str("n"), slice_of(value, o->value_bytes)};
        } else if (o->feature == NULL) {
            /* Cannot be replayed. */
            decision_add(out, METADATA_RECORD_REMOVE_TOPIC)->remove_topic.topic_id =
                (struct uuid){1, 2};
        } else {
            decision_add(out, METADATA_RECORD_FEATURE_LEVEL)->feature_level =
                (struct metadata_feature_level){slice_str(o->feature), (int16_t)(o->level + i)};
        }
    }
    if (o->joined) {
        decision_atomic_end(out);
    }
    out->response = o;
}

static inline void op_done(struct controller_op *op, enum err e)
{
    struct op *o = container_of(op, struct op, op);
    o->calls++;
    o->result = e;
    arena_fini(&o->arena);
}

static inline void submit(struct controller *c, struct op *o)
{
    o->op.decide = op_decide;
    o->op.done = op_done;
    o->op.arena = &o->arena;
    controller_submit(c, &o->op);
}

static inline void set_up(struct fake_log *log, struct settings **settings)
{
    *log = (struct fake_log){0};
    metadata_supported_init(&log->supported);
    log->supported.rows[log->supported.count++] =
        (struct metadata_supported_feature){"f", 0, INT16_MAX, 0};
    *settings = settings_new();
    log->controller = controller_new(&(struct controller_options){
        .node_id = 3000,
        .cluster_id = slice_str(CLUSTER_ID),
        .settings = *settings,
        .supported = &log->supported,
        .seed = 1,
        .raft = {log, fake_end, fake_append, fake_resign, fake_read, fake_raise,
                 fake_has_kafka_voter, fake_voter_count},
        .hooks = {.arg = log,
                  .activated = on_activated,
                  .deactivated = on_deactivated,
                  .failed = on_failed},
        .wall_ms = fake_wall,
    });
}

static inline void tear_down(struct fake_log *log, struct settings *settings)
{
    controller_free(log->controller);
    for (int i = 0; i < log->batch_count; i++) {
        buf_fini(&log->batches[i].bytes);
    }
    settings_free(settings);
}

static inline void activate(struct fake_log *log)
{
    commit_control(log);
    controller_on_claim(log->controller, 1, log->end);
    while (log->delivered < log->batch_count) {
        commit_one(log);
    }
}

#define LEVEL(image) metadata_feature_level(image, slice_str("f"))

#endif
