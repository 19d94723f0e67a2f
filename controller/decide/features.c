/* Feature levels; see features.h. */
#include "controller/decide/features.h"

#include "controller/decide/elr.h"
#include "controller/decide/encoding.h"
#include "metadata/defaults.h"
#include "metadata/features/ranges.h"
#include "metadata/way_back.h"
#include "metadata/mirror.h"

enum { UPGRADE = 1, SAFE_DOWNGRADE = 2, UNSAFE_DOWNGRADE = 3 };
enum { ALL_OR_NONE = 2 };

/* Far more than there are features; keeps the search for repeated ones short. */
enum { UPDATES_MAX = 100 };

enum err decide_features_check(const struct decide_input *in, struct metadata_feature_ranges ranges,
                               struct slice *why)
{
    struct metadata_iter it = metadata_features(in->image);
    const struct metadata_feature *feature;
    while ((feature = metadata_feature_next(&it)) != NULL) {
        int16_t level = feature->level;
        if (level > 0 && slice_eq_str(feature->name, METADATA_REMOTE_FEATURE)) {
            level = METADATA_REMOTE_LEVEL_HOLDS; /* a node without it would ignore holds */
        }
        if (!metadata_ranges_contain(ranges, feature->name, level)) {
            *why = decide_text(in->arena,
                               "the node does not support version %d of feature %.*s, which is "
                               "finalized",
                               level, SLICE_ARG(feature->name));
            return ERR_UNSUPPORTED_VERSION;
        }
    }
    return ERR_NONE;
}

/* Every registered broker, and every controller that is present, must support the level. */
static enum err check_nodes(const struct decide_input *in, const struct decide_quorum *quorum,
                            struct slice name, int16_t level, struct slice *why)
{
    struct metadata_iter it = metadata_brokers(in->image);
    const struct metadata_broker *broker;
    while ((broker = metadata_broker_next(&it)) != NULL) {
        bool is_exempt = slice_eq_str(name, METADATA_KRAFT_FEATURE) &&
                         metadata_broker_is_on_zookeeper(in->image, broker->id); /* no observer */
        if (!is_exempt && !metadata_ranges_contain(broker->features, name, level)) {
            *why = decide_text(in->arena, "Broker %d does not support version %d of feature %.*s.",
                               broker->id, level, SLICE_ARG(name));
            return ERR_INVALID_UPDATE_VERSION;
        }
    }
    it = metadata_controllers(in->image);
    const struct metadata_controller *controller;
    while ((controller = metadata_controller_next(&it)) != NULL) {
        if (decide_controller_is_present(in, quorum, controller->record.controller_id) &&
            !metadata_ranges_contain(controller->record.features, name, level)) {
            *why =
                decide_text(in->arena, "Controller %d does not support version %d of feature %.*s.",
                            controller->record.controller_id, level, SLICE_ARG(name));
            return ERR_INVALID_UPDATE_VERSION;
        }
    }
    return ERR_NONE;
}

/* Does the metadata hold anything that nodes of the lower level would not understand? */
static enum err check_downgrade(const struct decide_input *in, int16_t level, int8_t type,
                                struct slice *why)
{
    if (type == UNSAFE_DOWNGRADE) {
        *why = slice_str("Unsafe metadata downgrade is not supported in this version.");
        return ERR_INVALID_UPDATE_VERSION;
    }
    struct metadata_snapshot *snapshot = metadata_snapshot_begin(in->image);
    struct metadata_record record;
    enum err e = ERR_NONE;
    while (e == ERR_NONE && metadata_snapshot_next(snapshot, &record)) {
        int16_t needed = decide_level_of(in->image, &record);
        if (needed > level) {
            *why = decide_text(in->arena,
                               "Refusing to perform the requested downgrade because it might "
                               "delete metadata information: a %s needs level %d.",
                               metadata_record_type_name(record.type), needed);
            e = ERR_INVALID_UPDATE_VERSION;
        }
    }
    metadata_snapshot_end(snapshot);
    return e;
}

