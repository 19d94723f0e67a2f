/* store/: Kafka's log on disk, byte for byte. Each folder calls only those listed before it. The
 * manual is in these headers:
 *
 * fs/: file systems and open files
 *   fs/fs.h                 every file call, real or simulated; atomic files; error texts
 *   fs/files.h              open files, shared and capped
 *   fs/disk_reserve.h       space that is kept for a full disk
 *
 * dir/: names and small files of a directory
 *   dir/snapshot.h          producer snapshots
 *   dir/checkpoint.h        recovery point, high watermark and log start of all partitions
 *   dir/meta.h              meta.properties, .lock, partition.metadata, the clean-shutdown mark
 *   dir/dir.h               names of partition directories
 *
 * segment/: one segment: its batches, indexes and seal
 *   segment/damage.h        finding damaged ranges, and serving what lies around them
 *   segment/trust.h         which bytes are checked before a consumer gets them
 *   segment/ahead.h         room that a log of many syncs writes before it is needed
 *   segment/batch_header.h  what a scan of a log reports
 *
 * log/: what an open log does
 *   log/log.h               a partition's log: append, read, truncate, flush, recover, epochs
 *   log/view.h              reading a log without waiting for its disk
 *   log/aside.h             records that are saved before a truncation
 *   log/prefix.h            a log whose oldest records are kept elsewhere
 *
 * cleaning/: compaction
 *   cleaning/cleaning.h     compaction of a log; what is kept of it is decided in store/clean/
 *
 * journal/: the write-ahead journal
 *   journal/journal.h       one sync for appends to many logs of a directory
 *
 * repair/: replacing and adding closed segments
 *   repair/repair.h         replacing damaged ranges by the batches of another replica
 *
 * recovery/: opening and closing a log; recovery_table.c has every case
 *
 * Formats and what survives what: docs/developers/storage.md. */
#ifndef STORE_STORE_H
#define STORE_STORE_H

#include "store/dir/checkpoint.h"
#include "store/cleaning/cleaning.h"
#include "store/segment/damage.h"
#include "store/dir/dir.h"
#include "store/fs/disk_reserve.h"
#include "store/fs/fs.h"
#include "store/journal/journal.h"
#include "store/log/log.h"
#include "store/dir/meta.h"
#include "store/repair/repair.h"
#include "store/dir/snapshot.h"

#endif
