/* Invariants of what is deleted from the beginning of logs. A replica deletes what clients asked
 * for and what the topic's retention lets go; a follower also what its leader has deleted. */
#include <stdlib.h>

#include "tests/sim/cluster/check/state.h"

static int64_t setting(const struct metadata_image *image, const struct metadata_topic *topic,
                       const char *name)
{
    struct slice value =
        metadata_config_get(image, METADATA_CONFIG_TOPIC, topic->name, slice_str(name));
    if (slice_is_null(value)) {
        return -1;
    }
    char text[32] = "";
    memcpy(text, value.data, min_size(value.len, sizeof text - 1));
    return strtoll(text, NULL, 10);
}

void check_retention_learn(struct sim_checks *checks, const struct metadata_topic *topic)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        struct check_partition *p = check_partition_find(checks, topic->id, i);
        p->retention_ms = setting(checks->image, topic, "retention.ms");
        p->retention_bytes = setting(checks->image, topic, "retention.bytes");
        list_remove(&p->retaining_link);
        if (p->retention_ms >= 0 || p->retention_bytes >= 0) {
            list_add_tail(&checks->retaining, &p->retaining_link);
        }
    }
}

/* Did retention let go what lies below the log start? Asked right after it went: the rest of the
 * log is as large as it has to be, or the last record that is gone was too old. */
static bool is_let_go(struct sim_machine *m, const struct check_partition *p,
                      const struct store_log *log)
{
    const struct check_batch *last = check_log_find(&p->log, store_log_start_offset(log) - 1);
    bool by_size = p->retention_bytes >= 0 && store_log_size(log) >= (uint64_t)p->retention_bytes;
    int64_t now_ms = net_wall_ms(m->loop) + (sim_host_ahead_us(m->host) + 999) / 1000;
    /* Nobody may have looked at a batch before it went. */
    bool by_time =
        p->retention_ms >= 0 && (last == NULL || now_ms - last->max_timestamp > p->retention_ms);
    return by_size || by_time;
}

static void judge(struct sim_checks *checks, struct sim_machine *m, const struct check_partition *p,
                  const struct broker_server_partition *view)
{
    const struct metadata_topic *topic = metadata_topic_by_id(checks->image, p->topic_id);
    int64_t start = store_log_start_offset(view->log);
    if (topic == NULL || p->index >= topic->partition_count) {
        return;
    }
    const struct sim_machine *lacks = check_who_lacks(
        checks->world, metadata_partition(topic, p->index), p->topic_id, p->index, start);
    sim_tally(checks->world->report, "logs shortened by retention", 1);
    if (lacks != NULL) {
        sim_fail(checks->world, "LogStartWithinHighWatermark: what is deleted was not committed",
                 "%s %s-%d begins at %" PRId64 ", which %s does not have", m->name, view->topic,
                 view->index, start, lacks->name);
    }
    if (!is_let_go(m, p, view->log)) {
        sim_fail(checks->world, "RetentionKeeps: what is deleted had to stay",
                 "%s %s-%d begins at %" PRId64 " instead of %" PRId64 " and has %" PRIu64 " bytes",
                 m->name, view->topic, view->index, start, p->deleted_to,
                 store_log_size(view->log));
    }
}

void check_log_start(struct sim_checks *checks, struct sim_machine *m, struct check_partition *p,
                     const struct broker_server_partition *view)
{
    int64_t start = store_log_start_offset(view->log);
    /* A process may have died in the middle of it: what the next one finds is not judged. */
    bool is_new = p->start_life[m->index] != m->life;
    p->start_life[m->index] = m->life;
    if (start <= p->deleted_to) {
        return;
    }
    if (!is_new && start > p->asked_to && !m->unsound) {
        judge(checks, m, p, view);
    }
    p->deleted_to = start;
}

void check_retention_event(struct sim_checks *checks, struct sim_machine *m)
{
    LIST_EACH(at, &checks->retaining)
    {
        struct check_partition *p = LIST_ENTRY(at, struct check_partition, retaining_link);
        struct broker_server_partition view;
        if (broker_server_partition_find(m->broker, p->topic_id, p->index, &view) &&
            view.log != NULL) {
            check_log_start(checks, m, p, &view);
        }
    }
}

/* ---- for the history ---- */

void sim_check_asked(struct sim_checks *checks, struct uuid topic_id, int32_t index, int64_t offset)
{
    struct check_partition *p = check_partition_find(checks, topic_id, index);
    p->asked_to = max_i64(p->asked_to, offset);
}

int64_t sim_check_deleted_to(struct sim_checks *checks, struct uuid topic_id, int32_t index)
{
    return check_partition_find(checks, topic_id, index)->deleted_to;
}
