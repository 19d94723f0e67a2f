/* Decide, replay, append, answer at commit; see controller.h. */
#include "controller/controller.h"

#include "base/mem.h"
#include "controller/batches.h"
#include "controller/decide/begin.h"
#include "controller/decide/producer_ids.h"
#include "daemon/batch.h"
#include "metadata/kafka/kafka.h"
#include "metadata/image/load.h"
#include "metadata/way_back.h"
#include "raft/node/change.h"

/* An image that becomes the committed one when its offset commits. */
struct version {
    struct list node;
    int64_t offset;
    struct metadata_image *image;
};

struct controller {
    struct controller_options options;
    struct prng prng;
    struct metadata_image *committed;
    struct metadata_image *latest; /* NULL: not active */
    struct list versions;          /* struct version: appended, not committed, by offset */
    struct deferred deferred;
    int32_t epoch;
    uint64_t append_count;
    int64_t producer_id_min;
    bool failed;                /* a batch could not be replayed: none after it is */
    struct metadata_load *load; /* the state that is being loaded; NULL: none, or the bootstrap's */
    /* Records of the bootstrap snapshot, for an empty log. */
    struct arena bootstrap_arena;
    struct slice *bootstrap;
    int bootstrap_count;
    /* The log is to begin in Apache Kafka's encoding: its tool has written those records, or its
     * controller a beginning that was cut off, or it has a voter. */
    bool begins_as_kafka;
};

struct controller *controller_new(const struct controller_options *options)
{
    struct controller *c = MEM_NEW(struct controller);
    c->options = *options;
    c->committed = metadata_image_new(options->cluster_id);
    prng_init(&c->prng, options->seed);
    list_init(&c->versions);
    controller_deferred_init(&c->deferred);
    return c;
}

static void drop_latest(struct controller *c)
{
    LIST_EACH(node, &c->versions)
    {
        struct version *version = LIST_ENTRY(node, struct version, node);
        list_remove(node);
        metadata_image_unref(version->image);
        mem_free(version);
    }
    metadata_image_unref(c->latest);
    c->latest = NULL;
}

void controller_free(struct controller *c)
{
    if (c == NULL) {
        return;
    }
    drop_latest(c);
    controller_deferred_fail(&c->deferred, ERR_NOT_CONTROLLER);
    metadata_load_drop(c->load);
    metadata_image_unref(c->committed);
    arena_fini(&c->bootstrap_arena);
    mem_free(c);
}

bool controller_is_active(const struct controller *c)
{
    return c->latest != NULL;
}

int32_t controller_epoch(const struct controller *c)
{
    return c->epoch;
}

const struct metadata_image *controller_committed(const struct controller *c)
{
    return metadata_image_stable(c->committed);
}

const struct metadata_image *controller_latest(const struct controller *c)
{
    return c->latest;
}

const struct metadata_image *controller_replayed(const struct controller *c)
{
    return c->committed;
}

uint64_t controller_append_count(const struct controller *c)
{
    return c->append_count;
}

static void finish(struct controller_op *op, enum err e)
{
    /* The response borrows from the image, and `done` may free the operation. */
    const struct metadata_image *image = op->image;
    op->done(op, e);
    metadata_image_unref(image);
}

void controller_op_ready(struct controller_op *op, enum err e)
{
    if (op->verdict == ERR_NONE) {
        op->verdict = e;
    }
    ASSERT(op->waits > 0);
    if (--op->waits == 0) {
        finish(op, op->verdict);
    }
}

/* ---- active ---- */

static void deactivate(struct controller *c)
{
    drop_latest(c);
    controller_deferred_fail(&c->deferred, ERR_NOT_CONTROLLER);
    if (c->options.hooks.deactivated != NULL) {
        c->options.hooks.deactivated(c->options.hooks.arg);
    }
}

/* How the next records are written. The first ones are as those of whoever formatted, or tried to
 * write them before. */
static struct metadata_format format_of(const struct controller *c)
{
    struct metadata_format format = metadata_image_format(c->latest);
    format.is_kafka = format.level > 0 ? format.is_kafka : c->begins_as_kafka;
    return format;
}

/* Nothing is written that a node of the finalized level does not understand: there may be no way to
 * encode it either. */
