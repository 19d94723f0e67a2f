/* One decision of the real controller. Its metadata image and its memory of reports are built from
 * a state, the event is decided and replayed, and both are read back. */
#include "base/mem.h"
#include "controller/decide/begin.h"
#include "controller/decide/brokers.h"
#include "controller/decide/dirs.h"
#include "controller/decide/isr.h"
#include "controller/decide/leaders.h"
#include "controller/decide/reassign.h"
#include "controller/decide/unclean.h"
#include "metadata/defaults.h"
#include "proto/kafka/elect_leaders.h"
#include "proto/kafka/wire.h"
#include "tests/sim/elections/state.h"

#define CLUSTER_ID "MkU3OEVBNTcwNTJENDM2Qk"
#define TOPIC "t"
#define TOPIC_ID ((struct uuid){1, 1})

enum { SESSION_MS = 9000, WAIT_MS = 30000, LONG_AGO_MS = 1, NOW_MS = 1000000 };

/* All that a decision depends on. */
struct question {
    struct control control;
    struct event event;
    uint8_t unconfirmed, intact;
    struct log logs[BROKERS]; /* of those that have reported */
    uint8_t high_watermarks[BROKERS];
};

struct answer {
    struct question question;
    struct outcome outcome;
};

struct built_image {
    uint8_t metadata[offsetof(struct control, other_disk)];
    struct metadata_image *image;
};

struct controller {
    struct settings *settings;
    struct metadata_supported supported;
    struct prng prng;
    struct metadata_image *base; /* has all but the brokers and the partition */
    struct table answers;
    struct table images;
    /* Of the decision under way. */
    const struct question *question;
    struct metadata_image *image;
    struct decide_unclean unclean;
    struct decide_unclean_wait wait; /* the last one that was wanted */
    bool has_wait;
    struct arena arena;
    struct decide_input in;
    struct decision out;
};

static struct uuid dir_of(int broker, bool is_new)
{
    return (struct uuid){7 + is_new, 1000 + (uint64_t)broker};
}

static struct metadata_ids ids_of(struct controller *c, unsigned mask)
{
    int32_t *items = ARENA_ARRAY(&c->arena, BROKERS, int32_t);
    size_t count = 0;
    for (int b = 0; b < BROKERS; b++) {
        if ((mask & BIT(b)) != 0) {
            items[count++] = b + 1;
        }
    }
    return (struct metadata_ids){items, count};
}

static uint8_t mask_of(struct metadata_ids ids)
{
    uint8_t mask = 0;
    for (size_t i = 0; i < ids.count; i++) {
        mask |= BIT(ids.items[i] - 1);
    }
    return mask;
}

static const struct metadata_partition *partition_now(const struct controller *c)
{
    return metadata_partition(metadata_topic_by_id(c->image, TOPIC_ID), 0);
}

static int64_t epoch_now(const struct controller *c, int broker)
{
    return metadata_broker(c->image, broker + 1)->epoch;
}

static struct decide_unclean_wanted wanted_now(const struct controller *c, int broker)
{
    return (struct decide_unclean_wanted){.topic_id = TOPIC_ID,
                                          .leader_epoch = partition_now(c)->leader_epoch,
                                          .broker_id = broker + 1,
                                          .broker_epoch = epoch_now(c, broker),
                                          .wait = c->wait};
}

/* ---- a decision and its effects ---- */

static void begin(struct controller *c)
{
    decision_init(&c->out, &c->arena);
    c->in = (struct decide_input){.image = c->image,
                                  .settings = c->settings,
                                  .supported = &c->supported,
                                  .arena = &c->arena,
                                  .prng = &c->prng,
                                  .unclean = &c->unclean,
                                  .next_offset = metadata_image_offset(c->image) + 1,
                                  .api_version = 3};
}

