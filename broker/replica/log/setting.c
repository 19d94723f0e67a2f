/* See setting.h. */
#include "broker/replica/log/setting.h"

#include "broker/replica/replicas_private.h"

int64_t replica_log_setting(const struct replica *r, const char *name)
{
    struct settings_view view = broker_settings_view(r->broker);
    return settings_topic_long(&view, slice_str(r->topic), name);
}

bool replica_log_flag(const struct replica *r, const char *name)
{
    struct settings_view view = broker_settings_view(r->broker);
    return settings_topic_bool(&view, slice_str(r->topic), name);
}

int64_t replica_flush_messages(const struct replica *r)
{
    bool is_listed = map_get(&r->broker->replicas->listed_as_synced, MAP_KEY(r->key)) != NULL;
    return is_listed ? 1 : replica_log_setting(r, "flush.messages");
}

bool replica_has_flush_messages(const struct replica *r)
{
    return replica_flush_messages(r) < INT64_MAX;
}
