/* Prepares the restore of a cluster:
 *
 *     read the newest backup → list the claims → check that the backup would be accepted →
 *     claim the next generation → list the claims → read the newest backup → write the offsets
 *
 * The first reading spares a running cluster from being superseded by a restore that cannot work.
 * The second one is what is restored: from the claim on, the old cluster confirms no more backups,
 * and so deletes nothing that this one refers to. A restore that is interrupted leaves its claim,
 * and the next one claims the generation after it. */
#include "base/mem.h"
#include "controller/archive/groups.h"
#include "controller/archive/archive.h"
#include "controller/archive/private.h"

enum {
    BACKUPS_KEPT = 2, /* an older one may refer to objects that are gone */
    LISTINGS_MAX = 8, /* an old cluster that still runs may delete a backup that we have listed */
};

struct restore {
    struct archive_groups groups; /* has the task */
    struct controller_archive *owner;
    struct controller_archive_call call;
    struct decide_backup *backup;
    bool claims;
    bool holds_lock; /* it has set owner->restoring */
    bool has_claimed;
    struct remote_archive_object claim;
    struct archive_objects candidates; /* backups, newest first */
    size_t tried;
    int listings;
    struct remote_backup_header header;
    struct metadata_image *image;
    const struct wire_restore_archive_response *verdict;
};

static struct restore *restore_of(struct archive_task *task)
{
    return container_of(task, struct restore, groups.task);
}

static void list_backups(struct archive_task *task);

/* ---- claiming ---- */

static void on_claim_listed(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    struct archive_objects claims = archive_listed(task, REMOTE_CLAIM);
    if (claims.count == 0 || claims.items[0].random != r->claim.random ||
        (claims.count > 1 && claims.items[1].generation == r->claim.generation)) {
        archive_task_fail(task, ERR_INVALID_REQUEST,
                          "Another cluster is restoring this archive at the same time.");
        return;
    }
    log_info(r->owner->log, "archive", "claimed for a restore", "id=%s generation=%d",
             uuid_text(r->claim.archive).text, r->claim.generation);
    list_backups(task);
}

static void on_claimed(struct archive_task *task)
{
    archive_list(task, remote_archive_prefix(restore_of(task)->claim.archive, REMOTE_CLAIM), false,
                 on_claim_listed);
}

static void on_checked(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    if (r->verdict->error_code != 0) {
        archive_task_fail(task, ERR_INVALID_REQUEST,
                          arena_str(&task->arena, r->verdict->error_message));
        return;
    }
    if (r->verdict->already_restored) {
        archive_task_finish(task);
        return;
    }
    r->has_claimed = true;
    buf_reset(&task->body);
    buf_printf(&task->body, "%.*s\n",
               SLICE_ARG(metadata_image_cluster_id(r->owner->progress.image)));
    archive_put(task, remote_archive_key(&r->claim), on_claimed);
}

static void decide_check(struct archive_task *task, const struct decide_input *in,
                         struct decision *out)
{
    decide_restore(in, restore_of(task)->backup, true, out);
    restore_of(task)->verdict = out->response;
}

/* The check has the quorum confirm this leadership after the listing. So a deposed controller never
 * claims a generation above the one that its successor has claimed for this cluster. */
static void on_claims_listed(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    struct archive_objects claims = archive_listed(task, REMOTE_CLAIM);
    int32_t highest = (int32_t)max_i64(claims.count == 0 ? 0 : claims.items[0].generation,
                                       r->candidates.items[0].generation);
    r->claim = (struct remote_archive_object){r->backup->archive_id, REMOTE_CLAIM, highest + 1,
                                              .random = prng_next(&r->owner->prng)};
    r->backup->generation = r->claim.generation;
    archive_submit(task, METADATA_EVENT_ARCHIVE_CLAIMED, decide_check, on_checked);
}

/* ---- reading ---- */

static void use_backup(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    struct decide_backup *backup = r->backup;
    metadata_image_unref(backup->image);
    backup->image = r->image;
    r->image = NULL;
    backup->time_ms = r->header.time_ms;
    backup->copied_up_to_ms = r->header.copied_up_to_ms;
    backup->omitted_secrets = r->header.omitted_secrets;
    backup->encrypted = r->header.encrypted;
    backup->is_fallback = r->tried > 0;
    if (r->claims && !r->has_claimed) {
        archive_list(task, remote_archive_prefix(backup->archive_id, REMOTE_CLAIM), false,
                     on_claims_listed);
        return;
    }
    r->groups.backup = backup;
    r->groups.from_generation = r->candidates.items[r->tried].generation;
    r->groups.writes = r->claims;
    r->groups.done = archive_task_finish;
    archive_groups_restore(&r->groups);
}