static void replay(struct controller *c)
{
    struct metadata_delta *delta = metadata_delta_begin(c->image);
    int64_t offset = metadata_image_offset(c->image);
    for (size_t i = 0; i < c->out.count; i++) {
        enum err e = metadata_delta_replay(delta, ++offset, &c->out.records[i]);
        ASSERT(e == ERR_NONE);
    }
    /* A new broker epoch, which is an offset, must exceed those of the state. */
    metadata_delta_advance(delta, max_i64(offset, 2 * (int64_t)BROKER_EPOCH), 1, 0);
    struct metadata_image *next = metadata_delta_finish(delta);
    metadata_image_unref(c->image);
    c->image = next;
}

static void commit(struct controller *c)
{
    if (c->out.count > 0) {
        replay(c);
    }
    for (size_t i = 0; i < c->out.wanted_count; i++) {
        decide_unclean_want(&c->unclean, &c->out.wanted[i], NOW_MS);
        if (c->out.wanted[i].fenced) {
            c->wait = c->out.wanted[i].wait;
            c->has_wait = true;
        }
    }
    begin(c);
}

/* ---- from a state ---- */

static void build_image(struct controller *c, const struct control *k)
{
    c->image = metadata_image_ref(c->base);
    begin(c);
    int32_t *order = ARENA_ARRAY(&c->arena, BROKERS, int32_t);
    struct uuid *dirs = ARENA_ARRAY(&c->arena, 2 * (size_t)BROKERS, struct uuid);
    size_t count = 0;
    for (int b = 0; b < BROKERS; b++) {
        dirs[BROKERS + b] = dir_of(b, false);
        decision_add(&c->out, METADATA_RECORD_REGISTER_BROKER)->register_broker =
            (struct metadata_register_broker){.broker_id = b + 1,
                                              .incarnation_id = {1, 1},
                                              .broker_epoch = BROKER_EPOCH + b,
                                              .fenced = (k->fenced & BIT(b)) != 0,
                                              .log_dirs = {&dirs[BROKERS + b], 1}};
        if (k->order[b] != NOBODY) {
            dirs[count] = dir_of(k->order[b], false);
            order[count++] = k->order[b] + 1;
        }
    }
    decision_add(&c->out, METADATA_RECORD_PARTITION)->partition =
        (struct metadata_partition_record){
            .topic_id = TOPIC_ID,
            .replicas = {order, count},
            .directories = {dirs, count},
            .isr = ids_of(c, k->isr),
            .adding_replicas = ids_of(c, k->adding),
            .removing_replicas = ids_of(c, k->removing),
            .elr = ids_of(c, k->elr),
            .former_elr = ids_of(c, k->former_elr),
            .last_known_elr = ids_of(c, k->last_known),
            .leader = k->leader == NOBODY ? METADATA_NO_LEADER : k->leader + 1,
            .leader_epoch = k->epoch,
            .partition_epoch = PARTITION_EPOCH,
            .leader_recovery = k->recovering ? METADATA_RECOVERING : METADATA_RECOVERED,
            .loss = (int8_t)k->loss,
            .loss_epoch = k->loss_epoch,
            .crash_epoch = crash_epoch_of(k)};
    commit(c);
}

static void load_metadata(struct controller *c, const struct control *k)
{
    bool is_new;
    size_t number = table_add(&c->images, k, &is_new);
    struct built_image *built = table_at(&c->images, number);
    if (is_new) {
        build_image(c, k);
        built->image = c->image;
    }
    c->image = metadata_image_ref(built->image);
    begin(c);
}

static void tell_log(struct controller *c, int broker)
{
    const struct question *q = c->question;
    const struct log *log = &q->logs[broker];
    struct decide_unclean_log told = {.last_epoch = log_last_epoch(log),
                                      .end_offset = log->count,
                                      .high_watermark = q->high_watermarks[broker],
                                      .intact = (q->intact & BIT(broker)) != 0,
                                      .unconfirmed = (q->unconfirmed & BIT(broker)) != 0};
    for (int i = 0; i < log->count; i++) {
        if (i == 0 || log->epochs[i] != log->epochs[i - 1]) {
            told.epochs[told.epoch_count].epoch = log->epochs[i];
            told.epochs[told.epoch_count++].start_offset = i;
        }
    }
    struct decide_unclean_wanted wanted = wanted_now(c, broker);
    (void)decide_unclean_told(&c->unclean, &wanted, &told);
}

