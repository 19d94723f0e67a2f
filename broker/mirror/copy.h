/* The copy of one partition, at its leader: what to fetch, and what a response means. Pure.
 *
 *     LOAD ──▶ LOCATE ──▶ CHECK ──▶ COMPARE ──▶ COPY
 *                ▲          │          │          │
 *                └──────────┴──────────┴──────────┘  any error, new connection or new epoch
 *
 * The copy is never truncated. Evidence that it has parted from the source makes it fail, and it
 * then stays as it is. Evidence that a stale or starting broker could also give is a *doubt*: the
 * copy starts from LOCATE again, and fails after MIRROR_DOUBTS_MAX of them without progress. */
#ifndef BROKER_MIRROR_COPY_H
#define BROKER_MIRROR_COPY_H

#include "broker/mirror/batch.h"
#include "metadata/mirror.h"
#include "proto/kafka/wire.h"

/* They are a second apart, so this outlasts the session of a deposed broker. */
enum { MIRROR_DOUBTS_MAX = 20, MIRROR_DOUBT_BACKOFF_MS = 1000 };

/* Of formats 0 and 1 at a time: they are recompressed on the main loop. */
enum { MIRROR_CONVERTED_BYTES = 256 << 10 };

enum mirror_phase {
    MIRROR_LOAD,    /* needs its own last batch */
    MIRROR_LOCATE,  /* needs the source's metadata */
    MIRROR_CHECK,   /* needs the source's log start, and the end of a leader epoch */
    MIRROR_COMPARE, /* fetches its last batch again */
    MIRROR_COPY
};

/* What the driver knows, and keeps current. Times are wall times. */
struct mirror_facts {
    struct metadata_mirrored_topic topic;
    struct metadata_mirrored_partition partition;
    int64_t checkpoint_ms;
    int64_t now_ms;
    int64_t log_start;
    int64_t delete_retention_ms;
    int32_t leader_epoch;
    bool is_compacted;
    bool has_own_retention;
    bool has_open_txn;
    bool lacks_space;
};

struct mirror_copy {
    struct mirror_facts facts;
    enum mirror_phase phase;
    int64_t end; /* of our log, with what is being appended */
    struct wire_batch
        last;              /* without its bytes, but for their length; that is 0 if there is none */
    struct wire_batch gap; /* the same: a batch behind a gap, whose offset is being confirmed */

    struct {
        int32_t leader;
        int32_t epoch;
        int32_t agreed_epoch; /* the last in which the comparison has passed; -1: none */
        bool has_responded;   /* to a fetch in this COPY phase */
        int64_t start;
        int64_t end; /* its high watermark; -1: not known */
    } source;

    int64_t caught_up_ms; /* it has all that the source had then; -1: not known */
    int64_t goal;         /* the source's end at `goal_ms` */
    int64_t goal_ms;
    int64_t began_ms; /* the log was empty then, and all of it is from `first_leader`; or -1 */
    int32_t first_leader;

    int64_t seen_start; /* the source's, last; and an earlier one that waits for a checkpoint */
    int64_t next_start;
    int64_t next_start_ms;
    int64_t waited_ms; /* for how much of that wait the source has responded, up to `counted_ms` */
    int64_t counted_ms;
    bool has_crossed_gap; /* since the last failure */

    enum metadata_mirror_failure doubt;
    int32_t doubts;

    /* For the driver to carry out: */
    int64_t wanted_start;
    struct wire_mirror_report report; /* its failure, skipped_to and tail_end_offset */
    int64_t skipped;                  /* offsets; these two are counted by the driver, and reset */
    int64_t uncompared;               /* checks in which the last batch was gone */
};

void mirror_copy_init(struct mirror_copy *copy);

/* An offset of our log as the source counts. They differ in the tail that a reverse has kept. */
int64_t mirror_source_offset(const struct metadata_mirrored_partition *p, int64_t offset);

/* Is it a reverse whose log is yet to be checked? Its own transactions must end first. */
static inline bool mirror_is_adopting(const struct metadata_mirrored_partition *p)
{
    return p->fork_offset >= 0 && p->tail_end_offset < 0;
}

/* Each of the following belongs to a phase. If it leaves the copy in LOCATE, the driver backs off.
 */

/* LOAD: `last` is the batch below mirror_source_offset(end), after mirror_batch_take(); or NULL. */
void mirror_copy_load(struct mirror_copy *copy, int64_t end, const struct wire_batch *last);

/* LOCATE. */
struct mirror_location {
    enum err error;
    struct uuid topic_id;
    int32_t leader;
    int32_t epoch;
};
void mirror_copy_locate(struct mirror_copy *copy, const struct mirror_location *location);

/* CHECK: the epoch to query; and where it ends, or -1 if the source does not say. */
int32_t mirror_copy_epoch_to_check(const struct mirror_copy *copy);
void mirror_copy_check(struct mirror_copy *copy, int64_t source_start, int64_t epoch_end);

/* COMPARE and COPY. */
int64_t mirror_copy_fetch_offset(const struct mirror_copy *copy);

/* Returns the batches to append, which lie in the response or in `built`. If that append fails, the
 * driver sets the phase to LOAD. `is_first`: no partition before it in the response had records. */
struct slice mirror_copy_take(struct mirror_copy *copy,
                              const struct wire_fetch_response_responses_partitions *response,
                              bool is_first, struct buf *built);

/* Raises `wanted_start`. Kafka Streams deletes what it has processed, and after a failover it may
 * have to process that again. So a deletion waits for a checkpoint from after it; or, since disks
 * are finite, for an hour in which the source responds. On a full disk it does not wait. It never
 * passes a tail that a reverse has kept (metadata/mirror_reverse.h). */
enum { MIRROR_DELETION_WAIT_MAX_MS = 3600 * 1000 };
void mirror_copy_follow_start(struct mirror_copy *copy);

/* The response to a fetch of that time is in the log, or has left the partition out. */
void mirror_copy_note_fetch(struct mirror_copy *copy, int64_t sent_ms);

#endif
