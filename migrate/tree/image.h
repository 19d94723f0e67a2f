/* The metadata that a cluster of craft begins with, made of what a ZooKeeper holds.
 *
 * Everything that Apache Kafka 2.0 to 3.9 keeps there is read in each of its versions: topics with
 * their partitions, dynamic settings, quotas, users of SCRAM, ACLs, delegation tokens, the producer
 * ids. Equal trees give equal images, byte for byte: ids that ZooKeeper lacks are made of names. No
 * broker runs then, so that no partition has a leader; the ISR says who may become it. */
#ifndef MIGRATE_TREE_IMAGE_H
#define MIGRATE_TREE_IMAGE_H

#include "base/buf.h"
#include "metadata/image/image.h"
#include "migrate/tree/findings.h"
#include "migrate/tree/tree.h"

/* Where the log goes on: behind one record, of the first epoch. */
enum { MIGRATE_END_OFFSET = 1, MIGRATE_EPOCH = 1 };

struct migrate_image_options {
    const struct metadata_record *features; /* the levels that the cluster begins with */
    size_t feature_count;
    /* Passwords in the settings of brokers are encrypted. Errors: with a sentence in `why`. NULL:
     * nobody can read them, which is a finding. */
    enum err (*decrypt)(void *arg, struct slice text, struct buf *out, struct buf *why);
    void *arg;
    /* Replicas are not marked as migrating (metadata/way_back.h). All controllers must begin with
     * the same records, and release cf807b4 wrote no marks. */
    bool is_unmarked;
    /* For the same reason: releases up to aac41f76 did not convert migrate_time_limits. */
    bool keeps_time_difference;
    /* The findings include what a rolling migration would wait for. The image is not for a quorum.
     */
    bool plans_rolling;
    /* Of `craft migrate run`, or null. The image then has the stage and names the old leaders. */
    struct slice attempt;
    /* Of a rolling migration, or NULL: the quorum's image. Topics then keep the ids that they have
     * there (topic_ids.h), and ACLs that cannot be read deny everything on their resource. */
    const struct metadata_image *quorum;
};

/* The image, one reference of it the caller's, without whatever the findings refuse. NULL: the tree
 * is of no cluster, which is a finding, too. */
struct metadata_image *migrate_image(const struct migrate_tree *tree,
                                     const struct migrate_image_options *options,
                                     struct migrate_findings *findings);

/* The image has the two bounds of KIP-937 in place of the limit that Apache Kafka 4 has removed. */
struct migrate_time_limits {
    const char *difference;
    const char *bounds[2];
};
const struct migrate_time_limits *migrate_time_limits(bool of_topic);

/* The cluster's id, or null and a finding. */
struct slice migrate_cluster_id(const struct migrate_tree *tree, struct arena *arena,
                                struct migrate_findings *findings);

/* Whether the znode of a topic has its id. Releases before 2.8 write none. */
bool migrate_has_topic_id(const struct migrate_znode *topic);

/* The name behind one that ZooKeeper has: %40 is an at sign. False: it is none. */
bool migrate_unescape(struct slice name, struct arena *arena, struct slice *out);

#endif