static bool are_allowed(const struct controller *c, const struct decision *decision)
{
    struct metadata_format format = format_of(c);
    for (size_t i = 0; i < decision->count; i++) {
        const struct metadata_record *record = &decision->records[i];
        int16_t needed = metadata_format_level(&format, record);
        if (format.level > 0 && needed > format.level) {
            log_error(c->options.log, "controller", "decision needs a higher metadata.version",
                      "record=%s level=%d needed=%d", metadata_record_type_name(record->type),
                      format.level, needed);
            return false;
        }
        metadata_format_follow(&format, record);
    }
    return true;
}

/* The images after each batch, the first record being at `offset`. Frees them on failure. */
static enum err replay(struct controller *c, const struct controller_op *op,
                       const struct batches *batches, int64_t offset,
                       struct metadata_image **images)
{
    const struct metadata_image *base = c->latest;
    struct metadata_format format = format_of(c);
    for (size_t b = 0; b < batches->count; b++) {
        struct metadata_delta *delta = metadata_delta_begin(base);
        metadata_delta_batch(delta, batches->now.timestamp_ms, &batches->now.cause);
        metadata_delta_format(delta, &format);
        for (size_t i = 0; i < batches->items[b].count; i++) {
            const struct metadata_record *record =
                &op->decision.records[batches->items[b].first + i];
            if (metadata_delta_replay(delta, offset, record) != ERR_NONE) {
                log_error(c->options.log, "controller", "decision cannot be replayed",
                          "record=%s reason=\"%s\"", metadata_record_type_name(record->type),
                          metadata_delta_error(delta));
                metadata_delta_drop(delta);
                while (b > 0) {
                    metadata_image_unref(images[--b]);
                }
                return ERR_UNKNOWN_SERVER_ERROR;
            }
            offset++;
        }
        metadata_delta_advance(delta, offset - 1, c->epoch, batches->now.timestamp_ms);
        images[b] = metadata_delta_finish(delta);
        base = images[b];
    }
    return ERR_NONE;
}

/* The batch is in the log; `image` is what it leads to. */
static void push_version(struct controller *c, int64_t offset, struct metadata_image *image)
{
    struct version *version = MEM_NEW(struct version);
    version->offset = offset;
    version->image = image;
    list_add_tail(&c->versions, &version->node);
    metadata_image_unref(c->latest);
    c->latest = metadata_image_ref(image);
    c->append_count++;
}

/* Appends batch after batch; *done tells how many. */
static enum err append(struct controller *c, const struct batches *batches, int64_t offset,
                       struct metadata_image **images, size_t *done)
{
    for (*done = 0; *done < batches->count; (*done)++) {
        const struct batch *batch = &batches->items[*done];
        int64_t base = -1;
        struct node_records records = {.values = &batches->values[batch->first],
                                       .count = (int)batch->count,
                                       .timestamp_ms = batches->now.timestamp_ms};
        TRY(c->options.raft.append(c->options.raft.arg, c->epoch, &records, &base));
        ASSERT(base == offset);
        offset += (int64_t)batch->count;
        push_version(c, offset - 1, images[*done]);
    }
    return ERR_NONE;
}

/* Half of the operation is in the log. Whoever leads next goes on from what commits. */
static enum err fail_half_way(struct controller *c, enum err e)
{
    log_warn(c->options.log, "controller", "append failed half way", "error=%s", err_name(e));
    c->options.raft.resign(c->options.raft.arg, c->epoch);
    return ERR_NOT_CONTROLLER;
}

static enum err write_records(struct controller *c, struct controller_op *op, int64_t offset)
{
    if (!are_allowed(c, &op->decision)) {
        return ERR_UNKNOWN_SERVER_ERROR;
    }
    struct batches batches;
    struct metadata_image **images = NULL;
    struct metadata_since now = {c->options.wall_ms(c->options.raft.arg), op->cause};
    now.cause.controller = c->options.node_id;
    now.cause.reason = op->decision.reason;
    struct metadata_format format = format_of(c);
    enum err e = controller_batches_make(&batches, &op->decision, &format, &now);
    if (e != ERR_NONE) {
        goto out;
    }
    images = ARENA_ARRAY(&batches.arena, batches.count, struct metadata_image *);
    e = replay(c, op, &batches, offset, images);
    if (e != ERR_NONE) {
        goto out;
    }
    size_t done;
    e = append(c, &batches, offset, images, &done);
    for (size_t i = done; i < batches.count; i++) {
        metadata_image_unref(images[i]);
    }
    if (e != ERR_NONE && done > 0) {
        e = fail_half_way(c, e);
    }
out:
    controller_batches_fini(&batches);
    return e;
}

