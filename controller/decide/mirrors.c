/* AlterMirror; see mirrors.h. */
#include "controller/decide/mirrors.h"

#include "base/grow.h"
#include "base/map.h"
#include "controller/decide/topics.h"
#include "metadata/mirror_reverse.h"
#include "metadata/pattern_list.h"
#include "metadata/security/acls.h"
#include "metadata/topic_name.h"
#include "metadata/way_back.h"

#include <inttypes.h>

#define REFUSE(a, e, ...) ((a)->why = decide_text((a)->in->arena, __VA_ARGS__), (e))
#define ADD_REASON(a, ...) add_reason(a, decide_text((a)->in->arena, __VA_ARGS__))

enum {
    INTERVAL_MS = 10000,
    INTERVAL_MIN_MS = 100,
    INTERVAL_MAX_MS = 600000,
    SETTINGS_BYTES_MAX = 1 << 20, /* with a truststore of all public CAs */
    MARGIN_MAX = 1000000000,      /* the gap stays inside one segment */
};

struct alter {
    const struct decide_input *in;
    const struct decide_quorum *quorum;
    const struct wire_alter_mirror_request *request;
    const struct metadata_mirror *mirror; /* of that name, or NULL */
    int64_t now_ms;
    struct decision *out;
    struct slice why;
    struct slice *reasons;
    int32_t reason_count;
};

static void add_reason(struct alter *a, struct slice reason)
{
    a->reasons = GROW(a->in->arena, a->reasons, a->reason_count);
    a->reasons[a->reason_count++] = reason;
    a->why = a->reasons[0];
}

static enum err check_reasons(const struct alter *a)
{
    return a->reason_count > 0 ? ERR_POLICY_VIOLATION : ERR_NONE;
}

struct metadata_mirror *decide_mirror_version(const struct metadata_mirror *mirror, int32_t state,
                                              int64_t now_ms, struct decision *out)
{
    struct metadata_mirror *next = &decision_add(out, METADATA_RECORD_MIRROR)->mirror;
    *next = *mirror;
    next->version++;
    next->since_ms = state == mirror->state ? mirror->since_ms : now_ms;
    next->state = state;
    return next;
}

struct decide_mirror_failures decide_mirror_failures(const struct metadata_image *image,
                                                     struct uuid topic_id)
{
    const struct metadata_topic *topic = metadata_topic_by_id(image, topic_id);
    ASSERT(topic != NULL);
    struct decide_mirror_failures found = {.first_lasting = -1};
    for (int32_t i = 0; i < topic->partition_count && found.first_lasting < 0; i++) {
        int32_t failure = metadata_mirrored_partition(image, topic_id, i).failure;
        if (failure != METADATA_MIRROR_NO_FAILURE) {
            found.any = true;
            found.first_lasting = failure == METADATA_MIRROR_COPY_INTERRUPTED ? -1 : i;
        }
    }
    return found;
}

static struct metadata_mirror *enter(struct alter *a, int32_t state)
{
    return decide_mirror_version(a->mirror, state, a->now_ms, a->out);
}

static enum err enable_feature(struct alter *a)
{
    struct slice feature = slice_str(METADATA_MIRROR_FEATURE);
    TRY(decide_features_check_mirror(a->in, a->quorum, 1, &a->why));
    if (metadata_way_back_is_open(a->in->image)) {
        return REFUSE(
            a, ERR_INVALID_UPDATE_VERSION,
            "No feature was raised since the cluster left ZooKeeper. Mirroring needs one, which "
            "ends any way back: run craft feature upgrade " METADATA_MIRROR_FEATURE "=1.");
    }
    if (metadata_feature_level(a->in->image, feature) == 0) {
        decision_add(a->out, METADATA_RECORD_FEATURE_LEVEL)->feature_level =
            (struct metadata_feature_level){feature, 1};
    }
    return ERR_NONE;
}

/* ---- options ---- */

static enum err set_pattern(struct alter *a, struct slice given, enum metadata_names names,
                            struct slice *pattern)
{
    if (slice_is_null(given) || slice_eq(given, *pattern)) {
        return ERR_NONE;
    }
    const char *fault = metadata_pattern_list_fault(given, names);
    if (fault != NULL) {
        return REFUSE(a, ERR_INVALID_REQUEST, "The pattern %.*s is refused: %s.", SLICE_ARG(given),
                      fault);
    }
    *pattern = given;
    return ERR_NONE;
}

