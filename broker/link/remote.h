/* CommitRemote: sends the new pointers of tiered partitions to the controller, many in a request
 * and one request at a time. A request whose outcome is unknown is sent again, since the controller
 * recognises a pointer that it has accepted. */
#ifndef BROKER_LINK_REMOTE_H
#define BROKER_LINK_REMOTE_H

#include "broker/broker.h"
#include "broker/outbox_item.h"
#include "metadata/remote.h"

struct broker_remote;

/* Embedded in its owner, with the private fields zeroed. */
struct broker_remote_commit {
    struct uuid topic_id;
    int32_t index;
    int32_t leader_epoch;
    struct metadata_remote pointer;
    /* ERR_NONE: committed, though this broker's image may not show it yet. Otherwise the controller
     * has refused it (controller/decide/remote.h). An earlier copy of it may have been accepted and
     * replaced since, which only the image tells. */
    void (*done)(struct broker_remote_commit *commit, enum err e);
    struct outbox_item item; /* private */
    int32_t position;        /* private: in the request in flight */
};

struct broker_remote *broker_remote_new(struct broker *broker);

/* Before the broker's channel is freed. Cancels all commits. NULL is allowed. */
void broker_remote_free(struct broker_remote *remote);

/* One at a time for a partition. `done` is called once, never from within this call. */
void broker_remote_commit(struct broker_remote *remote, struct broker_remote_commit *commit);

/* `done` is not called; a commit that was sent may still take effect. Does nothing if it is not
 * under way. */
void broker_remote_cancel(struct broker_remote_commit *commit);

/* Tells the controller, with a request of its own if need be, that all stable records from before
 * that wall time are committed, of the tiered partitions that this broker leads in its image. */
void broker_remote_report(struct broker_remote *remote, int64_t copied_up_to_ms);

/* A backup of committed offsets with this time is in the store. */
void broker_remote_report_offsets(struct broker_remote *remote, int64_t taken_ms);

#endif
