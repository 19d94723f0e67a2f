/* The records with which the active controller maintains the cluster's archive. */
#ifndef CONTROLLER_DECIDE_ARCHIVE_H
#define CONTROLLER_DECIDE_ARCHIVE_H

#include "controller/decide/features.h"
#include "proto/kafka/repair_archive.h"

/* Gives a cluster without an archive this one. Returns why that is not possible; null: it is. */
struct slice decide_archive_create(const struct decide_input *in,
                                   const struct decide_quorum *quorum, struct uuid id,
                                   struct decision *out);

/* Records the outcome of a round of the backup. False: the cluster has another archive by now, or
 * a hold was released. */
bool decide_archive_update(const struct decide_input *in, const struct metadata_archive *update,
                           struct decision *out);

/* Forgets topics that were deleted at or before that time, unless the archive is held. */
void decide_archive_forget_topics(const struct decide_input *in, int64_t deleted_ms,
                                  struct decision *out);

/* ---- RepairArchive ---- */

/* What was found in the store, and written to it. */
struct decide_repair {
    int32_t hold;           /* when the request arrived */
    int64_t highest_backup; /* the number; for a release */
    int64_t image_offset;   /* that the pointers are from */
    struct decide_repair_partition {
        struct metadata_remote verified;
        struct metadata_remote next; /* with the damage, and perhaps with another manifest */
        int32_t leader_epoch;
        struct wire_repair_archive_response_partitions result;
    } partitions[WIRE_REPAIR_PARTITIONS_MAX];
};

/* A sentence, or NULL if the request can be served. */
const char *decide_archive_repair_refusal(const struct metadata_image *image,
                                          const struct wire_repair_archive_request *request);

/* Without a new list it only records damage: the leader verifies again before it ends that hold. */
void decide_archive_repair(const struct decide_input *in,
                           const struct wire_repair_archive_request *request,
                           const struct decide_repair *found, struct decision *out);

#endif