/* The stored secrets are never sent to another address. */
static enum err set_source(struct alter *a, struct metadata_mirror *mirror)
{
    const struct wire_mirror_options *o = &a->request->options;
    struct slice id = a->request->source_cluster_id;
    if (o->servers.len == 0 || id.len == 0 || o->client_settings.len > SETTINGS_BYTES_MAX) {
        return REFUSE(a, ERR_INVALID_REQUEST,
                      "A source needs an address, a cluster id, and at most 1 MiB of settings.");
    }
    if (slice_eq(id, metadata_image_cluster_id(a->in->image))) {
        return REFUSE(a, ERR_INVALID_REQUEST, "The source has this cluster's own id.");
    }
    if (!slice_eq(id, mirror->source_cluster_id)) {
        return REFUSE(a, ERR_INVALID_REQUEST, "That is cluster %.*s, but the source is %.*s.",
                      SLICE_ARG(id), SLICE_ARG(mirror->source_cluster_id));
    }
    mirror->servers = o->servers;
    mirror->client_settings = o->client_settings;
    return ERR_NONE;
}

static int64_t given_or(int64_t given, int64_t otherwise)
{
    return given < 0 ? otherwise : given;
}

static enum err set_options(struct alter *a, struct metadata_mirror *m)
{
    const struct wire_mirror_options *o = &a->request->options;
    if (!slice_is_null(o->servers) || m->servers.len == 0) {
        TRY(set_source(a, m));
    }
    TRY(set_pattern(a, o->topics, METADATA_TOPIC_NAMES, &m->topics));
    TRY(set_pattern(a, o->excluded_topics, METADATA_TOPIC_NAMES, &m->excluded_topics));
    TRY(set_pattern(a, o->groups, METADATA_GROUP_NAMES, &m->groups));
    TRY(set_pattern(a, o->excluded_groups, METADATA_GROUP_NAMES, &m->excluded_groups));
    m->rate_bytes = given_or(o->rate_bytes, m->rate_bytes);
    m->checkpoint_interval_ms =
        (int32_t)given_or(o->checkpoint_interval_ms, m->checkpoint_interval_ms);
    m->replication_factor = (int32_t)given_or(o->replication_factor, m->replication_factor);
    m->copies_acls = given_or(o->copies_acls, m->copies_acls) != 0;
    m->own_retention = given_or(o->own_retention, m->own_retention) != 0;
    if (m->checkpoint_interval_ms < INTERVAL_MIN_MS ||
        m->checkpoint_interval_ms > INTERVAL_MAX_MS) {
        return REFUSE(a, ERR_INVALID_REQUEST, "The checkpoint interval is %d to %d ms.",
                      INTERVAL_MIN_MS, INTERVAL_MAX_MS);
    }
    int64_t most = min_i64((int64_t)metadata_broker_count(a->in->image), METADATA_REPLICAS_MAX);
    if (m->replication_factor < 1 || o->replication_factor > most) {
        return REFUSE(a, ERR_INVALID_REQUEST, "The replication factor is 1 to %" PRId64 " here.",
                      most);
    }
    return ERR_NONE;
}

/* ---- the actions ---- */

/* A partition that the source lacks fails later, as any such partition does. */
static enum err adopt(struct alter *a, const struct wire_mirror_adopted *from)
{
    const struct metadata_image *image = a->in->image;
    const struct metadata_topic *topic = metadata_topic_by_id(image, from->topic_id);
    if (topic == NULL || metadata_topic_is_internal(topic->name) ||
        metadata_mirror_of_topic(image, topic->id) != NULL ||
        from->fork_offsets_count != from->join_offsets_count) {
        return REFUSE(a, ERR_INVALID_REQUEST, "Topic %.*s is gone, or has a mirror already.",
                      SLICE_ARG(from->name));
    }
    for (int32_t i = 0; i < topic->partition_count; i++) {
        bool is_at_source = i < from->fork_offsets_count;
        struct metadata_mirrored_partition p = metadata_reverse_partition(
            metadata_mirrored_partition(image, topic->id, i),
            is_at_source ? from->fork_offsets[i] : 0, is_at_source ? from->join_offsets[i] : 0);
        decision_add(a->out, METADATA_RECORD_MIRRORED_PARTITION)->mirrored_partition = p;
    }
    struct metadata_mirrored_topic record = metadata_mirrored_topic(image, topic->id);
    record.mirror_id = a->request->mirror_id;
    record.source_topic_id = from->source_topic_id;
    record.complete_ms = min_i64(max_i64(from->complete_ms, 0), a->now_ms);
    record.since_ms = record.complete_ms;
    record.is_covered = false;
    record.is_frozen = false;
    record.frozen_version = INT32_MAX; /* a delayed FREEZE of the old mirror changes nothing */
    decision_add(a->out, METADATA_RECORD_MIRRORED_TOPIC)->mirrored_topic = record;
    return ERR_NONE;
}

