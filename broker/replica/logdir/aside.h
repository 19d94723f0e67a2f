/* The list of files that a broker has set aside, and keeps until an operator deletes them: the
 * kinds of proto/kafka/set_aside.h.
 *
 * The disks are the only record. A thread scans them after startup, within a second of any new
 * file, when a listed file is gone, and when an operator asks. Reports use the last scan, and leave
 * out failed log directories. Main loop only, unless noted. */
#ifndef BROKER_REPLICA_LOGDIR_ASIDE_H
#define BROKER_REPLICA_LOGDIR_ASIDE_H

#include "broker/broker.h"
#include "proto/kafka/set_aside.h"

struct aside_list {
    struct wire_set_aside_file *files; /* by kind, and there the largest first */
    int32_t count;
    struct wire_set_aside_total totals[WIRE_ASIDE_KINDS];
    struct arena arena;
};

void broker_aside_start(struct broker *broker);

/* Responds to the waiting requests, so call it before the listeners close. Again is harmless. */
void broker_aside_stop(struct broker *broker);

/* When no thread is left that could use it. */
void broker_aside_free(struct broker *broker);

/* Something may have been set aside. Any thread. */
void broker_aside_note_change(struct broker *broker);

/* Valid until the loop's next iteration. */
const struct aside_list *broker_aside_list(const struct broker *broker);

/* Scans the disks, and then calls `respond` with the broker and `req`. */
void broker_aside_scan(struct broker *broker, struct net_request *req,
                       void (*respond)(void *broker, struct net_request *req));

void broker_aside_describe(const struct broker *broker, struct net_request *req,
                           struct wire_describe_broker_stats_response *response);

/* The handler of AlterSetAside. */
void broker_aside_alter(void *arg, struct net_request *req);

#endif
