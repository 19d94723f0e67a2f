/* What craft's first retention pass would delete from a broker's log directories, beside what
 * Apache Kafka's next one would. The directories are only read, and the broker may run. */
#ifndef MIGRATE_RETENTION_H
#define MIGRATE_RETENTION_H

#include "migrate/broker.h"
#include "migrate/tree/tree.h"

struct migrate_retention {
    const struct store_fs *fs;
    const struct migrate_broker *broker; /* of Apache Kafka */
    const struct settings *of_craft;
    const struct migrate_tree *tree;
    const struct metadata_image *image;
    int64_t now_ms;
    bool skips_equal; /* partitions with the same retention in both are not counted */

    /* The results; zeroed by the caller. */
    uint64_t bytes;        /* that craft would delete */
    uint64_t excess_bytes; /* of these, what Apache Kafka would keep */
    size_t excess_partitions;
    const char *example; /* the directory of one of those; in `arena` */
    struct arena *arena;
};

void migrate_retention_predict(struct migrate_retention *r);

#endif
