/* Which controller's log may be written back to ZooKeeper, when no controller runs.
 *
 * The rule is that of an election (Raft, section 5.4.1): a log holds everything that was committed
 * if a majority of its voters have no newer one. That stays true only while those voters stay
 * stopped. So each is retired first: its meta.properties is moved into a subdirectory, and no
 * release of craft starts without that file. */
#ifndef MIGRATE_RETIRE_H
#define MIGRATE_RETIRE_H

#include "migrate/guard.h"
#include "raft/node/recover.h"

struct store_fs;

/* Whether the log that ends at `a` would lose an election against that which ends at `b`. */
bool migrate_log_is_older(const struct migrate_log_end *a, const struct migrate_log_end *b);

/* Whether the log that ends at `own` and names those voters would be elected, by the ends that are
 * known. A voter without a directory id is known by its node id alone. */
bool migrate_log_is_elected(const struct migrate_log_end *own,
                            const struct node_survey_voters *voters,
                            const struct migrate_log_end *known, size_t count);

/* Where meta.properties of the directory `dir` is while it is retired by that attempt. */
const char *migrate_retired_dir(const char *dir, struct slice attempt, struct arena *arena);

/* Both are durable and idempotent. Errors: those of the file system, with a sentence in `why`. */
enum err migrate_retire(const struct store_fs *fs, const char *dir, struct slice attempt,
                        struct buf *why) MUST_USE;
enum err migrate_reinstate(const struct store_fs *fs, const char *dir, struct slice attempt,
                           struct buf *why) MUST_USE;

#endif
