/* See setting.h. */
#include "broker/replica/log/setting.h"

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

bool replica_has_flush_messages(const struct replica *r)
{
    return replica_log_setting(r, "flush.messages") < INT64_MAX;
}