static void tell_effects(const struct controller *c, const struct decision *decision)
{
    if (c->options.hooks.decided != NULL) {
        c->options.hooks.decided(c->options.hooks.arg, decision);
    }
}

static enum err write(struct controller *c, struct controller_op *op, int64_t offset)
{
    int64_t last = offset + (int64_t)op->decision.count - 1;
    if (op->decision.count > 0) {
        TRY(write_records(c, op, offset));
    }
    if (op->decision.kraft_version > 0) {
        enum err e = c->options.raft.raise_kraft_version(c->options.raft.arg, c->epoch, &last);
        if (e != ERR_NONE) {
            return op->decision.count > 0 ? fail_half_way(c, e) : ERR_NOT_CONTROLLER;
        }
    }
    tell_effects(c, &op->decision);
    op->waits = 1;
    controller_deferred_park(&c->deferred, op, last);
    return ERR_NONE;
}

static void confirmed(void *arg, enum err e)
{
    controller_op_ready(arg, e);
}

/* Nothing is written. The answer waits for what the decision has seen, and for the quorum. */
static void park_without_records(struct controller *c, struct controller_op *op)
{
    /* Records of the quorum itself make no version, but whoever raised its level is parked. */
    bool pending = !list_empty(&c->versions) || controller_deferred_waits(&c->deferred);
    op->waits = pending + !op->unconfirmed;
    if (op->waits == 0) {
        finish(op, ERR_NONE);
        return;
    }
    if (pending) {
        controller_deferred_park(&c->deferred, op, metadata_image_offset(c->latest));
    }
    if (!op->unconfirmed) {
        c->options.raft.read(c->options.raft.arg, confirmed, op);
    }
}

static bool concerns_only_quorum(const struct decision *decision)
{
    for (size_t i = 0; i < decision->count; i++) {
        const struct metadata_record *r = &decision->records[i];
        if (r->type != METADATA_RECORD_NO_OP && r->type != METADATA_RECORD_REGISTER_CONTROLLER &&
            r->type != METADATA_RECORD_UNREGISTER_CONTROLLER &&
            r->type != METADATA_RECORD_ABORT_TRANSACTION) {
            return false;
        }
    }
    return true;
}

void controller_submit(struct controller *c, struct controller_op *op)
{
    op->image = NULL;
    op->verdict = ERR_NONE;
    decision_init(&op->decision, op->arena);
    if (!controller_is_active(c)) {
        finish(op, ERR_NOT_CONTROLLER);
        return;
    }
    op->image = metadata_image_ref(c->latest);
    struct decide_input in = {
        .image = op->image,
        .settings = c->options.settings,
        .supported = c->options.supported,
        .arena = op->arena,
        .prng = &c->prng,
        .unclean = c->options.unclean,
        .full = c->options.full,
        .links = c->options.links,
        .next_offset = c->options.raft.end_offset(c->options.raft.arg),
        .producer_id_min = c->producer_id_min,
        .voter_count = c->options.raft.voter_count(c->options.raft.arg),
        .node_id = c->options.node_id,
        .api_version = op->api_version,
    };
    op->decide(op, &in, &op->decision);
    if (!op->is_of_bridge && !concerns_only_quorum(&op->decision) &&
        metadata_follows_zookeeper(op->image)) {
        finish(op, ERR_BUSY);
        return;
    }
    if (op->decision.count > 0 || op->decision.kraft_version > 0) {
        enum err e = write(c, op, in.next_offset);
        if (e != ERR_NONE) {
            finish(op, e);
        }
        return;
    }
    tell_effects(c, &op->decision);
    park_without_records(c, op);
}

/* ---- the log ---- */

static void fail(struct controller *c, const char *what)
{
    c->failed = true;
    log_error(c->options.log, "controller", "cannot continue", "reason=\"%s\"", what);
    if (c->options.hooks.failed != NULL) {
        c->options.hooks.failed(c->options.hooks.arg, what);
    }
}

/* Nobody serves the bootstrap snapshot, so that its records must come into the log to be known by
 * the brokers: they are what an empty log begins with. */
