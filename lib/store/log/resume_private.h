/* A resume point (resume.h) as the log sees it. */
#ifndef STORE_RESUME_PRIVATE_H
#define STORE_RESUME_PRIVATE_H

#include "store/log/log_private.h"
#include "store/log/resume.h"

struct resume_index {
    uint32_t file_bytes;
    uint32_t crc;       /* of those */
    struct buf tail;    /* the entries that were only in memory */
    struct buf entries; /* all, once the file was read; not stored */
};

struct resume_point {
    int64_t base;
    int64_t offset;
    uint32_t position; /* 0: there is no point */
    int32_t epoch;     /* of the batch that ends there */
    uint32_t batch_crc;
    uint32_t bytes_since_index;
    int64_t max_timestamp;
    int64_t max_timestamp_offset;
    struct txn_sum txns;
    struct resume_index offsets;
    struct resume_index times;
    struct buf producers; /* the content of a snapshot file */
};

/* The newest point of the active segment that recovery may use. Call it while the log still has the
 * epochs of its file. */
void resume_point_load(struct store_log *log, struct resume_point *out);
void resume_point_fini(struct resume_point *point);

/* After the scan: the owner will replay from the point, and add the later aborted transactions. */
enum err resume_restore_producers(struct store_log *log, const struct resume_point *point) MUST_USE;

/* For a log that was closed cleanly, and so has a recent point unless another program closed it. */
void resume_assume(struct store_log *log);

/* store_log_flush() with a point, however recent the last one is. `producers` may be NULL. */
enum err resume_flush(struct store_log *log, const struct store_snapshot *producers) MUST_USE;

/* When the producer state has to be derived again. */
enum err resume_points_remove(struct store_log *log) MUST_USE;

#endif
