/* The copy of ZooKeeper in the directory of a waiting controller: the file ATTEMPT.copy.
 *
 * It is stored before the machines decide for craft, and has no effect until the directory is
 * formatted with it. Errors have a sentence in `why`. */
#ifndef CONTROLLER_STORED_COPY_H
#define CONTROLLER_STORED_COPY_H

#include "metadata/metadata.h"
#include "proto/kafka/wire.h"
#include "store/store.h"

struct stored_copy {
    const struct store_fs *fs;
    const struct settings *settings;
    const struct metadata_supported *supported;
    const char *dir;
    struct slice cluster_id;

    /* Private: what has been received of one attempt. */
    struct uuid attempt;
    struct buf received;
};

/* Takes a part. The last one is checked, and written with the others.
 * Errors: INVALID_REQUEST, KAFKA_STORAGE_ERROR. */
enum err controller_copy_store(struct stored_copy *copy, const struct wire_migrate_request *part,
                               struct buf *why) MUST_USE;

/* Formats the directory with the copy of that attempt, and removes all copies. The same errors. */
enum err controller_copy_format(const struct stored_copy *copy, struct slice attempt,
                                struct buf *why) MUST_USE;

void controller_copy_fini(struct stored_copy *copy);

/* Undoes the format of a stopped controller: its log goes into the subdirectory retired.ATTEMPT.
 * Errors: those of the file system. */
enum err controller_copy_retire(const struct store_fs *fs, const char *dir, const char *attempt,
                                struct buf *why) MUST_USE;

#endif
