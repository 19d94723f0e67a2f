/* Tells a snapshot of a running broker's disk from the disk that a crash has left.
 *
 * Every 10 s the broker notes in each log directory where the metadata log was at its last
 * heartbeat. A controller fences a silent broker within 70 s or one session. So if the next process
 * replays a longer time after that place, in which one controller was active without a break and
 * left the broker unfenced, then the broker outlived the directory's content. No log there is
 * intact (replica/logdir/synced.h).
 *
 * Only such evidence counts. Without it a broker has crashed, however long ago that was:
 * - Time without an active controller, or after the fencing, does not count.
 * - A failover or a pause of the controller starts the sessions again, and the count too. So does a
 *   jump of the controller's clock, and a part of the log that a metadata snapshot has replaced.
 * - The broker's own metadata log is not synced, so its end is not used.
 * - A broker whose metadata lag notes by how much, and is allowed that time in addition. */
#ifndef BROKER_HEARTBEAT_MARK_H
#define BROKER_HEARTBEAT_MARK_H

#include "broker/broker.h"

struct broker_heartbeat_mark;
struct node_batch;

/* Reads the files. */
struct broker_heartbeat_mark *broker_heartbeat_mark_new(struct broker *broker);

/* Waits for a write that is under way. */
void broker_heartbeat_mark_free(struct broker_heartbeat_mark *mark);

/* For each committed batch, with the image before it, which may be NULL. */
void broker_heartbeat_mark_replay(struct broker_heartbeat_mark *mark,
                                  const struct metadata_image *image,
                                  const struct node_batch *batch);

/* The broker has replayed its own registration. Discards the lists of synced logs in outdated
 * directories, and writes the files from now on. */
void broker_heartbeat_mark_take_over(struct broker_heartbeat_mark *mark);

#endif
