/* Settings of one consumer group. */
#include <stdlib.h>

#include "broker/group/consumer/consumer.h"
#include "metadata/image/image.h"

/* The group's own value, within what the broker allows; without one the broker's. */
static int32_t setting_of(const struct consumer_group *cg, const char *name, int32_t otherwise,
                          int32_t low, int32_t high)
{
    const struct metadata_image *image = cg->group->shard->image;
    struct slice text = image == NULL ? SLICE_NULL
                                      : metadata_config_get(image, METADATA_CONFIG_GROUP,
                                                            cg->group->id, slice_str(name));
    if (slice_is_null(text)) {
        return otherwise;
    }
    char *copy = slice_dup_str(text); /* the controller has checked that it is a number */
    long long value = strtoll(copy, NULL, 10);
    mem_free(copy);
    return (int32_t)max_i64(low, min_i64(value, high));
}

int32_t consumer_group_session_timeout(const struct consumer_group *cg)
{
    const struct group_config *config = &cg->group->shard->config;
    return setting_of(cg, "consumer.session.timeout.ms", config->consumer_session_timeout_ms,
                      config->consumer_min_session_timeout_ms,
                      config->consumer_max_session_timeout_ms);
}

int32_t consumer_group_heartbeat_interval(const struct consumer_group *cg)
{
    const struct group_config *config = &cg->group->shard->config;
    return setting_of(cg, "consumer.heartbeat.interval.ms", config->consumer_heartbeat_interval_ms,
                      config->consumer_min_heartbeat_interval_ms,
                      config->consumer_max_heartbeat_interval_ms);
}
