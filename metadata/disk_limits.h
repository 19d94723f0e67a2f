/* How full a broker's disk may be: the limits that `craft doctor`, `craft rebalance`, a drain and
 * the balancer share. All are percentages of used space.
 *
 *     75   a plan puts no replica on a disk beyond this
 *     80   a relief ends here
 *     85   craft.balancer.disk.percent: doctor warns, and a plan moves replicas off the disk
 *     97   doctor reports an error, and a drain that has no other choice may go this far */
#ifndef METADATA_DISK_LIMITS_H
#define METADATA_DISK_LIMITS_H

#include "base/text.h"
#include "metadata/settings/rows.h"
#include "proto/kafka/messages.h"

#define METADATA_DISK_SETTING "craft.balancer.disk.percent"

enum {
    METADATA_DISK_DEFAULT_PERCENT = 85,
    METADATA_DISK_CRITICAL_PERCENT = 97,
    METADATA_DISK_NO_LIMIT = 100,
    METADATA_DISK_RELIEF_POINTS = 5, /* below the setting, like the next */
    METADATA_DISK_FILL_POINTS = 10,
};

/* Returns the limit in a broker's settings, or the default if they are NULL or lack it. */
static inline int64_t metadata_disk_limit(const struct wire_describe_configs_response_results *of)
{
    int64_t percent;
    for (int32_t i = 0; of != NULL && i < of->configs_count; i++) {
        if (slice_eq_str(of->configs[i].name, METADATA_DISK_SETTING) &&
            text_signed(of->configs[i].value, &percent) && percent > 0 && percent <= 100) {
            return percent;
        }
    }
    return METADATA_DISK_DEFAULT_PERCENT;
}

#endif