/* Who votes and has not registered may be of any release. */
static enum err check_voters_known(const struct decide_input *in,
                                   const struct decide_quorum *quorum, int16_t level,
                                   struct slice *why)
{
    bool can_register = decide_has(in->image, METADATA_RECORD_REGISTER_CONTROLLER);
    for (int i = 0; i < quorum->voter_count && level > 0 && can_register; i++) {
        int32_t id = quorum->voters[i];
        if (id != in->node_id && metadata_controller(in->image, id) == NULL) {
            *why = decide_text(in->arena,
                               "Controller %d has not registered, and may not support this "
                               "feature.",
                               id);
            return ERR_INVALID_UPDATE_VERSION;
        }
    }
    return ERR_NONE;
}

/* Does this controller know the level? What it does not know is at level 0. */
static enum err check_range(const struct decide_input *in, struct slice name, int16_t level,
                            struct slice *why)
{
    const struct metadata_supported_feature *row = metadata_supported_find(in->supported, name);
    if (row == NULL && level != 0) {
        *why = decide_text(in->arena,
                           "Invalid update version %d for feature %.*s. Controller %d does not "
                           "support this feature.",
                           level, SLICE_ARG(name), in->node_id);
        return ERR_INVALID_UPDATE_VERSION;
    }
    if (row != NULL && (level < row->min || level > row->max)) {
        *why = decide_text(in->arena,
                           "Invalid update version %d for feature %.*s. Controller %d supports "
                           "versions %d-%d.",
                           level, SLICE_ARG(name), in->node_id, row->min, row->max);
        return ERR_INVALID_UPDATE_VERSION;
    }
    return ERR_NONE;
}

enum err decide_features_check_remote(const struct decide_input *in,
                                      const struct decide_quorum *quorum, int16_t level,
                                      struct slice *why)
{
    struct slice name = slice_str(METADATA_REMOTE_FEATURE);
    if (metadata_format_encoding(in->image) == METADATA_ENCODING_KAFKA) {
        *why = slice_str(METADATA_REMOTE_FEATURE
                         " 1 needs " METADATA_ENCODING_FEATURE
                         " 1: nodes of Apache Kafka cannot read records from the object store.");
        return ERR_INVALID_UPDATE_VERSION;
    }
    if (!decide_has(in->image, METADATA_RECORD_ARCHIVE)) {
        *why = decide_text(in->arena, METADATA_REMOTE_FEATURE " 1 needs metadata.version %d (%s).",
                           METADATA_LEVEL_3_7_IV0, metadata_level_name(METADATA_LEVEL_3_7_IV0));
        return ERR_INVALID_UPDATE_VERSION;
    }
    TRY(check_range(in, name, level, why));
    TRY(check_nodes(in, quorum, name, METADATA_REMOTE_LEVEL_HOLDS, why));
    return check_voters_known(in, quorum, level, why);
}

static enum err check_remote(const struct decide_input *in, const struct decide_quorum *quorum,
                             int16_t level, struct slice *why)
{
    if (level > metadata_feature_level(in->image, slice_str(METADATA_REMOTE_FEATURE))) {
        return decide_features_check_remote(in, quorum, level, why);
    }
    if (metadata_archive(in->image) != NULL) {
        *why = slice_str("Can't downgrade the version of this feature: the cluster has an archive "
                         "in an object store, which older releases cannot read.");
        return ERR_INVALID_UPDATE_VERSION;
    }
    return ERR_NONE;
}

enum err decide_features_check_mirror(const struct decide_input *in,
                                      const struct decide_quorum *quorum, int16_t level,
                                      struct slice *why)
{
    struct slice name = slice_str(METADATA_MIRROR_FEATURE);
    struct metadata_iter it = metadata_mirrors(in->image);
    if (level == 0 && metadata_mirror_entry_next(&it) != NULL) {
        *why = slice_str("Can't downgrade the version of this feature: the cluster has a mirror, "
                         "or a topic that was part of one.");
        return ERR_INVALID_UPDATE_VERSION;
    }
    if (level > 0 && (metadata_format_encoding(in->image) == METADATA_ENCODING_KAFKA ||
                      !decide_has(in->image, METADATA_RECORD_MIRROR))) {
        *why = decide_text(in->arena,
                           METADATA_MIRROR_FEATURE " 1 needs " METADATA_ENCODING_FEATURE
                                                   " 1 and metadata.version %d (%s).",
                           METADATA_LEVEL_3_7_IV0, metadata_level_name(METADATA_LEVEL_3_7_IV0));
        return ERR_INVALID_UPDATE_VERSION;
    }
    TRY(check_range(in, name, level, why));
    TRY(check_nodes(in, quorum, name, level, why));
    return check_voters_known(in, quorum, level, why);
}

