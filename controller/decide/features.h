/* Feature levels (KIP-584) that the cluster has finalized; what a release supports is in
 * metadata/features/supported.h. */
#ifndef CONTROLLER_DECIDE_FEATURES_H
#define CONTROLLER_DECIDE_FEATURES_H

#include "controller/decide/decision.h"
#include "controller/decide/quorum.h"
#include "metadata/record/format.h"
#include "proto/kafka/messages.h"

/* Is every finalized level inside the given ranges? A feature that is not among them counts as
 * 0..0. Errors: ERR_UNSUPPORTED_VERSION. */
enum err MUST_USE decide_features_check(const struct decide_input *in,
                                        struct metadata_feature_ranges ranges, struct slice *why);

/* Can every node have METADATA_REMOTE_FEATURE raised? Errors: ERR_INVALID_UPDATE_VERSION. */
enum err MUST_USE decide_features_check_remote(const struct decide_input *in,
                                               const struct decide_quorum *quorum, int16_t level,
                                               struct slice *why);

/* Can METADATA_MIRROR_FEATURE have that level? The same errors. */
enum err MUST_USE decide_features_check_mirror(const struct decide_input *in,
                                               const struct decide_quorum *quorum, int16_t level,
                                               struct slice *why);

/* UpdateFeatures. Versions 0 and 1 answer each feature by itself, version 2 takes all or none.
 * Errors: INVALID_REQUEST, INVALID_UPDATE_VERSION. */
void decide_update_features(const struct decide_input *in, const struct decide_quorum *quorum,
                            const struct wire_update_features_request *request,
                            struct decision *out);

#endif
