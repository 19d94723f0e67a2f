/* Decisions about mirrors (metadata/mirror.h). The controller never reaches a source: brokers read
 * it, and report. */
#ifndef CONTROLLER_DECIDE_MIRRORS_H
#define CONTROLLER_DECIDE_MIRRORS_H

#include "controller/decide/features.h"
#include "metadata/mirror.h"
#include "proto/kafka/mirror.h"

/* AlterMirror: all of it or nothing. Repeating a request is harmless. The first mirror raises
 * METADATA_MIRROR_FEATURE; of `quorum` only the voters are read.
 * Errors: RESOURCE_NOT_FOUND, DUPLICATE_RESOURCE, INVALID_REQUEST (an option, or the mirror's
 * state), POLICY_VIOLATION (a loss was not accepted, or topics are in the way: see Reasons),
 * INVALID_UPDATE_VERSION. */
void decide_alter_mirror(const struct decide_input *in, const struct decide_quorum *quorum,
                         int64_t now_ms, const struct wire_alter_mirror_request *request,
                         struct decision *out);

/* CommitMirror. A report of a broker that no longer leads the partition is ignored.
 * Errors: STALE_BROKER_EPOCH, RESOURCE_NOT_FOUND, NOT_COORDINATOR, INVALID_UPDATE_VERSION (the
 * mirror has changed since), INVALID_REQUEST, and those of CreateAcls. */
void decide_commit_mirror(const struct decide_input *in, int64_t now_ms,
                          const struct wire_commit_mirror_request *request, struct decision *out);

/* Would CommitMirror create that topic for the mirror, or give an adopted one those settings? */
enum err decide_mirror_try_topic(const struct decide_input *in,
                                 const struct metadata_mirror *mirror,
                                 const struct wire_mirror_probed_topic *topic,
                                 struct slice *why) MUST_USE;

/* Adds the next version of the mirror, in that state; valid until the next record is added. */
struct metadata_mirror *decide_mirror_version(const struct metadata_mirror *mirror, int32_t state,
                                              int64_t now_ms, struct decision *out);

struct decide_mirror_failures {
    bool any;              /* partition of the topic has failed */
    int32_t first_lasting; /* the first one that needs an operator, or -1 */
};
struct decide_mirror_failures decide_mirror_failures(const struct metadata_image *image,
                                                     struct uuid topic_id);

#endif