/* The ACLs get ids that make them the mirror's own (metadata_mirror_owns_acl()). */
static void adopt_acls(struct alter *a, struct uuid mirror_id)
{
    struct map ids = {0};
    for (int32_t i = 0; i < a->request->adopted_acls_count; i++) {
        map_put(&ids, MAP_KEY(a->request->adopted_acls[i]), a);
    }
    struct metadata_iter it = metadata_acls(a->in->image);
    for (const struct metadata_stored_acl *old; (old = metadata_acl_next(&it)) != NULL;) {
        if (map_get(&ids, MAP_KEY(old->id)) != NULL && old->id.hi != mirror_id.hi) {
            decision_atomic_end(a->out); /* there may be more of them than a batch holds */
            decision_atomic_begin(a->out);
            decision_add(a->out, METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY)
                ->remove_access_control_entry.id = old->id;
            decision_add(a->out, METADATA_RECORD_ACCESS_CONTROL_ENTRY)->access_control_entry =
                (struct metadata_access_control_entry){{mirror_id.hi, old->id.lo}, old->acl};
        }
    }
    map_fini(&ids);
}

static enum err check_new(struct alter *a)
{
    const struct wire_alter_mirror_request *request = a->request;
    struct metadata_iter it = metadata_mirrors(a->in->image);
    int count = 0;
    while (metadata_mirror_next(&it) != NULL) {
        count++;
    }
    bool replaces = a->mirror != NULL && a->mirror->state == METADATA_MIRROR_STOPPED &&
                    request->adopted_count > 0;
    if ((a->mirror != NULL && !replaces) ||
        metadata_mirror(a->in->image, request->mirror_id) != NULL) {
        return REFUSE(a, ERR_DUPLICATE_RESOURCE, "Mirror %.*s exists already.",
                      SLICE_ARG(request->name));
    }
    if (metadata_topic_name_check(request->name, a->in->arena, &a->why) != ERR_NONE ||
        request->mirror_id.hi == 0) {
        return REFUSE(a, ERR_INVALID_REQUEST,
                      "A mirror needs an id, and a name of letters, digits, '.', '_' and '-'.");
    }
    if (count - replaces >= METADATA_MIRRORS_MAX) {
        return REFUSE(a, ERR_INVALID_REQUEST, "A cluster has at most %d mirrors.",
                      METADATA_MIRRORS_MAX);
    }
    return ERR_NONE;
}

static enum err create(struct alter *a)
{
    const struct wire_alter_mirror_request *request = a->request;
    if (a->mirror != NULL && uuid_eq(a->mirror->id, request->mirror_id)) {
        return ERR_NONE;
    }
    TRY(check_new(a));
    TRY(enable_feature(a));
    if (a->mirror != NULL) {
        enter(a, METADATA_MIRROR_DELETED);
    }
    struct settings_view view = {a->in->settings, a->in->image, -1,
                                 decide_expected_size(a->in).brokers};
    struct metadata_mirror *mirror = &decision_add(a->out, METADATA_RECORD_MIRROR)->mirror;
    *mirror = (struct metadata_mirror){.id = request->mirror_id,
                                       .name = request->name,
                                       .since_ms = a->now_ms,
                                       .source_cluster_id = request->source_cluster_id,
                                       .checkpoint_interval_ms = INTERVAL_MS,
                                       .replication_factor = metadata_mirror_factor(&view),
                                       .copies_acls = true};
    TRY(set_options(a, mirror));
    for (int32_t i = 0; i < request->probed_topics_count; i++) {
        struct slice why = SLICE_NULL;
        if (decide_mirror_try_topic(a->in, mirror, &request->probed_topics[i], &why) != ERR_NONE) {
            ADD_REASON(a, "Topic %.*s cannot be copied: %.*s",
                       SLICE_ARG(request->probed_topics[i].name), SLICE_ARG(why));
        }
    }
    TRY(check_reasons(a));
    for (int32_t i = 0; i < request->adopted_count; i++) {
        TRY(adopt(a, &request->adopted[i]));
    }
    adopt_acls(a, request->mirror_id);
    return ERR_NONE;
}

