/* Reads the live entries of a journal's file (journal.h), of any version. Changes nothing. */
#ifndef STORE_JOURNAL_READER_H
#define STORE_JOURNAL_READER_H

#include "base/uuid.h"
#include "store/fs/fs.h"

/* Followed by `length` bytes that belong at `position` of <name>/<segment_base>.log. */
struct journal_entry {
    struct slice name;
    int64_t segment_base;
    uint32_t position;
    uint32_t length;
    bool has_identity; /* the next two; version 1 lacks them */
    struct uuid topic_id;
    uint32_t preceding_crc; /* of the segment's last bytes before `position` */
};

/* A zeroed structure with `fs` and `path`, which are borrowed. */
struct journal_reader {
    const struct store_fs *fs;
    const char *path;
    /* The first damage, as a phrase about the file such as "is missing"; "": none. */
    char damage[96];
    uint64_t damage_at;
    struct journal_reading *reading; /* private */
};

/* Reads the whole file to find what is live. Damage is no error, and a block that cannot be read is
 * damage. ERR_UNSUPPORTED: a later release wrote it. Close the reader in any case. */
enum err journal_reader_open(struct journal_reader *reader, struct store_error *why) MUST_USE;
void journal_reader_close(struct journal_reader *reader);

/* The entries of all intact live commits, the oldest first, until `each` returns an error.
 * Cancellations, and the entries that they cancel, are left out. */
enum err journal_reader_each(struct journal_reader *reader,
                             enum err (*each)(void *, const struct journal_entry *, struct slice),
                             void *arg, struct store_error *why) MUST_USE;

#endif