static void keep_for_an_empty_log(struct controller *c, const struct node_batch *batch)
{
    struct slice *all =
        ARENA_ARRAY(&c->bootstrap_arena, (size_t)(c->bootstrap_count + batch->count), struct slice);
    if (c->bootstrap_count > 0) {
        memcpy(all, c->bootstrap, (size_t)c->bootstrap_count * sizeof all[0]);
    }
    struct arena arena = {0};
    struct metadata_record record;
    for (int i = 0; i < batch->count; i++) {
        struct slice value = batch->record_values[i];
        if (metadata_record_decode(value, &arena, &record, NULL) != ERR_NONE) {
            log_warn(c->options.log, "controller", "bootstrap record skipped", "number=%d", i);
            continue;
        }
        c->begins_as_kafka |= metadata_kafka_is(value);
        all[c->bootstrap_count++] = arena_dup(&c->bootstrap_arena, value);
    }
    arena_fini(&arena);
    c->bootstrap = all;
}

void controller_on_snapshot_begin(struct controller *c, const struct node_snapshot_place *place)
{
    ASSERT(!controller_is_active(c));
    metadata_load_drop(c->load); /* one that was overtaken */
    c->load = NULL;
    if (place->end_offset > 0) {
        c->load = metadata_load_begin(c->options.cluster_id, place->end_offset);
    }
}

void controller_on_snapshot(struct controller *c, const struct node_batch *batch)
{
    if (c->failed) {
        return;
    }
    if (c->load == NULL) {
        keep_for_an_empty_log(c, batch);
        return;
    }
    struct buf why = {0};
    if (metadata_load_values(c->load, batch->record_values, batch->count, &why) != ERR_NONE) {
        buf_put(&why, "", 1);
        fail(c, (const char *)why.data);
    }
    buf_fini(&why);
}

void controller_on_snapshot_end(struct controller *c, const struct node_snapshot_place *place)
{
    if (c->failed || c->load == NULL) {
        return;
    }
    struct buf why = {0};
    struct metadata_image *image =
        metadata_load_end(c->load, place->epoch, place->append_timestamp_ms);
    c->load = NULL;
    if (metadata_supported_check(c->options.supported, image, &why) != ERR_NONE) {
        metadata_image_unref(image);
        buf_put(&why, "", 1);
        fail(c, (const char *)why.data);
        buf_fini(&why);
        return;
    }
    metadata_image_unref(c->committed);
    c->committed = image;
    if (c->options.hooks.committed != NULL) {
        c->options.hooks.committed(c->options.hooks.arg);
    }
}

static bool has_level(const struct metadata_image *image)
{
    return metadata_feature_level(image, slice_str(METADATA_VERSION_FEATURE)) > 0;
}

/* A standby, or a leader that has not been told so yet: the log is the only source. */
static void replay_batch(struct controller *c, const struct node_batch *batch)
{
    struct buf why = {0};
    struct metadata_batch records = daemon_batch_of(batch, c->options.supported);
    for (int i = 0; i < batch->count && !has_level(c->committed); i++) {
        c->begins_as_kafka |= metadata_kafka_is(batch->record_values[i]);
    }
    enum err e = metadata_replay_batch_onto(&c->committed, &records, &why);
    if (e != ERR_NONE) {
        buf_put(&why, "", 1);
        fail(c, (const char *)why.data);
    }
    buf_fini(&why);
}

/* What this controller appended itself is replayed already. */
static void commit_versions(struct controller *c, int64_t offset)
{
    while (!list_empty(&c->versions)) {
        struct version *version = LIST_ENTRY(c->versions.next, struct version, node);
        if (version->offset > offset) {
            break;
        }
        list_remove(&version->node);
        metadata_image_unref(c->committed);
        c->committed = version->image;
        mem_free(version);
    }
}

void controller_on_commit(struct controller *c, const struct node_batch *batch)
{
    if (c->failed) {
        return;
    }
    if (controller_is_active(c)) {
        commit_versions(c, batch->last_offset);
    } else {
        replay_batch(c, batch);
        if (c->failed) {
            return;
        }
    }
    if (c->options.hooks.committed != NULL) {
        c->options.hooks.committed(c->options.hooks.arg);
    }
    controller_deferred_commit(&c->deferred, batch->last_offset);
}

/* ---- taking over ---- */

struct takeover {
    struct controller_op op;
    struct controller *controller;
    struct arena arena;
};

static void decide_takeover(struct controller_op *op, const struct decide_input *in,
                            struct decision *out)
{
    struct controller *c = container_of(op, struct takeover, op)->controller;
    struct decide_input stable = *in;
    stable.image = metadata_image_stable(in->image);
    if (metadata_image_in_transaction(in->image)) {
        decision_add(out, METADATA_RECORD_ABORT_TRANSACTION)->abort_transaction.reason =
            slice_str("Controller failover");
    }
    if (!has_level(stable.image)) {
        decide_begin(&stable,
                     &(struct decide_beginning){.records = c->bootstrap,
                                                .count = c->bootstrap_count,
                                                .is_kafka = c->begins_as_kafka,
                                                .cut_off = in->image},
                     out);
    }
}

