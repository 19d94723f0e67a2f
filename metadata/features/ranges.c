/* See ranges.h. */
#include "metadata/features/ranges.h"

bool metadata_ranges_contain(struct metadata_feature_ranges ranges, struct slice name,
                             int16_t level)
{
    for (size_t i = 0; i < ranges.count; i++) {
        if (slice_cmp(ranges.items[i].name, name) == 0) {
            return level == 0 ||
                   (ranges.items[i].min_version <= level && level <= ranges.items[i].max_version);
        }
    }
    return level == 0;
}
