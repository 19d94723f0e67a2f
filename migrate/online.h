/* The first hop of a cluster on ZooKeeper that must not stop: Apache Kafka 3.9's own migration to
 * KRaft. What it stumbles over is said before it begins. */
#ifndef MIGRATE_ONLINE_H
#define MIGRATE_ONLINE_H

#include "metadata/settings/addresses.h"
#include "metadata/image/image.h"
#include "migrate/broker.h"
#include "migrate/tree/tree.h"

/* The cluster: every broker that has replicas must run, every topic have an id, and no partition be
 * on its way to other brokers. `image` is what the tree says. */
void migrate_online_cluster(const struct migrate_tree *tree, const struct metadata_image *image,
                            struct migrate_findings *findings);

/* Where a running broker is asked: its listener without TLS and login. False: it has none. `znode`
 * is that of its registration; the host lives as long as the arena. */
bool migrate_online_address(const struct migrate_znode *znode, struct arena *arena,
                            struct metadata_address *out);

/* A running broker has that newest version of Fetch, which tells its release. */
void migrate_online_release(int32_t id, int16_t fetch_version, struct migrate_findings *findings);

/* The settings that a broker needs so that it takes part; it stays on ZooKeeper with them. */
void migrate_online_broker(const struct migrate_broker *broker, struct migrate_findings *findings);

#endif
