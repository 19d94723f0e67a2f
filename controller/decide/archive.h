/* The records with which the active controller maintains the cluster's archive. */
#ifndef CONTROLLER_DECIDE_ARCHIVE_H
#define CONTROLLER_DECIDE_ARCHIVE_H

#include "controller/decide/features.h"

/* Gives a cluster without an archive this one. Returns why that is not possible; null: it is. */
struct slice decide_archive_create(const struct decide_input *in,
                                   const struct decide_quorum *quorum, struct uuid id,
                                   struct decision *out);

/* Raises backup_offset, or sets `superseded`, unless the cluster has another archive by now. */
void decide_archive_update(const struct decide_input *in, const struct metadata_archive *update,
                           struct decision *out);

/* Forgets topics that were deleted at or before that time. */
void decide_archive_forget_topics(const struct decide_input *in, int64_t deleted_ms,
                                  struct decision *out);

#endif
