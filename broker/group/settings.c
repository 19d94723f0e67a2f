/* The settings in effect for one group. */
#include "broker/group/private.h"
#include "metadata/settings/group.h"

struct settings_view group_settings_view(const struct group_shard *shard)
{
    return (struct settings_view){.settings = shard->config.settings,
                                  .image = shard->image,
                                  .broker_id = shard->config.broker_id};
}

int32_t group_setting(const struct group *g, const char *name)
{
    struct settings_view view = group_settings_view(g->shard);
    return settings_group_int(&view, g->id, name);
}