static void each_partition(struct alter *a,
                           void (*visit)(struct alter *a, struct metadata_mirrored_partition p))
{
    const struct metadata_image *image = a->in->image;
    struct metadata_iter it = metadata_mirrored_topics(image);
    for (const struct metadata_mirrored_topic *t;
         (t = metadata_mirrored_topic_next(&it, a->mirror->id)) != NULL;) {
        int32_t count = metadata_topic_by_id(image, t->topic_id)->partition_count;
        for (int32_t i = 0; i < count; i++) {
            visit(a, metadata_mirrored_partition(image, t->topic_id, i));
        }
    }
}

/* A tail that is not recorded yet has not been shown to the operator, and stays. */
static void give_up_tails(struct alter *a, struct metadata_mirrored_partition p)
{
    if (metadata_reverse_tails_end(&p) > 0) {
        p.earlier_tail_end = 0;
        p.is_tail_given_up = p.tail_end_offset >= 0;
        decision_add(a->out, METADATA_RECORD_MIRRORED_PARTITION)->mirrored_partition = p;
    }
}

static enum err update(struct alter *a)
{
    if (a->request->accept_loss) {
        each_partition(a, give_up_tails);
    }
    return set_options(a, enter(a, a->mirror->state));
}

static enum err pause_copying(struct alter *a)
{
    enter(a, METADATA_MIRROR_PAUSED);
    return ERR_NONE;
}

/* A partition that has no proof against it is checked again. */
static void resume_partition(struct alter *a, struct metadata_mirrored_partition p)
{
    bool is_accepted = a->request->accept_loss && (p.failure == METADATA_MIRROR_OVERTAKEN ||
                                                   p.failure == METADATA_MIRROR_MISSED_COMPACTION);
    bool goes_on = p.failure != METADATA_MIRROR_NO_FAILURE &&
                   p.failure != METADATA_MIRROR_DIVERGED &&
                   p.failure != METADATA_MIRROR_COPY_INTERRUPTED;
    if (goes_on || p.skipped_to > 0) {
        p.failure = goes_on ? METADATA_MIRROR_NO_FAILURE : p.failure;
        p.accepted_ms = is_accepted ? a->now_ms : p.accepted_ms;
        p.skipped_to = 0;
        decision_add(a->out, METADATA_RECORD_MIRRORED_PARTITION)->mirrored_partition = p;
    }
}

static enum err resume(struct alter *a)
{
    each_partition(a, resume_partition);
    struct metadata_mirror *mirror = enter(a, METADATA_MIRROR_MIRRORING);
    mirror->kept_groups = (struct metadata_texts){0};
    mirror->reset_groups = (struct metadata_texts){0};
    mirror->allows_active_groups = false;
    return ERR_NONE;
}

/* The coordinator creates the deleted topics again. */
static enum err recopy(struct alter *a)
{
    const struct wire_alter_mirror_request *request = a->request;
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct metadata_topic *topic =
            metadata_topic_by_name(a->in->image, request->topics[i]);
        if (topic == NULL || metadata_mirror_of_topic(a->in->image, topic->id) != a->mirror ||
            !decide_mirror_failures(a->in->image, topic->id).any) {
            return REFUSE(a, ERR_INVALID_REQUEST,
                          "Topic %.*s has no failed partition of this mirror.",
                          SLICE_ARG(request->topics[i]));
        }
    }
    enter(a, a->mirror->state);
    struct wire_delete_topics_request deletion = {.topic_names = request->topics,
                                                  .topic_names_count = request->topics_count};
    decide_delete_topics(a->in, &deletion, a->out);
    return wire_error(&wire_msg_delete_topics_response, a->out->response, true, &a->why);
}

static struct metadata_mirror *begin_stop(struct alter *a, int32_t state)
{
    const struct wire_alter_mirror_request *r = a->request;
    struct metadata_mirror *mirror = enter(a, state);
    mirror->kept_groups = (struct metadata_texts){r->kept_groups, (size_t)r->kept_groups_count};
    mirror->reset_groups = (struct metadata_texts){r->reset_groups, (size_t)r->reset_groups_count};
    return mirror;
}

/* Adds a reason, and returns true, if the topic copies nothing until an operator acts. */
static bool report_failure(struct alter *a, struct uuid topic_id)
{
    const struct metadata_image *image = a->in->image;
    int32_t i = decide_mirror_failures(image, topic_id).first_lasting;
    if (i >= 0) {
        ADD_REASON(
            a, "Partition %.*s-%d has failed: %s.",
            SLICE_ARG(metadata_topic_by_id(image, topic_id)->name), i,
            metadata_mirror_failure_text(metadata_mirrored_partition(image, topic_id, i).failure));
    }
    return i >= 0;
}

