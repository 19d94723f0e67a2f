/* The active controller's work in the object store. See docs/operators/restore.md.
 *
 *   backup.c    records the archive, uploads the metadata, and confirms `backup_offset`
 *   delay.c     how far that offset is behind
 *   repair.c    verifies and repairs partitions, and releases a hold, for `craft archive`
 *   progress.c  up to when the brokers have copied their records
 *   purge.c     deletes the objects of topics that are gone
 *   catalog.c   lists the archives of the store
 *   restore.c   reads a backup and claims its archive; partitions.c verifies its objects,
 *               copier.c copies those of one topic, and groups.c prepares the groups' offsets
 *   prune.c     deletes the backups of offsets that no restore can use
 *   tails.c     has the last records of a topic copied before it is deleted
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
struct wire_broker_heartbeat_request;
struct wire_broker_heartbeat_response;
struct wire_commit_remote_request;
struct wire_delete_topics_request;
struct wire_describe_archives_response;
struct wire_repair_archive_request;
struct wire_restore_archive_request;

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

/* Takes what an accepted request says of its broker's copies and settings. */
void controller_archive_report(struct controller_archive *a,
                               const struct wire_commit_remote_request *request);

/* With each accepted heartbeat, for controller_archive_copy_tails(). */
void controller_archive_heartbeat(struct controller_archive *a,
                                  const struct wire_broker_heartbeat_request *request,
                                  struct arena *arena, struct wire_broker_heartbeat_response *out);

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

/* Fills in out->backups with those of one archive or, if its id is zero, out->archives. */
void controller_archive_list(struct controller_archive *a, struct controller_archive_call call,
                             struct uuid backups_of, struct wire_describe_archives_response *out);

/* Reads and verifies the backup or the deleted topic. Unless the request only validates, and if the
 * decision would accept it, it then claims the next generation (not for a topic), reads and
 * verifies again, and writes manifests, and the groups' offsets or a topic's copy. `done` must
 * submit the decision before it returns. On success the caller owns `*out`.
 *
 * That can take longer than a client waits. So the same request takes over from an earlier one,
 * which ends with ERR_BUSY. */
void controller_archive_prepare_restore(struct controller_archive *a,
                                        struct controller_archive_call call,
                                        const struct wire_restore_archive_request *request,
                                        struct decide_backup *out);

/* Waits until the leaders of the request's tiered topics have copied what they have now, or for a
 * part of its timeout. False: there is nothing to wait for, and `done` is not called. `a` may be
 * NULL or not active. */
bool controller_archive_copy_tails(struct controller_archive *a,
                                   struct controller_archive_call call,
                                   const struct wire_delete_topics_request *request);

#endif
