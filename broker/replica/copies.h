/* The directories of one partition that a broker finds when it starts: which is the log, and which
 * of the others may be deleted. A move leaves more than one. These decisions are pure. */
#ifndef BROKER_REPLICA_COPIES_H
#define BROKER_REPLICA_COPIES_H

#include "broker/replica/logdir/checkpoint.h"
#include "store/log/unopened.h"

struct log_copy {
    struct broker_dir *dir;
    char *path;
    bool is_future;
    bool is_cancelled;          /* the move that made it */
    bool is_assigned;           /* the metadata name its log directory */
    bool is_redundant;          /* set when the chosen log is open */
    struct store_extent extent; /* not read of a log that has no other copy */
    struct checkpoint_entry checkpoint;
};

struct log_copies {
    char *name; /* "<topic>-<partition>" */
    struct log_copy *items;
    int count;
    int chosen;     /* of log_copies_choose() */
    bool is_judged; /* the log is open, and `items` are those that are still to be discarded */
};

enum {
    COPY_NONE = -1,   /* a new log is made */
    COPY_OFFLINE = -2 /* none is served: the log may be in a directory that has failed */
};

/* The index of the copy that becomes the log, or one of the above. */
int log_copies_choose(const struct log_copy *copies, int count, bool assigned_may_be_offline);

/* The chosen log, after its recovery. */
struct opened_log {
    bool has_records;
    bool is_damaged;
    int64_t start_offset;
    int64_t checkpointed_start;
    int64_t end_offset;
    int64_t epoch_end; /* where the copy's last epoch ends in it; −1: it lacks that epoch */
};

/* Does the log have all that the copy could ever be needed for? */
bool log_copy_is_redundant(const struct log_copy *copy, const struct opened_log *log);

/* Takes one out of the list; the caller frees its path. */
struct log_copy log_copies_take(struct log_copies *copies, int index);

/* NULL is allowed. The files stay. */
void log_copies_free(struct log_copies *copies);

#endif
