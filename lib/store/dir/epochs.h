/* Which leader epoch begins at which offset: a short sorted list, and Kafka's file of it. */
#ifndef STORE_EPOCHS_H
#define STORE_EPOCHS_H

#include "store/fs/fs.h"

#define EPOCHS_FILE "leader-epoch-checkpoint"

struct epoch_entry {
    int64_t start;
    int32_t epoch;
};

/* Epochs and starts both rise strictly. The list and its file tell of batches that are in the log
 * or were removed from its start (prefix.h), and of nothing else. */
struct epochs {
    struct epoch_entry *at;
    uint32_t count;
    uint32_t cap;
    bool leads;             /* the log's owner, the epoch `led`; see epochs_lead() */
    struct epoch_entry led; /* in the list, too, as soon as it has a batch */
    bool unsynced;          /* changed since a flush took it along */
};

void epochs_fini(struct epochs *x);

/* The list alone, into an empty one. */
void epochs_copy(struct epochs *to, const struct epochs *from);

/* A missing or empty file has no entries. ERR_CORRUPT: rebuild it from the batches. */
enum err epochs_read(struct epochs *x, const struct store_fs *fs, const char *dir) MUST_USE;

/* What the file has to say. */
void epochs_print(const struct epochs *x, struct buf *out);

/* `epoch` begins at `start` unless it is known to begin before; entries that contradict it (not
 * smaller in both) are forgotten. */
void epochs_assign(struct epochs *x, int32_t epoch, int64_t start);

/* The same in front of the oldest entry, which may begin earlier then. False: it is not older. */
bool epochs_prepend(struct epochs *x, int32_t epoch, int64_t start);

/* A batch of `epoch` was found at `start`, anywhere in the log. Ignored if the list contradicts it.
 */
void epochs_insert(struct epochs *x, int32_t epoch, int64_t start);

/* The log's owner leads from now on, and writes `epoch` from `start` on, where the log ends. That
 * is known beside the list until a batch of another epoch comes: who led without a write may follow
 * a leader that has more of the epoch before, which must go on where it began. */
void epochs_lead(struct epochs *x, int32_t epoch, int64_t start);

/* All that is known, the epoch that is led included: the i-th oldest of so many. */
uint32_t epochs_known(const struct epochs *x);
struct epoch_entry epochs_get(const struct epochs *x, uint32_t i);

/* Forgets epochs that begin at or behind `end`. */
void epochs_cut_end(struct epochs *x, int64_t end);

/* Forgets epochs that end at or before `start`; the one that covers it begins there. */
void epochs_cut_start(struct epochs *x, int64_t start);

#endif
