/* How far logs go that nobody leads; see replica_logs.h. */
#include "broker/link/replica_logs.h"

#include "base/grow.h"
#include "base/mem.h"
#include "broker/replica/log/damage.h"
#include "broker/replica/log/start.h"
#include "broker/replica/replica.h"
#include "broker/replica/replica_place.h"
#include "broker/replica/replicas.h"
#include "broker/replica/logdir/synced.h"
#include "proto/kafka/wire.h"

enum { EPOCHS_MAX = 16 };

/* It could not be created for lack of space, which may last. */
static bool has_no_log(const struct replica *r)
{
    if (!r->failing.open || r->hosted.state != HOSTED_UNOPENED || !r->dir->online) {
        return false;
    }
    char *path = replica_path_in(r, r->dir);
    struct store_stat st;
    enum err e = store_fs_stat(r->broker->fs, path, &st);
    mem_free(path);
    return e == ERR_NOT_FOUND;
}

/* A replica without a log has no state of its own. */
static bool is_leaderless_in_image(const struct replica *r, int32_t leader_epoch)
{
    const struct metadata_partition *p = replica_in_image(r);
    return p != NULL && p->leader == METADATA_NO_LEADER && p->leader_epoch == leader_epoch;
}

/* NULL: nothing can be said of that log now. */
static const struct replica *find(struct broker *broker,
                                  const struct wire_broker_heartbeat_response_wanted_logs *wanted)
{
    const struct replica *r = broker_replica(broker, wanted->topic_id, wanted->partition_index);
    if (r != NULL && has_no_log(r)) {
        return is_leaderless_in_image(r, wanted->leader_epoch) ? r : NULL;
    }
    bool rests = r != NULL && r->part.known && r->part.state.leader == PARTITION_NO_LEADER &&
                 r->part.state.leader_epoch == wanted->leader_epoch;
    return rests && replica_is_online(r) ? r : NULL;
}

void broker_wanted_logs_fini(struct broker_wanted_logs *wanted)
{
    mem_free(wanted->items);
    *wanted = (struct broker_wanted_logs){0};
}

void broker_wanted_logs_take(struct broker_wanted_logs *wanted, struct broker *broker,
                             const struct wire_broker_heartbeat_response *response)
{
    broker_wanted_logs_fini(wanted);
    if (response->wanted_logs_count <= 0) {
        return;
    }
    wanted->items = mem_zalloc((size_t)response->wanted_logs_count, sizeof *wanted->items);
    for (int32_t i = 0; i < response->wanted_logs_count; i++) {
        if (find(broker, &response->wanted_logs[i]) != NULL) {
            wanted->items[wanted->count++] = response->wanted_logs[i];
        }
    }
}

static void tell_epochs(const struct store_log *from, struct arena *arena,
                        struct wire_broker_heartbeat_request_replica_logs *log)
{
    uint32_t total = store_log_epoch_count(from);
    WIRE_ALLOC(log->epochs, broker_heartbeat_request_replica_logs_epochs, arena,
               (int32_t)min_i64(total, EPOCHS_MAX));
    for (int32_t i = 0; i < log->epochs_count; i++) {
        store_log_epoch_get(from, total - (uint32_t)(log->epochs_count - i), &log->epochs[i].epoch,
                            &log->epochs[i].start_offset);
    }
}

void broker_wanted_logs_tell(struct broker_wanted_logs *wanted, struct broker *broker,
                             struct arena *arena, struct wire_broker_heartbeat_request *request)
{
    request->replica_logs =
        wire_new_array(&wire_msg_broker_heartbeat_request_replica_logs, arena, wanted->count);
    request->replica_logs_count = 0;
    request->has_intact_logs = broker_may_have_intact_logs(broker);
    request->has_unconfirmed_logs = broker_has_unconfirmed_logs(broker);
    for (int32_t i = 0; i < wanted->count; i++) {
        const struct replica *r = find(broker, &wanted->items[i]);
        if (r == NULL) {
            continue;
        }
        struct wire_broker_heartbeat_request_replica_logs *log =
            &request->replica_logs[request->replica_logs_count++];
        log->topic_id = wanted->items[i].topic_id;
        log->partition_index = wanted->items[i].partition_index;
        log->leader_epoch = wanted->items[i].leader_epoch;
        bool has_log = replica_is_online(r);
        log->last_epoch = has_log ? store_log_latest_epoch(r->log) : -1;
        log->log_end_offset = has_log ? r->part.log_end_offset : -1;
        log->high_watermark = has_log ? r->part.high_watermark : -1;
        log->intact = replica_is_intact(r);
        log->unconfirmed = r->unconfirmed;
        if (has_log) {
            tell_epochs(r->log, arena, log);
        }
    }
    broker_wanted_logs_fini(wanted);
}

void broker_damaged_logs_report(const struct broker *broker, struct arena *arena,
                                struct wire_broker_heartbeat_request *request)
{
    LIST_EACH(node, broker_damage_list(broker))
    {
        const struct replica *r = LIST_ENTRY(node, struct replica_damage, node)->replica;
        if (replica_is_damaged(r)) {
            request->damaged_replicas =
                GROW(arena, request->damaged_replicas, request->damaged_replicas_count);
            request->damaged_replicas[request->damaged_replicas_count++] =
                (struct wire_broker_heartbeat_request_damaged_replicas){r->topic_id, r->index};
        }
    }
    broker_unconfirmed_starts_report(broker, arena, request);
}
