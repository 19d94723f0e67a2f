/* One round of the metadata backup:
 *
 *     take the image → list backups and claims → upload → list them again →
 *     record backup_offset → delete old backups
 *
 * A restore claims first and reads the newest backup then. So if the listing after an upload shows
 * no higher claim, every later restore starts from this backup or a newer one.
 *
 * Two backups are kept, and backup_offset is that of the older one: if the newest is damaged, the
 * other one still has all its objects. While the metadata do not change, nothing is uploaded, and
 * backup_offset follows the log.
 *
 * A backup from beyond this controller's log shows that the log has lost committed records. Then
 * nothing is uploaded or confirmed: objects that look like garbage may be the only copy. */
#include "base/mem.h"
#include "controller/archive/private.h"
#include "controller/decide/archive.h"
#include "raft/node/change.h"

struct round {
    struct archive_task task;
    struct controller_archive *owner;
    archive_ended *ended;
    struct slice refusal;             /* why the cluster cannot have an archive; or null */
    struct metadata_archive archive;  /* as it is to be recorded */
    struct archive_progress progress; /* with the image that is backed up */
    struct remote_backup_header header;
    struct buf records;
    struct archive_upload upload;
    struct archive_objects stored; /* the backups in the store */
    bool has_pointers;
};

static struct round *round_of(struct archive_task *task)
{
    return container_of(task, struct round, task);
}

static void list_claims(struct archive_task *task, archive_step *next)
{
    archive_list(task, remote_archive_prefix(round_of(task)->archive.id, REMOTE_CLAIM), false,
                 next);
}

/* ---- recording the outcome ---- */

static void decide_update(struct archive_task *task, const struct decide_input *in,
                          struct decision *out)
{
    decide_archive_update(in, &round_of(task)->archive, out);
}

static bool is_upload(const struct remote_archive_object *object,
                      const struct archive_upload *upload)
{
    return remote_archive_object_cmp(object, &upload->object) == 0;
}

/* The backups were listed before the quorum confirmed this leadership, so none is a successor's. */
static void delete_old_backups(struct archive_task *task)
{
    struct round *r = round_of(task);
    struct archive_backups *backups = &r->owner->backups;
    const char **keys = ARENA_ARRAY(&task->arena, OBJECTS_KEYS_MAX, const char *);
    size_t count = 0;
    for (size_t i = 0; i < r->stored.count && count < OBJECTS_KEYS_MAX; i++) {
        const struct remote_archive_object *object = &r->stored.items[i];
        if (backups->previous.object.generation > 0 &&
            object->generation <= r->archive.generation && !is_upload(object, &backups->newest) &&
            !is_upload(object, &backups->previous)) {
            keys[count++] = arena_str(&task->arena, slice_str(remote_archive_key(object).text));
        }
    }
    backups->restorable_ms = r->header.copied_up_to_ms;
    if (backups->restorable_ms >= 0) {
        r->owner->known_ms = backups->restorable_ms;
    }
    backups->confirmed_ms = net_now_ms(task->runner->loop);
    archive_delete(task, keys, count, archive_task_finish);
}

static void on_superseded(struct archive_task *task)
{
    archive_task_fail(task, ERR_CONFIG,
                      "a restored cluster has taken this cluster's archive over; nothing more is "
                      "copied to it or deleted from it. Shut this cluster down");
}

enum claim { CLAIM_HELD, CLAIM_MISSING, CLAIM_SUPERSEDED };

static enum claim listed_claim(struct round *r)
{
    struct archive_objects claims = archive_listed(&r->task, REMOTE_CLAIM);
    int32_t highest = claims.count == 0 ? 0 : claims.items[0].generation;
    if (highest == r->archive.generation) {
        return CLAIM_HELD;
    }
    return highest < r->archive.generation ? CLAIM_MISSING : CLAIM_SUPERSEDED;
}

static void give_up(struct round *r, enum claim claim)
{
    if (claim == CLAIM_SUPERSEDED) {
        r->archive.superseded = true;
        archive_submit(&r->task, METADATA_EVENT_ARCHIVE_SUPERSEDED, decide_update, on_superseded);
        return;
    }
    archive_task_fail(&r->task, ERR_CONFIG,
                      arena_printf(&r->task.arena,
                                   "the store has no claim of this cluster under %s: the settings "
                                   "name another store than before, or it was emptied",
                                   remote_archive_prefix(r->archive.id, REMOTE_CLAIM).text));
}

