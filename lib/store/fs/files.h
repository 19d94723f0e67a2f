/* Open files, shared by all logs of a broker, with a cap on how many are open.
 *
 * A `struct store_file` stands for one file of one segment. Its file descriptor is opened when
 * somebody pins it and stays open while pinned; unpinned ones are closed, least recently used
 * first, when more than the cap are open, or when nobody used them between two calls of
 * store_files_close_idle(). So an idle partition costs no descriptor, and a reader
 * that holds a pin can go on after the file was renamed, truncated or removed.
 *
 * Linux reports failed writeback reliably only to descriptors that were open at the time. So a file
 * with unsynced writes is closed only in exchange for a watch (fs.h), which its next sync checks.
 * Without a watch it stays open until it is synced; at the cap, by a thread that opens another.
 *
 * Threads: any; a short-held lock inside. */
#ifndef STORE_FILES_H
#define STORE_FILES_H

#include "store/fs/fs.h"

struct store_files;
struct store_file;

/* `open_max`: how many descriptors may stay open; pinned ones are never closed, so that more can
 * be open for a while. `fs` must outlive it. */
struct store_files *store_files_new(const struct store_fs *fs, uint32_t open_max);

/* One more owner, who calls store_files_free(), too. On the thread of the first. */
struct store_files *store_files_share(struct store_files *files);

/* Before the last owner does, every file must have been dropped and unpinned (asserted). */
void store_files_free(struct store_files *files);

const struct store_fs *store_files_fs(const struct store_files *files);
uint32_t store_files_open_count(struct store_files *files);

/* Closes up to `max` descriptors that nobody has used since the last call that returned false.
 * True: there are more of them. */
bool store_files_close_idle(struct store_files *files, uint32_t max);

/* How many files have unsynced writes. */
uint32_t store_files_unsynced_count(struct store_files *files);

/* The descriptor of a pinned file; good while it is pinned. */
int store_file_fd(const struct store_file *file);

/* One more pin of a pinned file. */
void store_file_pin_again(struct store_file *file);

/* Gives a pin back. */
void store_file_unpin(struct store_file *file);

/* Bytes in memory that stand in for a file, so that pieces of them are read like those of a log.
 * Embedded in its owner; release() is called with the last unpin. */
struct store_memory {
    struct slice bytes;
    void (*release)(struct store_memory *memory);
};

/* Pinned once. It has no descriptor, and is pinned and unpinned on one thread only. */
struct store_file *store_file_of_memory(struct store_memory *memory);

/* NULL: it is a real file. */
struct store_memory *store_file_in_memory(const struct store_file *file);

/* Fills `into` from a pinned file; ERR_CORRUPT if the file ends before. */
enum err store_file_pread(struct store_file *file, struct store_room into,
                          uint64_t position) MUST_USE;

#endif
