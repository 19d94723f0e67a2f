/* See way_back.h. */
#include "metadata/way_back.h"

#include "metadata/metadata.h"

bool metadata_way_back_is_open(const struct metadata_image *image)
{
    return metadata_feature_level(image, slice_str(METADATA_GROUP_FEATURE)) == 0 &&
           metadata_feature_level(image, slice_str(METADATA_TRANSACTION_FEATURE)) == 0 &&
           metadata_feature_level(image, slice_str(METADATA_ELR_FEATURE)) == 0;
}

bool metadata_replica_is_migrating(const struct metadata_image *image,
                                   const struct metadata_partition *partition, int32_t broker_id)
{
    /* Below that level no broker assigns directories. */
    return uuid_eq(metadata_directory_of(image, partition, broker_id), METADATA_DIR_MIGRATING) &&
           metadata_feature_level(image, slice_str(METADATA_VERSION_FEATURE)) >=
               METADATA_LEVEL_3_7_IV2 &&
           metadata_way_back_is_open(image);
}