/* A promotion that cannot end would leave both clusters read-only. */
static enum err check_no_failure(struct alter *a)
{
    struct metadata_iter it = metadata_mirrored_topics(a->in->image);
    for (const struct metadata_mirrored_topic *t;
         (t = metadata_mirrored_topic_next(&it, a->mirror->id)) != NULL;) {
        (void)report_failure(a, t->topic_id);
    }
    return check_reasons(a);
}

static enum err promote(struct alter *a)
{
    if (a->mirror->is_failover) {
        return REFUSE(a, ERR_INVALID_REQUEST, "The mirror has failed over.");
    }
    if (a->mirror->state < METADATA_MIRROR_STOPPING) {
        TRY(check_no_failure(a));
        struct metadata_mirror *mirror = begin_stop(a, METADATA_MIRROR_PROMOTING);
        mirror->allows_active_groups = a->request->allow_active_groups;
        mirror->may_have_frozen = true;
    }
    return ERR_NONE;
}

/* Does the checkpoint's promise hold for all that the mirror is to copy? */
static enum err check_complete(struct alter *a)
{
    const struct metadata_image *image = a->in->image;
    struct metadata_mirror_checkpoint checkpoint = metadata_mirror_checkpoint(image, a->mirror->id);
    struct metadata_iter it = metadata_mirrored_topics(image);
    int32_t missing = checkpoint.topic_count;
    if (checkpoint.time_ms < 0) {
        ADD_REASON(a, "The mirror has no checkpoint.");
    }
    for (const struct metadata_mirrored_topic *t;
         (t = metadata_mirrored_topic_next(&it, a->mirror->id)) != NULL; missing--) {
        struct slice name = metadata_topic_by_id(image, t->topic_id)->name;
        bool is_whole = t->is_covered && !decide_mirror_failures(image, t->topic_id).any;
        if (!is_whole && !report_failure(a, t->topic_id)) {
            ADD_REASON(a, "The copy of topic %.*s is incomplete.", SLICE_ARG(name));
        }
    }
    if (missing > 0) {
        ADD_REASON(a, "%d of the source's topics are missing here.", missing);
    }
    return check_reasons(a);
}

static enum err fail_over(struct alter *a)
{
    if (a->mirror->state >= METADATA_MIRROR_STOPPING) {
        return ERR_NONE;
    }
    if (a->request->margin < 0 || a->request->margin > MARGIN_MAX) {
        return REFUSE(a, ERR_INVALID_REQUEST, "The margin is 0 to %d offsets.", MARGIN_MAX);
    }
    if (!a->request->accept_loss) {
        TRY(check_complete(a));
    }
    struct metadata_mirror *mirror = begin_stop(a, METADATA_MIRROR_STOPPING);
    mirror->is_failover = true;
    mirror->margin = a->request->margin;
    return ERR_NONE;
}

static enum err delete_mirror(struct alter *a)
{
    struct metadata_iter it = metadata_mirrored_topics(a->in->image);
    if (a->mirror->state != METADATA_MIRROR_STOPPED &&
        metadata_mirrored_topic_next(&it, a->mirror->id) != NULL) {
        return REFUSE(
            a, ERR_INVALID_REQUEST,
            "The mirror is %s. Promote it, fail it over, or pause it and delete its topics.",
            metadata_mirror_state_name(a->mirror->state));
    }
    enter(a, METADATA_MIRROR_DELETED)->client_settings = slice_str("");
    return ERR_NONE;
}

/* Of one mirror's requests the newest version counts. A topic stays with the mirror that has frozen
 * it, and a THAW leaves its version even if it overtakes the FREEZE. */
