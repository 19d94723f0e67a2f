/* Compaction of the logs hosted here: cleanup.policy=compact (manual: store/cleaning/cleaning.h).
 *
 * Each replica compacts its own files; a follower no further than its leader has.
 *
 * The log with the largest share of new bytes comes
 * first, if that is above min.cleanable.dirty.ratio, or if records have waited for
 * max.compaction.lag.ms. As many rounds run at the same time as log.cleaner.threads says, each on a
 * thread of its own and in slices, between which log.cleaner.io.max.bytes.per.second is obeyed and
 * the loop exchanges files. A log that is cut, moved, removed or no longer compacted ends its round
 * after the slice; nothing has changed then but what was exchanged, which is whole.
 *
 * A log that has bytes which are no records is left alone until the next start; the others go on
 * (KAFKA-7215). Everything happens on the broker's loop. */
#ifndef BROKER_CLEANER_H
#define BROKER_CLEANER_H

#include "broker/broker.h"

/* Looks for the first time after log.cleaner.backoff.ms. */
void broker_cleaner_start(struct broker *broker);

/* Settings may have changed. */
void broker_cleaner_configure(struct broker *broker);

/* The replica is about to be freed. */
void broker_cleaner_forget(struct replica *r);

/* Waits for the slices under way; rounds that had not ended begin again after the next start.
 * Before the replicas are closed. Again is harmless. */
void broker_cleaner_stop(struct broker *broker);

#endif
