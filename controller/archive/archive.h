/* The active controller's work in the object store. docs/restore.md has the protocol.
 *
 *   backup.c    records the archive, uploads the metadata, and confirms `backup_offset`
 *   delay.c     how far that offset is behind
 *   repair.c    verifies and repairs partitions, and releases a hold, for `craft archive`
 *   progress.c  up to when the brokers have copied their records
 *   purge.c     deletes the objects of topics that are gone
 *   catalog.c   lists the archives of the store
 *   restore.c   reads a backup and claims its archive; groups.c prepares the groups' offsets
 *   task.c      the asynchronous steps that all of these are chains of
 *
 * Everything is called on the main loop, and nothing waits for the store. */
#ifndef CONTROLLER_ARCHIVE_ARCHIVE_H
#define CONTROLLER_ARCHIVE_ARCHIVE_H

#include "controller/controller.h"
#include "objects/objects.h"

struct controller_archive;
struct controller_clocks;
struct decide_backup;
struct decide_repair;
struct metrics_page;
struct wire_describe_archives_response;
struct wire_repair_archive_request;

struct controller_archive_options {
    struct objects_options store;
    struct controller *controller;
    struct node *node;
    const struct controller_clocks *clocks;
    uint64_t seed; /* must differ between runs */
};

/* `*out` is NULL if the settings name no store. The functions up to controller_archive_describe()
 * allow that. Errors: ERR_CONFIG, with a sentence in `why`. */
enum err controller_archive_new(const struct controller_archive_options *options,
                                struct controller_archive **out, struct buf *why) MUST_USE;

/* After controller_archive_stop() and controller_free(). */
void controller_archive_free(struct controller_archive *a);

/* This controller has become active, or is not active any more. */
void controller_archive_start(struct controller_archive *a);
void controller_archive_stop(struct controller_archive *a);

/* There is a new committed image. */
void controller_archive_committed(struct controller_archive *a);

/* In the partitions that the broker leads in its image at `metadata_offset`, the records that were
 * acknowledged before `copied_up_to_ms` are below committed pointers. */
void controller_archive_report(struct controller_archive *a, int32_t broker_id,
                               int64_t metadata_offset, int64_t copied_up_to_ms);

void controller_archive_gather(const struct controller_archive *a, struct metrics_page *page);

/* Fills in all but `archives`; texts are copied to `arena`. Active controller only. */
void controller_archive_describe(const struct controller_archive *a, struct arena *arena,
                                 struct wire_describe_archives_response *out);

/* ---- requests that need the store; active controller only ---- */

/* `done` is called once, never from within the call. ERR_NOT_CONTROLLER: leadership was lost. */
struct controller_archive_call {
    struct arena *arena; /* for results and `why` */
    void (*done)(void *arg, enum err e, struct slice why);
    void *arg;
};

/* Fills in `out`, which is zeroed, for decide_archive_repair(). */
void controller_archive_prepare_repair(struct controller_archive *a,
                                       struct controller_archive_call call,
                                       const struct wire_repair_archive_request *request,
                                       struct decide_repair *out);

/* Fills in out->archives. */
void controller_archive_list(struct controller_archive *a, struct controller_archive_call call,
                             struct wire_describe_archives_response *out);

/* Reads the newest backup of the archive out->archive_id. With `claim`, and if decide_restore()
 * would accept it, claims the next generation, reads the backup that is newest then, and writes the
 * groups' offsets; `done` must then submit decide_restore() before it returns. On success the
 * caller owns a reference to out->image. */
void controller_archive_prepare_restore(struct controller_archive *a,
                                        struct controller_archive_call call, bool claim,
                                        struct decide_backup *out);

#endif
