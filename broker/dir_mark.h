/* A mark is a small file with the same name and content in every log directory. A thread overwrites
 * it in place and syncs it, so that it needs no free space. All calls are made on the main loop. */
#ifndef BROKER_DIR_MARK_H
#define BROKER_DIR_MARK_H

#include "broker/broker.h"

struct broker_dir;
struct broker_dir_mark;

/* In the file, a CRC of the cluster id and of these bytes follows. */
struct broker_mark_bytes {
    uint8_t at[20];
};

/* Returns zeroes if the file is missing, unreadable, torn or of another cluster. */
struct broker_mark_bytes broker_dir_mark_read(const struct broker_dir *dir, const char *name);

/* `name` must outlive the writer. */
struct broker_dir_mark *broker_dir_mark_new(struct broker *broker, const char *name);

/* Waits for a write that is under way. NULL is allowed. */
void broker_dir_mark_free(struct broker_dir_mark *writer);

/* An I/O error fails the directory. Without space or descriptors the file stays as it is. */
void broker_dir_mark_save(struct broker_dir_mark *writer, struct broker_mark_bytes bytes);

#endif