static bool has_same_records(const struct archive_upload *a, const struct archive_upload *b)
{
    return a->object.generation > 0 && memcmp(&a->digest, &b->digest, sizeof a->digest) == 0;
}

static void confirm(struct archive_task *task)
{
    struct round *r = round_of(task);
    const struct archive_upload *previous = &r->owner->backups.previous;
    enum claim claim = listed_claim(r);
    if (claim != CLAIM_HELD) {
        give_up(r, claim);
        return;
    }
    if (has_same_records(previous, &r->upload)) {
        r->archive.backup_offset = r->upload.object.offset;
    } else if (previous->object.generation > 0) {
        r->archive.backup_offset = previous->object.offset;
    }
    archive_submit(task, METADATA_EVENT_BACKUP_CONFIRMED, decide_update, delete_old_backups);
}

/* ---- uploading ---- */

static void on_backups_listed(struct archive_task *task)
{
    round_of(task)->stored = archive_listed(task, REMOTE_BACKUP);
    list_claims(task, confirm);
}

static void on_uploaded(struct archive_task *task)
{
    struct round *r = round_of(task);
    struct archive_backups *backups = &r->owner->backups;
    if (!has_same_records(&backups->newest, &r->upload)) {
        backups->changed_ms = r->header.time_ms;
    }
    backups->previous = backups->newest;
    backups->newest = r->upload;
    archive_list(task, remote_archive_prefix(r->archive.id, REMOTE_BACKUP), false,
                 on_backups_listed);
}

static void upload(struct archive_task *task)
{
    archive_put(task, remote_archive_key(&round_of(task)->upload.object), on_uploaded);
}

static void encode(struct archive_task *task)
{
    struct round *r = round_of(task);
    remote_backup_encode(&r->header, buf_slice(&r->records), &r->owner->passphrase, &task->body);
}

static bool is_stored(const struct round *r, const struct archive_upload *upload)
{
    for (size_t i = 0; i < r->stored.count; i++) {
        if (is_upload(&r->stored.items[i], upload)) {
            return has_same_records(upload, &r->upload);
        }
    }
    return false;
}

/* After the last change, one more upload states that all records up to that change are there. */
static bool needs_upload(const struct round *r)
{
    const struct archive_backups *backups = &r->owner->backups;
    return !is_stored(r, &backups->newest) || !is_stored(r, &backups->previous) ||
           (backups->newest.copied_up_to_ms < backups->changed_ms &&
            r->header.copied_up_to_ms >= backups->changed_ms);
}

static void on_claimed(struct archive_task *task)
{
    archive_work(task, encode, upload);
}

/* NULL: all stored backups are of this log. */
static const struct remote_archive_object *backup_of_other_log(const struct round *r)
{
    for (size_t i = 0; i < r->stored.count; i++) {
        const struct remote_archive_object *object = &r->stored.items[i];
        if (object->generation == r->archive.generation && object->offset > r->owner->led_offset &&
            object->random >> 32 != r->owner->mark) {
            return object;
        }
    }
    return NULL;
}

static void decide_nothing(struct archive_task *task, const struct decide_input *in,
                           struct decision *out)
{
    (void)task;
    (void)in;
    (void)out;
}

/* The quorum has confirmed this leadership, so the backup is not a successor's. */
static void on_other_log(struct archive_task *task)
{
    archive_task_fail(
        task, ERR_CONFIG,
        arena_printf(&task->arena,
                     "%s has metadata that this cluster's log lacks: the log was set back, or a "
                     "clone uses the archive. Nothing is deleted; see docs/restore.md",
                     remote_archive_key(backup_of_other_log(round_of(task))).text));
}

static void maybe_upload(struct archive_task *task)
{
    struct round *r = round_of(task);
    enum claim claim = listed_claim(r);
    /* While the cluster relies on nothing in the store, any store will do. */
    bool may_claim =
        r->archive.generation == 1 && (r->archive.backup_offset < 0 || !r->has_pointers);
    if (claim == CLAIM_MISSING && may_claim) {
        struct remote_archive_object first = {r->archive.id, REMOTE_CLAIM, .generation = 1};
        buf_printf(&task->body, "%s\n", r->header.cluster_id);
        archive_put(task, remote_archive_key(&first), on_claimed);
    } else if (claim != CLAIM_HELD) {
        give_up(r, claim);
    } else if (backup_of_other_log(r) != NULL) {
        archive_submit(task, METADATA_EVENT_BACKUP_CONFIRMED, decide_nothing, on_other_log);
    } else if (needs_upload(r)) {
        on_claimed(task);
    } else {
        confirm(task);
    }
}

