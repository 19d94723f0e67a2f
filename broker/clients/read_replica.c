/* See read_replica.h. */
#include "broker/clients/read_replica.h"

static const char rack_aware[] = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
static const char leader_only[] = "org.apache.kafka.common.replica.LeaderSelector";

void broker_read_replica_init(struct broker *broker)
{
    const char *class_name = settings_str(broker->settings, "replica.selector.class");
    bool given = class_name != NULL && class_name[0] != '\0';
    broker->consumers_at_followers = given && strcmp(class_name, rack_aware) == 0;
    if (given && !broker->consumers_at_followers && strcmp(class_name, leader_only) != 0) {
        log_warn(broker->log, "broker", "unknown replica selector: consumers read from leaders",
                 "replica.selector.class=%s known=%s", class_name, rack_aware);
    }
}

/* Its address is told to clients of that listener, and its rack is the reader's. */
static bool is_near(const struct broker *broker, int32_t id, const struct broker_reader *reader)
{
    const struct metadata_broker *known = metadata_broker(broker->image, id);
    return metadata_broker_is_active(known) && slice_eq(known->rack, reader->rack) &&
           broker_endpoint(broker, id, reader->listener) != NULL;
}

static bool has_offset(const struct partition_remote *remote, int64_t offset)
{
    return remote->log_end_offset >= offset && remote->log_start_offset <= offset;
}

/* The one with more records; then the one that had all of them later. */
static bool is_better(const struct partition_remote *a, const struct partition_remote *b)
{
    return a->log_end_offset != b->log_end_offset ? a->log_end_offset > b->log_end_offset
                                                  : a->last_caught_up_ms > b->last_caught_up_ms;
}

int32_t broker_read_replica(const struct replica *r, const struct broker_reader *reader,
                            int64_t offset)
{
    const struct broker *broker = r->broker;
    const struct partition *part = &r->part;
    if (!broker->consumers_at_followers || reader->rack.len == 0 ||
        is_near(broker, broker->id, reader)) {
        return BROKER_READ_AT_LEADER;
    }
    const struct partition_remote *best = NULL;
    for (int i = 0; i < part->remotes_count; i++) {
        const struct partition_remote *remote = &part->remotes[i];
        if (partition_in_isr(part, remote->id) && has_offset(remote, offset) &&
            is_near(broker, remote->id, reader) && (best == NULL || is_better(remote, best))) {
            best = remote;
        }
    }
    return best == NULL ? BROKER_READ_AT_LEADER : best->id;
}

bool broker_read_replica_serves(const struct replica *r, const struct broker_reader *reader)
{
    return r->part.role == PARTITION_ROLE_FOLLOWER && reader->rack.len > 0 &&
           partition_in_isr(&r->part, r->broker->id) && is_near(r->broker, r->broker->id, reader);
}
