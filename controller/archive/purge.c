/* Deletes what no leader sweeps: the objects of topics that are gone, and the empty archive that a
 * cluster had before its restore.
 *
 *     forget the deleted topics whose grace time is over → list the topics' prefixes →
 *     note those that the image at offset M does not know → wait for backup_offset ≥ M → delete
 *
 * The listing comes before the image, so a new topic is never taken for a forgotten one. An object
 * that arrives late makes its prefix appear again, and goes with the next purge. */
#include "base/mem.h"
#include "controller/archive/private.h"
#include "controller/decide/archive.h"
#include "controller/liveness/clocks.h"

struct purge {
    struct archive_task task;
    struct controller_archive *owner;
    archive_ended *ended;
    struct metadata_archive archive;
    struct remote_key *prefixes; /* still to be emptied; the last one is under way */
    size_t count;
    int64_t offset;  /* M */
    size_t deleted;  /* under that prefix */
    int64_t foreign; /* keys that were left */
    bool whole_archive;
    struct arena page;
};

static struct purge *purge_of(struct archive_task *task)
{
    return container_of(task, struct purge, task);
}

static void note_foreign(struct purge *p, const char *key)
{
    if (p->foreign++ == 0) {
        log_warn(p->owner->log, "archive", "an object that is not this cluster's is left",
                 "key=\"%s\"", key);
    }
}

static bool is_ours(const struct purge *p, const char *key)
{
    struct remote_object object;
    struct remote_archive_object other;
    if (remote_key_parse(key, &object)) {
        return object.id.generation <= p->archive.generation;
    }
    return p->whole_archive && remote_archive_key_parse(key, &other) &&
           other.generation <= p->archive.generation;
}

/* ---- deleting ---- */

static void on_page(struct archive_task *task);

static void next_prefix(struct archive_task *task)
{
    struct purge *p = purge_of(task);
    if (p->count > 0) {
        archive_list_page(task, p->prefixes[p->count - 1], true, on_page);
        return;
    }
    if (!p->whole_archive) {
        p->owner->foreign_keys = p->foreign;
    }
    archive_task_finish(task);
}

static void on_page_deleted(struct archive_task *task)
{
    struct purge *p = purge_of(task);
    struct remote_key prefix = p->prefixes[p->count - 1];
    if (task->next_page != NULL) {
        archive_list_page(task, prefix, false, on_page);
        return;
    }
    if (p->deleted > 0) {
        log_info(p->owner->log, "archive", "purged", "prefix=%s objects=%zu", prefix.text,
                 p->deleted);
    }
    p->deleted = 0;
    p->count--;
    next_prefix(task);
}

static void on_page(struct archive_task *task)
{
    struct purge *p = purge_of(task);
    arena_reset(&p->page);
    const char **keys = ARENA_ARRAY(&p->page, task->count + 1, const char *);
    size_t count = 0;
    for (size_t i = 0; i < task->count; i++) {
        if (is_ours(p, task->entries[i].key)) {
            keys[count++] = task->entries[i].key;
        } else {
            note_foreign(p, task->entries[i].key);
        }
    }
    p->deleted += count;
    archive_delete(task, keys, count, on_page_deleted);
}

/* ---- topics that are gone ---- */

static void await_backup(struct archive_task *task)
{
    struct purge *p = purge_of(task);
    const struct metadata_archive *now = metadata_archive(p->owner->progress.image);
    if (!uuid_eq(now->id, p->archive.id) || now->superseded) {
        archive_task_finish(task);
    } else if (p->count > 0 && now->backup_offset < p->offset) {
        archive_sleep(task, p->owner->backup_interval_ms / 4, await_backup);
    } else {
        next_prefix(task);
    }
}

