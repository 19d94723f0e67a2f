/* The feature levels that a node has registered as supported. */
#ifndef METADATA_FEATURES_RANGES_H
#define METADATA_FEATURES_RANGES_H

#include "metadata/record/record.h"

/* Level 0 is always supported, also by a node that does not know the feature. */
bool metadata_ranges_contain(struct metadata_feature_ranges ranges, struct slice name,
                             int16_t level);

#endif
