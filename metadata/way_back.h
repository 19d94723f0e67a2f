/* What the metadata say about a cluster that was copied from ZooKeeper and may be given back. */
#ifndef METADATA_WAY_BACK_H
#define METADATA_WAY_BACK_H

#include "metadata/image/image.h"

/* Are the features still off that no release on ZooKeeper can read? A copy begins so, and raising
 * one of them gives up the way back. */
bool metadata_way_back_is_open(const struct metadata_image *image);

/* Has the broker not served its replica since the copy? The copy marks every replica's directory as
 * MIGRATING (KIP-858); a broker assigns the real one when it is unfenced for the first time. */
bool metadata_replica_is_migrating(const struct metadata_image *image,
                                   const struct metadata_partition *partition, int32_t broker_id);

#endif