static void download(struct archive_task *task);

static void on_decoded(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    if (task->error == ERR_NONE) {
        use_backup(task);
    } else if (task->error == ERR_CONFIG) {
        archive_task_fail(task, ERR_INVALID_REQUEST,
                          r->owner->passphrase.text == NULL
                              ? "The backup is encrypted. Give this cluster's controllers the old "
                                "cluster's craft.remote.backup.passphrase."
                              : "The backup was encrypted with another "
                                "craft.remote.backup.passphrase than this controller's.");
    } else if (task->error == ERR_UNSUPPORTED) {
        archive_task_fail(task, ERR_INVALID_REQUEST,
                          "The backup was written by a later release of craft.");
    } else {
        log_warn(r->owner->log, "archive", "backup is damaged", "key=%s",
                 remote_archive_key(&r->candidates.items[r->tried]).text);
        r->tried++;
        download(task);
    }
}

static void decode(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    task->error =
        remote_backup_decode(buf_slice(&task->body), &r->owner->passphrase, &r->header, &r->image);
    const struct metadata_archive *archive = r->image == NULL ? NULL : metadata_archive(r->image);
    if (r->image != NULL && (archive == NULL || !uuid_eq(archive->id, r->backup->archive_id))) {
        metadata_image_unref(r->image);
        r->image = NULL;
        task->error = ERR_CORRUPT;
    }
}

static void on_downloaded(struct archive_task *task)
{
    if (task->error == ERR_NOT_FOUND) {
        list_backups(task);
    } else {
        archive_work(task, decode, on_decoded);
    }
}

static void download(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    if (r->tried < min_size(r->candidates.count, BACKUPS_KEPT)) {
        archive_get(task, remote_archive_key(&r->candidates.items[r->tried]), 0, on_downloaded);
        return;
    }
    archive_task_fail(task, ERR_INVALID_REQUEST,
                      r->tried == 0 ? "The store has no backup of an archive with this id."
                                    : "The backups of this archive are damaged.");
}

static void on_backups_listed(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    r->candidates = archive_listed(task, REMOTE_BACKUP);
    r->tried = 0;
    download(task);
}

static void list_backups(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    if (r->listings++ == LISTINGS_MAX) {
        archive_task_fail(task, ERR_BUSY, "The backups change too fast to be read.");
        return;
    }
    archive_list(task, remote_archive_prefix(r->backup->archive_id, REMOTE_BACKUP), false,
                 on_backups_listed);
}

/* ---- life ---- */

static void begin(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    struct controller_archive *a = r->owner;
    if (r->claims && a->restoring) {
        archive_task_fail(task, ERR_BUSY, "A restore is under way.");
        return;
    }
    a->restoring |= r->claims;
    r->holds_lock = r->claims;
    if (metadata_archive(a->progress.image) == NULL) {
        archive_task_fail(task, a->problem == NULL ? ERR_BUSY : ERR_INVALID_REQUEST,
                          arena_printf(&task->arena, "The cluster does not use its store yet: %s.",
                                       a->problem == NULL ? "it has just started" : a->problem));
        return;
    }
    list_backups(task);
}

static void on_ended(struct archive_task *task, enum err e, const char *why)
{
    struct restore *r = restore_of(task);
    struct controller_archive_call call = r->call;
    if (e != ERR_NONE) {
        metadata_image_unref(r->backup->image);
        r->backup->image = NULL;
    }
    if (e != ERR_NONE && r->has_claimed) {
        log_error(r->owner->log, "archive", "restore failed after its claim; run it again",
                  "reason=\"%s\"", why);
    }
    if (r->holds_lock) {
        r->owner->restoring = false;
    }
    metadata_image_unref(r->image);
    mem_free(r);
    call.done(call.arg, e, arena_dup(call.arena, slice_str(why)));
}

void controller_archive_prepare_restore(struct controller_archive *a,
                                        struct controller_archive_call call, bool claim,
                                        struct decide_backup *out)
{
    struct restore *r = MEM_NEW(struct restore);
    *r = (struct restore){.owner = a, .call = call, .backup = out, .claims = claim};
    archive_task_start(&a->runner, &r->groups.task, begin, on_ended);
}
