/* A cluster without ZooKeeper whose nodes are Apache Kafka's and craft's: who moves next, whether
 * that is safe now, and what craft would make of its features and settings. Pure. */
#ifndef MIGRATE_MIXED_H
#define MIGRATE_MIXED_H

#include "base/buf.h"
#include "migrate/tree/findings.h"

struct wire_describe_configs_response_results;

enum migrate_maker {
    MIGRATE_SOMEBODY, /* the node could not be asked */
    MIGRATE_APACHE,
    MIGRATE_CRAFT,
};

struct migrate_node {
    int32_t id;
    bool is_controller; /* else a broker */
    enum migrate_maker maker;
    bool is_away;        /* a broker that does not serve, a voter that does not follow the leader */
    bool is_leader;      /* of the controllers */
    const char *address; /* NULL: not known */
};

struct migrate_mixed {
    struct migrate_node *nodes; /* brokers first; each kind by id */
    size_t count;
    bool has_brokers;         /* false: only controllers were asked */
    int64_t under_replicated; /* partitions */
    int64_t without_leader;
    const char *obstacle;   /* why the next node may not stop now (health/health.h), or NULL */
    bool is_craft_encoding; /* of the metadata: the way back is closed */
};

/* What is to be done next, in the order in which it counts. */
enum migrate_step {
    MIGRATE_START,    /* `node` is away: start it, as whatever it was */
    MIGRATE_WAIT,     /* replicas are not in sync, or there is an obstacle */
    MIGRATE_MOVE,     /* `node` can be moved */
    MIGRATE_ASK,      /* `node` could not be asked who runs it */
    MIGRATE_FINALIZE, /* all nodes are craft's */
    MIGRATE_DONE,
};

struct migrate_next {
    enum migrate_step step;
    const struct migrate_node *node; /* NULL: none in particular */
};

/* Brokers first, then controllers, and the one that leads last, though it be a broker, too: so
 * there is one election, and the brokers have left Apache Kafka's controllers before those go. */
struct migrate_next migrate_mixed_next(const struct migrate_mixed *cluster);

/* How many nodes that maker has. */
size_t migrate_mixed_count(const struct migrate_mixed *cluster, enum migrate_maker maker);

/* Has craft that feature at that level? If not, a finding says how to lower it; `servers` is the
 * option that names the cluster ("--bootstrap-server …"). */
void migrate_mixed_feature(struct slice name, int16_t level, const char *servers,
                           struct migrate_findings *findings);

/* The settings that a node of Apache Kafka was given; the first one of a name counts. Names without
 * effect in craft are added to `idle`, with commas. `ignored` is for migrate_find_unknown_access().
 */
void migrate_mixed_settings(const struct wire_describe_configs_response_results *result,
                            const char *ignored, struct buf *idle,
                            struct migrate_findings *findings);

#endif
