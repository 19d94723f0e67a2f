/* See deferral.h. */
#include "broker/replica/log/deferral.h"

#include "metadata/features/ranges.h"
#include "metadata/features/supported.h"
#include "metadata/remote.h"
#include "metadata/way_back.h"

/* A registration names no release. Holds came with the same one as this format of the journal. */
static bool has_older_broker(const struct metadata_image *image)
{
    struct metadata_iter it = metadata_brokers(image);
    const struct metadata_broker *broker;
    while ((broker = metadata_broker_next(&it)) != NULL) {
        if (!metadata_ranges_contain(broker->features, slice_str(METADATA_REMOTE_FEATURE),
                                     METADATA_REMOTE_LEVEL_HOLDS)) {
            return true;
        }
    }
    return false;
}

bool broker_may_defer_writes(const struct metadata_image *image)
{
    return !metadata_can_return_to_kafka(image) && !has_older_broker(image);
}
