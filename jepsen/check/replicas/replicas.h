/* Compares the replicas of a partition. */
#ifndef JEPSEN_CHECK_REPLICAS_REPLICAS_H
#define JEPSEN_CHECK_REPLICAS_REPLICAS_H

#include "base/uuid.h"
#include "jepsen/check/report.h"

struct replica {
    char *dir;
    char *name;  /* "t0-1" */
    int64_t key; /* in histories; -1: it is no partition of the workload */
    struct uuid topic_id;
    int64_t high_watermark;
};

/* Which part of two logs has to be the same. */
struct replicas_range {
    int64_t end;
    bool from_zero; /* nothing is deleted; else from where both begin (X-DELETED) */
};

/* Batch by batch, byte by byte. */
void replicas_compare(struct report *report, const struct replica *a, const struct replica *b,
                      struct replicas_range range);

/* Compaction leaves of each key at least its last record, and where it does, nothing else is the
 * same (X-COMPACTED): records at one offset must be equal, the same transactions must be open, and
 * a consumer of committed records must end with the same value of each key. */
void replicas_compare_compacted(struct report *report, const struct replica *a,
                                const struct replica *b, int64_t end);

/* Each replica of the clients' topics has what the history says was acknowledged or read, from its
 * first segment to its high watermark. `has_gaps`: records may be missing (X-COMPACTED). Returns
 * how many records were compared. */
int64_t replicas_compare_history(struct report *report, const char *path,
                                 const struct replica *replicas, uint32_t count, bool has_gaps);

/* One more way in which they differ; the finding to fill, or NULL. */
struct finding *replicas_differ(struct report *report, const struct replica *a,
                                const struct replica *b, int64_t offset);

#endif
