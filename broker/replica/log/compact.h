/* What compaction (broker/cleaner/) needs of the replica whose log it works on. */
#ifndef BROKER_REPLICA_LOG_COMPACT_H
#define BROKER_REPLICA_LOG_COMPACT_H

#include "broker/replica/replica.h"

/* A thread has files of the partition in `dir` by their names. Until the claim is given back no
 * other log of that name is opened there. */
struct replica_claim;
struct replica_claim *replica_claim(const struct replica *r, struct broker_dir *dir);
void replica_claim_end(struct replica_claim *claim);

/* A round may begin or go on if the other jobs allow it (overlap.h), once the moves from before the
 * start are known again. A tiered log has none: a tombstone would go before the older values in the
 * store, which the leader compacts instead (broker/tiered/compact.c). */
bool replica_may_compact(const struct replica *r);

/* Could Apache Kafka get this log, and hang on an empty batch (store/cleaning/empty_batches.h)? */
bool replica_avoids_empty_batches(const struct replica *r);

/* The topic's settings, and how far the local log is compacted and may be: up to the last stable
 * offset, and on a follower no further than its leader has. */
struct clean_wishes replica_compact_wishes(struct replica *r);

/* What a round that begins now would compact; `is_due` says whether it should. */
enum err replica_compact_range(struct replica *r, struct clean_range *range) MUST_USE;

/* The period within which its segments and remote objects may be joined (store/clean/period.h). */
int64_t replica_join_period_ms(const struct replica *r);

/* Fills in the settings, and what is known of the log and its producers. */
void replica_compact_options(struct replica *r, struct store_clean_options *options);

/* Exchanges segments; the old files are removed after file.delete.delay.ms. */
void replica_compact_swap(struct replica *r, struct store_cleaning *cleaning);
void replica_empty_trash_later(struct replica *r);

/* Everything below was compacted: the checkpoint will say so. */
void replica_compacted(struct replica *r, int64_t offset);

/* Notes that a gap below this offset may have been a tombstone or a marker. True: that is new, and
 * a restart knows it only after the next checkpoint. */
bool replica_note_unsafe_gaps(struct replica *r, int64_t below);

/* The log was cut: what comes now was not compacted. */
void replica_compact_cut(struct replica *r, const struct store_log *log);

#endif