struct update {
    const struct decide_input *in;
    const struct decide_quorum *quorum;
    const struct wire_update_features_request *request;
    struct decision *out;
    bool raises_encoding;
};

/* The level of a feature when the whole request is carried out, `now` if it is not in there. Before
 * version 2 one update may be carried out and another refused, so each must be possible alone. */
static int16_t proposed(const struct update *u, const char *feature, int16_t now)
{
    bool all_or_none = u->in->api_version >= ALL_OR_NONE;
    for (int32_t i = 0; all_or_none && i < u->request->feature_updates_count; i++) {
        if (slice_eq_str(u->request->feature_updates[i].feature, feature)) {
            return u->request->feature_updates[i].max_version_level;
        }
    }
    return now;
}

static int16_t proposed_level(const struct update *u)
{
    return proposed(u, METADATA_VERSION_FEATURE, decide_level(u->in->image));
}

/* Eligible replicas are written in fields that came with a level of metadata.version. */
static enum err check_elr(const struct update *u, int16_t elr, struct slice *why)
{
    if (elr == 0 || proposed_level(u) >= METADATA_LEVEL_4_0_IV1) {
        return ERR_NONE;
    }
    *why = decide_text(u->in->arena, METADATA_ELR_FEATURE " %d needs metadata.version %d (%s).",
                       elr, METADATA_LEVEL_4_0_IV1, metadata_level_name(METADATA_LEVEL_4_0_IV1));
    return ERR_INVALID_UPDATE_VERSION;
}

/* The minimum in effect changes between level 0 and the others, so who was eligible is so no
 * longer. */
static enum err update_defaults(const struct update *u, int16_t level, struct slice *why)
{
    int16_t encoding = metadata_format_encoding(u->in->image);
    if (level > 0 && proposed(u, METADATA_ENCODING_FEATURE, encoding) == METADATA_ENCODING_KAFKA) {
        *why =
            decide_text(u->in->arena,
                        METADATA_DEFAULTS_FEATURE " %d needs " METADATA_ENCODING_FEATURE
                                                  " 1: nodes of Apache Kafka have other defaults.",
                        level);
        return ERR_INVALID_UPDATE_VERSION;
    }
    if (decide_elr_enabled(u->in->image) &&
        (level > 0) != metadata_has_safe_defaults(u->in->image)) {
        decide_elr_clear(u->in, slice_str(""), u->out);
    }
    return ERR_NONE;
}

/* Below that level the feature goes with it. Whether partitions still need it has been checked. */
static void maybe_end_elr(const struct update *u, int16_t version)
{
    int16_t now = metadata_feature_level(u->in->image, slice_str(METADATA_ELR_FEATURE));
    if (version < METADATA_LEVEL_4_0_IV1 && proposed(u, METADATA_ELR_FEATURE, now) > 0) {
        decision_add(u->out, METADATA_RECORD_FEATURE_LEVEL)->feature_level =
            (struct metadata_feature_level){slice_str(METADATA_ELR_FEATURE), 0};
    }
}

/* Releases that know no higher level than the new one do not read voters from the log. */
static enum err check_voters(const struct update *u, int16_t level, struct slice *why)
{
    if (u->quorum->kraft_version == 0 || level >= METADATA_LEVEL_3_9_IV0) {
        return ERR_NONE;
    }
    *why =
        decide_text(u->in->arena,
                    "Invalid update version %d for feature metadata.version. kraft.version %d is "
                    "finalized, which needs metadata.version %d (%s), and has no way back.",
                    level, u->quorum->kraft_version, METADATA_LEVEL_3_9_IV0,
                    metadata_level_name(METADATA_LEVEL_3_9_IV0));
    return ERR_INVALID_UPDATE_VERSION;
}