static void on_stored_listed(struct archive_task *task)
{
    round_of(task)->stored = archive_listed(task, REMOTE_BACKUP);
    list_claims(task, maybe_upload);
}

/* ---- the image ---- */

static void collect(struct archive_task *task)
{
    struct round *r = round_of(task);
    struct metadata_iter pointers = metadata_pointers(r->progress.image);
    r->has_pointers = metadata_pointer_next(&pointers) != NULL;
    remote_backup_collect(r->progress.image, &r->header, &r->records);
    r->upload.digest = passphrase_digest(buf_slice(&r->records));
    r->header.copied_up_to_ms = archive_progress_time_ms(&r->progress, r->header.time_ms);
}

static void on_collected(struct archive_task *task)
{
    struct round *r = round_of(task);
    struct archive_backups *backups = &r->owner->backups;
    if (r->header.copied_up_to_ms >= 0) {
        backups->copied_up_to_ms = r->header.copied_up_to_ms;
        backups->copied_offset = r->upload.object.offset;
    } else if (backups->copied_offset >= r->progress.first_offset) {
        r->header.copied_up_to_ms = backups->copied_up_to_ms;
    }
    r->upload.copied_up_to_ms = r->header.copied_up_to_ms;
    archive_list(task, remote_archive_prefix(r->archive.id, REMOTE_BACKUP), false,
                 on_stored_listed);
}

static void take_image(struct archive_task *task)
{
    struct round *r = round_of(task);
    struct controller_archive *a = r->owner;
    const struct metadata_archive *archive = metadata_archive(a->progress.image);
    if (archive == NULL) {
        archive_task_fail(task, ERR_UNSUPPORTED, arena_str(&task->arena, r->refusal));
        return;
    }
    if (archive->superseded) {
        on_superseded(task);
        return;
    }
    if (!uuid_eq(a->backups.newest.object.archive, archive->id)) {
        a->backups = (struct archive_backups){
            .copied_up_to_ms = -1, .restorable_ms = -1, .confirmed_ms = a->backups.confirmed_ms};
    }
    r->archive = *archive;
    archive_progress_copy(&a->progress, &r->progress);
    r->header.time_ms = net_wall_ms(task->runner->loop);
    r->header.encrypted = a->passphrase.text != NULL;
    r->upload.object = (struct remote_archive_object){
        archive->id, REMOTE_BACKUP, archive->generation, metadata_image_offset(r->progress.image),
        a->mark << 32 | prng_next(&a->prng) >> 32};
    archive_work(task, collect, on_collected);
}

/* ---- the first round of a cluster ---- */

static void decide_first(struct archive_task *task, const struct decide_input *in,
                         struct decision *out)
{
    struct round *r = round_of(task);
    const struct node_voter *voters;
    int count = node_voters(r->owner->node, &voters);
    int32_t *ids = ARENA_ARRAY(in->arena, (size_t)count, int32_t);
    for (int i = 0; i < count; i++) {
        ids[i] = voters[i].id;
    }
    r->refusal = decide_archive_create(
        in, &(struct decide_quorum){.voters = ids, .voter_count = count}, r->archive.id, out);
}

/* The archive is recorded before its claim is written, so a crash leaves nothing in the store that
 * no cluster knows. */
static void on_store_responded(struct archive_task *task)
{
    archive_submit(task, METADATA_EVENT_ARCHIVE_CLAIMED, decide_first, take_image);
}

static void begin(struct archive_task *task)
{
    struct round *r = round_of(task);
    if (metadata_archive(r->owner->progress.image) != NULL) {
        take_image(task);
        return;
    }
    r->archive.id = r->owner->first_id;
    list_claims(task, on_store_responded);
}

static void on_ended(struct archive_task *task, enum err e, const char *why)
{
    struct round *r = round_of(task);
    r->ended(r->owner, e, why);
    archive_progress_clear(&r->progress);
    buf_fini(&r->records);
    mem_free(r);
}

void archive_back_up(struct controller_archive *a, archive_ended *ended)
{
    struct round *r = MEM_NEW(struct round);
    r->owner = a;
    r->ended = ended;
    archive_task_start(&a->runner, &r->task, begin, on_ended);
}