static void load_memory(struct controller *c, const struct control *k)
{
    c->unclean = (struct decide_unclean){.wait_ms = SESSION_MS, .fenced_wait_ms = WAIT_MS};
    c->has_wait = k->wait != WAIT_NONE;
    c->wait = (struct decide_unclean_wait){
        k->wait_candidate == NOBODY ? -1 : BROKER_EPOCH + k->wait_candidate, k->wait_eligible};
    for (int b = 0; b < BROKERS; b++) {
        struct decide_unclean_wanted wanted = wanted_now(c, b);
        decide_unclean_heard(&c->unclean, b + 1, wanted.broker_epoch, true);
        decide_unclean_has_unconfirmed(&c->unclean, b + 1, c->question->unconfirmed & BIT(b));
        (void)decide_unclean_offers_intact(&c->unclean, b + 1, c->question->intact & BIT(b));
        if ((k->other_disk & BIT(b)) != 0) {
            decide_unclean_note_other_disk(&c->unclean, b + 1, wanted.broker_epoch);
        }
        if (k->reports[b] != REPORT_UNASKED) {
            decide_unclean_want(&c->unclean, &wanted,
                                k->reports[b] == REPORT_OVERDUE ? LONG_AGO_MS : NOW_MS);
        }
        if (k->reports[b] == REPORT_ANSWERED) {
            tell_log(c, b);
        }
    }
    if (c->has_wait) {
        struct decide_unclean_wanted wanted = wanted_now(c, 0);
        wanted.fenced = true;
        decide_unclean_want(&c->unclean, &wanted, k->wait == WAIT_OVER ? LONG_AGO_MS : NOW_MS);
    }
    (void)decide_unclean_expire(&c->unclean, NOW_MS);
}

/* ---- back to a state ---- */

static void save_memory(const struct controller *c, const struct control *before, struct control *k)
{
    k->wait_candidate = NOBODY;
    bool has_wait = c->has_wait && k->leader == NOBODY &&
                    (k->epoch == before->epoch || before->wait == WAIT_NONE);
    for (int b = 0; b < BROKERS; b++) {
        struct decide_unclean_wanted wanted = wanted_now(c, b);
        struct decide_unclean_report r = decide_unclean_report_of(&c->unclean, &wanted);
        k->fenced |= metadata_broker(c->image, b + 1)->fenced ? BIT(b) : 0;
        k->other_disk |= r.has_other_disk ? BIT(b) : 0;
        k->reports[b] = r.log != NULL  ? REPORT_ANSWERED
                        : r.is_overdue ? REPORT_OVERDUE
                        : r.is_asked   ? REPORT_AWAITED
                                       : REPORT_UNASKED;
        if (has_wait && wanted.broker_epoch == c->wait.candidate_epoch) {
            k->wait_candidate = (uint8_t)b;
        }
    }
    if (has_wait) {
        struct decide_unclean_wanted wanted = wanted_now(c, 0);
        k->wait = decide_unclean_waits_for_fenced(&c->unclean, &wanted) ? WAIT_RUNNING : WAIT_OVER;
        k->wait_eligible = (uint8_t)c->wait.eligible_count;
    }
}

