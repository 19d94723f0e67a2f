/* The disk reserve: a file in a log directory that holds space for the day when the disk is full.
 *
 * A node on a full disk must go on writing small things: its metadata log, checkpoints, indexes,
 * the names of what it deletes. When such a call fails for lack of space, fs.h shortens the file by
 * a piece and calls again. The reserve goes piece by piece, so that whatever has filled the disk
 * does not take all of it at once. Records of producers never use it.
 *
 * The size of the file is the only state: any thread may call these functions, and a directory
 * without the file is as good as one whose reserve is used up. Apache Kafka ignores the file. */
#ifndef STORE_DISK_RESERVE_H
#define STORE_DISK_RESERVE_H

#include "store/fs/fs.h"

#define STORE_DISK_RESERVE_FILE ".reserve"

/* After a call has failed with ERR_NO_SPACE: frees a piece of the reserve in the directory of
 * fs->reserve_dirs whose disk is full. False: there is none for this use. errno stays. */
bool store_disk_reserve_release(const struct store_fs *fs, enum store_reserve_use use);

struct store_disk_state {
    bool full;
    bool spare;            /* more than half of the reserve is left */
    uint64_t wanted_bytes; /* full: the size of the write that failed, if that is known */
    struct store_space space;
};

/* Finds out the next state of a directory, and creates or refills its reserve if there is space.
 * A disk is full when next to nothing is free or its reserve is not whole. It stays full until the
 * reserve is whole and some MiB are free besides. After an error the state is as it was. */
enum err store_disk_check(const struct store_fs *fs, const char *dir,
                          struct store_disk_state *state) MUST_USE;

#endif
