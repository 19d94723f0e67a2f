/* A ZooKeeper in memory, with versions, transactions and one-shot watches, and a metadata log for
 * the bridge of a rolling migration to copy it into. */
#ifndef TESTS_LIB_ZOOKEEPER_MODEL_H
#define TESTS_LIB_ZOOKEEPER_MODEL_H

#include "base/map.h"
#include "migrate/rolling/bridge.h"

enum { MODEL_CONNECTIONS = 4 };

struct model_znode {
    struct slice path;
    struct slice data; /* with a NUL behind it */
    int32_t version;
    int64_t czxid;
    int64_t created_ms;
    bool is_denied;        /* for reads */
    unsigned data_watches; /* a bit for each connection */
    unsigned child_watches;
};

struct zookeeper_model {
    struct arena arena;
    struct map znodes;
    int64_t zxid;
    struct buf fired[MODEL_CONNECTIONS];
    struct buf notifications; /* a line "PREFIX DATA" for each sequential znode */
};

/* With the znodes of a cluster that has no topics. */
void zookeeper_model_init(struct zookeeper_model *zk);
void zookeeper_model_fini(struct zookeeper_model *zk);

/* NULL: there is none. */
const struct model_znode *model_get(const struct zookeeper_model *zk, const char *path);
/* Sets it, or creates it with its parents. Apostrophes become quotation marks. */
void model_put(struct zookeeper_model *zk, const char *path, const char *fmt, ...)
    PRINTF_LIKE(3, 4);
void model_remove(struct zookeeper_model *zk,
                  const char *path); /* with all below it, if it exists */

/* /brokers/ids/N; a zero `process` is Apache Kafka. */
const char *model_broker_path(struct zookeeper_model *zk, int32_t id);
void model_register(struct zookeeper_model *zk, int32_t id, struct uuid process);

/* Runs one call of the batch, and moves the watches that have fired into it. */
void model_call(struct zookeeper_model *zk, int connection, struct migrate_calls *calls, size_t at);
void model_take_fired(struct zookeeper_model *zk, int connection, struct migrate_calls *calls);
void model_drop_watches(struct zookeeper_model *zk, int connection);

/* The image that a controller begins with, and the one after some records. NULL: they contradict
 * it. */
struct metadata_image *model_first_image(void);
struct metadata_image *model_replay(const struct metadata_image *image,
                                    const struct metadata_record *records, size_t count);

#endif
