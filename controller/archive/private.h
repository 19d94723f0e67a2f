/* What the files of this folder share. */
#ifndef CONTROLLER_ARCHIVE_PRIVATE_H
#define CONTROLLER_ARCHIVE_PRIVATE_H

#include "controller/archive/delay.h"
#include "controller/archive/progress.h"
#include "controller/archive/task.h"

/* A backup that this controller has uploaded. */
struct archive_upload {
    struct remote_archive_object object; /* generation 0: none */
    struct passphrase_digest digest;     /* of its records */
    int64_t copied_up_to_ms;
};

/* Starts afresh with each leadership, each archive, and each release of a hold. */
struct archive_backups {
    int64_t shift; /* the archive's backup_shift */
    struct archive_delay delay;
    bool is_uncertain; /* an upload after the newest has failed, and may still arrive */
    struct archive_upload newest;
    struct archive_upload previous;
    int64_t changed_ms;      /* wall time of the first backup with the newest one's records */
    int64_t copied_up_to_ms; /* the last one that was known, or −1; */
    int64_t copied_offset;   /* and the offset of the image that it was known for */
    int64_t restorable_ms;   /* that of the last confirmed round; or −1 */
    int64_t confirmed_ms;    /* monotonic; at first, when the leadership began */
};

struct controller_archive {
    struct archive_runner runner;
    struct node *node;
    const struct controller_clocks *clocks;
    const struct log *log;
    const struct settings *settings;
    struct prng prng;
    struct passphrase passphrase; /* its key belongs to the worker thread */
    int64_t backup_interval_ms;
    int64_t sweep_interval_ms;
    int64_t grace_ms;
    int64_t delay_ms;

    bool active;
    bool has_confirmed;     /* a backup, in this leadership */
    int64_t led_offset;     /* no earlier controller has backed up more of the log */
    uint64_t mark;          /* the upper half of the random number of this leadership's backups */
    struct net_timer timer; /* the next backup */
    int64_t known_ms; /* wall: the last restorable_ms that was known, or the leadership's start */
    int64_t began_ms; /* of the last one; monotonic */
    struct archive_progress progress;
    struct archive_backups backups;
    char *problem;       /* why the last backup has failed; NULL: it has not */
    char *purge_problem; /* the same for the last purge */
    char *prune_problem; /* and for prune.c */
    bool backing_up;
    bool purging;
    struct list restores;  /* of restore.c */
    struct list deletions; /* of tails.c */
    int64_t prune_due_ms;  /* monotonic; INT64_MAX while prune.c runs */
    int64_t purge_due_ms;  /* monotonic */
    int64_t foreign_keys;
    int64_t purge_due_offset; /* the backup_offset that noted topics wait for; or INT64_MAX */
    struct uuid first_id;     /* for a cluster without an archive; the same in each attempt */
    struct uuid id;           /* of the archive in the committed image; or zero */
    struct uuid abandoned;    /* the one before a restore, until it is deleted; or zero */
};

/* Each starts a task, and calls `ended` at its end; `why` is NULL on success. */
typedef void archive_ended(struct controller_archive *a, enum err e, const char *why);

/* backup.c */
void archive_back_up(struct controller_archive *a, archive_ended *ended);

/* restore.c: is a restore copying objects for a new topic with this id? */
bool archive_is_copying_to(struct controller_archive *a, struct uuid topic_id);

/* prune.c; after a confirmed backup. */
void archive_maybe_prune(struct controller_archive *a);

/* purge.c */
bool archive_has_expired_topic(const struct controller_archive *a);
void archive_purge(struct controller_archive *a, archive_ended *ended);
void archive_discard(struct controller_archive *a, struct uuid id, archive_ended *ended);

#endif
