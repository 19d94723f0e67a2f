/* Prepares the restore of a cluster:
 *
 *     read a backup and verify its objects → list the claims → check that it would be accepted →
 *     claim the next generation → list the claims → read and verify again →
 *     copy the segments of cut transactions, with aborts → write new manifests and the offsets
 *
 * The first reading spares a running cluster from being superseded by a restore that cannot work.
 * The second one is what is restored: from the claim on, the old cluster confirms no more backups,
 * and so deletes nothing that this one refers to. A restore that is interrupted leaves its claim,
 * and the next one claims the generation after it.
 *
 * A deleted topic is only verified and repaired. A topic of a backup is verified and then copied to
 * a new topic id, since the original may still use some of its objects and deletes the others. The
 * purge deletes a copy that is interrupted. */
#include "base/mem.h"
#include "controller/archive/archive.h"
#include "controller/archive/groups.h"
#include "controller/archive/partitions.h"
#include "controller/archive/private.h"
#include "proto/kafka/wire.h"

/* An old cluster that still runs may delete a backup that we have listed. */
enum { LISTINGS_MAX = 8 };

struct restore {
    struct archive_groups groups; /* has the task */
    struct archive_partitions partitions;
    struct controller_archive *owner;
    struct list node; /* in owner->restores */

    /* Of the caller that waits now. The worker thread does not use them. */
    struct controller_archive_call call;
    const struct wire_restore_archive_request *request;
    struct decide_backup *out;