/* Voters that are records stay records. */
static enum err update_kraft_version(const struct update *u, int16_t level, struct slice *why)
{
    if (level < u->quorum->kraft_version) {
        *why = slice_str("Can't downgrade the version of this feature: voters that are records of "
                         "the log stay records.");
        return ERR_INVALID_UPDATE_VERSION;
    }
    if (level == u->quorum->kraft_version) {
        return ERR_NONE;
    }
    if (proposed_level(u) < METADATA_LEVEL_3_9_IV0) {
        *why = decide_text(u->in->arena, "kraft.version %d needs metadata.version %d (%s).", level,
                           METADATA_LEVEL_3_9_IV0, metadata_level_name(METADATA_LEVEL_3_9_IV0));
        return ERR_INVALID_UPDATE_VERSION;
    }
    if (!slice_is_null(u->quorum->refusal)) {
        *why = decide_text(u->in->arena, "Invalid upgrade of kraft.version from %d to %d: %.*s.",
                           u->quorum->kraft_version, level, SLICE_ARG(u->quorum->refusal));
        return ERR_INVALID_UPDATE_VERSION;
    }
    u->out->kraft_version = level;
    /* The records that follow are the quorum's and Kafka's; this one can say who asked for them. */
    decision_add(u->out, METADATA_RECORD_NO_OP);
    return ERR_NONE;
}

/* Its record is the last of the old encoding, whatever else is in the request. */
static enum err update_encoding(struct update *u, int16_t level, struct slice *why)
{
    if (level == metadata_format_encoding(u->in->image)) {
        return ERR_NONE;
    }
    if (level == METADATA_ENCODING_KAFKA) {
        *why =
            slice_str("Can't downgrade the version of this feature: nodes of Apache Kafka cannot "
                      "come back to a cluster that has left its encoding.");
        return ERR_INVALID_UPDATE_VERSION;
    }
    TRY(decide_encoding_check(u->in, u->quorum, proposed_level(u), why));
    u->raises_encoding = true;
    return ERR_NONE;
}

static enum err check_direction(const struct decide_input *in, int8_t type, int16_t from,
                                int16_t to, struct slice *why)
{
    if (type != UPGRADE && type != SAFE_DOWNGRADE && type != UNSAFE_DOWNGRADE) {
        *why = decide_text(in->arena, "The controller does not support the given upgrade type.");
        return ERR_INVALID_REQUEST;
    }
    if (to < from && type == UPGRADE) {
        *why = decide_text(in->arena, "Can't downgrade the version of this feature without setting "
                                      "the upgrade type to either safe or unsafe downgrade.");
        return ERR_INVALID_UPDATE_VERSION;
    }
    if (to > from && type != UPGRADE) {
        *why = decide_text(in->arena, "Can't downgrade to a newer version.");
        return ERR_INVALID_UPDATE_VERSION;
    }
    return ERR_NONE;
}

static int16_t level_now(const struct update *u, struct slice feature)
{
    return slice_eq_str(feature, METADATA_KRAFT_FEATURE) ? u->quorum->kraft_version
           : slice_eq_str(feature, METADATA_ENCODING_FEATURE)
               ? metadata_format_encoding(u->in->image)
               : metadata_feature_level(u->in->image, feature);
}

/* Level 0 would look like an open way back, although the logs have what Apache Kafka cannot read.
 */
static enum err check_way_back(const struct update *u, struct slice feature, int16_t level,
                               struct slice *why)
{
    if (slice_eq_str(feature, METADATA_VERSION_FEATURE) && level < METADATA_LEVEL_4_0_IV1) {
        feature = slice_str(METADATA_ELR_FEATURE); /* see maybe_end_elr() */
        level = 0;
    }
    if (level > 0 || level_now(u, feature) == 0 || !metadata_feature_ends_way_back(feature) ||
        !metadata_awaits_finalize(u->in->image)) {
        return ERR_NONE;
    }
    *why = decide_text(u->in->arena,
                       "Disabling %.*s does not reopen the way back to ZooKeeper. Run craft "
                       "migrate finalize first.",
                       SLICE_ARG(feature));
    return ERR_INVALID_UPDATE_VERSION;
}