static enum err set_frozen(struct alter *a, struct metadata_mirrored_topic t, bool freezes)
{
    const struct wire_alter_mirror_request *request = a->request;
    bool is_operator = uuid_is_zero(request->mirror_id);
    bool is_newer = uuid_eq(t.frozen_by, request->mirror_id) ? request->version > t.frozen_version
                                                             : !t.is_frozen;
    if (freezes && t.is_frozen && !uuid_eq(t.frozen_by, request->mirror_id)) {
        return REFUSE(
            a, ERR_INVALID_REQUEST,
            "The promotion of another mirror has frozen topic %.*s: see craft mirror thaw.",
            SLICE_ARG(metadata_topic_by_id(a->in->image, t.topic_id)->name));
    }
    if (is_operator ? t.is_frozen == freezes : !is_newer) {
        return ERR_NONE;
    }
    t.is_frozen = freezes;
    t.frozen_by = is_operator ? t.frozen_by : request->mirror_id;
    t.frozen_version = is_operator ? t.frozen_version : request->version;
    decision_add(a->out, METADATA_RECORD_MIRRORED_TOPIC)->mirrored_topic = t;
    return ERR_NONE;
}

static enum err freeze_or_thaw(struct alter *a)
{
    const struct wire_alter_mirror_request *request = a->request;
    bool freezes = request->action == WIRE_MIRROR_FREEZE;
    enum err e = enable_feature(a);
    if (e != ERR_NONE && (freezes || metadata_feature_level(
                                         a->in->image, slice_str(METADATA_MIRROR_FEATURE)) == 0)) {
        return freezes ? e : ERR_NONE;
    }
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct metadata_topic *topic =
            metadata_topic_by_name(a->in->image, request->topics[i]);
        if (topic != NULL && !metadata_topic_is_internal(topic->name)) {
            TRY(set_frozen(a, metadata_mirrored_topic(a->in->image, topic->id), freezes));
        }
    }
    return ERR_NONE;
}

/* ---- the request ---- */

enum { NO_MIRROR = -1 };

static const struct {
    enum err (*decide)(struct alter *a);
    int32_t last_state; /* it is refused in later ones */
} actions[WIRE_MIRROR_ACTIONS] = {
    [WIRE_MIRROR_CREATE] = {create, NO_MIRROR},
    [WIRE_MIRROR_UPDATE] = {update, METADATA_MIRROR_STOPPED},
    [WIRE_MIRROR_PAUSE] = {pause_copying, METADATA_MIRROR_PAUSED},
    [WIRE_MIRROR_RESUME] = {resume, METADATA_MIRROR_PROMOTING},
    [WIRE_MIRROR_RECOPY] = {recopy, METADATA_MIRROR_PROMOTING},
    [WIRE_MIRROR_PROMOTE] = {promote, METADATA_MIRROR_STOPPED},
    [WIRE_MIRROR_FAILOVER] = {fail_over, METADATA_MIRROR_STOPPED},
    [WIRE_MIRROR_DELETE] = {delete_mirror, METADATA_MIRROR_STOPPED},
    [WIRE_MIRROR_FREEZE] = {freeze_or_thaw, NO_MIRROR},
    [WIRE_MIRROR_THAW] = {freeze_or_thaw, NO_MIRROR},
};

static enum err alter(struct alter *a)
{
    uint8_t action = (uint8_t)a->request->action;
    if (action >= WIRE_MIRROR_ACTIONS) {
        return REFUSE(a, ERR_INVALID_REQUEST, "There is no action %d.", action);
    }
    if (actions[action].last_state != NO_MIRROR) {
        if (a->mirror == NULL) {
            return REFUSE(a, ERR_RESOURCE_NOT_FOUND, "There is no mirror %.*s.",
                          SLICE_ARG(a->request->name));
        }
        if (a->mirror->state > actions[action].last_state) {
            return REFUSE(a, ERR_INVALID_REQUEST, "The mirror is %s.",
                          metadata_mirror_state_name(a->mirror->state));
        }
    }
    return actions[action].decide(a);
}

void decide_alter_mirror(const struct decide_input *in, const struct decide_quorum *quorum,
                         int64_t now_ms, const struct wire_alter_mirror_request *request,
                         struct decision *out)
{
    struct alter a = {.in = in,
                      .quorum = quorum,
                      .request = request,
                      .mirror = metadata_mirror_by_name(in->image, request->name),
                      .now_ms = now_ms,
                      .out = out};
    decision_atomic_begin(out);
    enum err e = alter(&a);
    decision_atomic_end(out);
    if (e != ERR_NONE || request->validate_only) {
        decision_cut(out, 0);
    }
    struct wire_alter_mirror_response *response =
        ARENA_NEW(in->arena, struct wire_alter_mirror_response);
    *response =
        (struct wire_alter_mirror_response){.error_code = err_wire(e),
                                            .error_message = e == ERR_NONE ? SLICE_NULL : a.why,
                                            .reasons = a.reasons,
                                            .reasons_count = a.reason_count};
    out->response = response;
}
