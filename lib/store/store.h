/* store/: Kafka's log on disk, byte for byte. The manual is in the parts:
 *
 *   fs.h        every file call, real or simulated; atomic files; error texts
 *   files.h     open files, shared and capped
 *   log.h       a partition's log: append, read, truncate, flush, recover, leader epochs
 *   journal.h   one sync for appends to many logs of a directory
 *   view.h      reading a log without waiting for its disk
 *   cleaning.h  compaction of a log; what is kept of it is decided in store/clean/
 *   damage.h    finding damaged ranges, and serving what lies around them
 *   repair.h    replacing them by the batches of another replica
 *   aside.h     records that are saved before a truncation
 *   prefix.h    a log whose oldest records are kept elsewhere
 *   ahead.h     room that a log of many syncs writes before it is needed
 *   batch_header.h  what a scan of a log reports
 *   snapshot.h  producer snapshots
 *   checkpoint.h  recovery point, high watermark and log start of all partitions
 *   meta.h      meta.properties, .lock, partition.metadata, the clean-shutdown mark
 *   disk_reserve.h  space that is kept for a full disk
 *   dir.h       names of partition directories
 *
 * Formats and what survives what: docs/developers/storage.md. */
#ifndef STORE_STORE_H
#define STORE_STORE_H

#include "store/checkpoint.h"
#include "store/cleaning.h"
#include "store/damage.h"
#include "store/dir.h"
#include "store/disk_reserve.h"
#include "store/fs.h"
#include "store/journal.h"
#include "store/log.h"
#include "store/meta.h"
#include "store/repair.h"
#include "store/snapshot.h"

#endif
