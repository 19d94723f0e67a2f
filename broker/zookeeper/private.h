/* What the files of zookeeper.h share. */
#ifndef BROKER_ZOOKEEPER_PRIVATE_H
#define BROKER_ZOOKEEPER_PRIVATE_H

#include "broker/zookeeper/zookeeper.h"
#include "metadata/way_back.h"
#include "migrate/session.h"

struct broker_zookeeper {
    struct broker *broker;

    /* member.c */
    struct migrate_session *session;
    char path[32];
    int64_t started_ms;
    struct buf wanted; /* the data of the znode; empty: the broker is not to be registered */
    bool is_calling;
    bool must_read;
    struct net_timer disk_timer;
    bool gives_way; /* it has no session because of a disk */

    /* disks.c */
    int64_t stays_until_ms;

    /* requests.c */
    struct list deletions; /* StopReplica requests that wait for the metadata */
    struct map deleted;    /* ids, on the heap, of the topics that Kafka's controller is deleting */

    /* leave.c */
    struct broker_peers *peers;
    struct net_timer retry;
    int attempts;
    net_fn *left; /* NULL: it is not leaving, or has left */
    void *left_arg;
};

void broker_zookeeper_unregister(struct broker_zookeeper *z);

/* Why the broker should have no session now, or NULL. */
const char *broker_zookeeper_disk_trouble(struct broker_zookeeper *z);

/* Responds to the deletions that the image has caught up with, or drops all. */
void broker_zookeeper_end_deletions(struct broker_zookeeper *z);
void broker_zookeeper_drop_deletions(struct broker_zookeeper *z);

#endif
