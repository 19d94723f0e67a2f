/* See way_back.h. */
#include "metadata/way_back.h"

#include "base/text.h"
#include "metadata/defaults.h"
#include "metadata/features/ranges.h"
#include "metadata/metadata.h"
#include "metadata/record/format.h"
#include "metadata/settings/rows.h"

static const char *const later_features[] = {METADATA_GROUP_FEATURE,   METADATA_TRANSACTION_FEATURE,
                                             METADATA_ELR_FEATURE,     METADATA_SHARE_FEATURE,
                                             METADATA_STREAMS_FEATURE, METADATA_MIRROR_FEATURE,
                                             METADATA_REMOTE_FEATURE,  METADATA_DEFAULTS_FEATURE};

bool metadata_way_back_is_open(const struct metadata_image *image)
{
    bool is_open = true;
    for (size_t i = 0; is_open && i < ARRAY_LEN(later_features); i++) {
        is_open = metadata_feature_level(image, slice_str(later_features[i])) == 0;
    }
    return is_open;
}

bool metadata_feature_ends_way_back(struct slice name)
{
    bool ends = false;
    for (size_t i = 0; i < ARRAY_LEN(later_features); i++) {
        ends |= slice_eq_str(name, later_features[i]);
    }
    return ends;
}

bool metadata_can_return_to_kafka(const struct metadata_image *image)
{
    return metadata_format_encoding(image) == METADATA_ENCODING_KAFKA ||
           (metadata_way_back_is_open(image) &&
            metadata_migration_stage(image) != METADATA_STAGE_FINALIZED);
}

bool metadata_awaits_finalize(const struct metadata_image *image)
{
    enum metadata_stage stage = metadata_migration_stage(image);
    return stage != METADATA_STAGE_NONE && stage != METADATA_STAGE_FINALIZED;
}

static bool could_have_defaults(const struct metadata_image *image)
{
    struct metadata_iter it = metadata_brokers(image);
    struct slice name = slice_str(METADATA_DEFAULTS_FEATURE);
    int16_t next = (int16_t)(metadata_feature_level(image, name) + 1);
    bool could = next <= METADATA_DEFAULTS_LEVEL_NEWEST;
    for (const struct metadata_broker *b; could && (b = metadata_broker_next(&it)) != NULL;) {
        could = metadata_ranges_contain(b->features, name, next);
    }
    return could;
}

const char *metadata_feature_kept_back(const struct metadata_image *image)
{
    if (could_have_defaults(image)) {
        return METADATA_DEFAULTS_FEATURE;
    }
    static const char *const names[] = {METADATA_ELR_FEATURE, METADATA_TRANSACTION_FEATURE};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (metadata_feature_level(image, slice_str(names[i])) <
            metadata_feature_default(names[i], METADATA_LEVEL_NEWEST)) {
            return names[i];
        }
    }
    return NULL;
}

bool metadata_replica_is_migrating(const struct metadata_image *image,
                                   const struct metadata_partition *partition, int32_t broker_id)
{
    /* Below that level no broker assigns directories. */
    return uuid_eq(metadata_directory_of(image, partition, broker_id), METADATA_DIR_MIGRATING) &&
           metadata_feature_level(image, slice_str(METADATA_VERSION_FEATURE)) >=
               METADATA_LEVEL_3_7_IV2 &&
           metadata_way_back_is_open(image);
}

int32_t metadata_leader_before_copy(const struct metadata_image *image,
                                    const struct metadata_partition *partition)
{
    struct metadata_ids known = metadata_last_known_elr(partition);
    bool counts = partition->leader == METADATA_NO_LEADER && known.count == 1 &&
                  metadata_ids_contain(metadata_isr(partition), known.items[0]) &&
                  metadata_replica_is_migrating(image, partition, known.items[0]);
    return counts ? known.items[0] : METADATA_NO_LEADER;
}

/* ---- the stage ---- */

#define RESOURCE "zookeeper"

static const char *const stage_names[] = {[METADATA_STAGE_COPIED] = "copied",
                                          [METADATA_STAGE_ROLLING_BACK] = "rolling back",
                                          [METADATA_STAGE_FINALIZED] = "finalized",
                                          [METADATA_STAGE_FOLLOWING] = "following",
                                          [METADATA_STAGE_TAKING_OVER] = "taking over",
                                          [METADATA_STAGE_TAKEN_OVER] = "taken over",
                                          [METADATA_STAGE_HANDING_BACK] = "handing back",
                                          [METADATA_STAGE_HANDED_BACK] = "handed back"};

static struct slice value_of(const struct metadata_image *image, const char *name)
{
    return metadata_config_get(image, METADATA_CONFIG_MIGRATION, slice_str(RESOURCE),
                               slice_str(name));
}

