/* What a share partition takes from the metadata: its leader and its group's settings. */
#include "broker/queues/private.h"
#include "broker/replica/log/start.h"
#include "broker/replica/log/txn.h"
#include "metadata/defaults.h"
#include "metadata/features/supported.h"
#include "metadata/settings/group.h"
#include "metadata/settings/rows.h"

enum { LEVEL_QUEUES = 1, LEVEL_DEAD_LETTERS = 2 };

static int level_of(const struct broker *broker)
{
    return metadata_feature_level(broker->image, slice_str(METADATA_SHARE_FEATURE));
}

bool broker_queues_are_on(const struct broker *broker)
{
    return level_of(broker) >= LEVEL_QUEUES;
}

enum err queue_leader(struct broker *broker, const struct share_key *key, struct replica **out)
{
    TRY(broker_replica_find_id(broker, key->topic_id, key->partition, out));
    return replica_check_leader(*out, -1);
}

/* Another broker may have led in between, so a new epoch ends it even if this one still leads. */
enum err queue_partition_leader(const struct queue_partition *p, struct replica **out)
{
    TRY(queue_leader(p->queues->broker, &p->key, out));
    bool serves =
        (*out)->part.state.leader_epoch == p->leader_epoch && !replica_start_is_awaited(*out);
    return serves ? ERR_NONE : ERR_NOT_LEADER_OR_FOLLOWER;
}

const char *queue_letter_topic(const struct queue_partition *p, struct arena *arena)
{
    struct settings_view view = broker_settings_view(p->queues->broker);
    const char *name =
        settings_group_str(&view, p->key.group, "errors.deadletterqueue.topic.name", arena);
    bool is_on = level_of(p->queues->broker) >= LEVEL_DEAD_LETTERS;
    struct slice trimmed = settings_trim(slice_str(name == NULL ? "" : name));
    return is_on && trimmed.len > 0 ? arena_str(arena, trimmed) : NULL;
}

void queue_partition_configure(struct queue_partition *p)
{
    const struct broker *broker = p->queues->broker;
    if (p->settings_offset == metadata_image_offset(broker->image)) {
        return;
    }
    p->settings_offset = metadata_image_offset(broker->image);
    struct settings_view view = broker_settings_view(broker);
    struct slice group = p->key.group;
    struct arena arena = {0};
    struct share_rules rules = {
        .lock_ms = settings_group_int(&view, group, "share.record.lock.duration.ms"),
        .delivery_limit = settings_group_int(&view, group, "share.delivery.count.limit"),
        .locks_max = settings_group_int(&view, group, "share.partition.max.record.locks"),
        .backoff_ms = settings_group_int(&view, group, "craft.share.redelivery.backoff.ms"),
        .backoff_max_ms = settings_group_int(&view, group, "craft.share.redelivery.backoff.max.ms"),
        .may_renew = settings_group_bool(&view, group, "share.renew.acknowledge.enable"),
        .dead_letters = queue_letter_topic(p, &arena) != NULL};
    rules.retries =
        metadata_has_safe_defaults(broker->image) && !rules.dead_letters &&
        settings_group_effective(&view, group, "share.delivery.count.limit", &arena).source ==
            SETTINGS_SOURCE_DEFAULT;
    share_window_configure(&p->window, &rules);
    const char *isolation = settings_group_str(&view, group, "share.isolation.level", &arena);
    p->read_committed = settings_list_has(slice_str(isolation), "read_committed");
    arena_fini(&arena);
}

int64_t queue_partition_end(const struct queue_partition *p, struct replica *r)
{
    return p->read_committed ? replica_last_stable_offset(r) : r->part.high_watermark;
}
