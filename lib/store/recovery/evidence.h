/* Establishes the facts of recovery_table.h. It only reads, and decides nothing. */
#ifndef STORE_EVIDENCE_H
#define STORE_EVIDENCE_H

#include "store/log/log_private.h"
#include "store/recovery/recovery_table.h"

/* A segment that was just scanned, and whose index files are not rewritten yet. */
struct recovery_site {
    struct store_log *log;
    const struct store_log_options *options;
    struct segment *seg;
    struct segment_scan scan;
    bool is_unreadable; /* the scan has stopped at a read error */
};

/* `range` is the place in the segment. */
enum err evidence_examine(const struct recovery_site *site, const struct store_damage *range,
                          enum recovery_fact fact, bool *out) MUST_USE;

/* Has the scan stopped at an append that evidently was never synced? */
bool evidence_is_unfinished(const struct recovery_site *site);

#endif