static void save(const struct controller *c, const struct control *before, struct outcome *out)
{
    struct metadata_partition_record p = metadata_partition_unpack(partition_now(c));
    out->has_changed = p.partition_epoch != PARTITION_EPOCH;
    out->control = (struct control){
        .leader = p.leader == METADATA_NO_LEADER ? NOBODY : (uint8_t)(p.leader - 1),
        .epoch = (uint8_t)p.leader_epoch,
        .replicas = mask_of(p.replicas),
        .adding = mask_of(p.adding_replicas),
        .removing = mask_of(p.removing_replicas),
        .isr = mask_of(p.isr),
        .elr = mask_of(p.elr),
        .former_elr = mask_of(p.former_elr),
        .last_known = mask_of(p.last_known_elr),
        .recovering = p.leader_recovery == METADATA_RECOVERING,
        .loss = (uint8_t)p.loss,
        .loss_epoch = (uint8_t)p.loss_epoch,
        .loss_is_crash = p.loss >= METADATA_LOSS_ACCEPTED && p.crash_epoch == p.loss_epoch,
        .operator_epoch =
            (uint8_t)(p.loss >= METADATA_LOSS_ACCEPTED ? max_i64(-p.crash_epoch, 0) : 0)};
    for (size_t i = 0; i < BROKERS; i++) {
        out->control.order[i] = i < p.replicas.count ? (uint8_t)(p.replicas.items[i] - 1) : NOBODY;
    }
    save_memory(c, before, &out->control);
}

/* ---- the events; each returns the partition's error code, if that matters ---- */

static enum decide_broker_state beat(struct controller *c, int broker,
                                     struct wire_broker_heartbeat_request *request)
{
    enum decide_broker_state next;
    request->broker_id = broker + 1;
    request->broker_epoch = epoch_now(c, broker);
    request->current_metadata_offset = metadata_image_offset(c->image);
    request->cordoned_log_dirs_count = -1;
    decide_heartbeat(&c->in, request, &(struct decide_heartbeat_soft){0}, &c->out, &next);
    commit(c);
    return next;
}

static int look(struct controller *c, struct event e)
{
    (void)e;
    decide_elect_unled(&c->in, &c->out);
    return 0;
}

static int stop(struct controller *c, struct event e)
{
    struct wire_broker_heartbeat_request request = {.want_shut_down = true};
    if (beat(c, e.broker, &request) != DECIDE_BROKER_SHUTDOWN_NOW) {
        enum decide_broker_state next = beat(c, e.broker, &request);
        ASSERT(next == DECIDE_BROKER_SHUTDOWN_NOW);
    }
    return 0;
}

static int fence(struct controller *c, struct event e)
{
    decide_fence(&c->in, e.broker + 1, &c->out);
    return 0;
}

static void assign_new_directory(struct controller *c, int broker)
{
    struct wire_assign_replicas_to_dirs_request_directories_topics_partitions partition = {0};
    struct wire_assign_replicas_to_dirs_request_directories_topics topic = {TOPIC_ID, &partition,
                                                                            1};
    struct wire_assign_replicas_to_dirs_request_directories dir = {dir_of(broker, true), &topic, 1};
    struct wire_assign_replicas_to_dirs_request request = {broker + 1, epoch_now(c, broker), &dir,
                                                           1};
    decide_assign_replicas_to_dirs(&c->in, &request, &c->out);
}

static int register_broker(struct controller *c, struct event e)
{
    struct wire_broker_registration_request_features features[METADATA_SUPPORTED_MAX];
    for (size_t i = 0; i < c->supported.count; i++) {
        features[i] = (struct wire_broker_registration_request_features){
            slice_str(c->supported.rows[i].name), 0, INT16_MAX};
    }
    const struct metadata_broker *known = metadata_broker(c->image, e.broker + 1);
    struct uuid dir = dir_of(e.broker, e.detail == MARK_NEW_DISK);
    struct wire_broker_registration_request request = {
        .broker_id = known->id,
        .cluster_id = slice_str(CLUSTER_ID),
        .incarnation_id = {2, 2},
        .features = features,
        .features_count = (int32_t)c->supported.count,
        .log_dirs = &dir,
        .log_dirs_count = 1,
        .previous_broker_epoch = e.detail == MARK_VALID ? known->epoch
                                 : e.detail == MARK_OLD ? 1
                                                        : -1};
    struct slice why;
    bool is_other_disk = decide_unclean_is_other_disk(known, &request);
    decide_register_broker(&c->in, &request, false, &c->out, &why);
    ASSERT(slice_is_null(why));
    commit(c);
    if (is_other_disk) {
        decide_unclean_note_other_disk(&c->unclean, e.broker + 1, epoch_now(c, e.broker));
    }
    if (e.detail == MARK_NEW_DISK) {
        assign_new_directory(c, e.broker);
    }
    return 0;
}

