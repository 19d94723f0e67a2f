/* The first start of a controller in a rolling migration. */
#ifndef MIGRATE_ROLLING_FORMAT_H
#define MIGRATE_ROLLING_FORMAT_H

#include "metadata/settings/settings.h"

struct store_fs;

/* Formats its empty directory with a log in the stage FOLLOWING, the same on every controller.
 * It first queries ZooKeeper, and blocks for that: a controller that has had a log must not vote
 * with an empty one. Errors: CONFIG and those of zookeeper.h and daemon_format(), with a sentence.
 */
enum err migrate_rolling_format(const struct store_fs *fs, const struct settings *settings,
                                struct buf *why) MUST_USE;

#endif
