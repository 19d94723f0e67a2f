/* Tells whether a disk stays slow, from its measured syncs. For watchdog.h; it reads no clock.
 *
 * A sync is long from half a second on. The time that acknowledgements wait for long syncs adds up,
 * and the sum falls half as fast in between. One sync adds at most 40 % of the limit, so that no
 * single pause is enough. Once the sum has reached the limit, each long sync counts, awaited or
 * not:
 *
 *     for a third of the limit   the disk is slow
 *     for twice the limit        it is recovering, so one that alternates does not return
 *
 * Any disk is doubtful for more than the limit after a sync of a quarter of a second. So when a
 * shared fault ends, no disk is quick while another is still slow.
 *
 * A sync does not add up if the disk was saturated at any time of it: the load then explains it. A
 * follower writes in one burst for each sync, so the rate at its end is too low. */
#ifndef BROKER_REPLICA_LOGDIR_SLOWNESS_H
#define BROKER_REPLICA_LOGDIR_SLOWNESS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/kafka/disk_speed.h"

/* Zeroed, with `limit_ms` set: the disk is quick. */
struct disk_slowness {
    int64_t limit_ms;
    int64_t saturated_until_ms; /* the owner keeps it current */
    int64_t waited_ms;
    int64_t counted_ms; /* the end of the last wait in that sum */
    int64_t doubtful_until_ms;
    int64_t recovering_until_ms;
    int64_t slow_until_ms;
    int64_t long_sync_ms; /* the last long one */
};

struct disk_sync {
    int64_t ended_ms;
    int64_t sync_ms;
    int64_t waited_ms; /* by acknowledgements, for its whole operation; 0: none has waited */
};

void disk_slowness_note(struct disk_slowness *s, struct disk_sync sync);

/* A quick one proves nothing, as it has had nothing to write. */
void disk_slowness_note_probe(struct disk_slowness *s, int64_t now_ms, int64_t took_ms);

enum wire_disk_speed disk_slowness_speed(const struct disk_slowness *s, int64_t now_ms);

/* It was slow, and has not shown a long sync lately. That may be because nobody uses it. */
bool disk_slowness_needs_probe(const struct disk_slowness *s, int64_t now_ms);

#endif