static int unfence(struct controller *c, struct event e)
{
    beat(c, e.broker, &(struct wire_broker_heartbeat_request){0});
    return 0;
}

static int report(struct controller *c, struct event e)
{
    tell_log(c, e.broker);
    return 0;
}

static int report_old(struct controller *c, struct event e)
{
    struct decide_unclean_wanted wanted = wanted_now(c, e.broker);
    wanted.broker_epoch -= e.detail;
    wanted.leader_epoch -= !e.detail;
    (void)decide_unclean_told(&c->unclean, &wanted, &(struct decide_unclean_log){.last_epoch = -1});
    return 0;
}

static int pass_time(struct controller *c, struct event e)
{
    (void)decide_unclean_expire(&c->unclean,
                                NOW_MS + (e.kind == EVENT_WAIT_PASSES ? WAIT_MS : SESSION_MS));
    return 0;
}

static int alter_isr(struct controller *c, struct event e)
{
    struct wire_alter_partition_request_topics_partitions_new_isr_with_epochs members[BROKERS];
    struct wire_alter_partition_request_topics_partitions partition = {
        .leader_epoch = partition_now(c)->leader_epoch,
        .partition_epoch = PARTITION_EPOCH - (e.kind == EVENT_OLD_ALTER_ISR),
        .new_isr_with_epochs = members};
    for (int b = 0; b < BROKERS; b++) {
        if ((e.detail & BIT(b)) != 0) {
            int at = partition.new_isr_with_epochs_count++;
            members[at].broker_id = b + 1;
            members[at].broker_epoch = (e.detail & BIT(BROKERS + b)) != 0 ? 1 : epoch_now(c, b);
        }
    }
    struct wire_alter_partition_request_topics topic = {
        .topic_id = TOPIC_ID, .partitions = &partition, .partitions_count = 1};
    struct wire_alter_partition_request request = {.broker_id = e.broker + 1,
                                                   .broker_epoch = epoch_now(c, e.broker),
                                                   .topics = &topic,
                                                   .topics_count = 1};
    decide_alter_partition(&c->in, &request, &c->out);
    const struct wire_alter_partition_response *response = c->out.response;
    return response->topics[0].partitions[0].error_code;
}

static int take_over(struct controller *c, struct event e)
{
    struct wire_broker_heartbeat_request_takeovers wanted = {
        TOPIC_ID, 0, PARTITION_EPOCH - (e.detail == REQUEST_STALE)};
    beat(c, e.broker,
         &(struct wire_broker_heartbeat_request){.takeovers = &wanted, .takeovers_count = 1});
    return 0;
}

static int elect(struct controller *c, struct event e)
{
    int32_t index = 0;
    struct wire_elect_leaders_request_topic_partitions topic = {
        slice_str(TOPIC), &index, 1, e.broker + 1, partition_now(c)->leader_epoch};
    struct wire_elect_leaders_request request = {.election_type = e.kind == EVENT_DESIGNATE
                                                                      ? WIRE_ELECTION_DESIGNATED
                                                                      : WIRE_ELECTION_UNCLEAN,
                                                 .topic_partitions = &topic,
                                                 .topic_partitions_count = 1};
    decide_elect_leaders(&c->in, &request, &c->out);
    return 0;
}

static int reassign(struct controller *c, struct event e)
{
    int32_t ids[BROKERS];
    struct wire_alter_partition_reassignments_request_topics_partitions partition = {0, ids, 0};
    for (unsigned set = e.detail; set != 0; set &= set - 1) {
        ids[partition.replicas_count++] = __builtin_ctz(set) + 1;
    }
    partition.replicas_count = e.kind == EVENT_CANCEL ? -1 : partition.replicas_count;
    struct wire_alter_partition_reassignments_request_topics topic = {slice_str(TOPIC), &partition,
                                                                      1};
    struct wire_alter_partition_reassignments_request request = {0, true, &topic, 1};
    decide_alter_reassignments(&c->in, &request, &c->out);
    return 0;
}

