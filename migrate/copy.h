/* The state that was read becomes the beginning of the log of each first controller. */
#ifndef MIGRATE_COPY_H
#define MIGRATE_COPY_H

#include "daemon/format/format.h"
#include "metadata/features/first_levels.h"
#include "metadata/image/image.h"

/* The levels of features that the cluster begins with, and their records: what the brokers of
 * Apache Kafka on ZooKeeper could not read is not written, so that the way back stays open. */
struct migrate_levels {
    struct metadata_record records[METADATA_SUPPORTED_MAX];
    size_t count;
};

/* The same for daemon_format(). */
extern const char *const migrate_features[];
enum { MIGRATE_FEATURES = 6 };

/* `settings` are a controller's. Errors: ERR_CONFIG with a sentence in `why`. */
enum err migrate_levels_read(const struct settings *settings, struct migrate_levels *out,
                             struct buf *why) MUST_USE;

/* Formats the directories of a controller, `options` having what `craft format` is told; its log
 * begins with the image. Idempotent, like daemon_format(), whose errors it has. */
enum err migrate_copy(struct daemon_format_options options, const struct metadata_image *image,
                      struct buf *why) MUST_USE;

#endif
