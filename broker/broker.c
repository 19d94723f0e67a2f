/* What all rooms of a broker ask of it. */
#include "broker/broker.h"

#include "metadata/topic_name.h"

bool broker_topic_is_internal(struct slice name)
{
    return metadata_topic_is_internal(name);
}

struct settings_view broker_settings_view(const struct broker *broker)
{
    return (struct settings_view){
        .settings = broker->given, .image = broker->image, .broker_id = broker->id};
}

const struct metadata_endpoint *broker_endpoint(const struct broker *broker, int32_t id,
                                                struct slice listener)
{
    const struct metadata_broker *known = metadata_broker(broker->image, id);
    return known == NULL ? NULL : metadata_endpoint_find(known->endpoints, listener);
}
