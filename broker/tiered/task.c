/* What the tasks of a leader have in common. */
#include "broker/clock.h"
#include "broker/replica/log/read.h"
#include "broker/tiered/private.h"
#include "objects/objects.h"

static const char *reason_of(const struct broker *broker, enum err e)
{
    if (broker->objects == NULL && e == ERR_CONFIG) {
        return "this broker has no object store";
    }
    bool is_of_store = e == ERR_IO || e == ERR_CONFIG || e == ERR_NOT_FOUND || e == ERR_CORRUPT;
    if (is_of_store && broker->objects != NULL) {
        struct objects_health health = objects_health(broker->objects);
        if (health.failing_since_ms >= 0 && health.last_error != NULL) {
            return health.last_error;
        }
    }
    return err_text(e);
}

void tiered_task_ended(struct tiered_leader *leader, struct tiered_task *task, const char *what,
                       enum err e)
{
    const struct replica *r = leader->replica;
    task->rests = e != ERR_NONE;
    tiered_leader_wake(leader);
    /* Something else came first, which is no fault. */
    if (e == ERR_BUSY || e == ERR_NOT_LEADER_OR_FOLLOWER || e == ERR_FENCED_LEADER_EPOCH) {
        return;
    }
    if (e != ERR_NONE && !task->failing) {
        log_warn(r->broker->log, "tiered", what, "partition=%s-%d error=%s reason=\"%s\"", r->topic,
                 r->index, err_name(e), reason_of(r->broker, e));
    }
    task->failing = e != ERR_NONE;
}

enum err tiered_leader_manifest(struct tiered_leader *leader, enum remote_kind kind,
                                struct metadata_object_id id, struct tiered_wait *wait,
                                const struct remote_manifest **out)
{
    if (leader->tiered->cache == NULL) {
        return ERR_CONFIG;
    }
    struct remote_object object = {tiered_partition(leader->replica), kind, id};
    list_remove(&wait->node);
    return tiered_cache_manifest(leader->tiered->cache, &object, wait, out);
}

static void on_loaded(struct replica *r)
{
    if (r->remote != NULL && r->remote->leader != NULL) {
        tiered_leader_wake(r->remote->leader);
    }
}

int64_t tiered_leader_expired_end(struct tiered_leader *leader, struct store_retention retention,
                                  int64_t from)
{
    struct replica *r = leader->replica;
    int64_t end = from;
    retention.file_lag_ms = broker_clock_lag_ms(r->broker);
    store_log_nowait_begin(r->log);
    enum err e = store_log_expired_end(r->log, &retention, from, &end);
    int64_t missed = store_log_nowait_end(r->log);
    if (e == ERR_WOULD_BLOCK) {
        replica_preload(r, missed, retention.now_ms - retention.ms, on_loaded);
    }
    return end;
}