static void on_topics_listed(struct archive_task *task)
{
    struct purge *p = purge_of(task);
    /* With what is not committed yet: only a record from after the listing can then confirm M, and
     * so prove that no other controller was active, with topics that this one does not know. */
    const struct metadata_image *image = controller_latest(task->runner->controller);
    size_t skip = strlen(remote_topics_prefix(p->archive.id).text);
    p->offset = metadata_image_offset(image);
    p->prefixes = ARENA_ARRAY(&task->arena, task->count + 1, struct remote_key);
    for (size_t i = 0; i < task->count; i++) {
        const char *key = task->entries[i].key;
        struct uuid id;
        if (strlen(key) != skip + UUID_TEXT_LEN + 1 || key[skip + UUID_TEXT_LEN] != '/' ||
            !uuid_parse(slice_of(key + skip, UUID_TEXT_LEN), &id)) {
            note_foreign(p, key);
        } else if (metadata_topic_by_id(image, id) == NULL &&
                   metadata_deleted_topic(image, id) == NULL) {
            p->prefixes[p->count++] = remote_topic_prefix(p->archive.id, id);
        }
    }
    await_backup(task);
}

static void list_topics(struct archive_task *task)
{
    archive_list(task, remote_topics_prefix(purge_of(task)->archive.id), true, on_topics_listed);
}

static int64_t expiry_ms(const struct controller_archive *a)
{
    int64_t now_ms = controller_clocks_expiry_now_ms(a->clocks, a->progress.image, a->grace_ms);
    return now_ms < 0 ? INT64_MIN : now_ms - a->grace_ms;
}

bool archive_has_expired_topic(const struct controller_archive *a)
{
    int64_t expired_ms = expiry_ms(a);
    struct metadata_iter it = metadata_deleted_topics(a->progress.image);
    for (const struct metadata_deleted_topic *t; (t = metadata_deleted_topic_next(&it)) != NULL;) {
        if (t->record.deleted_ms <= expired_ms) {
            return true;
        }
    }
    return false;
}

static void decide_expiry(struct archive_task *task, const struct decide_input *in,
                          struct decision *out)
{
    decide_archive_forget_topics(in, expiry_ms(purge_of(task)->owner), out);
}

static void forget_expired(struct archive_task *task)
{
    archive_submit(task, METADATA_EVENT_TOPIC_PURGED, decide_expiry, list_topics);
}

/* ---- an abandoned archive ---- */

static void on_claims_listed(struct archive_task *task)
{
    struct purge *p = purge_of(task);
    struct archive_objects claims = archive_listed(task, REMOTE_CLAIM);
    if (claims.count == 0 || claims.items[0].generation == p->archive.generation) {
        p->prefixes = ARENA_ARRAY(&task->arena, 3, struct remote_key);
        p->prefixes[p->count++] = remote_archive_prefix(p->archive.id, REMOTE_CLAIM);
        p->prefixes[p->count++] = remote_archive_prefix(p->archive.id, REMOTE_BACKUP);
        p->prefixes[p->count++] = remote_topics_prefix(p->archive.id);
    }
    next_prefix(task);
}

static void list_claims(struct archive_task *task)
{
    archive_list(task, remote_archive_prefix(purge_of(task)->archive.id, REMOTE_CLAIM), false,
                 on_claims_listed);
}

/* ---- calls ---- */

static void on_ended(struct archive_task *task, enum err e, const char *why)
{
    struct purge *p = purge_of(task);
    p->ended(p->owner, e, why);
    arena_fini(&p->page);
    mem_free(p);
}

void archive_purge(struct controller_archive *a, archive_ended *ended)
{
    struct purge *p = MEM_NEW(struct purge);
    *p =
        (struct purge){.owner = a, .ended = ended, .archive = *metadata_archive(a->progress.image)};
    archive_task_start(&a->runner, &p->task, forget_expired, on_ended);
}

void archive_discard(struct controller_archive *a, struct uuid id, archive_ended *ended)
{
    struct purge *p = MEM_NEW(struct purge);
    *p = (struct purge){
        .owner = a, .ended = ended, .archive = {.id = id, .generation = 1}, .whole_archive = true};
    archive_task_start(&a->runner, &p->task, list_claims, on_ended);
}