static enum err update_one(struct update *u,
                           const struct wire_update_features_request_feature_updates *update,
                           struct slice *why)
{
    const struct decide_input *in = u->in;
    int16_t level = update->max_version_level;
    int8_t type = update->upgrade_type;
    if (in->api_version == 0) {
        type = update->allow_downgrade ? SAFE_DOWNGRADE : UPGRADE;
    }
    int16_t now = level_now(u, update->feature);
    TRY(check_range(in, update->feature, level, why));
    TRY(check_direction(in, type, now, level, why));
    TRY(check_way_back(u, update->feature, level, why));
    if (slice_eq_str(update->feature, METADATA_ENCODING_FEATURE)) {
        return update_encoding(u, level, why);
    }
    TRY(check_nodes(in, u->quorum, update->feature, level, why));
    if (slice_eq_str(update->feature, METADATA_KRAFT_FEATURE)) {
        return update_kraft_version(u, level, why);
    }
    TRY(level == now ? ERR_NONE : check_voters_known(in, u->quorum, level, why));
    if (level < now && slice_eq_str(update->feature, METADATA_VERSION_FEATURE)) {
        TRY(check_voters(u, level, why));
        TRY(check_downgrade(in, level, type, why));
        maybe_end_elr(u, level);
    }
    if (level != now && slice_eq_str(update->feature, METADATA_REMOTE_FEATURE)) {
        TRY(check_remote(in, u->quorum, level, why));
    }
    if (level != now && slice_eq_str(update->feature, METADATA_MIRROR_FEATURE)) {
        TRY(decide_features_check_mirror(in, u->quorum, level, why));
    }
    if (slice_eq_str(update->feature, METADATA_DEFAULTS_FEATURE)) {
        TRY(update_defaults(u, level, why));
    }
    bool of_elr = slice_eq_str(update->feature, METADATA_ELR_FEATURE);
    TRY(of_elr ? check_elr(u, level, why) : ERR_NONE);
    if (level != now) {
        decision_add(u->out, METADATA_RECORD_FEATURE_LEVEL)->feature_level =
            (struct metadata_feature_level){update->feature, level};
    }
    if (of_elr) {
        decide_elr_begin(in, u->out);
    }
    return ERR_NONE;
}

static bool is_repeated(const struct wire_update_features_request *request, size_t at)
{
    for (size_t i = 0; i < (size_t)request->feature_updates_count; i++) {
        if (i != at &&
            slice_eq(request->feature_updates[i].feature, request->feature_updates[at].feature)) {
            return true;
        }
    }
    return false;
}

/* The first error, and every reason: who mends one should not be told the next one only then. */
static void refuse_all(const struct decide_input *in,
                       struct wire_update_features_response *response, enum err e, struct slice why)
{
    if (response->error_code == 0) {
        response->error_code = err_wire(e);
        response->error_message = why;
        return;
    }
    response->error_message =
        decide_text(in->arena, "%.*s %.*s", SLICE_ARG(response->error_message), SLICE_ARG(why));
}

void decide_update_features(const struct decide_input *in, const struct decide_quorum *quorum,
                            const struct wire_update_features_request *request,
                            struct decision *out)
{
    size_t count = (size_t)max_i64(request->feature_updates_count, 0);
    struct wire_update_features_response *response =
        ARENA_NEW(in->arena, struct wire_update_features_response);
    response->results = ARENA_ARRAY(in->arena, count, struct wire_update_features_response_results);
    out->response = response;
    if (count > UPDATES_MAX) {
        response->error_code = err_wire(ERR_INVALID_REQUEST);
        response->error_message = slice_str("The request names too many features.");
        return;
    }
    struct update u = {in, quorum, request, out, false};
    decision_atomic_begin(out);
    for (size_t i = 0; i < count; i++) {
        struct wire_update_features_response_results *result = &response->results[i];
        struct slice why = SLICE_NULL;
        enum err e = ERR_INVALID_REQUEST;
        if (is_repeated(request, i)) {
            why = slice_str("The feature is in the request more than once.");
        } else {
            e = update_one(&u, &request->feature_updates[i], &why);
        }
        result->feature = request->feature_updates[i].feature;
        result->error_code = err_wire(e);
        result->error_message = why;
        if (e != ERR_NONE && in->api_version >= ALL_OR_NONE) {
            refuse_all(in, response, e, why);
        }
    }
    if (u.raises_encoding) {
        decision_add(out, METADATA_RECORD_FEATURE_LEVEL)->feature_level =
            (struct metadata_feature_level){slice_str(METADATA_ENCODING_FEATURE),
                                            METADATA_ENCODING_OURS};
    }
    decision_atomic_end(out);
    response->results_count = in->api_version >= ALL_OR_NONE ? 0 : (int32_t)count;
    if (response->error_code != 0 || request->validate_only) {
        decision_cut(out, 0);
        out->kraft_version = 0;
    }
}
