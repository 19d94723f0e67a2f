/* The log directories of brokers, and what lies in them. */
#ifndef CLI_CLIENT_ADMIN_LOG_DIRS_H
#define CLI_CLIENT_ADMIN_LOG_DIRS_H

#include "cli/client/cluster.h"

struct log_dir_partition {
    struct slice topic;
    int32_t partition;
    int64_t size;
    int64_t offset_lag;
    bool is_future; /* it is on its way into this directory */
};

struct log_dir {
    struct slice path;
    enum err error;
    bool is_cordoned;    /* it takes no new replicas */
    int64_t total_bytes; /* of the file system; −1: the broker does not tell, so `usable_bytes` */
    int64_t usable_bytes;
    struct log_dir_partition *partitions; /* by topic and number */
    int32_t partition_count;
};

struct log_dirs {
    int32_t broker;
    struct log_dir *items;
    int32_t count;
};

/* Asks a broker that the client knows. Errors: of ask_try(). */
enum err log_dirs_describe(struct cli *cli, int32_t broker, struct log_dirs *out) MUST_USE;

/* NULL: it is not in this directory. */
const struct log_dir_partition *log_dir_find(const struct log_dir *dir, struct slice topic,
                                             int32_t partition);

/* Returns the bytes of a replica, or -1 if it is in none of the directories. */
int64_t log_dirs_replica_size(const struct log_dirs *dirs, const struct part *part);

/* Sizes of replicas, for which each broker is asked once. It starts as {0}. */
struct log_dir_sizes {
    struct log_dirs *brokers;
    int32_t count;
    bool is_refused; /* so no further broker is queried */
};

/* Returns no directories if the broker is down or refuses. A refusal is printed. */
const struct log_dirs *log_dirs_try(struct cli *cli, struct log_dir_sizes *sizes, int32_t broker);

/* The bytes of a replica on its broker's disks; -1: the broker is down, refuses or lacks it. */
int64_t log_dirs_size(struct cli *cli, struct log_dir_sizes *sizes, int32_t broker,
                      const struct part *part);

/* Returns a broker's craft.balancer.disk.percent, or the default if it may not be read. */
int64_t log_dirs_ask_limit(struct cli *cli, int32_t id);

/* A replica, and the directory that it shall lie in. */
struct log_dir_move {
    struct slice topic;
    int32_t partition;
    int32_t broker;
    struct slice path;
};

/* Errors: of ask_try(); REPLICA_NOT_AVAILABLE: the broker has no such replica yet. */
enum err log_dirs_move(struct cli *cli, const struct log_dir_move *move) MUST_USE;

#endif
