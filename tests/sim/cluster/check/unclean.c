/* Unclean elections: who leads has the most of all that are alive. */
#include "tests/sim/cluster/check/state.h"

#include "tests/sim/cluster/world.h"

struct log_end {
    int32_t epoch;
    int64_t offset;
};

/* Does the broker live, as the controller knows it, and have a log that can be read? */
static bool find_end(const struct sim_checks *checks, int32_t id,
                     const struct metadata_partition_diff *d, struct log_end *out)
{
    struct broker_server_partition view;
    const struct sim_machine *m = sim_machine_of_node(checks->world, id);
    const struct metadata_broker *broker = metadata_broker(checks->image, id);
    if (m == NULL || m->broker == NULL || m->paused || m->unsound || broker == NULL ||
        !metadata_broker_is_active(broker) || broker->epoch != broker_server_epoch(m->broker) ||
        !broker_server_partition_find(m->broker, d->topic->id, d->index, &view) ||
        view.log == NULL || store_log_is_offline(view.log)) {
        return false;
    }
    *out = (struct log_end){store_log_latest_epoch(view.log), view.state->log_end_offset};
    return true;
}

static bool is_unclean(const struct sim_checks *checks, const struct metadata_partition_diff *d)
{
    struct slice allowed = metadata_config_get(checks->image, METADATA_CONFIG_TOPIC, d->topic->name,
                                               slice_str("unclean.leader.election.enable"));
    return slice_eq_str(allowed, "true") && d->before != NULL && d->after->leader >= 0 &&
           d->after->recovering && d->after->leader_epoch > d->before->leader_epoch;
}

void check_unclean(struct sim_checks *checks, const struct metadata_partition_diff *d)
{
    struct log_end leader;
    struct log_end other;
    if (!is_unclean(checks, d)) {
        return;
    }
    struct metadata_ids replicas = metadata_replicas(d->after);
    bool known = find_end(checks, d->after->leader, d, &leader);
    for (size_t i = 0; known && i < replicas.count; i++) {
        if (find_end(checks, replicas.items[i], d, &other) &&
            (other.epoch > leader.epoch ||
             (other.epoch == leader.epoch && other.offset > leader.offset))) {
            sim_fail(checks->world, "UncleanLeaderHasMost",
                     "%.*s-%d: broker %d (epoch %d, offset %" PRId64
                     ") leads, broker %d has more (epoch %d, offset %" PRId64 ")",
                     SLICE_ARG(d->topic->name), d->index, d->after->leader, leader.epoch,
                     leader.offset, replicas.items[i], other.epoch, other.offset);
        }
    }
    /* Records may be lost now, which the topic allows: there is nothing more to be seen. */
    sim_net_trace(checks->world->net, "given up: %.*s-%d had an unclean election",
                  SLICE_ARG(d->topic->name), d->index);
    if (!checks->world->done) {
        sim_tally(checks->world->report, "given up: an unclean election", 1);
    }
    checks->world->done = true;
}
