/* How a broker hears the metadata log, which its publisher replays: as an observer of the quorum,
 * with a copy of the log of its own; or from the controller in the same process
 * (daemon/own_controller.h), whose log is copy enough. */
#ifndef BROKER_OBSERVER_H
#define BROKER_OBSERVER_H

#include "broker/broker.h"
#include "broker/server.h"

struct broker_observer;

/* Sets broker->node, or follows the one that it is already. After the parts of the broker that hear
 * of the quorum's leader are made. Errors: those of node_new(), with a sentence in `why`. */
enum err broker_observer_new(struct broker *broker, const struct broker_server_options *options,
                             struct broker_observer **out, struct buf *why) MUST_USE;

/* Begins to hear. */
void broker_observer_start(struct broker_observer *observer);

/* The broker acts on metadata from now on, so it records what it sees (metadata_mark.h) and that it
 * runs (heartbeat_mark.h). Call before broker_synced_logs_confirm(). */
void broker_observer_save_marks(struct broker_observer *observer);

/* NULL is allowed. */
void broker_observer_free(struct broker_observer *observer);

#endif