    struct decide_backup backup;
    bool has_claimed;
    struct remote_archive_object claim;
    struct archive_objects candidates; /* backups, newest first */
    size_t at;                         /* the one being read */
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

static bool is_of_topic(const struct restore *r)
{
    return !slice_is_null(r->request->topic);
}

static bool is_copy(const struct restore *r)
{
    return is_of_topic(r) && r->request->backup.len > 0;
}

/* ---- writing ---- */

static void restore_groups(struct archive_task *task);

static void on_older_header(struct archive_task *task)
{
    struct remote_backup_header header;
    if (task->error == ERR_NONE &&
        remote_backup_decode_header(buf_slice(&task->body), &header) == ERR_NONE) {
        restore_of(task)->groups.until_ms = header.copied_up_to_ms;
    }
    restore_groups(task);
}

/* A new controller's first backups state no time, but have the records of those before. */
static void restore_groups(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    const struct remote_archive_object *last = &r->candidates.items[r->at++];
    if (r->groups.until_ms < 0 && r->at < r->candidates.count &&
        last[1].generation == last->generation) {
        archive_get(task, remote_archive_key(&last[1]), REMOTE_BACKUP_HEADER_BYTES,
                    on_older_header);
        return;
    }
    r->groups.until_ms = max_i64(r->groups.until_ms, 0);
    r->groups.backup = &r->backup;
    r->groups.writes = r->has_claimed;
    r->groups.done = archive_task_finish;
    archive_groups_restore(&r->groups);
}

static void write_objects(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    if (r->partitions.upload_count > 0 && !r->request->validate_only) {
        const struct remote_upload *upload = &r->partitions.uploads[--r->partitions.upload_count];
        buf_reset(&task->body);
        buf_put_slice(&task->body, upload->body);
        archive_put(task, upload->key, write_objects);
    } else if (is_of_topic(r)) {
        archive_task_finish(task);
    } else {
        r->groups.until_ms = r->request->newest_offsets ? INT64_MAX : r->backup.copied_up_to_ms;
        restore_groups(task);
    }
}

static void copy_segments(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    if (is_copy(r)) {
        log_info(r->owner->log, "archive", "copying a topic of a backup",
                 "topic=%.*s backup=%.*s id=%s bytes=%" PRId64, SLICE_ARG(r->request->topic),
                 SLICE_ARG(r->request->backup), uuid_text(r->backup.copy_id).text,
                 r->verdict->topics[0].bytes);
    }
    archive_copier_run(&r->partitions.copier, task, write_objects);
}

/* ---- claiming ---- */

static void on_claim_listed(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    struct archive_objects claims = task->found;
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
    archive_find(task, restore_of(task)->claim.archive, REMOTE_CLAIM, on_claim_listed);
}

/* The response may be lost, and the next one says only that the archive is restored. */
static void log_findings(const struct restore *r)
{
    const struct decide_findings *found = &r->backup.found;
    for (int32_t i = 0; i < found->loss_count; i++) {
        const struct wire_restore_archive_response_losses *l = &found->losses[i];
        log_warn(r->owner->log, "archive", "restore gives up records",
                 "partition=%.*s-%d from=%" PRId64 " to=%" PRId64, SLICE_ARG(l->topic),
                 l->partition_index, l->start_offset, l->end_offset);
    }
    for (int32_t i = 0; i < found->transaction_count; i++) {
        const struct wire_restore_archive_response_transactions *t = &found->transactions[i];
        log_warn(r->owner->log, "archive", "restored transactions may be incomplete",
                 "partition=%.*s-%d from=%" PRId64 " to=%" PRId64 " producer=%" PRId64 " cut=%d",
                 SLICE_ARG(t->topic), t->partition_index, t->start_offset, t->end_offset,
                 t->producer_id, t->is_cut);
    }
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
    if (r->has_claimed || is_of_topic(r)) {
        log_findings(r);
        copy_segments(task);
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
    struct restore *r = restore_of(task);
    decide_restore(in, r->request, &r->backup, out);
    decision_cut(out, 0);
    r->verdict = out->response;
}

/* The check has the quorum confirm this leadership after the listing. So a deposed controller never
 * claims a generation above the one that its successor has claimed for this cluster. */
static void on_claims_listed(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    int32_t highest = (int32_t)max_i64(task->generation, r->candidates.items[0].generation);
    r->claim = (struct remote_archive_object){r->request->archive_id, REMOTE_CLAIM, highest + 1,
                                              .random = prng_next(&r->owner->prng)};
    r->backup.generation = r->claim.generation;
    archive_submit(task, METADATA_EVENT_ARCHIVE_CLAIMED, decide_check, on_checked);
}

/* ---- verifying ---- */

static void use_findings(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    if (r->request->validate_only) {
        write_objects(task);
    } else if (r->has_claimed || is_of_topic(r)) {
        archive_submit(task, METADATA_EVENT_ARCHIVE_CLAIMED, decide_check, on_checked);
    } else {
        archive_find(task, r->request->archive_id, REMOTE_CLAIM, on_claims_listed);
    }
}

static void on_backup_probed(struct archive_task *task)
{
    (task->error == ERR_NOT_FOUND ? list_backups : use_findings)(task);
}

/* What has expired meanwhile, together with its backup, is no damage. */
static void on_verified(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    bool may_have_expired =
        is_of_topic(r) ? is_copy(r) : r->has_claimed || r->backup.found.repaired_count > 0;
    if (!may_have_expired) {
        use_findings(task);
    } else {
        archive_get(task, remote_archive_key(&r->candidates.items[r->at]), 1, on_backup_probed);
    }
}

static void verify(struct restore *r)
{
    const struct settings *settings = r->owner->settings;
    int64_t lag_ms = settings_long(settings, "craft.remote.max.lag.ms");
    if (!r->has_claimed) {
        r->backup.generation = metadata_archive(r->backup.image)->generation;
    }
    r->groups.margin_ms = remote_clock_margin_ms(lag_ms);
    r->partitions = (struct archive_partitions){
        .task = &r->groups.task,
        .backup = &r->backup,
        .new_name = arena_dup(&r->groups.task.arena, r->request->new_name),
        .prng = &r->owner->prng,
        .whole_before_ms = r->backup.copied_up_to_ms - remote_clock_margin_ms(lag_ms),
        .done = on_verified};
    archive_partitions_verify(&r->partitions);
}

/* Nothing is given up on the word of a store that may be another one. */
static void on_own_claims_listed(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    if (task->generation < metadata_archive(r->backup.image)->generation) {
        archive_task_fail(task, ERR_INVALID_REQUEST,
                          "The active controller's store lacks the cluster's claim.");
    } else {
        verify(r);
    }
}

static void verify_topic(struct restore *r)
{
    struct archive_task *task = &r->groups.task;
    struct slice why;
    r->backup.image = metadata_image_ref(r->owner->progress.image);
    r->backup.copied_up_to_ms = -1;
    const struct metadata_deleted_topic *topic =
        decide_find_deleted(r->backup.image, r->request->topic, &task->arena, &why);
    if (topic == NULL) {
        archive_task_fail(task, ERR_INVALID_REQUEST, arena_str(&task->arena, why));
        return;
    }
    r->backup.topic_id = topic->record.topic_id;
    archive_find(task, r->owner->id, REMOTE_CLAIM, on_own_claims_listed);
}

/* ---- reading ---- */

/* False: the task has failed. */
static bool choose_topic(struct restore *r)
{
    struct archive_task *task = &r->groups.task;
    struct slice why;
    const struct metadata_topic *topic =
        decide_find_tiered(r->backup.image, r->request->topic, &task->arena, &why);
    if (topic == NULL) {
        archive_task_fail(task, ERR_INVALID_REQUEST, arena_str(&task->arena, why));
        return false;
    }
    r->backup.topic_id = topic->id;
    r->backup.copy_id = uuid_random();
    return true;
}

static void use_backup(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    struct decide_backup *backup = &r->backup;
    metadata_image_unref(backup->image);
    backup->image = r->image;
    r->image = NULL;
    backup->time_ms = r->header.time_ms;
    backup->age_ms = net_wall_ms(task->runner->loop) - backup->time_ms;
    backup->copied_up_to_ms = r->header.copied_up_to_ms;
    backup->omitted_secrets = r->header.omitted_secrets;
    backup->has_earlier_generation = r->candidates.items[r->candidates.count - 1].generation <
                                     r->candidates.items[r->at].generation;
    backup->encrypted = r->header.encrypted;
    if (is_copy(r) && !choose_topic(r)) {
        return;
    }
    verify(r);
    backup->found.name = archive_backup_name(&r->candidates.items[r->at], &backup->found.arena);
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
                 remote_archive_key(&r->candidates.items[r->at]).text);
        r->backup.skipped++;
        r->at = r->request->backup.len > 0 ? r->candidates.count : r->at + 1;
        download(task);
    }
}

