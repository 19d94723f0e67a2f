/* What the default factor (metadata/defaults.h) will be, as far as a survey shows it. */
#include "base/text.h"
#include "health/outlook.h"
#include "health/private.h"
#include "metadata/defaults.h"
#include "metadata/settings/rows.h"

/* 0: the broker's file does not set a positive one. */
static int64_t set_factor(const struct health_broker *broker, const char *name)
{
    struct health_setting setting = health_setting_of(broker->settings, name);
    return setting.source == SETTINGS_SOURCE_DEFAULT
               ? 0
               : max_i64(text_digits(setting.value, INT32_MAX), 0);
}

static bool is_cordoned(const struct health_broker *broker, struct arena *arena)
{
    struct slice cordoned = health_setting_of(broker->settings, "cordoned.log.dirs").value;
    bool has_all = broker->dirs != NULL && broker->dirs->results_count > 0;
    for (int32_t i = 0; has_all && i < broker->dirs->results_count; i++) {
        has_all = settings_list_has(cordoned, arena_str(arena, broker->dirs->results[i].log_dir));
    }
    return has_all || settings_list_has(cordoned, "*");
}

/* A broker that is known only as a replica is not registered. */
static size_t count_usable(const struct health_facts *facts, struct arena *arena)
{
    struct slice drained = slice_str("");
    for (size_t i = 0; i < facts->broker_count && drained.len == 0; i++) {
        drained = health_setting_of(facts->brokers[i].settings, "craft.drained.brokers").value;
    }
    size_t count = 0;
    for (size_t i = 0; i < facts->broker_count; i++) {
        const struct health_broker *broker = &facts->brokers[i];
        count += broker->error != ERR_NOT_FOUND && !is_cordoned(broker, arena) &&
                 !settings_list_has(drained, arena_printf(arena, "%" PRId32, broker->id));
    }
    return count;
}

const char *health_foresee_refusal(const struct health_facts *facts, struct arena *arena)
{
    if (health_controller_setting(facts, facts->quorum.leader_id, "default.replication.factor")
            .source != SETTINGS_SOURCE_DEFAULT) {
        return NULL;
    }
    size_t widest = 0;
    for (size_t i = 0; i < facts->partition_count; i++) {
        const struct health_partition *p = &facts->partitions[i];
        size_t target = p->target.count > 0 ? p->target.count : p->replicas.count;
        widest = max_size(widest, min_size(p->replicas.count, target));
    }
    bool is_new = !health_has_topic(facts, "__consumer_offsets") && facts->source != NULL &&
                  health_hidden_partitions(facts) == NULL;
    size_t usable = count_usable(facts, arena);
    for (size_t i = 0; i < facts->broker_count; i++) {
        const struct health_broker *broker = &facts->brokers[i];
        struct metadata_size expected = metadata_size_expected_by((struct metadata_size_facts){
            .offsets_factor = set_factor(broker, "offsets.topic.replication.factor"),
            .default_factor = set_factor(broker, "default.replication.factor"),
            .voters = facts->quorum.voter_count,
            .is_voter = health_find_voter(facts, broker->id) != NULL});
        struct metadata_size factor =
            metadata_size_rule(usable, widest, is_new ? expected : (struct metadata_size){0});
        if (broker->settings != NULL && (size_t)factor.brokers > usable) {
            return arena_printf(arena,
                                "new topics will be refused, unless the controllers set a default "
                                "factor: only %zu broker(s) can take replicas, and %s",
                                usable, metadata_size_explain(factor, arena));
        }
    }
    return NULL;
}
