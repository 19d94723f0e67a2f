/* All sessions and share partitions of a broker. */
#include "base/mem.h"
#include "broker/link/peers.h"
#include "broker/queues/private.h"
#include "broker/queues/session.h"

struct broker_queues *broker_queues_new(struct broker *broker)
{
    struct broker_queues *queues = MEM_NEW(struct broker_queues);
    queues->broker = broker;
    queues->letter_peers = broker_peers_new(broker, "dead-letters");
    return queues;
}

/* Ending one may end others, so each search begins anew. */
static void *any_of(const struct map *map)
{
    size_t at = 0;
    return map_next(map, &at);
}

static void drop_all(struct broker_queues *queues)
{
    while (queues->sessions.count > 0) {
        queue_session_close(any_of(&queues->sessions));
    }
    size_t at = 0;
    for (struct queue_partition *p; (p = map_next(&queues->partitions, &at)) != NULL;) {
        queue_partition_drop(p, ERR_NOT_LEADER_OR_FOLLOWER);
    }
}

void broker_queues_publish(struct broker_queues *queues)
{
    if (queues != NULL && !broker_queues_are_on(queues->broker)) {
        drop_all(queues);
    }
}

void broker_queues_free(struct broker_queues *queues)
{
    if (queues == NULL) {
        return;
    }
    drop_all(queues);
    broker_peers_free(queues->letter_peers);
    map_fini(&queues->sessions);
    map_fini(&queues->partitions);
    buf_fini(&queues->scratch);
    mem_free(queues);
}
