/* Flushes logs whose writes have been unsynced for almost a minute, in the background.
 *
 * The kernel has tried to write most of those pages by then, and only a sync tells if it failed.
 * The sooner that is known, the likelier the page cache still has the records for the next start.
 * The sync also releases what a closed file holds until then (store/fs/files.h), and leaves a
 * resume point (store/log/resume.h). A log whose other flushes have left none is flushed too. */
#ifndef BROKER_REPLICA_LOG_AGED_H
#define BROKER_REPLICA_LOG_AGED_H

struct broker;

struct aged_flushes *aged_flushes_new(struct broker *broker);

/* NULL is allowed. */
void aged_flushes_free(struct aged_flushes *aged);

#endif
