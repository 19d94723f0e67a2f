/* Brokers and their disks, as one round sees them; see private.h. */
#include <stdlib.h>

#include "controller/balance/private.h"

/* What a broker can take where free space is ignored; far from overflowing a sum. */
#define ENDLESS_BYTES (INT64_MAX / 4)

/* ---- brokers ---- */

static int by_id(const void *key, const void *item)
{
    int32_t id = *(const int32_t *)key;
    int32_t other = ((const struct balance_broker *)item)->registration->id;
    return (id > other) - (id < other);
}

struct balance_broker *balance_broker(const struct balance_survey *s, int32_t id)
{
    return bsearch(&id, s->brokers, s->broker_count, sizeof *s->brokers, by_id);
}

/* A broker that starts with a new disk names its replicas' directories around its unfencing. */
bool balance_is_lost(const struct balance_survey *s, const struct metadata_partition *p, int32_t id)
{
    const struct balance_broker *broker = balance_broker(s, id);
    if (broker == NULL || broker->is_dead) {
        return true;
    }
    return s->in->config.dead_ms >= 0 && !broker->registration->fenced &&
           !metadata_broker_dir_online(broker->registration,
                                       metadata_directory_of(s->in->image, p, id));
}

bool balance_can_receive(const struct balance_broker *broker)
{
    return broker->is_open && broker->report != NULL &&
           metadata_broker_is_active(broker->registration);
}

bool balance_is_steady(const struct balance_survey *s, const struct balance_broker *broker)
{
    int32_t id = broker->registration->id;
    struct metadata_partition_iter it =
        metadata_partition_set(s->in->image, METADATA_SET_BROKER(id));
    for (const struct metadata_partition *p; (p = metadata_partition_set_next(&it)) != NULL;) {
        if (p->leader != METADATA_NO_LEADER && !metadata_ids_contain(metadata_isr(p), id) &&
            !metadata_ids_contain(metadata_adding_replicas(p), id)) {
            return false;
        }
    }
    return broker->unchanged_ms >= s->in->config.interval_ms;
}

static void add_disks(struct balance_broker *broker, struct arena *arena)
{
    broker->disk_count = broker->report == NULL ? 0 : broker->report->disk_count;
    broker->disks = ARENA_ARRAY(arena, broker->disk_count + 1, struct balance_disk);
    for (size_t i = 0; i < broker->disk_count; i++) {
        const struct wire_broker_heartbeat_request_disks *disk = &broker->report->disks[i];
        broker->disks[i] =
            (struct balance_disk){.id = disk->directory_id,
                                  .total_bytes = disk->total_bytes,
                                  .used_bytes = disk->total_bytes - disk->free_bytes};
    }
}

static void add_broker(struct balance_survey *s, const struct metadata_broker *registration,
                       struct balance_reports *reports)
{
    const struct balance_input *in = s->in;
    struct balance_broker *broker = &s->brokers[s->broker_count++];
    int64_t since_ms = registration->since.timestamp_ms;
    broker->registration = registration;
    broker->report =
        registration->fenced ? NULL : balance_report_of(reports, registration, in->now_ms);
    broker->unchanged_ms = since_ms < 0 ? in->now_ms - in->active_since_ms : in->wall_ms - since_ms;
    broker->is_down =
        registration->fenced &&
        metadata_partition_set_count(in->image, METADATA_SET_BROKER(registration->id)) > 0;
    broker->is_dead = broker->is_down && in->config.dead_ms >= 0 &&
                      broker->unchanged_ms >= in->config.dead_ms &&
                      !metadata_ids_contain(in->starting, registration->id);
    broker->is_open = metadata_broker_has_room(registration) &&
                      !metadata_ids_contain(in->config.drained, registration->id);
    add_disks(broker, s->arena);
}

/* ---- disks ---- */

int64_t balance_bytes(const struct balance_survey *s, struct balance_partition p)
{
    struct metadata_ids replicas = metadata_replicas(p.state);
    int64_t bytes = 0;
    for (size_t i = 0; i < replicas.count; i++) {
        const struct balance_broker *broker = balance_broker(s, replicas.items[i]);
        if (broker != NULL) {
            bytes = max_i64(bytes, balance_report_bytes(broker->report, p.topic->id, p.index));
        }
    }
    return bytes;
}

