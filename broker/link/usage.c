/* Disk usage for the balancer; see usage.h. */
#include "broker/link/usage.h"

#include "broker/replica/logdir/dirs.h"
#include "broker/replica/replicas.h"

static void add_disks(const struct broker *broker, struct arena *arena,
                      struct wire_broker_heartbeat_request *request)
{
    request->disks =
        ARENA_ARRAY(arena, broker->dirs->count, struct wire_broker_heartbeat_request_disks);
    request->disks_count = 0;
    for (size_t i = 0; i < broker->dirs->count; i++) {
        const struct broker_dir *dir = broker->dirs->items[i];
        struct store_disk_state state = daemon_space_state(dir->space);
        if (dir->online && state.space.total_bytes > 0) {
            request->disks[request->disks_count++] = (struct wire_broker_heartbeat_request_disks){
                .directory_id = dir->id,
                .total_bytes = (int64_t)state.space.total_bytes,
                .free_bytes = state.full ? 0 : (int64_t)state.space.free_bytes};
        }
    }
}

static void add_sizes(const struct broker *broker, struct arena *arena,
                      struct wire_broker_heartbeat_request *request)
{
    size_t count = 0;
    for (size_t at = 0; broker_replicas_next(broker, &at) != NULL;) {
        count++;
    }
    request->log_sizes = ARENA_ARRAY(arena, count, struct wire_broker_heartbeat_request_log_sizes);
    request->log_sizes_count = 0;
    size_t at = 0;
    for (const struct replica *r; (r = broker_replicas_next(broker, &at)) != NULL;) {
        if (replica_is_online(r)) {
            request->log_sizes[request->log_sizes_count++] =
                (struct wire_broker_heartbeat_request_log_sizes){
                    .topic_id = r->topic_id,
                    .partition_index = r->index,
                    .bytes = (int64_t)store_log_size(r->log)};
        }
    }
}

void broker_usage_report(const struct broker *broker, struct arena *arena,
                         struct wire_broker_heartbeat_request *request)
{
    add_disks(broker, arena, request);
    add_sizes(broker, arena, request);
}