static void decode(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    task->error =
        remote_backup_decode(buf_slice(&task->body), &r->owner->passphrase, &r->header, &r->image);
    const struct metadata_archive *archive = r->image == NULL ? NULL : metadata_archive(r->image);
    if (r->image != NULL &&
        (archive == NULL || !uuid_eq(archive->id, r->candidates.items[0].archive))) {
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
    if (r->at < r->candidates.count) {
        archive_get(task, remote_archive_key(&r->candidates.items[r->at]), 0, on_downloaded);
        return;
    }
    const char *why = "The backups of this archive are damaged.";
    if (r->candidates.count == 0) {
        why = "The store has no backup of an archive with this id.";
    } else if (r->request->backup.len > 0) {
        why = r->backup.skipped > 0 ? "That backup is damaged."
                                    : "The archive has no such backup; --list-backups shows them.";
    }
    archive_task_fail(task, ERR_INVALID_REQUEST, why);
}

static void on_newest_decoded(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    metadata_image_unref(r->backup.newest);
    r->backup.newest = r->image;
    r->image = NULL;
    download(task);
}

static void on_newest_downloaded(struct archive_task *task)
{
    archive_work(task, decode, on_newest_decoded);
}

static void on_backups_listed(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    struct slice wanted = r->request->backup;
    r->candidates = task->found;
    r->backup.skipped = 0;
    r->at = 0;
    while (wanted.len > 0 && r->at < r->candidates.count &&
           slice_cmp(wanted, archive_backup_name(&r->candidates.items[r->at], &task->arena)) != 0) {
        r->at++;
    }
    r->backup.is_earlier = r->at > 0 && !is_of_topic(r);
    if (r->backup.is_earlier) {
        archive_get(task, remote_archive_key(&r->candidates.items[0]), 0, on_newest_downloaded);
    } else {
        download(task);
    }
}

static void list_backups(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    if (r->listings++ == LISTINGS_MAX) {
        archive_task_fail(task, ERR_BUSY, "The backups change too fast to be read.");
        return;
    }
    struct uuid archive = is_copy(r) ? r->owner->id : r->request->archive_id;
    archive_find(task, archive, REMOTE_BACKUP, on_backups_listed);
}

/* ---- life ---- */

static bool claims(const struct restore *r)
{
    return !r->request->validate_only && !is_of_topic(r);
}

static void begin(struct archive_task *task)
{
    struct restore *r = restore_of(task);
    struct controller_archive *a = r->owner;
    for (struct list *node = a->restores.next; node != &r->node; node = node->next) {
        if (claims(r) && claims(LIST_ENTRY(node, struct restore, node))) {
            archive_task_fail(task, ERR_BUSY, "A restore is under way.");
            return;
        }
    }
    if (!a->active) {
        archive_task_fail(task, ERR_NOT_CONTROLLER, err_text(ERR_NOT_CONTROLLER));
    } else if (is_of_topic(r) && !is_copy(r)) {
        verify_topic(r);
    } else if (metadata_archive(a->progress.image) == NULL) {
        archive_task_fail(task, a->problem == NULL ? ERR_BUSY : ERR_INVALID_REQUEST,
                          arena_printf(&task->arena, "The cluster does not use its store yet: %s.",
                                       a->problem == NULL ? "it has just started" : a->problem));
    } else {
        list_backups(task);
    }
}

static void on_ended(struct archive_task *task, enum err e, const char *why)
{
    struct restore *r = restore_of(task);
    struct controller_archive_call call = r->call;
    archive_partitions_fini(&r->partitions);
    archive_groups_fini(&r->groups);
    if (e == ERR_NONE) {
        *r->out = r->backup;
    } else {
        decide_backup_fini(&r->backup);
    }
    if (e != ERR_NONE && r->has_claimed) {
        log_error(r->owner->log, "archive", "restore failed after its claim; run it again",
                  "reason=\"%s\"", why);
    }
    list_remove(&r->node);
    metadata_image_unref(r->image);
    mem_free(r);
    call.done(call.arg, e, arena_dup(call.arena, slice_str(why)));
}

bool archive_is_copying_to(struct controller_archive *a, struct uuid topic_id)
{
    LIST_EACH(node, &a->restores)
    {
        if (uuid_eq(LIST_ENTRY(node, struct restore, node)->backup.copy_id, topic_id)) {
            return true;
        }
    }
    return false;
}

static bool is_same(const struct wire_restore_archive_request *a,
                    const struct wire_restore_archive_request *b)
{
    struct buf x = {0};
    struct buf y = {0};
    bool same = wire_encode(&wire_msg_restore_archive_request, 0, a, &x) == ERR_NONE &&
                wire_encode(&wire_msg_restore_archive_request, 0, b, &y) == ERR_NONE &&
                slice_cmp(buf_slice(&x), buf_slice(&y)) == 0;
    buf_fini(&x);
    buf_fini(&y);
    return same;
}

void controller_archive_prepare_restore(struct controller_archive *a,
                                        struct controller_archive_call call,
                                        const struct wire_restore_archive_request *request,
                                        struct decide_backup *out)
{
    LIST_EACH(node, &a->restores)
    {
        struct restore *running = LIST_ENTRY(node, struct restore, node);
        struct controller_archive_call earlier = running->call;
        if (is_same(running->request, request)) {
            running->call = call;
            running->request = request;
            running->out = out;
            earlier.done(earlier.arg, ERR_BUSY, slice_str("The request was sent again."));
            return;
        }
    }
    struct restore *r = MEM_NEW(struct restore);
    *r = (struct restore){.owner = a, .call = call, .request = request, .out = out};
    list_add_tail(&a->restores, &r->node);
    archive_task_start(&a->runner, &r->groups.task, begin, on_ended);
}
