/* See mirrored.h. */
#include "broker/replica/log/mirrored.h"

#include "base/mem.h"
#include "broker/replica/log/append.h"
#include "metadata/mirror_reverse.h"

#include <inttypes.h>

bool replica_is_settled(const struct replica *r)
{
    return replica_is_online(r) && replica_queue_first(r) == NULL &&
           r->part.high_watermark == store_log_end_offset(r->log);
}

bool replica_mirror_is_full(const struct replica *r)
{
    if (!r->mirror.is_mirrored || r->part.role != PARTITION_ROLE_LEADER) {
        return false;
    }
    bool has_full_follower = false;
    for (int i = 0; i < r->part.remotes_count; i++) {
        has_full_follower |= r->part.remotes[i].disk_full;
    }
    return replica_lacks_space(r) ||
           (has_full_follower && partition_check_min_isr(&r->part) != ERR_NONE);
}

int64_t replica_mirror_start_limit(const struct replica *r)
{
    if (!r->mirror.is_mirrored || r->mirror.has_own_retention) {
        return INT64_MAX;
    }
    struct metadata_mirrored_partition p =
        metadata_mirrored_partition(r->broker->image, r->topic_id, r->index);
    return metadata_reverse_start_limit(&p, r->part.log_start_offset);
}

enum wire_writers replica_writers(const struct replica *r)
{
    if (r->mirror.is_mirrored) {
        return WIRE_WRITERS_MIRROR;
    }
    bool is_final = r->mirror.is_frozen && replica_is_settled(r) &&
                    producers_next_open(&r->producers, NULL) == NULL;
    return is_final ? WIRE_WRITERS_NONE : WIRE_WRITERS_CLIENTS;
}

void replica_mirror_configure(struct replica *r)
{
    const struct metadata_image *image = r->broker->image;
    const struct metadata_mirror *mirror = metadata_mirror_of_topic(image, r->topic_id);
    struct metadata_mirrored_partition p =
        metadata_mirrored_partition(image, r->topic_id, r->index);
    r->mirror.is_mirrored = mirror != NULL && p.end_offset < 0;
    r->mirror.has_own_retention = mirror != NULL && mirror->own_retention;
    r->mirror.is_frozen = metadata_mirrored_topic(image, r->topic_id).is_frozen;
    r->mirror.first_local_offset = p.first_local_offset;
}

struct abort {
    struct replica_append append;
    struct replica_marker marker;
};

/* After an error the next leader or the next check of retention tries again. */
static void on_aborted(struct replica_append *append, struct replica *r, enum err e)
{
    struct abort *abort = container_of(append, struct abort, append);
    if (e == ERR_NONE) {
        log_info(r->broker->log, "mirror", "aborted an open transaction of the source",
                 "partition=%s-%d producer=%" PRId64, r->topic, r->index,
                 abort->marker.producer_id - WIRE_MIRRORED_PRODUCERS);
    }
    mem_free(abort);
}

void replica_abort_mirrored_txns(struct replica *r)
{
    if (r->mirror.is_mirrored || r->part.role != PARTITION_ROLE_LEADER || !replica_is_online(r)) {
        return;
    }
    for (const struct producer *p = NULL; (p = producers_next_open(&r->producers, p)) != NULL;) {
        if (!wire_producer_is_mirrored(p->id) || replica_has_marker_queued(r, p->id)) {
            continue;
        }
        struct abort *abort = MEM_NEW(struct abort);
        abort->marker =
            (struct replica_marker){.producer_id = p->id,
                                    .producer_epoch = p->epoch,
                                    .coordinator_epoch = (int32_t)max_i64(p->coordinator_epoch, 0)};
        abort->append = (struct replica_append){
            .kind = REPLICA_APPEND_MARKER, .acks = 1, .done = on_aborted, .marker = &abort->marker};
        if (replica_append(r, &abort->append) != ERR_NONE) {
            mem_free(abort);
        }
    }
}