static void takeover_done(struct controller_op *op, enum err e)
{
    struct takeover *takeover = container_of(op, struct takeover, op);
    struct controller *c = takeover->controller;
    int32_t epoch = c->epoch;
    arena_fini(&takeover->arena);
    mem_free(takeover);
    if (e != ERR_NONE && e != ERR_NOT_CONTROLLER) {
        log_error(c->options.log, "controller", "takeover failed", "error=%s", err_name(e));
        c->options.raft.resign(c->options.raft.arg, epoch);
    }
}

/* A directory that a newer release has formatted must not begin a log that this one cannot read. */
static void check_bootstrap_levels(struct controller *c)
{
    struct arena arena = {0};
    for (int i = 0; i < c->bootstrap_count && !c->failed; i++) {
        struct metadata_record record;
        enum err e = metadata_record_decode(c->bootstrap[i], &arena, &record, NULL);
        ASSERT(e == ERR_NONE);
        if (record.type != METADATA_RECORD_FEATURE_LEVEL) {
            continue;
        }
        struct slice name = record.feature_level.name;
        int level = record.feature_level.level;
        const struct metadata_supported_feature *row =
            metadata_supported_find(c->options.supported, name);
        if (level != 0 && (row == NULL || level < row->min || level > row->max)) {
            fail(c, arena_printf(&arena,
                                 "the directory was formatted with level %d of the feature %.*s, "
                                 "which this release does not support; format it with this release",
                                 level, SLICE_ARG(name)));
        }
    }
    arena_fini(&arena);
}

/* A new cluster begins with producer id 0, as in Apache Kafka. */
static int64_t first_producer_id(const struct controller *c)
{
    if (!has_level(metadata_image_stable(c->committed))) {
        return 0;
    }
    struct prng prng;
    prng_init(&prng, c->options.seed ^ ((uint64_t)c->epoch << 32));
    return decide_skip_producer_ids(metadata_next_producer_id(c->committed), &prng);
}

void controller_on_claim(struct controller *c, int32_t epoch, int64_t next_offset)
{
    ASSERT(!controller_is_active(c));
    if (!has_level(metadata_image_stable(c->committed))) {
        check_bootstrap_levels(c);
    }
    if (c->failed) {
        return; /* the process is about to end */
    }
    ASSERT(metadata_image_offset(c->committed) < next_offset);
    ASSERT(next_offset == c->options.raft.end_offset(c->options.raft.arg));
    c->epoch = epoch;
    c->latest = metadata_image_ref(c->committed);
    c->begins_as_kafka = c->begins_as_kafka || c->options.raft.has_kafka_voter(c->options.raft.arg);
    c->append_count = 0;
    c->producer_id_min = first_producer_id(c);
    log_info(c->options.log, "controller", "active", "epoch=%d offset=%" PRId64, epoch,
             next_offset);
    struct takeover *takeover = MEM_NEW(struct takeover);
    takeover->controller = c;
    takeover->op.arena = &takeover->arena;
    takeover->op.cause = metadata_cause_of(METADATA_EVENT_TAKEOVER, c->options.node_id);
    takeover->op.decide = decide_takeover;
    takeover->op.done = takeover_done;
    takeover->op.unconfirmed = true;
    controller_submit(c, &takeover->op);
    if (controller_is_active(c) && c->options.hooks.activated != NULL) {
        c->options.hooks.activated(c->options.hooks.arg);
    }
}

void controller_on_resign(struct controller *c, int32_t epoch)
{
    if (!controller_is_active(c) || c->epoch != epoch) {
        return;
    }
    log_info(c->options.log, "controller", "not active any more", "epoch=%d", epoch);
    deactivate(c);
}

void controller_read_voters(struct node *node, struct arena *arena, struct decide_quorum *out)
{
    const struct node_voter *voters;
    out->voter_count = node_voters(node, &voters);
    int32_t *ids = ARENA_ARRAY(arena, (size_t)out->voter_count, int32_t);
    for (int i = 0; i < out->voter_count; i++) {
        ids[i] = voters[i].id;
    }
    out->voters = ids;
    out->observer_count = node_live_observers(node, arena, &out->observers);
}