/* NULL: not known. */
static struct balance_disk *disk_of(const struct balance_survey *s, struct balance_partition p,
                                    int32_t id)
{
    const struct balance_broker *broker = balance_broker(s, id);
    struct uuid dir = metadata_directory_of(s->in->image, p.state, id);
    if (broker == NULL || !metadata_broker_dir_online(broker->registration, dir)) {
        return NULL;
    }
    for (size_t i = 0; i < broker->disk_count; i++) {
        if (broker->disk_count == 1 || uuid_eq(broker->disks[i].id, dir)) {
            return &broker->disks[i];
        }
    }
    return NULL;
}

static bool ignores_space(const struct balance_survey *s)
{
    return s->in->config.disk_percent == METADATA_DISK_NO_LIMIT;
}

static int64_t bytes_at(const struct balance_survey *s, const struct balance_disk *disk, int points)
{
    return disk->total_bytes * (s->in->config.disk_percent - points) / 100;
}

static bool is_full(const struct balance_survey *s, const struct balance_disk *disk)
{
    return !ignores_space(s) && disk->used_bytes >= bytes_at(s, disk, 0);
}

const struct balance_disk *balance_full_disk(const struct balance_survey *s,
                                             struct balance_partition p, int32_t id)
{
    const struct balance_disk *disk = disk_of(s, p, id);
    return disk != NULL && is_full(s, disk) ? disk : NULL;
}

int64_t balance_free_bytes(const struct balance_survey *s, const struct balance_broker *broker,
                           int points)
{
    int64_t bytes = ENDLESS_BYTES;
    for (size_t i = 0; i < broker->disk_count && !ignores_space(s); i++) {
        const struct balance_disk *disk = &broker->disks[i];
        if (!metadata_dirs_contain(broker->registration->cordoned_log_dirs, disk->id)) {
            bytes = min_i64(bytes, bytes_at(s, disk, points) - disk->used_bytes);
        }
    }
    return bytes - broker->arriving_bytes;
}

int64_t balance_excess_bytes(const struct balance_survey *s, const struct balance_broker *broker)
{
    int64_t bytes = 0;
    for (size_t i = 0; i < broker->disk_count; i++) {
        const struct balance_disk *disk = &broker->disks[i];
        if (is_full(s, disk)) {
            int64_t staying = disk->used_bytes - disk->leaving_bytes;
            bytes += max_i64(staying - bytes_at(s, disk, METADATA_DISK_RELIEF_POINTS), 0);
        }
    }
    return bytes;
}

/* Any reassignment, also an operator's. */
static void count_reassignment(struct balance_survey *s, struct balance_partition p)
{
    int64_t bytes = balance_bytes(s, p);
    struct metadata_ids adding = metadata_adding_replicas(p.state);
    struct metadata_ids removing = metadata_removing_replicas(p.state);
    for (size_t i = 0; i < adding.count; i++) {
        struct balance_broker *broker = balance_broker(s, adding.items[i]);
        if (broker != NULL) {
            broker->arriving_bytes +=
                bytes - balance_report_bytes(broker->report, p.topic->id, p.index);
        }
    }
    for (size_t i = 0; i < removing.count; i++) {
        struct balance_disk *disk = disk_of(s, p, removing.items[i]);
        if (disk != NULL) {
            disk->leaving_bytes += bytes;
        }
    }
}

void balance_survey_take(struct balance_survey *s, struct balance_reports *reports)
{
    const struct metadata_image *image = s->in->image;
    s->brokers = ARENA_ARRAY(s->arena, metadata_broker_count(image) + 1, struct balance_broker);
    struct metadata_iter it = metadata_brokers(image);
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        add_broker(s, broker, reports);
    }
    struct metadata_partition_iter moving = metadata_partition_set(image, METADATA_SET_REASSIGNING);
    for (const struct metadata_partition *p; (p = metadata_partition_set_next(&moving)) != NULL;) {
        count_reassignment(s, (struct balance_partition){moving.topic, moving.index, p});
    }
}
