/* What a verification finds in the store (verify.c), and makes its report of (report.c). */
#ifndef REMOTE_UPKEEP_PRIVATE_H
#define REMOTE_UPKEEP_PRIVATE_H

#include "base/map.h"
#include "remote/upkeep/verify.h"

enum entry_state {
    ENTRY_MISSING, /* a segment that was not listed, or not with its size */
    ENTRY_PRESENT,
    ENTRY_CORRUPT, /* a segment with a wrong CRC */
    ENTRY_NO_LIST  /* the manifest or a page, missing or corrupt */
};

/* A range of the pointer's list. */
struct verify_entry {
    enum entry_state state;
    struct remote_segment segment; /* ENTRY_NO_LIST: only its offsets */
    int64_t bytes;
};

/* A segment that the list does not have. */
struct verify_spare {
    struct remote_segment segment; /* without offsets unless its footer was read */
    uint64_t size;
    int32_t last_epoch;
};

struct verify_findings {
    struct verify_entry **entries; /* in the order of offsets */
    size_t entry_count;
    struct verify_spare *spares;
    size_t spare_count;
    int64_t now_ms;
    struct map
        open_aborts; /* struct remote_state, by the id of the segment at whose end they are */
    struct remote_manifest hint; /* within its segments' range, no other spares are used */
};

/* Adds to `open_aborts` what a segment's footer says. */
void verify_note_aborts(struct verify_findings *findings, const struct remote_segment *segment,
                        const struct remote_state *footer, struct arena *arena);

/* `report` comes with its pointer and `last`. */
void verify_conclude(const struct verify_findings *findings, struct arena *arena,
                     struct remote_report *report);

#endif
