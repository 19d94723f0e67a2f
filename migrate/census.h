/* Which partitions a broker has directories of, compared with the metadata. `craft migrate` and the
 * starting broker both judge Apache Kafka's log directories by it. */
#ifndef MIGRATE_CENSUS_H
#define MIGRATE_CENSUS_H

#include "base/arena.h"
#include "base/map.h"
#include "metadata/image/image.h"

struct store_dir_name;

/* Limits of a broker that Apache Kafka does not have. The broker asserts that they are its own. */
enum { MIGRATE_DIRS_MAX = 64, MIGRATE_LISTENERS_MAX = 8 };

/* Set the first two fields, and leave the others zero. */
struct migrate_census {
    const struct metadata_image *image;
    int32_t broker_id;
    size_t user_logs;       /* partitions that are of no internal topic */
    size_t user_logs_known; /* of these, the broker's replicas */
    struct map found;
    struct arena arena;
};

void migrate_census_fini(struct migrate_census *census);

/* Notes a partition's directory. False: another log directory has that partition too. */
bool migrate_census_add(struct migrate_census *census, const struct store_dir_name *name);

enum migrate_presence {
    MIGRATE_LOG_FOUND,
    MIGRATE_LOG_DISPENSABLE, /* the broker will copy it, or its topic is being deleted */
    MIGRATE_LOG_MISSING,     /* the broker could lead with an empty log */
};

/* Judges one of the broker's replicas. */
enum migrate_presence migrate_census_judge(const struct migrate_census *census,
                                           const struct metadata_topic *topic, int32_t index);

/* Whether there are users' logs, and the metadata know none of them. Without a cluster id in
 * meta.properties they may then be of another cluster. */
bool migrate_census_is_unrelated(const struct migrate_census *census);

/* Every cluster has the same internal topics. */
bool migrate_is_user_topic(const char *name);

#endif