static struct metadata_record record_of(const char *name, struct slice value)
{
    return (struct metadata_record){.type = METADATA_RECORD_CONFIG,
                                    .config = {.resource_type = METADATA_CONFIG_MIGRATION,
                                               .resource_name = slice_str(RESOURCE),
                                               .name = slice_str(name),
                                               .value = value}};
}

const char *metadata_stage_name(enum metadata_stage stage)
{
    return (size_t)stage < ARRAY_LEN(stage_names) ? stage_names[stage] : NULL;
}

enum metadata_stage metadata_migration_stage(const struct metadata_image *image)
{
    struct slice name = value_of(image, "stage");
    for (size_t i = METADATA_STAGE_COPIED; name.len > 0 && i < ARRAY_LEN(stage_names); i++) {
        if (stage_names[i] != NULL && slice_eq_str(name, stage_names[i])) {
            return (enum metadata_stage)i;
        }
    }
    return METADATA_STAGE_NONE;
}

const char *metadata_migration_stage_name(const struct metadata_image *image)
{
    return stage_names[metadata_migration_stage(image)];
}

struct slice metadata_migration_attempt(const struct metadata_image *image)
{
    return value_of(image, "attempt");
}

struct metadata_record metadata_stage_record(enum metadata_stage stage)
{
    ASSERT(metadata_stage_name(stage) != NULL);
    return record_of("stage", slice_str(stage_names[stage]));
}

struct metadata_record metadata_attempt_record(struct slice attempt)
{
    return record_of("attempt", attempt);
}

int64_t metadata_migration_token(const struct metadata_image *image)
{
    struct slice text = value_of(image, "token");
    int64_t token;
    return text.len > 0 && text_signed(text, &token) ? token : 0;
}

struct metadata_record metadata_migration_token_record(int64_t token, struct arena *arena)
{
    return record_of("token", slice_str(arena_printf(arena, "%" PRId64, token)));
}

/* ---- a rolling migration ---- */

bool metadata_is_rolling(const struct metadata_image *image)
{
    return metadata_migration_stage(image) >= METADATA_STAGE_FOLLOWING;
}

bool metadata_follows_zookeeper(const struct metadata_image *image)
{
    enum metadata_stage stage = metadata_migration_stage(image);
    return stage >= METADATA_STAGE_FOLLOWING && stage != METADATA_STAGE_TAKEN_OVER;
}

bool metadata_broker_is_on_zookeeper(const struct metadata_image *image, int32_t broker_id)
{
    const struct metadata_broker *broker = metadata_broker(image, broker_id);
    return broker != NULL && broker->is_migrating_zk_broker && metadata_is_rolling(image);
}

int32_t metadata_kafka_controller(const struct metadata_image *image)
{
    struct slice value = value_of(image, "controller");
    int64_t id;
    return value.len > 0 && text_signed(value, &id) ? (int32_t)id : METADATA_NOT_COPIED;
}

struct metadata_record metadata_kafka_controller_record(int32_t broker_id, struct arena *arena)
{
    return record_of("controller", slice_str(arena_printf(arena, "%" PRId32, broker_id)));
}

bool metadata_has_private_topic_ids(const struct metadata_image *image)
{
    return metadata_is_rolling(image) && !slice_is_null(value_of(image, "topic.ids"));
}

struct metadata_record metadata_private_topic_ids_record(void)
{
    return record_of("topic.ids", slice_str("private"));
}

#define DELETIONS "deletions"

bool metadata_topic_is_being_deleted(const struct metadata_image *image, struct uuid id)
{
    const struct metadata_config_resource *all =
        metadata_config_resource(image, METADATA_CONFIG_MIGRATION, slice_str(DELETIONS));
    return all != NULL && metadata_follows_zookeeper(image) &&
           !slice_is_null(metadata_config_get(image, METADATA_CONFIG_MIGRATION,
                                              slice_str(DELETIONS), slice_str(uuid_text(id).text)));
}

struct metadata_record metadata_topic_deletion_record(struct uuid id, bool is_being_deleted,
                                                      struct arena *arena)
{
    return (struct metadata_record){
        .type = METADATA_RECORD_CONFIG,
        .config = {.resource_type = METADATA_CONFIG_MIGRATION,
                   .resource_name = slice_str(DELETIONS),
                   .name = arena_dup(arena, slice_str(uuid_text(id).text)),
                   .value = is_being_deleted ? slice_str("true") : SLICE_NULL}};
}

int32_t metadata_guard_epoch(const struct metadata_image *image)
{
    struct slice value = metadata_config_get(image, METADATA_CONFIG_MIGRATION, slice_str("guard"),
                                             slice_str("epoch"));
    int64_t epoch;
    return value.len > 0 && text_signed(value, &epoch) ? (int32_t)epoch : -1;
}

struct metadata_record metadata_guard_epoch_record(int32_t epoch, struct arena *arena)
{
    struct metadata_record record =
        record_of("epoch", slice_str(arena_printf(arena, "%" PRId32, epoch)));
    record.config.resource_name = slice_str("guard");
    return record;
}