static int (*const handlers[])(struct controller *c, struct event e) = {
    [EVENT_LOOK] = look,
    [EVENT_STOP] = stop,
    [EVENT_FENCE] = fence,
    [EVENT_REGISTER] = register_broker,
    [EVENT_UNFENCE] = unfence,
    [EVENT_REPORT] = report,
    [EVENT_OLD_REPORT] = report_old,
    [EVENT_SESSION_PASSES] = pass_time,
    [EVENT_WAIT_PASSES] = pass_time,
    [EVENT_ALTER_ISR] = alter_isr,
    [EVENT_OLD_ALTER_ISR] = alter_isr,
    [EVENT_TAKEOVER] = take_over,
    [EVENT_ELECT_UNCLEAN] = elect,
    [EVENT_DESIGNATE] = elect,
    [EVENT_REASSIGN] = reassign,
    [EVENT_CANCEL] = reassign,
};

struct outcome controller_decide(struct controller *c, const struct state *s, struct event event)
{
    struct question q = {.control = s->control, .event = event};
    for (int b = 0; b < BROKERS; b++) {
        const struct replica *r = &s->replicas[b];
        q.unconfirmed |= r->unconfirmed ? BIT(b) : 0;
        q.intact |= r->intact ? BIT(b) : 0;
        if (s->control.reports[b] == REPORT_ANSWERED ||
            (event.kind == EVENT_REPORT && event.broker == b)) {
            q.logs[b] = r->log;
            q.high_watermarks[b] = r->high_watermark;
        }
    }
    bool is_new;
    size_t number = table_add(&c->answers, &q, &is_new);
    struct answer *answer = table_at(&c->answers, number);
    if (is_new) {
        c->question = &answer->question;
        load_metadata(c, &q.control);
        load_memory(c, &q.control);
        answer->outcome.error = (int16_t)handlers[event.kind](c, event);
        commit(c);
        save(c, &q.control, &answer->outcome);
        decide_unclean_clear(&c->unclean);
        metadata_image_unref(c->image);
        arena_fini(&c->arena);
    }
    return answer->outcome;
}

struct controller *controller_new(int min_isr, bool has_elr)
{
    struct controller *c = MEM_NEW(struct controller);
    c->settings = settings_new();
    c->answers = (struct table){.size = sizeof(struct answer), .key_size = sizeof(struct question)};
    c->images = (struct table){.size = sizeof(struct built_image),
                               .key_size = offsetof(struct control, other_disk)};
    c->image = metadata_image_new(slice_str(CLUSTER_ID));
    prng_init(&c->prng, 1);
    metadata_supported_init(&c->supported);
    for (size_t i = 0; i < c->supported.count && !has_elr; i++) {
        if (strcmp(c->supported.rows[i].name, METADATA_ELR_FEATURE) == 0) {
            c->supported.rows[i].initial = 0;
        }
    }
    begin(c);
    decide_begin(&c->in, &(struct decide_beginning){.cut_off = c->image}, &c->out);
    commit(c);
    decision_add(&c->out, METADATA_RECORD_TOPIC)->topic =
        (struct metadata_topic_record){slice_str(TOPIC), TOPIC_ID};
    decision_add(&c->out, METADATA_RECORD_CONFIG)->config = (struct metadata_config_record){
        METADATA_CONFIG_TOPIC, slice_str(TOPIC), slice_str("min.insync.replicas"),
        min_isr == METADATA_MIN_ISR_UNSET ? SLICE_NULL : decide_text(&c->arena, "%d", min_isr)};
    commit(c);
    c->base = c->image;
    return c;
}

void controller_free(struct controller *c)
{
    for (size_t i = 0; i < c->images.count; i++) {
        metadata_image_unref(((struct built_image *)table_at(&c->images, i))->image);
    }
    table_fini(&c->images);
    metadata_image_unref(c->base);
    settings_free(c->settings);
    table_fini(&c->answers);
    arena_fini(&c->arena);
    mem_free(c);
}
