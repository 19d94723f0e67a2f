/* Merging small segments. A slow partition uploads one whenever its records have waited long
 * enough, so without merges its cost would grow with time and not with its bytes.
 *
 * Small neighbours form a group, as far as the limits allow. The last group still grows. When it
 * has eight segments, its longest suffix is merged in which none has over two thirds of the bytes.
 * So a byte is rewritten a logarithmic number of times. Any other group is merged whole, if it has
 * four.
 */
#ifndef REMOTE_MERGE_H
#define REMOTE_MERGE_H

#include "remote/manifest.h"

/* Retention deletes whole segments, so it bounds what may become one. */
struct remote_merge_limits {
    int64_t from;      /* segments that begin below it stay */
    int64_t bytes;     /* of a result; it is never above one block */
    int64_t period_ms; /* store/clean/period.h */
};

struct remote_run {
    const struct remote_segment *segments; /* borrowed */
    size_t count;
};

/* Is it worth downloading the page to look for a run? */
bool remote_merge_opens(const struct remote_merge_limits *limits, const struct remote_page *page);

/* The first run of the list's own segments that is due; empty if there is none. `grows`: the list
 * is a manifest, and not a page. */
struct remote_run remote_merge_choose(const struct remote_merge_limits *limits,
                                      const struct remote_manifest *list, bool grows);

struct remote_merged {
    struct buf object;             /* the caller's, also after an error */
    struct remote_segment segment; /* without an id */
    size_t input;                  /* after an error: the index of the one at fault */
};

/* `objects` are those of the run, whole. Batches are copied as they are. Errors: those of
 * remote_footer_decode(); ERR_UNSUPPORTED also if two neighbours disagree on whether a transaction
 * was aborted, as after a loss, which one footer cannot express. */
enum err remote_merge(struct remote_run run, const struct buf *objects,
                      struct remote_merged *out) MUST_USE;

#endif
