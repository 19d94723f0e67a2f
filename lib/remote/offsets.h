/* The offsets of the groups of one partition of __consumer_offsets, as one object of kind
 * REMOTE_OFFSETS. Its id is the writer's generation and leader epoch and, in place of a random
 * number, bit 62 and a time before which the offsets were committed, so the highest id is the
 * newest. Release aac41f76 wrote the partition's high watermark there; a restore writes 0.
 *
 *     "CRGO", version 1 (u32)
 *     one zstd frame of any number of: group (u16 size, bytes), topic id, partition (i32),
 *                                      offset (i64), metadata (u16 size, bytes)
 *     size of the object (u32), CRC of all before (u32)
 *
 * The entry of a share group has its topic id in place of the metadata, and a zero id before, so
 * that aac41f76 skips it. If the group has finished records behind its start offset, an entry with
 * an empty group, a zero id and partition -1 follows, whose metadata they are. Every release skips
 * a partition that does not exist. */
#ifndef REMOTE_OFFSETS_H
#define REMOTE_OFFSETS_H

#include "base/buf.h"
#include "base/err.h"
#include "remote/keys.h"

struct remote_group_offset {
    struct slice group;
    struct uuid topic_id;
    int32_t partition;
    int64_t offset;
    struct slice metadata;
    bool is_share;         /* `offset` is the start offset of a share partition, or −1 */
    struct slice finished; /* of a share group; see proto/kafka/share_finished.h */
};

/* A restore compares times from the clocks of different brokers. They may differ by this much. */
static inline int64_t remote_clock_margin_ms(int64_t max_lag_ms)
{
    return max_lag_ms / 60;
}

/* Appends one entry to a list. Texts have less than 64 KiB, as in the group coordinator's log. */
void remote_offsets_add(struct buf *list, const struct remote_group_offset *entry);

/* The next entry of a list, which it borrows from. False at the end. */
bool remote_offsets_next(struct reader *list, struct remote_group_offset *out);

/* Appends the object of a list to `out`. */
void remote_offsets_encode(struct slice list, struct buf *out);

/* Appends the list of an object to `list`. Errors: ERR_CORRUPT, ERR_UNSUPPORTED. */
enum err remote_offsets_decode(struct slice bytes, struct buf *list) MUST_USE;

struct metadata_object_id remote_offsets_id(int32_t generation, int32_t leader_epoch,
                                            int64_t taken_ms);

/* The time in an id; 0 in that of a restore, −1 in one of aac41f76. */
int64_t remote_offsets_taken_ms(struct metadata_object_id id);

/* Was `a` written before `b`? */
bool remote_offsets_is_older(struct metadata_object_id a, struct metadata_object_id b);

#endif
