/* Is a segment the file that entries of the journal were made for? After a crash an operator may
 * have replaced its partition with a peer's copy or a backup. */
#ifndef STORE_JOURNAL_TARGET_H
#define STORE_JOURNAL_TARGET_H

#include "store/fs/files_private.h"
#include "store/journal/journal_file.h"

struct journal_target {
    const char *dir;
    int64_t base;
    struct store_file *file;
    /* What journal_target_survey() has found. */
    struct uuid topic_id; /* zero: unknown */
    bool exists;
    bool has_earlier;     /* segments */
    int64_t next_base;    /* INT64_MAX: there is no later segment */
    uint32_t checked_end; /* of the entries that have passed */
};

/* Reads the partition's directory. ERR_NOT_FOUND: there is none. */
enum err journal_target_survey(struct journal_target *target, const struct store_fs *fs) MUST_USE;

/* Checks the next entry, before any was written. `*mismatch` is a phrase about the segment, or NULL
 * if the bytes belong there or retention has deleted it. */
enum err journal_target_check(struct journal_target *target, const struct journal_entry *entry,
                              struct slice bytes, const char **mismatch) MUST_USE;

#endif
