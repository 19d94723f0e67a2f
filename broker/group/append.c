/* The records of one append, as they are gathered. */
#include "broker/group/private.h"

struct group_pending_append *group_append_new(struct group_shard *shard)
{
    struct group_pending_append *p = MEM_NEW(struct group_pending_append);
    p->shard = shard;
    p->effect.producer_id = -1;
    p->effect.producer_epoch = -1;
    list_init(&p->node);
    list_init(&p->waiters);
    return p;
}

void group_append_free(struct group_pending_append *p)
{
    ASSERT(!group_timer_armed(&p->timer));
    arena_fini(&p->arena);
    mem_free(p->effect.records);
    mem_free(p);
}

void group_append_record(struct group_pending_append *p, struct shard_record record)
{
    MEM_GROW(p->effect.records, p->effect.records_count, p->records_cap);
    p->effect.records[p->effect.records_count++] = record;
}

enum err group_append_client_error(enum err error)
{
    /* Through the wire code, so that our own errors of the disk take the way of Kafka's. */
    int code = err_wire(error);
    switch (code) {
    case ERR_UNKNOWN_TOPIC_OR_PARTITION:
    case ERR_NOT_ENOUGH_REPLICAS:
    case ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case ERR_REQUEST_TIMED_OUT:
        return ERR_COORDINATOR_NOT_AVAILABLE;
    case ERR_NOT_LEADER_OR_FOLLOWER:
    case ERR_KAFKA_STORAGE_ERROR:
        return ERR_NOT_COORDINATOR;
    case ERR_MESSAGE_TOO_LARGE:
    case ERR_RECORD_LIST_TOO_LARGE:
    case ERR_INVALID_FETCH_SIZE:
        return ERR_UNKNOWN_SERVER_ERROR;
    default:
        return (enum err)code;
    }
}
